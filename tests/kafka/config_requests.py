"""The configuration requests, for a Node that runs either server."""

from typing import NamedTuple

import apache_kafka  # noqa: F401  (extends the module path)
from wire_codec import call

TOPIC, BROKER, GROUP = 2, 4, 32


class Setting(NamedTuple):
    value: str | None
    read_only: bool
    source: int
    type: int


def _configs(settings):
    return [{"name": key, "value": value} for key, value in settings.items()]


def create_topic(node, name, settings, validate_only=False):
    """Returns the error code and message."""
    topic = {"name": name, "num_partitions": 1, "replication_factor": 1, "configs": _configs(settings)}
    (result,) = call(node.port, "CreateTopics", 5, topics=[topic], timeout_ms=30_000, validate_only=validate_only)["topics"]
    return result["error_code"], result["error_message"]


def alter(node, resource, name, settings):
    """Sets the settings with IncrementalAlterConfigs. Returns the error code and message."""
    wanted = {"resource_type": resource, "resource_name": name, "configs": _configs(settings)}
    (result,) = call(node.port, "IncrementalAlterConfigs", 1, resources=[wanted])["responses"]
    return result["error_code"], result["error_message"]


def describe(node, resource, name):
    """Returns all settings of a resource, by key."""
    wanted = {"resource_type": resource, "resource_name": name, "configuration_keys": None}
    (result,) = call(node.port, "DescribeConfigs", 4, resources=[wanted])["results"]
    assert result["error_code"] == 0, result
    return {one["name"]: Setting(one["value"], one["read_only"], one["config_source"], one["config_type"]) for one in result["configs"]}
