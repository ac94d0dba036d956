"""Measures how long operations on many groups or producers delay another client. against_release.py runs it."""

import concurrent.futures
import contextlib
import pathlib
import shutil
import socket
import struct
import tempfile
import time
import urllib.request
from collections.abc import Callable, Iterator

from harness import Broker, connect, read_frame
from ports import free_port
from server_process import wait_for
from wire_batches import batch
from wire_codec import Codec, call, squall_messages

MESSAGES = squall_messages()
SEGMENT_MS = 3_000_000


def encoded(api: str, version: int, **values: object) -> bytes:
    message = MESSAGES[api + "Request"]
    codec = Codec(message, version)
    body = struct.pack(">hhih", message.key, version, 1, 0) + bytes(codec.flexible) + codec.encode(message.fields, values)
    return struct.pack(">i", len(body)) + body


def response_bytes(broker: Broker, request: bytes) -> int:
    """Decoding a long response would delay the probe's thread, so it is only counted."""
    with connect(broker) as stream:
        stream.sendall(request)
        size = left = int.from_bytes(stream.recv(4, socket.MSG_WAITALL), "big")
        while left:
            assert (piece := stream.recv(1 << 16))
            left -= len(piece)
        return size


def longest_stall(broker: Broker, name: str, action: Callable[[], object]) -> dict[str, float]:
    """Sends ApiVersions requests during `action`. The logic thread's CPU time during a request depends less on other programs."""
    statistics = pathlib.Path(f"/proc/{broker.process.pid}/schedstat")
    probe, waited, worked = encoded("ApiVersions", 0), 0, 1
    with connect(broker) as stream, concurrent.futures.ThreadPoolExecutor(1) as pool:
        running = pool.submit(action)
        while not running.done():
            cpu, begun = int(statistics.read_text().split()[0]), time.monotonic_ns()
            stream.sendall(probe)
            assert read_frame(stream)
            waited = max(waited, time.monotonic_ns() - begun)
            worked = max(worked, int(statistics.read_text().split()[0]) - cpu)
            time.sleep(0.002)
        running.result()
    return {f"{name}, stall ms": waited / 1e6, f"{name}, stall CPU ms": worked / 1e6}


@contextlib.contextmanager
def started_copy(filled: Broker, program: pathlib.Path, **properties: int) -> Iterator[Broker]:
    with tempfile.TemporaryDirectory(prefix="squall-stalls-") as directory, Broker(directory, **properties) as broker:
        shutil.copytree(filled.log_dir, broker.log_dir, dirs_exist_ok=True)
        yield broker.start(120, program=program).wait_for_output("node-started", 120)


def delete_topic(broker: Broker) -> None:
    assert not call(broker.port, "DeleteTopics", 4, topic_names=["load"], timeout_ms=60_000)["responses"][0]["error_code"]
    time.sleep(3)


def fill_groups(broker: Broker, count: int) -> None:
    template = encoded("OffsetCommit", 5, group_id="group-########", topics=[{"name": "load", "partitions": [{"committed_offset": 1}]}])
    wait_for("a coordinator", lambda: not call(broker.port, "FindCoordinator", 1, key="group")["error_code"])
    wait_for("loaded groups", lambda: not call(broker.port, "ListGroups", 0)["error_code"])
    with connect(broker) as stream:
        for first in range(0, count, 500):
            numbers = range(first, min(first + 500, count))
            stream.sendall(b"".join(template.replace(b"########", b"%08d" % number) for number in numbers))
            assert all(read_frame(stream).endswith(bytes(2)) for _ in numbers)


def group_stalls(filled: Broker, program: pathlib.Path, count: int) -> dict[str, float]:
    def list_all() -> None:
        wait_for("all groups", lambda: response_bytes(broker, encoded("ListGroups", 0)) > 18 * count)

    def scrape() -> None:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://127.0.0.1:{port}/metrics") as page:
            assert b'state="Empty"} %d' % count in page.read()

    port = free_port()
    with started_copy(filled, program, squall_metrics_port=port) as broker:
        stalls = longest_stall(broker, "load groups", list_all) | longest_stall(broker, "list groups", list_all)
        stalls |= longest_stall(broker, "poll their lag", lambda: time.sleep(6))
        stalls |= longest_stall(broker, "scrape groups", scrape) | longest_stall(broker, "delete their topic", lambda: delete_topic(broker))
        wait_for("no groups", lambda: response_bytes(broker, encoded("ListGroups", 0)) == 10)
    with started_copy(filled, program, offsets_retention_check_interval_ms=2000) as broker:
        list_all()
        return stalls | longest_stall(broker, "check offset retention", lambda: time.sleep(3))


def producer_stalls(filled: Broker, program: pathlib.Path, count: int) -> dict[str, float]:
    def describe() -> None:
        assert response_bytes(broker, encoded("DescribeProducers", 0, topics=[{"name": "load", "partition_indexes": [0]}])) > 37 * count

    def roll() -> None:
        records = batch(timestamp=int(time.time() * 1000) + SEGMENT_MS + 1)
        call(broker.port, "Produce", 9, acks=-1, timeout_ms=60_000, topic_data=[{"name": "load", "partition_data": [{"records": records}]}])
        assert len(list(broker.log_dir.glob("load-0/*.log"))) == 2
        time.sleep(1)

    with started_copy(filled, program) as broker:
        stalls = longest_stall(broker, "describe producers", describe) | longest_stall(broker, "snapshot producers", roll)
        stalls |= longest_stall(broker, "delete their log", lambda: delete_topic(broker))
    with started_copy(filled, program, producer_id_expiration_ms=1000, producer_id_expiration_check_interval_ms=3000) as broker:
        return stalls | longest_stall(broker, "expire producers", lambda: time.sleep(5))
