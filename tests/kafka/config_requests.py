"""The configuration requests, for a Node that runs either server."""

from typing import NamedTuple

import apache_kafka  # noqa: F401  (extends the module path)
from kafka_frames import Writer, ask

TOPIC, BROKER, GROUP = 2, 4, 32


class Setting(NamedTuple):
    value: str | None
    read_only: bool
    source: int
    type: int


def _send(node, api, version, writer):
    reader = ask(("127.0.0.1", node.port), api, version, bytes(writer.varint(0).bytes), seconds=60)
    reader.number("i")  # throttle time
    return reader


def create_topic(node, name, settings, validate_only=False):
    """Returns the error code and message."""
    writer = Writer().varint(2).text(name).number("i", 1).number("h", 1).varint(1).varint(len(settings) + 1)
    for key, value in settings.items():
        writer.text(key).text(value).varint(0)
    reader = _send(node, 19, 5, writer.varint(0).number("i", 30_000).number("?", validate_only))
    reader.varint()
    reader.text()
    return reader.number("h"), reader.text()


def alter(node, resource, name, settings):
    """Sets the settings with IncrementalAlterConfigs. Returns the error code and message."""
    writer = Writer().varint(2).number("b", resource).text(name).varint(len(settings) + 1)
    for key, value in settings.items():
        writer.text(key).number("b", 0).text(value).varint(0)
    reader = _send(node, 44, 1, writer.varint(0).number("?", False))
    reader.varint()
    return reader.number("h"), reader.text()


def describe(node, resource, name):
    """Returns all settings of a resource, by key."""
    writer = Writer().varint(2).number("b", resource).text(name).varint(0).varint(0)
    reader = _send(node, 32, 4, writer.number("?", False).number("?", False))
    reader.varint()
    code, message = reader.number("h"), reader.text()
    assert code == 0, (code, message)
    reader.number("b")
    reader.text()

    def entry():
        key, value, read_only, source = reader.text(), reader.text(), reader.number("?"), reader.number("b")
        reader.number("?")  # sensitive
        reader.varint()  # no synonyms
        kind = reader.number("b")
        reader.text()
        reader.tags()
        return key, Setting(value, read_only, source, kind)

    return dict(reader.array(entry))
