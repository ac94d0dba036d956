#!/usr/bin/python3
"""Simulates Kafka's published failovers with the hardware profile `kafka-jvm`, at their real sizes.

The runs with two million partitions take over an hour, one after the other, and need at least 16 GB of memory.
"""

import argparse
import json
import os
import pathlib
import subprocess
import sys
import tempfile
from typing import Any, NamedTuple

TOP = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(TOP / "tests" / "clients"))

from harness import BUILD  # noqa: E402

# A broker waits for as long as its controlled shutdown takes.
PROFILE = 'hardware = "kafka-jvm"\nbroker_config = {{ "squall.shutdown.grace.ms" = 600000, "zookeeper.max.in.flight.requests" = {} }}\n'


class Published(NamedTuple):
    name: str
    what: str
    seconds: int
    basis: str
    plane: str
    fault: str
    partitions: int
    brokers: int
    phase: str = "total"
    in_flight: int = 10  # Kafka 1.0 sends one request to ZooKeeper at a time


PUBLISHED = [
    Published("1.1-load", "Kafka 1.1: a new controller reads 100,000 partitions", 14, "fitted: `znode_answer`",
              "zookeeper", "controller-crash", 100_000, 5, "load"),
    Published("1.0-load", "Kafka 1.0: the same", 28, "predicted", "zookeeper", "controller-crash", 100_000, 5, "load", 1),
    Published("1.1-stop", "Kafka 1.1: a broker with 10,000 replicas is stopped", 3, "predicted", "zookeeper", "broker-shutdown", 10_000, 3),
    Published("1.0-stop", "Kafka 1.0: the same, without needless logging", 30, "predicted", "zookeeper", "broker-shutdown", 10_000, 3, in_flight=1),
    Published("zookeeper-stop", "ZooKeeper: a broker is stopped", 135, "fitted: the number of brokers", "zookeeper", "broker-shutdown", 2_000_000, 12),
    Published("kraft-stop", "KRaft: a broker is stopped", 32, "fitted: `metadata_record`", "kraft", "broker-shutdown", 2_000_000, 12),
    Published("zookeeper-crash", "ZooKeeper: a broker that is the controller crashes", 503, "predicted", "zookeeper", "controller-crash", 2_000_000, 12),
    Published("kraft-crash", "KRaft: a broker crashes", 37, "predicted", "kraft", "broker-loss", 2_000_000, 12),
]


def squall(*arguments: object) -> tuple[Any, float, float]:
    """Returns the JSON result, the CPU seconds and the peak memory in GB."""
    with subprocess.Popen([BUILD / "tools/squall", *map(str, arguments), "--json"], stdout=subprocess.PIPE, text=True) as process:
        assert process.stdout is not None
        output = process.stdout.read()
        _, status, used = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
    if process.returncode:
        raise SystemExit(f"squall {arguments}: exit code {process.returncode}\n{output[:3000]}")
    return json.loads(output), used.ru_utime + used.ru_stime, used.ru_maxrss * 1024 / 1e9


def simulate(case: Published, partitions: int, folder: pathlib.Path) -> tuple[float, float, float]:
    """Returns the virtual seconds, the CPU seconds and the peak memory in GB."""
    profile = folder / "profile.toml"
    profile.write_text(PROFILE.format(case.in_flight))
    compare = ("compare", "--planes", case.plane, "--faults", case.fault, "--partitions", partitions, "--brokers", case.brokers,
               "--seeds", "1..1", "--profile", profile)
    if case.fault != "broker-shutdown":
        result, cpu, memory = squall(*compare)
        point = result["points"][0]
        return point["phases"][case.phase]["median_s"], cpu, memory
    # `compare` ends when the partitions have new leaders. A controlled shutdown also leaves every ISR.
    subprocess.run([BUILD / "tools/squall", *map(str, compare), "--write", folder], stdout=subprocess.DEVNULL, check=True)
    os.environ["SQUALL_NO_MEMORY_CHECK"] = "1"  # that estimate is for a whole run, which writes to every partition
    result, cpu, memory = squall("run", folder / f"{case.plane}-{case.fault}-{case.brokers}-{partitions}.toml", "--seed", 1, "--break-on", "node-stopped")
    return result["virtual_s"] - result["faults"][0]["at_s"], cpu, memory


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--partitions", type=int, nargs="+", default=[], help="run these sizes instead of the published ones")
    parser.add_argument("--brokers", type=int, nargs="+", default=[], help="run these numbers of brokers instead")
    parser.add_argument("--only", nargs="+", choices=[case.name for case in PUBLISHED], help="run only these results")
    options = parser.parse_args()
    print("| Result | Partitions | Brokers | Published | Simulated | Basis | CPU time | Memory |\n|" + " --- |" * 8)
    for case in PUBLISHED:
        if options.only and case.name not in options.only:
            continue
        for partitions in options.partitions or [case.partitions]:
            for brokers in options.brokers or [case.brokers]:
                with tempfile.TemporaryDirectory() as folder:
                    seconds, cpu, memory = simulate(case._replace(brokers=brokers), partitions, pathlib.Path(folder))
                published = f"{case.seconds} s" if partitions == case.partitions else "–"
                print(f"| {case.what} | {partitions:,} | {brokers} | {published} | {seconds:.1f} s | {case.basis} | {cpu:.0f} s | {memory:.1f} GB |",
                      flush=True)


if __name__ == "__main__":
    main()
