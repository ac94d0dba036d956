"""The Kafka requests that prepare a broker. The package must not impose a client library on its users."""

from __future__ import annotations

import socket
import struct

from .errors import SquallError
from .process import TIMEOUT_S
from .topics import Topic, property_text

_FIND_COORDINATOR = (10, 1)  # API key and version
_CREATE_TOPICS = (19, 4)


def _string(text: str) -> bytes:
    data = text.encode()
    return struct.pack(">h", len(data)) + data


def _request(port: int, api: tuple[int, int], body: bytes) -> bytes:
    """Returns the response after its correlation id and throttle time."""
    frame = struct.pack(">hhi", *api, 1) + _string("squall-kafka") + body
    with socket.create_connection(("127.0.0.1", port), TIMEOUT_S) as connection, connection.makefile("rb") as stream:
        connection.sendall(struct.pack(">i", len(frame)) + frame)
        size = int.from_bytes(stream.read(4), "big")
        response = stream.read(size)
    if size == 0 or len(response) < size:
        raise SquallError("squall-broker closed the connection; see Broker.log()")
    return response[8:]


def create_topic(port: int, topic: Topic) -> None:
    name = _string(topic.name)
    replication = 1 if topic.replication is None else topic.replication
    body = struct.pack(">i", 1) + name + struct.pack(">ihii", topic.partitions, replication, 0, len(topic.config))
    body += b"".join(_string(key) + _string(property_text(value)) for key, value in topic.config.items())
    result = _request(port, _CREATE_TOPICS, body + struct.pack(">i?", TIMEOUT_S * 1000, False))[4 + len(name):]
    (error,) = struct.unpack_from(">h", result)
    if error:
        raise SquallError(f"cannot create the topic {topic.name!r}: {result[4:].decode(errors='replace')} (Kafka error {error})")


def start_coordinators(port: int) -> None:
    """The first lookup creates a coordinator's topic and fails, which would make the test's client back off."""
    for key_type in (0, 1):  # group, transaction
        _request(port, _FIND_COORDINATOR, _string("squall-kafka") + bytes([key_type]))
