#!/usr/bin/python3
"""Checks that every build gives the same trace hash.

Runs each scenario and seed with each PROGRAM. All runs must pass, with equal trace hashes and event counts. Each PROGRAM gets a different
directory, environment and malloc fill pattern, so it is also useful to compare a build with itself.
"""

import argparse
import concurrent.futures
import itertools
import json
import math
import os
import pathlib
import random
import subprocess
import sys
import tempfile
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
RUN_CPU_SECONDS = 1800  # a run that needs more is killed, and reported as having no trace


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
        run = subprocess.run(["prlimit", f"--cpu={RUN_CPU_SECONDS}", self.program, "run", str(scenario), "--seed", str(seed), "--json"],
                             cwd=self.folder.name, env=environment, capture_output=True, text=True)
        try:
            said = json.loads(run.stdout)
            return said["trace"], said["verdict"], said["events"]
        except (ValueError, KeyError):
            return "no trace", f"exit code {run.returncode}", run.stderr.strip()[-200:]


def seeds_of(text):
    """"3" is 1..3, and "4..9" itself."""
    first, _, last = text.rpartition("..")
    return range(int(first or 1), int(last) + 1)


def in_turns(scenarios, per_folder):
    """One of each folder, then the next of each. Benchmarks are long: they come last, and `per_folder` leaves them out."""
    long = [path for path in scenarios if path.parent.name == "benchmarks"]
    folders = [list(paths) for _, paths in itertools.groupby((path for path in scenarios if path not in long), lambda path: path.parent)]
    turns = list(itertools.zip_longest(*folders))[:per_folder]
    return [path for turn in turns for path in turn if path] + ([] if per_folder else long)


def compare(places, scenario, seed):
    """What is wrong with one run: the programs disagree, or agree that it does not hold. Else None."""
    said = [place.run(scenario, seed) for place in places]
    if said[0][0] == "no trace" or any(one != said[0] for one in said):
        lines = [f"  {place.program}: {one}" for place, one in zip(places, said)]
        return "\n".join([f"{scenario} seed {seed}: the builds disagree", *lines])
    return None if said[0][1] == "held" else f"{scenario} seed {seed}: {said[0][1]} in every build"


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--scenarios", type=pathlib.Path, action="append", metavar="PATH", help="a directory or file; may be repeated")
    parser.add_argument("--per-folder", type=int, metavar="N", help="run only the first N scenarios of each directory, and no benchmarks")
    parser.add_argument("--seeds", type=seeds_of, default="2", metavar="N|A..B", help="default: 2, which means 1..2")
    parser.add_argument("--seconds", type=float, default=math.inf, help="fail if runs are left after this time (default: no limit)")
    parser.add_argument("program", nargs="+", metavar="PROGRAM")
    options = parser.parse_args()
    begun = time.monotonic()
    files = [path for given in options.scenarios or [ROOT / "scenarios"]
             for path in ([given] if given.is_file() else sorted(given.rglob("*.toml")))]
    scenarios = in_turns([path.resolve() for path in files], options.per_folder)
    places = [Place(program, number) for number, program in enumerate(options.program)]
    runs = list(itertools.product(options.seeds, scenarios))

    def check(run):
        seed, scenario = run
        if time.monotonic() - begun > options.seconds:
            return f"{scenario} seed {seed}: not run within --seconds {options.seconds:g}"
        return compare(places, scenario, seed)

    failed = 0
    with concurrent.futures.ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        for problem in filter(None, pool.map(check, runs)):
            print(problem, flush=True)
            failed += 1
    print(f"same trace hash: {len(runs)} runs of {len(scenarios)} scenarios with {len(places)} programs, {failed} failed")
    return 0 if runs and not failed else 1


if __name__ == "__main__":
    sys.exit(main())
