"""The random cluster and traffic that incidents and healthy runs share."""

import math
import random

from scenario import DURATION_S, Group, Scenario, Table, Topic, Topology, Value, per_second, time

# The two sets share no topology.
TOPOLOGIES = {
    "tuning": [Topology(3, 3, False), Topology(4, 3, True), Topology(5, 3, False), Topology(5, 5, True), Topology(6, 3, True)],
    "held-out": [Topology(3, 3, True), Topology(4, 3, False), Topology(5, 3, True), Topology(6, 3, False), Topology(7, 5, True),
                 Topology(8, 3, True)],
}
WORDS = ("audit basket billing clicks devices email fraud invoices ledger logins orders parcels payments prices quotes ratings "
         "refunds routes search sensors sessions stock tickets trips users views").split()
PEAK_MAX = 4


def log_uniform(rng: random.Random, low: float, high: float) -> float:
    return math.exp(rng.uniform(math.log(low), math.log(high)))


def rate_changes(rng: random.Random, rate: float, peak: tuple[float, float, float] | None) -> list[Value]:
    """A rate that wanders by up to 25 %. `peak` is a start, an end and a factor."""
    changes: list[Value] = []
    at = rng.uniform(3, 10)
    while at < DURATION_S:
        factor = peak[2] if peak and peak[0] <= at < peak[1] else 1
        step = rng.uniform(6, 14)
        changes.append({"at": time(at), "to": per_second(rate * factor * rng.uniform(0.75, 1.25)),
                        "over": time(step * rng.uniform(0.1, 0.9))})
        at += step
    return changes


def add_producer(scenario: Scenario, topic: Topic, peak: tuple[float, float, float] | None) -> None:
    rng = scenario.rng
    workload: Table = {"produce": topic.name, "name": scenario.new_name(), "clients": rng.randint(1, 3),
                       "rate": per_second(topic.rate), "rate_changes": rate_changes(rng, topic.rate, peak),
                       "record_size": f"uniform({topic.record_size // 2}, {topic.record_size * 3 // 2})",
                       "linger": rng.choice(["0s", "0s", "5ms"]), "request_timeout": "30s", "delivery_timeout": "120s",
                       "partition": rng.choice(["round-robin", "random", "key"])}
    if workload["partition"] == "key":
        workload["keys"] = "uniform(1, 100000)"
    scenario.workloads.append(workload)


def add_group(scenario: Scenario, topic: Topic) -> Group:
    rng = scenario.rng
    name = scenario.new_name()
    members = rng.randint(1, min(4, topic.partitions))
    workload: Table = {"consume": topic.name, "name": name, "group": name, "clients": members, "request_timeout": "30s",
                       "protocol": rng.choice(["eager", "cooperative", "consumer"]), "poll_records": rng.choice([10, 20, 50]),
                       "commit_interval": rng.choice(["1s", "2s", "5s"])}
    group = Group(name, topic, members, workload)
    workload["work"] = time(rng.uniform(0.02, 0.25) / group.member_rate())
    scenario.workloads.append(workload)
    scenario.groups.append(group)
    return group


def add_transactions(scenario: Scenario) -> Topic:
    """A topic with short transactions of 4 records, and one read_committed reader."""
    rng = scenario.rng
    rate = rng.uniform(1, 2)
    topic = Topic(scenario.new_name(), rng.randint(1, 4), 4 * rate, 128)
    scenario.topics.append(topic)
    scenario.workloads.append({"transactions": topic.name, "name": scenario.new_name(), "rate": per_second(rate),
                               "transaction_size": 4, "abort": "3%", "work": f"uniform(0s, {time(rng.uniform(0.01, 0.4))})",
                               "request_timeout": "30s", "transaction_timeout": "60s"})
    return topic


def add_archive(scenario: Scenario, size: float, partitions: int) -> Topic:
    """A topic that is filled in the first seconds and then stays idle."""
    topic = Topic(scenario.new_name(), partitions, 0, 16_000)
    records = round(size / topic.record_size)
    scenario.topics.append(topic)
    scenario.workloads.append({"produce": topic.name, "name": scenario.new_name(), "rate": per_second(records / 3),
                               "records": records, "record_size": topic.record_size})
    return topic


def limit_network(scenario: Scenario, headroom: float) -> float:
    """Gives every broker a link of `headroom` times its mean load, once an archive is filled. Returns the bytes per second."""
    limit = headroom * (scenario.bytes_per_broker() + 10_000)
    scenario.faults.append({"at": "12s", "bandwidth": {"node": "all.brokers", "limit": round(limit), "for": "1h"}})
    return limit


def flush_every_append(scenario: Scenario) -> None:
    scenario.config["log.flush.interval.messages"] = 1


def make_background(rng: random.Random, sample_set: str, peak_chance: float, peak_max: float) -> Scenario:
    topology = rng.choice(TOPOLOGIES[sample_set])
    scenario = Scenario(rng, topology, [f"{word}-{rng.choice(WORDS)}" for word in rng.sample(WORDS, len(WORDS))])
    # The load is a thousandth of a real cluster's, so requests cost more and the timers are shorter.
    scenario.request_cost_s = log_uniform(rng, 100e-6, 600e-6)
    scenario.replica_lag_s = rng.choice([5, 8, 10])
    scenario.cluster = {"brokers": topology.brokers, "controllers": topology.controllers, "combined": topology.combined,
                        "hardware": rng.choice(["nvme-10g", "cloud-ssd", "squall"]),
                        "costs": {"request": time(scenario.request_cost_s)}}
    racks = rng.choice([0, *(count for count in (2, 3) if topology.brokers % count == 0)])
    if racks:
        scenario.cluster["racks"] = racks
    scenario.config = {"offsets.topic.num.partitions": topology.brokers, "transaction.state.log.num.partitions": 3,
                       "min.insync.replicas": 2, "replica.lag.time.max.ms": 1000 * scenario.replica_lag_s,
                       "leader.imbalance.check.interval.seconds": 10}
    if rng.random() < 0.3:
        flush_every_append(scenario)

    peak = None
    if rng.random() < peak_chance:
        start = rng.uniform(40, DURATION_S - 25)
        peak = (start, start + rng.uniform(20, 50), rng.uniform(1.5, peak_max))
    rate = log_uniform(rng, 20, 45)
    for index in range(rng.randint(1, 3)):
        partitions = rng.randint(topology.brokers, 2 * topology.brokers) if index == 0 else rng.randint(2, topology.brokers + 2)
        topic = Topic(scenario.new_name(), partitions, rate * (rng.uniform(0.1, 0.3) if index else 1), round(log_uniform(rng, 400, 2000)))
        scenario.topics.append(topic)
        add_producer(scenario, topic, peak if index == 0 or rng.random() < 0.5 else None)
        if index == 0 or rng.random() < 0.8:
            add_group(scenario, topic)
    if rng.random() < 0.25:
        add_group(scenario, scenario.topics[0])
    if rng.random() < 0.2:
        add_transactions(scenario)
    return scenario
