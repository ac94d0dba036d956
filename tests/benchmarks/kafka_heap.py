#!/usr/bin/python3
"""Measures the heap of Apache Kafka: what each thing that a server holds keeps alive, and how long a collection takes.

The sizes in sim/world/jvm_heap.cc are from this script. The servers run in real time, with the collector G1.
"""

import contextlib
import re
import resource
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "kafka"))
import apache_kafka
from wire_batches import batch, record
from wire_codec import Client, squall_messages

MESSAGES = squall_messages()
SETTINGS = {"default.replication.factor": 1, "min.insync.replicas": 1, "broker.session.timeout.ms": 60_000}
SUBSCRIPTION = b"\0\0\0\0\0\1\0\4load\xff\xff\xff\xff"


def jcmd(node: Any, command: str) -> str:
    return subprocess.check_output(["jcmd", "-J-XX:TieredStopAtLevel=1", str(node.process.pid), command], text=True)


def live_bytes(node: Any) -> int:
    """The histogram follows a full collection."""
    return int(jcmd(node, "GC.class_histogram").split()[-1])


def used_bytes(node: Any) -> int:
    return 1024 * int(re.findall(r"used (\d+)K", jcmd(node, "GC.heap_info"))[0])


def create_topic(client: Client, name: str, partitions: int) -> None:
    """Broker 1 gets all replicas."""
    assignments = [{"partition_index": index, "broker_ids": [1]} for index in range(partitions)]
    client.call("CreateTopics", 7, timeout_ms=60_000,
                topics=[{"name": name, "num_partitions": -1, "replication_factor": -1, "assignments": assignments}])
    while produce(client, name, range(partitions - 1, partitions), batch([record(0)])):
        time.sleep(0.2)


def produce(client: Client, topic: str, partitions: range, records: bytes) -> bool:
    """Returns whether it failed."""
    response = client.call("Produce", 9, acks=-1, timeout_ms=30_000,
                           topic_data=[{"name": topic, "partition_data": [{"index": index, "records": records} for index in partitions]}])
    return response is None or any(one["error_code"] for one in response["responses"][0]["partition_responses"])


def add_producer(client: Client, number: int, partitions: int) -> bool:
    records = batch([record(0)], timestamp=int(time.time() * 1000), producer=(1_000_000 + number, 0, 0))
    return produce(client, "load", range(partitions), records)


def coordinator(client: Client, ports: dict[int, int]) -> Client:
    while (found := client.call("FindCoordinator", 0, key="any"))["error_code"]:
        time.sleep(0.2)
    own = Client(ports[found["node_id"]], MESSAGES)
    while own.call("DescribeGroups", 0, groups=["any"])["groups"][0]["error_code"]:
        time.sleep(0.2)
    return own


def commit(client: Client, group: str, partitions: int) -> None:
    offsets = [{"partition_index": index, "committed_offset": 1} for index in range(partitions)]
    client.call("OffsetCommit", 8, group_id=group, generation_id_or_member_epoch=-1, topics=[{"name": "load", "partitions": offsets}])


def join(client: Client, group: str) -> None:
    joined = client.call("JoinGroup", 3, group_id=group, session_timeout_ms=600_000, rebalance_timeout_ms=600_000,
                         protocol_type="consumer", protocols=[{"name": "range", "metadata": SUBSCRIPTION}])
    client.call("SyncGroup", 3, group_id=group, generation_id=joined["generation_id"], member_id=joined["member_id"])


def measure_sizes(cluster: Any, stack: contextlib.ExitStack) -> None:
    nodes = {"broker": cluster.node(1), "other broker": cluster.node(2), "controller": cluster.node(101)}
    client = stack.enter_context(Client(cluster.node(1).port, MESSAGES))
    create_topic(client, "load", 100)
    groups = stack.enter_context(coordinator(client, {node.id: node.port for node in cluster.brokers}))
    commit(groups, "first", 1)
    join(groups, "second")
    sizes = {name: live_bytes(node) for name, node in nodes.items()}
    print("idle, with 100 partitions and a cleaner buffer of 2 MiB:", sizes)

    def measure(what: str, count: int, add: Callable[[], object], names: tuple[str, ...] = ("broker",)) -> None:
        add()
        after = {name: live_bytes(nodes[name]) for name in names}
        print(f"bytes for each {what}:", {name: (after[name] - sizes[name]) // count for name in names}, flush=True)
        sizes.update(after)

    def connect() -> None:
        for _ in range(3_000):
            stack.enter_context(Client(cluster.node(1).port, MESSAGES)).call("ApiVersions", 0)

    both = "broker", "other broker"
    measure("partition", 2_000, lambda: create_topic(client, "wide", 2_000), tuple(nodes))
    measure("producer id on a replica", 100_000, lambda: [add_producer(client, number, 100) for number in range(1_000)])
    measure("connection", 3_000, connect)
    measure("group with one offset", 1_000, lambda: [commit(groups, f"narrow-{number}", 1) for number in range(1_000)], both)
    measure("offset", 50_000, lambda: [commit(groups, f"wide-{number}", 100) for number in range(500)], both)
    measure("group with one member", 1_000, lambda: [join(groups, f"joined-{number}") for number in range(1_000)], both)
    for what, count, records in ("small request", 3_000, batch([record(0)])), ("request of 100 kB", 300, batch([record(0, bytes(100_000))])):
        live_bytes(nodes["broker"])
        before = used_bytes(nodes["broker"])
        for _ in range(count):
            produce(client, "load", range(1), records)
        print(f"bytes allocated for each {what}:", (used_bytes(nodes["broker"]) - before) // count)
    print(*re.findall(r"Pause (?:Full|Young).*ms", cluster.node(1).output()), sep="\n")


def main() -> None:
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    with contextlib.ExitStack() as stack:
        cluster = stack.enter_context(apache_kafka.KafkaCluster(stack.enter_context(tempfile.TemporaryDirectory()), SETTINGS,
                                                                controllers=1, brokers=2))
        cluster.java_options = "-Xms1g", "-Xmx1g", "-XX:+UseG1GC", "-XX:TieredStopAtLevel=1", "-Xlog:gc"
        measure_sizes(cluster.start(), stack)


if __name__ == "__main__":
    main()
