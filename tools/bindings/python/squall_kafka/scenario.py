"""Writes the scenario of a cluster that has no file of its own."""

from __future__ import annotations

import json
from typing import Mapping

from .topics import Topics, property_text, topic_list

QUICK_COORDINATORS: Mapping[str, object] = {
    "offsets.topic.num.partitions": 1,
    "transaction.state.log.num.partitions": 1,
    "group.initial.rebalance.delay.ms": 0,
    "group.consumer.heartbeat.interval.ms": 500,
    "group.consumer.min.heartbeat.interval.ms": 100,
    "share.coordinator.state.topic.num.partitions": 1,
    "group.share.heartbeat.interval.ms": 500,
    "group.share.min.heartbeat.interval.ms": 100,
}


def _table(header: str, values: Mapping[str, object]) -> str:
    # JSON's strings, numbers, booleans and arrays are valid TOML.
    lines = [" = ".join(json.dumps(part, ensure_ascii=False) for part in pair) for pair in values.items()]
    return "\n".join([header, *lines, ""])


def _settings(header: str, values: Mapping[str, object]) -> str:
    return _table(header, {key: property_text(value) for key, value in values.items()})


def scenario_text(brokers: int = 3, controllers: int = 1, topics: Topics = (), config: Mapping[str, object] | None = None,
                  expect: Mapping[str, object] | None = None) -> str:
    replication = min(brokers, 3)
    defaults: dict[str, object] = {**QUICK_COORDINATORS, "default.replication.factor": replication,
                                   "min.insync.replicas": max(replication - 1, 1)}
    text = 'title = "A cluster for a test"\n' + _table("[cluster]", {"brokers": brokers, "controllers": controllers})
    text += _settings("[cluster.config]", {**defaults, **(config or {})})
    for topic in topic_list(topics):
        text += _table("[[topic]]", {"name": topic.name, "partitions": topic.partitions,
                                     "replication": replication if topic.replication is None else topic.replication})
        text += _settings("[topic.config]", topic.config)
    return text + _table("[expect]", expect or {})
