"""A scenario under construction, and its TOML text."""

import json
import random
from dataclasses import dataclass, field
from typing import TypeAlias

Value: TypeAlias = "bool | int | str | list[Value] | dict[str, Value]"
Table: TypeAlias = dict[str, Value]

DURATION_S = 180


def time(seconds: float) -> str:
    """A time in the scenario language."""
    if seconds < 0.1:
        return f"{max(1, round(seconds * 1e6))}us"
    return f"{round(seconds * 1e3)}ms"


def per_second(count: float) -> str:
    return f"{count:.2f}/s"


def toml_value(value: Value) -> str:
    if isinstance(value, dict):
        return "{ " + ", ".join(f"{toml_key(key)} = {toml_value(item)}" for key, item in value.items()) + " }"
    if isinstance(value, list):
        return "[" + ", ".join(map(toml_value, value)) + "]"
    return json.dumps(value)


def toml_key(key: str) -> str:
    return json.dumps(key) if "." in key else key


@dataclass(frozen=True)
class Topology:
    brokers: int
    controllers: int
    combined: bool


@dataclass
class Topic:
    name: str
    partitions: int
    rate: float  # records per second outside peaks
    record_size: int
    replication: int = 3
    config: Table = field(default_factory=lambda: {"min.insync.replicas": 2})


@dataclass
class Group:
    name: str
    topic: Topic
    members: int
    workload: Table

    def member_rate(self) -> float:
        """Records per second that a member with the most partitions must process."""
        return self.topic.rate / self.topic.partitions * -(-self.topic.partitions // self.members)


@dataclass
class Scenario:
    rng: random.Random
    topology: Topology
    names: list[str]  # not yet used
    cluster: Table = field(default_factory=dict)
    config: Table = field(default_factory=dict)
    topics: list[Topic] = field(default_factory=list)  # the first has the most records
    groups: list[Group] = field(default_factory=list)  # the first reads the first topic
    workloads: list[Table] = field(default_factory=list)
    faults: list[Table] = field(default_factory=list)
    request_cost_s: float = 0
    replica_lag_s: int = 0

    def new_name(self) -> str:
        return self.names.pop()

    def any_broker(self) -> int:
        return self.rng.randint(1, self.topology.brokers)

    def bytes_per_broker(self) -> float:
        """The mean rate at which a broker appends outside peaks, as a leader or a follower."""
        return sum(topic.rate * topic.record_size * topic.replication for topic in self.topics) / self.topology.brokers

    def next_client(self) -> int:
        """The number of the first client of the next workload."""
        return 1 + sum(count for workload in self.workloads if isinstance(count := workload.get("clients", 1), int))

    def text(self, title: str, seed: int) -> str:
        tables: list[tuple[str, Table]] = [("[cluster]", {**self.cluster, "config": self.config})]
        tables += [("[[topic]]", {"name": topic.name, "partitions": topic.partitions, "replication": topic.replication,
                                  "config": topic.config}) for topic in self.topics]
        tables += [("[[workload]]", workload) for workload in self.workloads]
        tables += [("[[fault]]", fault) for fault in self.faults]
        tables.append(("[run]", {"duration": f"{DURATION_S}s", "heal": "120s", "seeds": seed}))
        lines = [f"title = {toml_value(title)}"]
        for header, table in tables:
            lines += ["", header, *(f"{key} = {toml_value(value)}" for key, value in table.items())]
        return "\n".join(lines) + "\n"
