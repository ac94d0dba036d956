#!/usr/bin/python3
"""Scores `squall doctor` on generated incidents and healthy runs. See docs/reference/doctor-score.md.

Exit codes: 0 the score was computed; 2 bad usage, or a case could not be run.
"""

import argparse
import dataclasses
import itertools
import json
import os
import subprocess
import sys
from concurrent.futures import ProcessPoolExecutor
from functools import partial
from pathlib import Path

from background import TOPOLOGIES
from cases import HEALTHY, make_case
from incidents import INCIDENTS
from scenario import DURATION_S
from tally import Outcome, mistakes_text, score_text
from thresholds import threshold_alerts

SCRAPE_INTERVAL = "10s"
TIME_LIMIT_S = 600
ATTEMPTS_MAX = 20  # for one counted case
OUTCOMES_FILE = "outcomes.json"


class ScoreError(Exception):
    pass


def diagnose(squall: Path, directory: Path, outcome: Outcome) -> Outcome:
    """Runs the doctor on a case. Its only input is the metrics file, under a name that does not tell the cause."""
    with (directory / f"{outcome.name}.om").open() as metrics:
        run = subprocess.run([squall, "doctor", "--json", "--metrics", "/dev/stdin"], stdin=metrics, capture_output=True, text=True,
                             timeout=TIME_LIMIT_S)
    if run.returncode in (0, 1):
        findings, error = [(finding["cause"], finding["subject"]) for finding in json.loads(run.stdout)["findings"]], ""
    else:
        findings, error = [], f"exit code {run.returncode}: {(run.stdout + run.stderr).strip()[:300]}"
    return dataclasses.replace(outcome, findings=outcome.findings | {"doctor": findings}, doctor_error=error)


def run_case(options: argparse.Namespace, kind: str, number: int) -> Outcome:
    case = make_case(options.set, kind, number)
    scenario, metrics = (options.directory / f"{case.name}.{suffix}" for suffix in ("toml", "om"))
    scenario.write_text(case.scenario)
    # The workloads start a little after time 0, so the run stops before the heal.
    run = subprocess.run([options.squall, "run", scenario, "--json", "--until", f"{DURATION_S}s", "--metrics", metrics,
                          "--metrics-interval", SCRAPE_INTERVAL], capture_output=True, text=True, timeout=TIME_LIMIT_S)
    if run.returncode not in (0, 1):
        raise ScoreError(f"{scenario}: squall run exited with {run.returncode}: {(run.stdout + run.stderr).strip()[:1000]}")
    report = json.loads(run.stdout)
    outcome = Outcome(case.name, kind, case.judge(report) if report["verdict"] == "interrupted" else [], report["verdict"])
    if outcome.subjects:
        outcome.findings["thresholds"] = threshold_alerts(metrics)
        outcome = diagnose(options.squall, options.directory, outcome)
    if not (outcome.subjects and options.keep_metrics):
        metrics.unlink()
    return outcome


def fill_slot(options: argparse.Namespace, slot: tuple[str, int, int]) -> list[Outcome]:
    """Runs the cases first, first + step and so on of a kind, until one counts."""
    kind, first, step = slot
    outcomes = []
    for number in itertools.islice(itertools.count(first, step), ATTEMPTS_MAX):
        outcomes.append(run_case(options, kind, number))
        if outcomes[-1].subjects:
            return outcomes
    raise ScoreError(f"{ATTEMPTS_MAX} cases of {kind} in a row were discarded; see {options.directory / outcomes[-1].name}.toml")


def run_cases(options: argparse.Namespace, pool: ProcessPoolExecutor) -> list[Outcome]:
    options.directory.mkdir(parents=True, exist_ok=True)
    if any(options.directory.iterdir()):
        raise ScoreError(f"{options.directory} is not empty; name a new directory, or use rescore")
    counts = dict.fromkeys(options.cause or INCIDENTS, options.per_cause) | {HEALTHY: options.healthy}
    slots = [(kind, options.first + index, count) for kind, count in counts.items() for index in range(count)]
    outcomes = [outcome for own in pool.map(partial(fill_slot, options), slots) for outcome in own]
    (options.directory / OUTCOMES_FILE).write_text(json.dumps([dataclasses.asdict(outcome) for outcome in outcomes], indent=1))
    return outcomes


def rescore(options: argparse.Namespace, pool: ProcessPoolExecutor) -> list[Outcome]:
    try:
        outcomes = [Outcome(**fields) for fields in json.loads((options.directory / OUTCOMES_FILE).read_text())]
    except (ValueError, TypeError) as error:
        raise ScoreError(f"{options.directory / OUTCOMES_FILE} was not written by this tool: {error}") from error
    outcomes = [outcome for outcome in outcomes if not options.kind or outcome.kind in options.kind]
    counted = [outcome for outcome in outcomes if outcome.subjects]
    for outcome in counted:
        if not (options.directory / f"{outcome.name}.om").exists():
            raise ScoreError(f"{options.directory} has no metrics of {outcome.name}; create it with run --keep-metrics")
    diagnosed = {outcome.name: outcome for outcome in pool.map(partial(diagnose, options.squall, options.directory), counted)}
    return [diagnosed.get(outcome.name, outcome) for outcome in outcomes]


def count(text: str) -> int:
    if int(text) < 0:
        raise ValueError(text)
    return int(text)


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    commands = parser.add_subparsers(required=True)
    run = commands.add_parser("run", help="generate, simulate and diagnose cases")
    run.set_defaults(command=run_cases)
    run.add_argument("--set", choices=list(TOPOLOGIES), default="tuning", help="the seeds and topologies (default: tuning)")
    run.add_argument("--per-cause", type=count, default=10, help="counted incidents of each cause (default: 10)")
    run.add_argument("--healthy", type=count, default=60, help="counted healthy runs (default: 60)")
    run.add_argument("--first", type=count, default=0, help="the number of the first case, for a fresh sample (default: 0)")
    run.add_argument("--cause", action="append", choices=list(INCIDENTS), metavar="CAUSE", help="only this cause; repeatable")
    run.add_argument("--keep-metrics", action="store_true", help="keep the metrics files, for rescore")
    again = commands.add_parser("rescore", help="diagnose the kept metrics files again")
    again.set_defaults(command=rescore)
    again.add_argument("--kind", action="append", choices=[*INCIDENTS, HEALTHY], metavar="KIND",
                       help=f"only this cause, or {HEALTHY}; repeatable")
    for command in (run, again):
        command.add_argument("directory", type=Path, help=f"for the scenarios, the metrics and {OUTCOMES_FILE}")
        command.add_argument("--squall", type=Path, default=Path(__file__).resolve().parents[2] / "build/tools/squall",
                             help="the program (default: build/tools/squall)")
        command.add_argument("--jobs", "-j", type=count, default=0, help="parallel runs (default: one per core)")
    return parser.parse_args()


def main() -> int:
    options = parse_options()
    options.squall = options.squall.absolute()
    options.directory = options.directory.absolute()
    with ProcessPoolExecutor(options.jobs or len(os.sched_getaffinity(0))) as pool:
        try:
            outcomes = options.command(options, pool)
        except (ScoreError, OSError, subprocess.TimeoutExpired) as error:
            pool.shutdown(cancel_futures=True)
            print(f"doctor_score: {error}", file=sys.stderr)
            return 2
    print(mistakes_text(outcomes), score_text(outcomes), sep="\n", end="")
    return 0


if __name__ == "__main__":
    sys.exit(main())
