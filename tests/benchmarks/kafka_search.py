#!/usr/bin/python3
"""Compares the faults that two builds inject and check per CPU-hour of `squall fuzz --target`.

An older build reports no count, so both come from the results database: the injections that had an effect, in runs that passed
or before the last recovery of a run that did not.
"""

import argparse
import contextlib
import json
import sqlite3
import subprocess
import tempfile
from collections import Counter

CHECKED = """
SELECT DISTINCT run, kind, at_s FROM fault JOIN run USING (run)
WHERE effects > 0 AND (verdict = 'held' OR at_s < (
  SELECT max(at_s) FROM moment WHERE moment.run = fault.run AND text LIKE 'the cluster has recovered%'))
"""
STOPS = ("crash", "restart", "power_cut", "wipe")


def measure(squall: str, arguments: argparse.Namespace) -> float:
    """Prints the figures of one search, and returns its faults per CPU-hour."""
    fuzz = [squall, "fuzz", "--target", arguments.target]
    with tempfile.TemporaryDirectory() as folder:
        with open(f"{folder}/first.toml", "w", encoding="utf-8") as scenario:
            subprocess.run([*fuzz, "--show", "1"], stdout=scenario, check=True)
        # This creates the class archive.
        subprocess.run([squall, "run", scenario.name, "--target", arguments.target, "--until", "1ms"], capture_output=True, check=False)
        done = subprocess.run([*fuzz, "--seeds", arguments.seeds, "--cpu-budget", arguments.cpu_budget, "--jobs", "1", "--failures", "0",
                               "--results", f"{folder}/r.db", "--out", arguments.out or folder, "--json"],
                              stdout=subprocess.PIPE, text=True, check=False)
        if done.returncode not in (0, 1):
            raise SystemExit(f"{squall} exited with {done.returncode}: {done.stdout[:2000]}")
        with contextlib.closing(sqlite3.connect(f"{folder}/r.db")) as database:
            kinds = Counter(kind for _, kind, _ in database.execute(CHECKED))
    result = json.loads(done.stdout)
    hours = float(result["cpu_s"]) / 3600
    print(f"{squall}: {result['runs']} runs, {len(result['failures'])} failed, {result['cpu_s']:.0f} CPU s; per CPU-hour "
          f"{kinds.total() / hours:.0f} faults, of which {sum(kinds[kind] for kind in STOPS) / hours:.0f} stop a process", flush=True)
    return kinds.total() / hours


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("older", help="a squall program")
    parser.add_argument("newer")
    parser.add_argument("target", help="kafka-sim:PATH or squall-sim")
    parser.add_argument("--cpu-budget", default="30m", help="for each build; the runs of the last 10m have fewer episodes")
    parser.add_argument("--seeds", default="1..")
    parser.add_argument("--out", help="a folder that keeps the failures")
    arguments = parser.parse_args()
    older, newer = measure(arguments.older, arguments), measure(arguments.newer, arguments)
    if older == 0:
        raise SystemExit("the older build checked no fault; raise --cpu-budget")
    print(f"ratio: {newer / older:.1f}")


if __name__ == "__main__":
    main()
