"""Runs MirrorMaker 2 in its dedicated mode."""

from apache_kafka import QUICK_START, java_command
from applications import Application

VERSION = "3.9.1"
INTERNAL_TOPICS = ("checkpoints.topic", "heartbeats.topic", "offset-syncs.topic", "offset.storage", "status.storage", "config.storage")


def mirror_maker(directory, source, destination, topic, more=None, options=QUICK_START):
    """Copies `topic` from the cluster "east" at `source` to "east.TOPIC" on the cluster "west" at `destination`."""
    properties = {
        "clusters": "east,west", "east.bootstrap.servers": source, "west.bootstrap.servers": destination, "east->west.enabled": "true",
        "east->west.topics": topic, "west->east.emit.heartbeats.enabled": "false", "replication.factor": 1, "plugin.discovery": "service_load",
        "offset.storage.partitions": 1, "status.storage.partitions": 1, **{f"{name}.replication.factor": 1 for name in INTERNAL_TOPICS},
        **(more or {})}
    path = directory / "mirror-maker.properties"
    path.write_text("".join(f"{key}={value}\n" for key, value in properties.items()))
    command = java_command("org.apache.kafka.connect.mirror.MirrorMaker", path, "--clusters", "west", version=f"mirror-{VERSION}", options=options)
    application = Application(command, directory / "mirror-maker.log")
    application.keep_running()
    return application
