"""Adds a routine event to a healthy scenario. None of them should raise an alarm."""

from collections.abc import Callable

from background import add_archive, limit_network
from scenario import Scenario, Table, Value, time


def nothing(_scenario: Scenario, _at: float) -> None:
    pass


def broker_restart(scenario: Scenario, at: float) -> None:
    scenario.faults.append({"at": time(at), "restart": {"node": f"broker.{scenario.any_broker()}",
                                                        "for": time(scenario.rng.uniform(1, 12))}})


def rolling_restart(scenario: Scenario, at: float) -> None:
    scenario.faults.append({"at": time(at / 2), "rolling_restart": {"for": time(scenario.rng.uniform(1, 3)), "pause": "2s"}})


def consumer_deploy(scenario: Scenario, at: float) -> None:
    """New members replace all members of a group."""
    group = scenario.rng.choice(scenario.groups)
    scenario.workloads.append(group.workload | {"name": scenario.new_name(), "start": time(at)})
    group.workload["stop"] = time(at + scenario.rng.uniform(0, 10))


def consumer_scale_out(scenario: Scenario, at: float) -> None:
    group = scenario.rng.choice(scenario.groups)
    scenario.workloads.append(group.workload | {"name": scenario.new_name(), "start": time(at), "clients": 1})


def throttled_reassignment(scenario: Scenario, at: float) -> None:
    rng = scenario.rng
    spare = scenario.bytes_per_broker() * rng.uniform(1, 2)
    limit_network(scenario, 16)
    archive = add_archive(scenario, spare * rng.uniform(20, 120), rng.randint(2, 4))
    replicas: list[Value] = list(rng.sample(range(1, scenario.topology.brokers + 1), 3))
    scenario.config["replica.fetch.max.bytes"] = "32KiB"
    scenario.faults.append({"at": time(at), "reassign": {"partition": f"{archive.name}/0", "to": replicas, "throttle": round(spare)}})


def config_change(scenario: Scenario, at: float) -> None:
    changes: list[Table] = [{"retention.ms": "3d"}, {"segment.bytes": "1MiB"}, {"max.message.bytes": "2MiB"}]
    scenario.faults.append({"at": time(at), "alter_config": {"topic": scenario.topics[0].name, "config": scenario.rng.choice(changes)}})


ROUTINES: dict[str, Callable[[Scenario, float], None]] = {
    add.__name__.replace("_", "-"): add
    for add in (nothing, broker_restart, rolling_restart, consumer_deploy, consumer_scale_out, throttled_reassignment, config_change)
}
