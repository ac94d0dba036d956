#!/usr/bin/python3
"""Compares two builds of squall-broker in alternating rounds: produce, fetch, restarts, and stalls of the logic thread."""

import argparse
import contextlib
import json
import pathlib
import resource
import statistics
import subprocess
import sys
import tempfile
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "clients"))
from brokers import stalls
from harness import BUILD, Broker
from wire_batches import batch
from wire_codec import Client, call, squall_messages

MESSAGES = squall_messages()


def create_topic(broker, partitions, name="load", **configs):
    with contextlib.closing(Client(broker.port, MESSAGES)) as client:
        client.call("CreateTopics", 7, timeout_ms=30_000, topics=[{"name": name, "num_partitions": partitions, "replication_factor": 1,
                    "configs": [{"name": key.replace("_", "."), "value": str(value)} for key, value in configs.items()]}])


def load(broker, *arguments):
    """Bytes per second."""
    result = json.loads(subprocess.check_output([BUILD / "tests/benchmarks/kafka_load", *map(str, arguments), "--port", str(broker.port)]))
    return result["bytes"] / result["seconds"]


def cpu_seconds(pid: int) -> tuple[float, float]:
    """The CPU time of all threads, and of the logic thread."""
    threads = {int(path.parent.name): int(path.read_text().split()[0]) / 1e9 for path in pathlib.Path(f"/proc/{pid}/task").glob("*/schedstat")}
    return sum(threads.values()), threads[pid]


def timed_restart(broker, program, name, partitions):
    begun, before = time.monotonic(), resource.getrusage(resource.RUSAGE_CHILDREN)
    with subprocess.Popen([program, "--config", broker.write_properties()], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as node:
        for _ in range(partitions):
            next(line for line in node.stdout if "event=leader-elected" in line)
        started = time.monotonic()
        start_cpu, _ = cpu_seconds(node.pid)
        node.terminate()
        node.communicate()
    assert node.returncode == 0
    cpu = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - sum(before[:2])
    return {f"clean start with {name}, s": started - begun, f"clean start with {name}, CPU s": start_cpu,
            f"idle stop with {name}, s": time.monotonic() - started, f"idle stop with {name}, CPU s": cpu - start_cpu}


def time_first_write(broker: Broker, program: pathlib.Path, partitions: int) -> dict[str, float]:
    """A new idempotent producer writes to a partition that is opened late, after a clean stop and after a kill."""
    name = max(f"load{first}" for first in range(0, partitions, 1000))

    def is_written() -> bool:
        with contextlib.suppress(OSError), contextlib.closing(Client(broker.port, MESSAGES)) as client:
            init = client.call("InitProducerId", 4, transactional_id=None, producer_id=-1, producer_epoch=-1)
            if init is None or init["error_code"]:
                return False
            records = batch(timestamp=int(time.time() * 1000), producer=(init["producer_id"], 0, 0))
            data = [{"name": name, "partition_data": [{"index": 0, "records": records}]}]
            return not client.call("Produce", 9, acks=-1, timeout_ms=60_000, topic_data=data)["responses"][0]["partition_responses"][0]["error_code"]
        return False

    figures = {}
    for start, end in (("a clean stop", broker.kill), ("a kill", lambda: broker.stop(3600))):
        begun = time.monotonic()
        broker.launch(program)
        while not is_written():
            assert broker.process.poll() is None, broker.output()
            time.sleep(0.005)
        figures[f"first write after {start}, s"] = time.monotonic() - begun
        figures[f"first write after {start}, CPU s"] = cpu_seconds(broker.process.pid)[0]
        figures[f"first write after {start}, MiB"] = broker.memory_kib() / 1024
        begun, cpu = time.monotonic(), sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) + cpu_seconds(broker.process.pid)[0]
        end()
    figures["the stop after that, s"] = time.monotonic() - begun
    figures["the stop after that, CPU s"] = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - cpu
    return figures


@contextlib.contextmanager
def new_broker(program, **properties):
    with tempfile.TemporaryDirectory(prefix="squall-release-") as directory, Broker(directory, **properties) as broker:
        yield broker.start(program=program)


def throughput(program):
    with new_broker(program) as broker:
        create_topic(broker, 4)
        before = cpu_seconds(broker.process.pid)
        rates = {"produce": load(broker, "produce", "--megabytes", 300)}
        stored = sum(path.stat().st_size for path in broker.log_dir.glob("load-*/*.log"))
        rates["produce, bytes per CPU second"] = stored / (cpu_seconds(broker.process.pid)[0] - before[0])
        rates["fetch"] = load(broker, "fetch", "--milliseconds", 300)
        broker.stop()
        before = cpu_seconds(broker.start(program=program).process.pid)
        rates["first fetch after a restart"] = load(broker, "fetch", "--once")
        for name, earlier, later in zip(("all threads", "logic thread"), before, cpu_seconds(broker.process.pid), strict=True):
            rates[f"first fetch, bytes per CPU second, {name}"] = stored / (later - earlier)
        rates["produce, one record per request"] = load(broker, "produce", "--batch-records", 1, "--milliseconds", 300)
    return rates


