#!/usr/bin/python3
"""Compares the CPU time and peak memory of two builds of squall on generated clusters, on a cluster under load, and on the mid-size example.

The older build writes the scenarios, so that both can read them. The builds take short turns, so that a noisy machine slows both alike.
"""

import argparse
import contextlib
import json
import os
import re
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import NamedTuple

MID_SIZE = Path(__file__).resolve().parents[2] / "examples/incidents/mid-size.toml"
TURN_SECONDS = 0.2
LOADED = """
title = "Nine brokers at 80 MB/s, one of which restarts"
cluster = {{ brokers = 9, controllers = 3 }}
topic = [{{ name = "events", partitions = 90, replication = 3 }}]
workload = [{{ produce = "events", client = "java", rate = "80MB/s", record_size = "1KB", clients = 8, linger = "20ms", batch_size = "128KiB" }},
            {{ consume = "events", client = "java", group = "app", clients = 8 }}]
fault = [{{ at = "10s", restart = {{ node = "broker.2", for = "20s" }} }}]
run = {{ duration = "{}s" }}
"""


class Cost(NamedTuple):
    cpu_seconds: float
    peak_mib: int  # of the largest process
    passed: int


def run_in_turns(programs: list[Path], arguments: list[str], folder: Path) -> list[Cost]:
    running: dict[int, subprocess.Popen[bytes]] = {}
    costs: dict[int, Cost] = {}
    try:
        for index, program in enumerate(programs):
            with (folder / f"{index}.json").open("wb") as output:
                running[index] = subprocess.Popen([program, *arguments, "--json"], cwd=folder, stdout=output, stderr=subprocess.DEVNULL,
                                                  process_group=0)
            os.killpg(running[index].pid, signal.SIGSTOP)
        while running:
            for index, process in list(running.items()):
                os.killpg(process.pid, signal.SIGCONT)
                time.sleep(TURN_SECONDS)
                os.killpg(process.pid, signal.SIGSTOP)
                ended, status, usage = os.wait4(process.pid, os.WNOHANG)
                if not ended:
                    continue
                running.pop(index).returncode = os.waitstatus_to_exitcode(status)
                text = (folder / f"{index}.json").read_text()
                if process.returncode not in (0, 1):
                    sys.exit(f"{programs[index]} exited with {process.returncode}: {text[:1000]}")
                passed = json.loads(text).get("held", int(process.returncode == 0))
                costs[index] = Cost(usage.ru_utime + usage.ru_stime, usage.ru_maxrss // 1024, passed)
    finally:
        for process in running.values():
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
    return [costs[index] for index in sorted(costs)]


def print_row(name: str, costs: list[Cost]) -> None:
    before, after = costs
    cells = " | ".join(f"{one.cpu_seconds:.1f} CPU-s, {one.peak_mib} MiB, {one.passed} passed" for one in costs)
    print(f"| {name} | {cells} | {before.cpu_seconds / after.cpu_seconds:.2f} | {after.peak_mib / before.peak_mib:.2f} |", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("before", type=Path)
    parser.add_argument("after", type=Path)
    parser.add_argument("--scenarios", type=int, default=200, help="the number of generated clusters; 0 skips them")
    parser.add_argument("--loaded", type=int, default=120, help="the virtual seconds of nine brokers at 80 MB/s; 0 skips them")
    parser.add_argument("--percent", type=int, default=100, help="the share of mid-size's times to run; 0 skips it")
    parser.add_argument("--seed", type=int, default=1, help="of all runs, and of the first generated cluster")
    options = parser.parse_args()
    programs = [options.before.resolve(), options.after.resolve()]
    print("| Work | Before | After | Speed ratio | Memory ratio |\n| --- | --- | --- | --- | --- |")
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        files = {f"{seed}.toml": seed for seed in range(options.seed, options.seed + options.scenarios)}
        for file, seed in files.items():
            (folder / file).write_bytes(subprocess.check_output([programs[0], "fuzz", "--show", str(seed)]))
        if files:
            sweep = ["sweep", *files, f"--seeds={options.seed}..{options.seed}", "--jobs=1", "--failures=0"]
            print_row(f"{len(files)} generated clusters", run_in_turns(programs, sweep, folder))
        if options.loaded:
            (folder / "loaded.toml").write_text(LOADED.format(options.loaded))
            print_row(f"nine brokers at 80 MB/s for {options.loaded} s", run_in_turns(programs, ["run", "loaded.toml", f"--seed={options.seed}"], folder))
        if options.percent:
            text = re.sub(r'"(\d+)m"', lambda minutes: f'"{int(minutes[1]) * 600 * options.percent}ms"', MID_SIZE.read_text())
            (folder / MID_SIZE.name).write_text(re.sub(r"(?m)^emulate = .*", "", text))  # release 0.3.0 lacks the key
            print_row(f"mid-size, {options.percent}% of its times", run_in_turns(programs, ["run", MID_SIZE.name, f"--seed={options.seed}"], folder))


if __name__ == "__main__":
    main()
