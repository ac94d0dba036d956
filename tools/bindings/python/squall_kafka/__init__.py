"""Kafka for tests: `Broker` is a real single broker, and `Cluster` is a simulated cluster with faults."""

from .broker import Broker
from .cluster import Cluster
from .errors import RunFailed, SquallError
from .topics import Topic

__all__ = ["Broker", "Cluster", "RunFailed", "SquallError", "Topic"]
