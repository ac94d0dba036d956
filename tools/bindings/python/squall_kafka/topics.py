"""The topics that a test requests."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Iterable, Mapping, Union


@dataclass(frozen=True)
class Topic:
    name: str
    partitions: int = 1
    config: Mapping[str, object] = field(default_factory=dict)
    replication: int | None = None  # None: the number of brokers, at most 3


Topics = Union[Topic, Mapping[str, int], Iterable[Union[str, Topic]]]


def topic_list(topics: Topics) -> list[Topic]:
    """Accepts names, `Topic` objects, or a mapping from names to partition counts."""
    if isinstance(topics, (str, Topic)):
        topics = [topics]
    if isinstance(topics, Mapping):
        topics = [Topic(name, partitions) for name, partitions in topics.items()]
    result = [one if isinstance(one, Topic) else Topic(one) for one in topics]
    for topic in result:
        if not (isinstance(topic.name, str) and isinstance(topic.partitions, int) and 0 < topic.partitions < 2**31):
            raise ValueError(f"topics: {topic} needs a string as its name and a positive number of partitions")
    return result


def property_text(value: object) -> str:
    """A setting's value in Kafka's notation."""
    if isinstance(value, (list, tuple)):
        return ",".join(map(property_text, value))
    return str(value).lower() if isinstance(value, bool) else str(value)
