"""`squall run --estimate` against the run itself: peak memory, and the event count in place of time.

Usage: estimate_test.py SQUALL [CASE...]. CPU time is printed, but not judged.
"""

import json
import os
import subprocess
import sys
import tempfile


def scenario(brokers=3, partitions=6, seconds=60, rate="10/s", size=1000, producers=1, consumers=0, scale=1,
             cluster="controllers = 1", topic="", kind="produce", produce="", consume=', group = "g"', fault=""):
    reader = f'{{ consume = "t", client = "java", clients = {consumers}{consume} }}' if consumers else ""
    return f"""title = "x"
cluster = {{ brokers = {brokers}, {cluster} }}
topic = [{{ name = "t", partitions = {partitions}, replication = 3{topic} }}]
workload = [{{ {kind} = "t", client = "java", rate = "{rate}", record_size = {size}, clients = {producers}{produce} }}, {reader}]
fault = [{fault}]
run = {{ duration = "{seconds}s", scale = {scale} }}
"""


KEYS = ', keys = "uniform(1, 100000)"'
WIPE = '{ at = "5s", wipe = { node = "broker.2", for = "15s" } }'
CASES = {
    "idle": scenario(seconds=1800, rate="1/m"),
    "idle-group": scenario(seconds=900, rate="1/m", consumers=3, cluster="controllers = 3"),
    "idle-zookeeper": scenario(seconds=1200, rate="1/m", cluster="ensemble = 3"),
    "wide": scenario(brokers=30, partitions=300, seconds=40, rate="1/s"),
    "wide-sparse": scenario(brokers=60, partitions=30, seconds=40, consumers=2),
    "wide-busy": scenario(brokers=24, partitions=240, seconds=20, rate="500/s", producers=10, consumers=10, produce=KEYS),
    "partitions": scenario(partitions=4000, seconds=10),
    "partitions-read": scenario(partitions=1000, seconds=120, rate="50/s", consumers=4),
    "producers": scenario(brokers=6, partitions=60, seconds=30, rate="300/s", producers=300, produce=KEYS),
    "consumers": scenario(brokers=6, partitions=200, consumers=200),
    "requests": scenario(seconds=30, rate="500/s", size=100, producers=5, consumers=2, produce=KEYS),
    "records": scenario(seconds=10, rate="100000/s", size=100, consumers=1),
    "bytes": scenario(seconds=10, rate="30MB/s", producers=2, consumers=2, produce=', linger = "20ms", batch_size = "256KiB"'),
    "keyed-bytes": scenario(brokers=6, partitions=120, seconds=4, rate="10MB/s", producers=2, consumers=4, produce=KEYS),
    "scaled": scenario(brokers=6, partitions=60, rate="200MB/s", producers=6, consumers=6, scale=1000),
    "preload": scenario(seconds=10, topic=', preload = "200GB"'),
    "rebuild": scenario(seconds=40, topic=', preload = "1GB"', fault=WIPE),
    "scaled-rebuild": scenario(seconds=200, rate="1MB/s", topic=', preload = "50GB"', fault=WIPE, scale=1000),
    "scaled-preload": scenario(seconds=20, rate="1MB/s", topic=', preload = "500GB"', scale=1000),
    "backfill": scenario(rate="1MB/s", topic=', preload = "30GB"', consumers=2, consume=', from = "earliest"', scale=1000),
    "added-partitions": scenario(seconds=10, fault='{ at = "1s", every = "1s", times = 3, add_partitions = { topic = "t", count = 1000 } }'),
    "slow-group": scenario(partitions=30, seconds=100, rate="1000/s", consumers=10, consume=', group = "g", work = "50ms"'),
    "log-recovery": scenario(partitions=30, rate="1MB/s", cluster='controllers = 1, emulate = "kafka", disk.bandwidth = "20MB/s"',
                             topic=', preload = "20GB"', fault=WIPE.replace("wipe", "power_cut"), scale=1000),
    "transactions": scenario(kind="transactions", seconds=20, rate="100/s", size=100, producers=4),
}


def measure(squall, path):
    with subprocess.Popen([squall, "run", path, "--json"], stdout=subprocess.PIPE) as run:
        result = json.load(run.stdout)
        usage = os.wait4(run.pid, 0)[2]
    assert result["verdict"] == "held", result["findings"]
    return {"events": result["events"], "memory_bytes": usage.ru_maxrss * 1024, "cpu_s": usage.ru_utime + usage.ru_stime}


def main(squall, *names):
    wrong, judged = [], ["events", "memory_bytes"]
    if os.environ.get("SQUALL_TEST_ASAN"):
        print("LEFT OUT: the estimates of memory, because AddressSanitizer adds its own")
        judged.remove("memory_bytes")
    for name in names or CASES:
        with tempfile.NamedTemporaryFile("w", suffix=".toml") as file:
            print(CASES[name], file=file, flush=True)
            estimate = json.loads(subprocess.check_output([squall, "run", file.name, "--estimate", "--json"]))
            ratios = {key: estimate[key] / value for key, value in measure(squall, file.name).items()}
        print(f"{name:16} estimate / run:", *(f"{key} {ratio:.2f}" for key, ratio in ratios.items()), flush=True)
        wrong += [f"{name}: {key}" for key in judged if not 0.5 <= ratios[key] <= 2]
    return f"not within a factor of two: {wrong}" if wrong else 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