def share_of_copy_loop(program: pathlib.Path) -> dict[str, float]:
    """Batched produce, directly after a bare loop has copied as many bytes from sockets to files."""
    def run(*arguments: str) -> dict[str, float]:
        return dict(json.loads(subprocess.check_output([BUILD / "tests/benchmarks/kafka_load", *arguments, "--megabytes", "600"])))

    bare = run("bare-produce", "--directory", tempfile.gettempdir())
    with new_broker(program) as broker:
        create_topic(broker, 4)
        load(broker, "produce", "--megabytes", 20)
        produced = run("produce", "--milliseconds", "5000", "--port", str(broker.port))
        broker.kill()
    rate, bare_rate = (one["bytes"] / one["seconds"] / 1e6 for one in (produced, bare))
    return {"produce, MB/s": rate, "copy loop, MB/s": bare_rate, "share of the copy loop": rate / bare_rate, "p99, µs": produced["p99_us"]}


def fill_segments(broker, count):
    create_topic(broker, 100, segment_index_bytes=12)  # the time index is full after one batch
    while sum(1 for _ in broker.log_dir.glob("load-*/*.log")) < count:
        load(broker, "produce", "--batch-records", 1, "--connections", 100, "--rate", 1000, "--milliseconds", 500)
    broker.stop()


def fill_partitions(broker: Broker, count: int) -> None:
    records = batch(timestamp=int(time.time() * 1000))
    for first in range(0, count, 1000):
        name, size = f"load{first}", min(count - first, 1000)
        create_topic(broker, size, name)
        response = call(broker.port, "Produce", 9, acks=-1, timeout_ms=60_000,
                        topic_data=[{"name": name, "partition_data": [{"index": index, "records": records} for index in range(size)]}])
        assert not any(one["error_code"] for one in response["responses"][0]["partition_responses"])
    broker.stop(3600)


def life_of_node(program: pathlib.Path, partitions: int) -> dict[str, float]:
    with new_broker(program) as broker:
        begun = time.monotonic()
        fill_partitions(broker, partitions)
        return {"filling and stopping, s": time.monotonic() - begun} | time_first_write(broker, program, partitions)


def compare(rounds, measure):
    """Prints the median ratios of measure(0) to measure(1)."""
    pairs = [{side: measure(side) for side in (number % 2, 1 - number % 2)} for number in range(rounds)]
    for name in pairs[0][0]:
        ratios = [pair[0][name] / pair[1][name] for pair in pairs]
        low, median, high = statistics.quantiles(ratios, method="inclusive") if rounds > 1 else ratios * 3
        ours, theirs = (statistics.median(pair[side][name] for pair in pairs) for side in (0, 1))
        print(f"{name}: {median:.3f} of the baseline (quartiles {low:.3f} to {high:.3f}; {ours:.3g} and {theirs:.3g})", flush=True)


def compare_restarts(options: argparse.Namespace, programs: list[pathlib.Path], part: str) -> None:
    partitions = 100 if part == "segments" else options.partitions
    with new_broker(programs[0]) as first, new_broker(programs[1]) as second:
        for broker in (first, second):
            (fill_segments if part == "segments" else fill_partitions)(broker, options.segments if part == "segments" else partitions)
        if part == "first-write":
            compare(options.rounds, lambda side: time_first_write((first, second)[side], programs[side], partitions))
            return
        compare(options.rounds, lambda side: timed_restart((first, second)[side], programs[side], f"many {part}", partitions))


def compare_stalls(options: argparse.Namespace, programs: list[pathlib.Path], part: str) -> None:
    count = getattr(options, part)
    with new_broker(programs[1], offsets_topic_num_partitions=options.offsets_partitions, offsets_topic_replication_factor=1) as filled:
        create_topic(filled, 1, segment_ms=stalls.SEGMENT_MS)
        if part == "groups":
            stalls.fill_groups(filled, count)
        else:  # a batch has 69 bytes
            load(filled, "produce", "--producer", "new", "--batch-records", 1, "--record-bytes", 1, "--in-flight", 64,
                 "--megabytes", count * 69 // 1_000_000 + 1, "--milliseconds", 600_000)
        filled.stop(600)
        measure = stalls.group_stalls if part == "groups" else stalls.producer_stalls
        compare(options.rounds, lambda side: measure(filled, programs[side], count))


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=pathlib.Path, help="the path of squall-broker")
    parser.add_argument("baseline", type=pathlib.Path, help="a squall-broker to compare with")
    parser.add_argument("--rounds", type=int, default=20)
    parser.add_argument("--segments", type=int, default=10_000)
    parser.add_argument("--partitions", type=int, default=20_000)
    parser.add_argument("--groups", type=int, default=100_000)
    parser.add_argument("--offsets-partitions", type=int, default=50)
    parser.add_argument("--producers", type=int, default=1_000_000)
    parser.add_argument("--parts", nargs="+", default=["throughput", "segments"],
                        choices=["throughput", "copy-loop", "segments", "partitions", "first-write", "growth", "groups", "producers"],
                        help="what to compare (throughput segments); growth gives the baseline a tenth of the partitions")
    options = parser.parse_args()
    programs = [options.program.resolve(), options.baseline.resolve()]
    for part in options.parts:
        if part == "throughput":
            compare(options.rounds, lambda side: throughput(programs[side]))
        elif part == "copy-loop":
            compare(options.rounds, lambda side: share_of_copy_loop(programs[side]))
        elif part == "growth":
            compare(options.rounds, lambda side: life_of_node(programs[side], options.partitions // (1, 10)[side]))
        else:
            (compare_stalls if part in ("groups", "producers") else compare_restarts)(options, programs, part)


if __name__ == "__main__":
    main()
