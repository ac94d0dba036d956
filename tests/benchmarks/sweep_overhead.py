#!/usr/bin/python3
"""What a sweep spends on checks, on the trace hash and on results: sweep_overhead.py [--seeds N]

None of them can be turned off, so the sweep of benchmarks/smoke is sampled by perf (Debian's linux-perf). A sample belongs to the innermost
function on its stack that is of one of the parts, with all that this one calls; the process that hands out the runs counts as results. What
the compiler has put into a caller is not seen.
"""

import argparse
import collections
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

TOP = pathlib.Path(__file__).resolve().parents[2]
PROGRAM = pathlib.Path(os.environ.get("SQUALL_BUILD", TOP / "build")) / "tools" / "squall"
CHECKS = {name for path in TOP.glob("sim/features/*/history/*.h") for name in re.findall(r"^class (\w+) [^;]", path.read_text(), re.M)}
WATCHERS = {"ClusterWatch", "GroupWatch", "EnsembleWatch", "Atlas", "NewestView", "Reader::observe", "Cluster::could_serve", "write_payload",
            "QuorumWatch", "check_", "ClusterRun::on_event"}  # the last has the function that hands events to the others
OF_SCENARIOS = r"squall::scenarios::(\(anonymous namespace\)::)?"
PARTS = {
    "trace hash": re.compile(r"^XXH|^squall::sim::(Trace::|digest_of|NodeWorld::record|Scheduler::record_resume)"),
    "results": re.compile(OF_SCENARIOS + r"(MessageLog|Timeline|Gauges|Runner::result|json_report)"),
    "checks": re.compile(OF_SCENARIOS + f"({'|'.join(sorted(CHECKS | WATCHERS))})"),
}


def samples(seeds):
    """Pairs of a process and a stack, the innermost function first."""
    with tempfile.TemporaryDirectory() as folder:
        subprocess.run(["perf", "record", "-q", "-o", "perf.data", "-g", "-F", "2000", PROGRAM, "sweep", TOP / "scenarios/benchmarks/smoke.toml", "--seeds", f"1..{seeds}",
                        "--jobs", "1", "--results", "r.db"], cwd=folder, check=True, stdout=subprocess.PIPE)
        text = subprocess.run(["perf", "script", "-i", "perf.data", "-F", "pid,ip,sym"], cwd=folder, check=True, capture_output=True, text=True).stdout
    for sample in text.strip().split("\n\n"):
        process, *frames = sample.strip().splitlines()
        yield process, [frame.split(None, 1)[-1] for frame in frames]


def part_of(stack):
    return next((part for function in stack for part, names in PARTS.items() if names.search(function)), None)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seeds", type=int, default=100)
    seeds = parser.parse_args().seeds
    if not shutil.which("perf"):
        sys.exit("there is no perf: apt install linux-perf")
    taken = list(samples(seeds))
    parent = taken[0][0]
    counts = collections.Counter("results" if process == parent else part_of(stack) for process, stack in taken)
    for part in PARTS:
        print(f"{part:<12}{100 * counts[part] / len(taken):5.1f} %")
    print(f"{'together':<12}{100 - 100 * counts[None] / len(taken):5.1f} % of {len(taken)} samples")


if __name__ == "__main__":
    main()
