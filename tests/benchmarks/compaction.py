#!/usr/bin/python3
"""Measures the log cleaners of Squall and Apache Kafka, and exits with 1 if Squall misses a goal.

rate     the cleaning rate, and the latency of Produce to another topic before and during the cleaning
memory   the growth of resident memory during a cleaning, with keys that fit the offset map and with ten times as many
offsets  the size and load time of __consumer_offsets after many commits to 1,000 keys
"""

import contextlib
import io
import os
import pathlib
import random
import statistics
import subprocess
import sys
import time

from kafka_comparison import argument_parser, check_goals, print_table, receive, servers, wait_for
from wire_batches import batch, record
from wire_codec import Codec

MIB = 1 << 20
RECORD_BYTES = 120
PROBE_INTERVAL = 0.001
MAP_BYTES_PER_KEY = 24 / 0.9  # in Kafka, at the default load factor
GROUPS, PARTITIONS = 10, 100
OFFSETS = "__consumer_offsets-0"


def write_input(path, keys):
    """One line for each key, which kcat turns into a record of about RECORD_BYTES."""
    value = b"v" * 100
    with path.open("wb") as file:
        file.writelines(b"%010d:%s\n" % (key, value) for key in keys)
    return path


def fill(server, topic, path):
    """Creates a topic that is not yet compacted, with about ten segments. Returns the size of the closed ones."""
    server.create_topic(topic, config={"segment.bytes": max(path.stat().st_size // 10, MIB), "min.cleanable.dirty.ratio": 0})
    subprocess.run(["kcat", "-b", server.address, "-P", "-t", topic, "-K", ":", "-X", "batch.size=16384", "-l", path], check=True, timeout=600)
    os.sync()
    segments = server.segments(f"{topic}-0")
    return sum(segments.values()) - segments[max(segments)]


def start_cleaning(server, topic):
    """Returns a function that tells whether the cleaner's checkpoint has reached the active segment."""
    line, checkpoint = f"\n{topic} 0 {max(server.segments(f'{topic}-0'))}\n", server.data / "cleaner-offset-checkpoint"
    resource = {"resource_type": 2, "resource_name": topic, "configs": [{"name": "cleanup.policy", "value": "compact"}]}
    assert server.call("IncrementalAlterConfigs", 1, resources=[resource])["responses"][0]["error_code"] == 0
    return lambda: checkpoint.exists() and line in checkpoint.read_text()


def probe(server, is_done):
    """Produces 16 KiB every millisecond until `is_done`, and returns the p99 latency in µs.

    A request that a slow response has delayed counts from when it was due, so a stall counts once for each request that it holds up.
    """
    records = batch([record(delta, bytes(1000)) for delta in range(16)], timestamp=int(time.time() * 1000))
    frame = server.frame("Produce", 8, acks=-1, timeout_ms=30_000, topic_data=[{"name": "probe", "partition_data": [{"records": records}]}])
    latencies = []
    with server.connect() as stream:
        first = due = time.monotonic()
        while len(latencies) % 20 or not is_done():
            start = due
            if (early := due - time.monotonic()) > 0:
                time.sleep(early)
                start = time.monotonic()
            stream.sendall(frame)
            response = receive(stream)
            latencies.append(time.monotonic() - start)
            assert response[27:29] == b"\0\0", f"Produce failed: {response.hex()}"
            assert start < first + 600, f"{server.name} did not finish the cleaning"
            due = start + PROBE_INTERVAL
    return statistics.quantiles(latencies, n=100, method="inclusive")[-1] * 1e6


def after(seconds):
    deadline = time.monotonic() + seconds
    return lambda: time.monotonic() > deadline


def cleaning_round(server, topic, path, keys):
    size = fill(server, topic, path)
    idle = probe(server, after(2))
    start, cpu = time.monotonic(), server.cpu_seconds()
    busy = probe(server, start_cleaning(server, topic))
    seconds, cpu = time.monotonic() - start, server.cpu_seconds() - cpu
    segments = server.segments(f"{topic}-0")
    assert sum(segments.values()) - segments[max(segments)] < 2 * keys * RECORD_BYTES, f"{server.name} kept too much: {segments}"
    server.call("DeleteTopics", 4, topic_names=[topic], timeout_ms=30_000)
    return size / seconds / 1e6, size / cpu / 1e6, idle, busy, busy / idle


def rate(options):
    records = int(3_000_000 * options.scale)
    keys, rng = records // 10, random.Random(1)
    with servers(options.broker, {}) as nodes:
        path = write_input(nodes[0].directory / "input", (rng.randrange(keys) for _ in range(records)))
        for node in nodes:
            node.create_topic("probe")
        kafka = nodes[1]
        with kafka.connect() as stream:  # enough requests for the JIT compiler, which the paced ones are not
            frame = kafka.frame("Produce", 8, acks=-1, timeout_ms=30_000, topic_data=[{"name": "probe", "partition_data": [{"records": batch()}]}])
            for _ in range(int(50_000 * options.scale)):
                stream.sendall(frame)
                receive(stream)
        for number in range(2):
            cleaning_round(kafka, f"warm-up-{number}", path, keys)
        rounds = [[cleaning_round(node, f"table-{number}", path, keys) for node in nodes] for number in range(options.rounds)]
    print("MB/s in each round:", ", ".join(f"{ours[0]:.0f} : {theirs[0]:.0f}" for ours, theirs in rounds))
    figures = (("Cleaning rate, MB/s", ".0f"), ("MB cleaned per CPU second", ".0f"), ("Produce p99 before the cleaning, µs", ".0f"),
               ("Produce p99 during the cleaning, µs", ".0f"), ("p99 during / before", ".2f"))
    rows = [(name, *(statistics.median(one[side][index] for one in rounds) for side in (0, 1)), form) for index, (name, form) in enumerate(figures)]
    print_table(rows)
    return check_goals({"at least 1.5 × Kafka's cleaning rate": rows[0][1] >= 1.5 * rows[0][2], "produce p99 at most doubles": rows[4][1] <= 2})


def anonymous_mib(server):
    """Resident memory without mapped files."""
    status = pathlib.Path(f"/proc/{server.process.pid}/status").read_text()
    return int(status.partition("RssAnon:")[2].split()[0]) / 1024


def memory_round(server, topic, path):
    """Returns the memory before the cleaning, its peak, and the seconds that the cleaning took."""
    fill(server, topic, path)
    if server.program:  # the cleaner could otherwise reuse memory that the filling has freed
        server.stop()
        server.start()
    samples, start = [anonymous_mib(server)], time.monotonic()
    is_done = start_cleaning(server, topic)
    wait_for("the cleaning", lambda: samples.append(anonymous_mib(server)) or is_done())
    return samples[0], max(samples), time.monotonic() - start


def memory(options):
    buffer, io_buffer = max(int(8 * MIB * options.scale), MIB + 1), 512 << 10  # Kafka needs a map above 1 MiB
    fitting = int(0.9 * buffer / MAP_BYTES_PER_KEY)
    rows, growth = [], []
    with servers(options.broker, {"log.cleaner.dedupe.buffer.size": buffer}) as nodes:
        for keys in (fitting, 10 * fitting):
            path = write_input(nodes[0].directory / "input", [*range(keys), *range(keys)])
            ours, theirs = (memory_round(node, f"keys-{keys}", path) for node in nodes)
            growth.append(ours[1] - ours[0])
            rows += [(f"{keys:,} keys: peak memory, MiB", ours[1], theirs[1], ".1f"), (f"{keys:,} keys: seconds", ours[2], theirs[2], ".1f")]
    print_table(rows)
    print(f"Squall's memory grew by {growth[0]:.1f} MiB and, with ten times the keys, by {growth[1]:.1f} MiB")
    limit = (buffer + io_buffer) / MIB
    return check_goals({f"the growth stays within the offset map and the I/O buffer, {limit:.1f} MiB": max(growth) <= limit})


def commit(server, first, last):
    """Commits each of the offsets from `first` to `last` for every key. The requests of all groups are in flight together."""
    placeholder = 0x0102030405060708
    topics = [{"name": "orders", "partitions": [{"partition_index": index, "committed_offset": placeholder} for index in range(PARTITIONS)]}]
    frames = {server.connect(): server.frame("OffsetCommit", 7, group_id=f"group-{group}", topics=topics) for group in range(GROUPS)}
    message, success = server.client.messages["OffsetCommitResponse"], None
    for offset in range(first, last + 1):
        for stream, frame in frames.items():
            stream.sendall(frame.replace(placeholder.to_bytes(8, "big"), offset.to_bytes(8, "big")))
        for stream in frames:
            if (response := receive(stream)) != success:
                (topic,) = Codec(message, 7).decode(message.fields, io.BytesIO(response[8:]))["topics"]
                assert not any(one["error_code"] for one in topic["partitions"]), topic
                success = response
    for stream in frames:
        stream.close()


def load_seconds(server, expected):
    """Restarts the server. Returns the time from its first response until it serves the offsets, and the same from its start."""
    def responds():
        with contextlib.suppress(ConnectionError):
            return server.call("ApiVersions", 0)
        return None

    def offsets_of(group):
        return server.call("OffsetFetch", 7, group_id=f"group-{group}", topics=None)
    server.stop()
    start = time.monotonic()
    server.start(wait=False)
    wait_for("the restart", responds)
    responded = time.monotonic()
    wait_for("the offsets", lambda: offsets_of(0)["error_code"] == 0)
    loaded = time.monotonic()
    found = [one["committed_offset"] for group in range(GROUPS) for one in offsets_of(group)["topics"][0]["partitions"]]
    assert found == [expected] * GROUPS * PARTITIONS, f"{server.name} lost offsets"
    return loaded - responded, loaded - start


def offsets_round(server, first, last, limit):
    wait_for("the coordinator", lambda: server.call("FindCoordinator", 0, key="any")["error_code"] == 0)
    wait_for("the coordinator", lambda: server.call("OffsetFetch", 7, group_id="any", topics=None)["error_code"] == 0)
    commit(server, first, last)
    is_late = after(60)
    wait_for("the cleaner", lambda: sum(server.segments(OFFSETS).values()) <= limit or is_late())
    return sum(server.segments(OFFSETS).values()) / MIB, *load_seconds(server, last)


def offsets(options):
    segment = max(int(100 * MIB * options.scale), MIB)  # the default of offsets.topic.segment.bytes
    limit, last = segment + MIB, int(10_000 * options.scale)
    rows, sizes = [], []
    with servers(options.broker, {"offsets.topic.segment.bytes": segment}) as nodes:
        for node in nodes:
            node.create_topic("orders", PARTITIONS)
        for span in ((1, last // 10), (last // 10 + 1, last)):
            ours, theirs = (offsets_round(node, *span, limit) for node in nodes)
            sizes.append(ours[0] * MIB)
            figures = (("size, MiB", ".1f"), ("load time, s", ".2f"), ("from start to offsets, s", ".2f"))
            rows += [(f"{span[1] * GROUPS * PARTITIONS:,} commits: {name}", ours[index], theirs[index], form)
                     for index, (name, form) in enumerate(figures)]
    print_table(rows)
    return check_goals({f"the log stays within one segment and 1 MiB for the live keys, {limit / MIB:.0f} MiB": max(sizes) <= limit})


def main():
    benchmarks = {"rate": rate, "memory": memory, "offsets": offsets}
    parser = argument_parser(__doc__)
    parser.add_argument("--measure", choices=benchmarks, default="rate")
    parser.add_argument("--scale", type=float, default=1, help="multiplies the numbers of records and the sizes of buffers and segments")
    parser.add_argument("--rounds", type=int, default=3, help="of the rate benchmark")
    options = parser.parse_args()
    return benchmarks[options.measure](options)


if __name__ == "__main__":
    sys.exit(main())
