#!/usr/bin/python3
"""Same trace hash from every build: same_hash.py [--scenarios PATH] [--seeds N | A..B] [--seconds LIMIT] PROGRAM...

Runs every scenario with every seed under each `squall` given, and wants the same trace hash, verdict and number of events from all.
Each program has a folder, an environment and a filling of fresh memory of its own, so the same program given twice is worth
comparing. Runs that differ are named, with what each build said, and those that do not hold. What no longer fits the time limit is
left out and counted.
"""

import argparse
import concurrent.futures
import itertools
import json
import os
import pathlib
import random
import subprocess
import sys
import tempfile
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]


class Place:
    """Where one of the programs runs: what must not matter differs from place to place, and from run to run."""

    def __init__(self, program, number):
        self.program = pathlib.Path(program).resolve()
        self.number = number
        self.folder = tempfile.TemporaryDirectory(prefix="squall-" + "x" * (7 * number))

    def run(self, scenario, seed):
        """What one run said: its trace hash, verdict and number of events, or the error."""
        # The environment lies on the stack: its length moves what is behind it. glibc fills fresh memory with the complement of a byte.
        environment = {"PATH": os.environ["PATH"], "NOISE": "n" * random.randrange(4096),
                       "MALLOC_PERTURB_": str(1 + (seed + 85 * self.number) % 255)}
        for name in ("ASAN_OPTIONS", "UBSAN_OPTIONS"):
            if name in os.environ:
                environment[name] = os.environ[name]
        run = subprocess.run([self.program, "run", str(scenario), "--seed", str(seed), "--json"], cwd=self.folder.name,
                             env=environment, capture_output=True, text=True)
        try:
            said = json.loads(run.stdout)
            return said["trace"], said["verdict"], said["events"]
        except (ValueError, KeyError):
            return "no trace", f"exit code {run.returncode}", run.stderr.strip()[-200:]


def seeds_of(text):
    """"3" is 1..3, and "4..9" itself."""
    first, _, last = text.rpartition("..")
    return range(int(first or 1), int(last) + 1)


def in_turns(scenarios):
    """One of each folder, then the next of each: what fits into the time is of every kind. Benchmarks are long, and come last."""
    long = [path for path in scenarios if path.parent.name == "benchmarks"]
    folders = [list(paths) for _, paths in itertools.groupby((path for path in scenarios if path not in long), lambda path: path.parent)]
    return [path for turn in itertools.zip_longest(*folders) for path in turn if path] + long


def compare(places, scenario, seed, pool):
    """What is wrong with one run: the programs disagree, or agree that it does not hold. Else None."""
    said = list(pool.map(lambda place: place.run(scenario, seed), places))
    if said[0][0] == "no trace" or any(one != said[0] for one in said):
        lines = [f"  {place.program}: {one}" for place, one in zip(places, said)]
        return "\n".join([f"{scenario} seed {seed}: the builds disagree", *lines])
    return None if said[0][1] == "held" else f"{scenario} seed {seed}: {said[0][1]}, in every build"


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--scenarios", type=pathlib.Path, action="append", help="a folder, or a file; several may be given")
    parser.add_argument("--seeds", type=seeds_of, default="2")
    parser.add_argument("--seconds", type=float, default=120)
    parser.add_argument("program", nargs="+")
    options = parser.parse_args()
    begun = time.monotonic()
    compared = left_out = wrong = 0
    files = [path for given in options.scenarios or [ROOT / "scenarios"]
             for path in ([given] if given.is_file() else sorted(given.rglob("*.toml")))]
    scenarios = in_turns([path.resolve() for path in files])
    places = [Place(program, number) for number, program in enumerate(options.program)]
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        for seed in options.seeds:
            for scenario in scenarios:
                if time.monotonic() - begun > options.seconds and compared:
                    left_out += 1
                    continue
                finding = compare(places, scenario, seed, pool)
                compared += 1
                if finding:
                    print(finding, flush=True)
                    wrong += 1
    print(f"same hash: {compared} runs of {len(scenarios)} scenarios in {len(options.program)} places, {wrong} findings"
          f"{f', {left_out} left out for time' if left_out else ''}")
    return 0 if compared and not wrong else 1


if __name__ == "__main__":
    sys.exit(main())
