#!/usr/bin/python3
"""Runs scenarios/incidents on the simulator, on squall-broker and on Apache Kafka, and prints a Markdown table that compares them.

A cell says whether acknowledged records were lost, whether writes stopped for 2 s or more, and the median of the longest write
outage from the first fault on. A time is bold if it differs from the simulator's by more than both 20% and 100 ms.
Exits with 1 if a run fails or if the targets disagree on an outcome. Times need an idle machine.
"""

import argparse
import dataclasses
import json
import os
import pathlib
import statistics
import subprocess
import sys

TOP = pathlib.Path(__file__).resolve().parents[2]
INCIDENTS = TOP / "scenarios" / "incidents"
OUTAGE_S = 2.0
LISTED_S = 0.5  # a result lists no shorter outage


@dataclasses.dataclass
class Run:
    lost: bool
    seconds: float

    @property
    def outcome(self):
        words = ["loss"] * self.lost + ["outage"] * (self.seconds >= OUTAGE_S)
        return ", ".join(words) or "none"


def measure(result):
    """Ignores the time before the first fault, in which a cold JVM is slow."""
    first_fault = min(fault["at_s"] for fault in result["faults"])
    impact = result["impact"]
    lengths = [one["end_s"] - max(one["begin_s"], first_fault) for one in impact["outages"] if one["kind"] == "write"]
    return Run(impact["records_lost"] > 0, max([LISTED_S, *lengths]))


def median(runs):
    return statistics.median(run.seconds for run in runs)


def cell(runs, reference, with_times):
    outcomes = [run.outcome for run in runs]
    distinct = sorted(set(outcomes))
    text = distinct[0] if len(distinct) == 1 else " / ".join(f"{one} ({outcomes.count(one)})" for one in distinct)
    if not with_times:
        return text
    seconds, expected = median(runs), median(reference)
    time = f"< {LISTED_S} s" if seconds <= LISTED_S else f"{seconds:.2f} s"
    return f"{text}; **{time}**" if abs(seconds - expected) > max(0.2 * expected, 0.1) else f"{text}; {time}"


def run_once(options, name, target, seed):
    """Returns the JSON result, or None if this Kafka has no ZooKeeper mode."""
    saved = options.results and options.results / f"{name}.{label(target).replace(' ', '-')}.{seed}.json"
    if saved and saved.exists():
        return json.loads(saved.read_text())
    command = [options.squall, "run", INCIDENTS / f"{name}.toml", "--seed", str(seed), "--target", target, "--json"]
    done = subprocess.run(command, capture_output=True, text=True, timeout=900, check=False)
    if done.returncode == 2 and "has no ZooKeeper mode" in done.stdout + done.stderr:
        return None
    if done.returncode > 1 or done.returncode < 0:
        sys.exit(f"{name} on {target}: exit code {done.returncode}\n{done.stdout}{done.stderr}")
    if saved:
        saved.write_text(done.stdout)
    return json.loads(done.stdout)


def label(target):
    return f"Kafka {pathlib.Path(target.removeprefix('kafka:')).name}" if target.startswith("kafka:") else target


def row(options, name, targets, problems):
    columns = []
    for target in targets:
        results = [run_once(options, name, target, seed) for seed in range(1, options.runs + 1)]
        failed = [result for result in results if result and result["verdict"] != "held"]
        problems += [f"{name} on {label(target)}, seed {one['seed']}: {one['findings'] or one['gates']}" for one in failed]
        columns.append(None if None in results else [measure(result) for result in results if result not in failed])
    if len({run.outcome for runs in columns for run in runs or []}) > 1:
        problems.append(f"{name}: the outcomes differ")
    cells = [cell(runs, columns[0] or runs, not options.no_times) if runs else "n/a" if runs is None else "failed" for runs in columns]
    return f"| `{name}` | {' | '.join(cells)} |"


def main():
    names = sorted(path.stem for path in INCIDENTS.glob("*.toml"))
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--squall", default=pathlib.Path(os.environ.get("SQUALL_BUILD", TOP / "build")) / "tools" / "squall")
    parser.add_argument("--kafka", action="append", default=[], metavar="PATH", help="adds a column; may be repeated")
    parser.add_argument("--only", nargs="+", choices=names, default=names, metavar="INCIDENT")
    parser.add_argument("--runs", type=int, choices=range(1, 100), default=3, metavar="N", help="seeds per cell (default: 3)")
    parser.add_argument("--results", type=pathlib.Path, metavar="DIRECTORY", help="save each result here, and reuse those that exist")
    parser.add_argument("--no-times", action="store_true", help="print only the outcomes")
    options = parser.parse_args()
    if options.results:
        options.results.mkdir(parents=True, exist_ok=True)
    targets = ["simulator", "squall", *(f"kafka:{path}" for path in options.kafka)]
    print(f"| Incident | {' | '.join(map(label, targets))} |\n|{' --- |' * (len(targets) + 1)}")
    problems = []
    for name in options.only:
        print(row(options, name, targets, problems), flush=True)
    sys.exit("\n".join(problems) or None)


if __name__ == "__main__":
    main()
