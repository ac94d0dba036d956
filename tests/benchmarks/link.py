#!/usr/bin/python3
"""Measures how fast a cluster link and MirrorMaker 2 copy a backlog, and exits with 1 if the link has less than twice the throughput.

Both copy the same records between the same two Squall nodes. In each round both are stopped while the source gets a backlog, and then
each in turn is timed until the destination has all of it. The first rounds warm up the JVM and do not count.
"""

import contextlib
import os
import pathlib
import random
import signal
import statistics
import subprocess
import sys
import tempfile
import time

from kafka_comparison import KAFKA_OPTIONS, Server, argument_parser, check_goals, receive, wait_for
from link_support import LINK, Links, Requests
from mirror_maker import VERSION, mirror_maker
from wire_batches import batch, record
from wire_codec import squall_messages

TOPIC, PARTITIONS, RECORD_BYTES, BATCH_RECORDS = "orders", 4, 1024, 256
MIB = 1 << 20
# Large batches and polls. With its default 16 KiB batches MirrorMaker is slower.
TUNED = {"tasks.max": 2, "west.producer.batch.size": MIB // 2, "west.producer.linger.ms": 10, "west.producer.max.request.size": 8 * MIB,
         "west.producer.send.buffer.bytes": -1, "east.consumer.receive.buffer.bytes": -1, "east.consumer.max.poll.records": 5000,
         "east.consumer.max.partition.fetch.bytes": 8 * MIB}


def start_node(stack, directory, program):
    properties = {"log.retention.check.interval.ms": 500, "log.segment.delete.delay.ms": 0}
    server = stack.enter_context(Server(directory, properties, program, squall_messages()))
    cluster_id = subprocess.run([program, "random-uuid"], capture_output=True, text=True, check=True).stdout.strip()
    server.format_squall(cluster_id=cluster_id, program=program)
    return server.start()


def cpu_seconds(pid):
    fields = pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def main():
    parser = argument_parser(__doc__)
    parser.add_argument("--mib", type=int, default=256, help="the backlog of one round, in MiB (default: 256)")
    parser.add_argument("--rounds", type=int, default=3, help="timed rounds (default: 3)")
    parser.add_argument("--warm-up", type=int, default=3, help="rounds before those (default: 3)")
    arguments = parser.parse_args()
    requests_per_round = max(1, arguments.mib * MIB // (PARTITIONS * BATCH_RECORDS * RECORD_BYTES))
    mib = requests_per_round * PARTITIONS * BATCH_RECORDS * RECORD_BYTES / MIB
    values = random.Random(1)
    records = batch([record(index, values.randbytes(RECORD_BYTES)) for index in range(BATCH_RECORDS)], timestamp=int(time.time() * 1000))

    with contextlib.ExitStack() as stack:
        directory = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="squall-benchmark-")))
        east, west = (start_node(stack, directory / name, arguments.broker) for name in ("east", "west"))
        share = int(max(mib, 16) * MIB) // PARTITIONS
        east.create_topic(TOPIC, PARTITIONS, {"segment.bytes": share, "retention.bytes": 2 * share})
        produce = east.frame("Produce", 9, acks=-1, timeout_ms=30_000, topic_data=[
            {"name": TOPIC, "partition_data": [{"index": index, "records": records} for index in range(PARTITIONS)]}])
        stream = stack.enter_context(east.connect())
        mirror = Requests(west.client)
        Links(west.address, program=arguments.broker)("create", "dr", "--source", east.address, "--topic", TOPIC)
        java = stack.enter_context(mirror_maker(directory, east.address, west.address, TOPIC, TUNED, KAFKA_OPTIONS)).process

        def load(requests):
            expected = [end + requests * BATCH_RECORDS for end in east.end_offsets(TOPIC, PARTITIONS)]
            for _ in range(requests):
                stream.sendall(produce)
                receive(stream)
            assert east.end_offsets(TOPIC, PARTITIONS) == expected
            return expected

        def copy(start, topic, ends):
            """Returns MiB/s, and the CPU seconds per GiB of all three processes."""
            pids = (east.process.pid, west.process.pid, java.pid)
            cpu, began = sum(map(cpu_seconds, pids)), time.monotonic()
            start()
            wait_for(topic, lambda: west.end_offsets(topic, PARTITIONS) == ends, 90)
            return mib / (time.monotonic() - began), (sum(map(cpu_seconds, pids)) - cpu) * 1024 / mib

        ends = load(1)
        for topic in (TOPIC, f"east.{TOPIC}"):
            copy(lambda: None, topic, ends)
        link, maker = [], []
        for _ in range(arguments.warm_up + arguments.rounds):
            java.send_signal(signal.SIGSTOP)
            assert mirror.alter(LINK, "dr", {"action": "pause"}) == 0
            copied, ends = ends, load(requests_per_round)
            assert west.end_offsets(TOPIC, PARTITIONS) == copied, "the link was not paused"
            link.append(copy(lambda: mirror.alter(LINK, "dr", {"action": "resume"}), TOPIC, ends))
            maker.append(copy(lambda: java.send_signal(signal.SIGCONT), f"east.{TOPIC}", ends))
            print(f"link {link[-1][0]:.0f} MiB/s, MirrorMaker {maker[-1][0]:.0f} MiB/s", file=sys.stderr)

    ours, theirs = ([statistics.median(column) for column in zip(*rounds[arguments.warm_up:], strict=True)] for rounds in (link, maker))
    print(f"| Figure | Cluster link | MirrorMaker 2 ({VERSION}) | Ratio |\n| --- | --- | --- | --- |")
    for figure, one, other in zip(("MiB/s", "CPU seconds per GiB, with both nodes"), ours, theirs, strict=True):
        print(f"| {figure} | {one:.1f} | {other:.1f} | {one / other:.2f} |")
    return check_goals({"the link has at least twice the throughput of MirrorMaker 2": ours[0] >= 2 * theirs[0]})


if __name__ == "__main__":
    sys.exit(main())
