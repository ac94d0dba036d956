"""The blind search for one mutant: runs `squall fuzz` with the mutant enabled, and confirms what it reports."""

import json
import math
import os
import re
import subprocess
import tempfile
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[2]
SEEDS_PER_ATTEMPT = 1_000_000
RUN_CPU_S = 120  # limit of a single replay
INCONCLUSIVE_CHECKS = ("gate", "run_did_something")
HANG = "exceeded its CPU time limit"


@dataclass
class Output:
    code: int  # negative: the signal that ended the process
    json: dict[str, Any]
    stderr: str
    cpu_s: float  # includes the workers

    def failed_check(self) -> str | None:
        """The first check that a `squall run` failed; None if it passed or was inconclusive. A cluster that never starts exits with 2."""
        if findings := self.json.get("findings"):
            return str(findings[0]["check"])
        return "process_ends" if self.code < 0 else "harness" if self.code > 1 else None


@dataclass
class Score:
    """The result for one mutant. A survivor has no check."""
    budget_s: float
    cpu_s: float = 0
    runs: int = 0
    check: str | None = None
    what: str = ""
    file: str = ""
    false_alarms: list[dict[str, str]] = field(default_factory=list)  # failures that also happen without the mutant
    unconfirmed: list[dict[str, str]] = field(default_factory=list)  # failures that prove nothing, each with `why`
    shrunk: dict[str, Any] | None = None
    error: str = ""  # the search could not finish


class Program:
    """A `squall` that contains mutants."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self.fuzz_options: list[str] = []

    def call(self, mutant: str, *arguments: str, limited: bool = False) -> Output:
        command = ["prlimit", "--core=0", *[f"--cpu={RUN_CPU_S}"] * limited, str(self.path), *arguments, "--json"]
        with tempfile.TemporaryFile() as out, tempfile.TemporaryFile() as err:
            child = subprocess.Popen(command, cwd=ROOT, env=os.environ | {"SQUALL_PLANTED": mutant}, stdout=out, stderr=err)
            _, status, usage = os.wait4(child.pid, 0)
            child.returncode = os.waitstatus_to_exitcode(status)
            out.seek(0)
            err.seek(0)
            try:
                document = json.loads(out.read().decode(errors="replace"))
            except ValueError:
                document = {}
            return Output(child.returncode, document, err.read().decode(errors="replace").strip()[-300:], usage.ru_utime + usage.ru_stime)

    def run(self, mutant: str, *arguments: str) -> Output:
        return self.call(mutant, "run", *arguments, limited=True)


def confirm(program: Program, mutant: str, failure: dict[str, str], score: Score) -> None:
    """Records a failure as a catch only if its file fails with the mutant and passes without it."""
    entry = {key: failure.get(key, "") for key in ("check", "what", "file")}
    if entry["check"] in INCONCLUSIVE_CHECKS:
        return
    if not entry["file"]:
        score.unconfirmed.append(entry | {"why": "fuzz wrote no scenario file"})
        return
    without = program.run("", entry["file"])
    if check := without.failed_check():
        score.false_alarms.append(entry | {"check_without_mutant": check})
    elif without.code != 0:
        score.unconfirmed.append(entry | {"why": "the run is inconclusive without the mutant"})
    elif HANG not in entry["what"] and not program.run(mutant, entry["file"]).failed_check():
        score.unconfirmed.append(entry | {"why": "the file does not reproduce the failure"})
    else:
        score.check, score.what, score.file = entry["check"], entry["what"], entry["file"]


def search(program: Program, mutant: str, budget_s: float, first_seed: int, out: Path) -> Score:
    """Fuzzes until the mutant is caught or the budget is spent. After a failure that does not count, it continues with new seeds."""
    score = Score(budget_s)
    options = program.fuzz_options
    while score.check is None and score.cpu_s < budget_s:
        remaining_ms = math.ceil((budget_s - score.cpu_s) * 1000)
        fuzz = program.call(mutant, "fuzz", "--cpu-budget", f"{remaining_ms}ms", "--jobs", "1",
                            "--seeds", f"{first_seed}..{first_seed + SEEDS_PER_ATTEMPT - 1}", "--out", str(out), *options)
        score.cpu_s = round(score.cpu_s + fuzz.cpu_s, 3)
        score.runs += fuzz.json.get("runs", 0)
        failures = fuzz.json.get("failures")
        if failures is None or (not failures and fuzz.code not in (0, 1)):
            score.error = f"squall fuzz exited with {fuzz.code}: {fuzz.json.get('error') or fuzz.stderr}"
        if not failures:
            # The budget is spent. Exit code 1 then means that too many runs were inconclusive, which is no catch.
            score.unconfirmed += [{"check": "gate", "what": gate, "file": "", "why": gate} for gate in fuzz.json.get("gates", [])]
            break
        for failure in failures:
            if score.check is None:
                confirm(program, mutant, failure, score)
        first_seed += SEEDS_PER_ATTEMPT
        # The runs of a corpus do not depend on the seeds.
        options = [*re.sub(r"--corpus[ =]\S+", "", " ".join(program.fuzz_options)).split(), "--without", "corpus"]
    return score


def shrink(program: Program, mutant: str, score: Score, seconds: float) -> dict[str, Any]:
    """Shrinks a catch. `same` says that the result fails the same check with the mutant, and none without it."""
    bundle, small = Path(score.file).with_suffix(".bundle.json"), Path(score.file).with_suffix(".small.toml")
    program.run(mutant, score.file, "--bundle", str(bundle))
    result = program.call(mutant, "shrink", str(bundle), "--seconds", str(seconds)).json
    if "after" not in result:
        return {"lines": 0, "wall_s": seconds, "same": False}
    small.write_text(result["scenario"])
    with_mutant, without = (program.run(name, str(small), "--seed", str(result["seed"])).failed_check() for name in (mutant, ""))
    return {"lines": result["after"].get("operations") or result["after"]["lines_of_faults_and_workloads"], "wall_s": result["wall_s"],
            "same": with_mutant == score.check and without is None}
