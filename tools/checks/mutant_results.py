"""The scores of one sample: stored as JSON after each mutant, and summarised."""

import dataclasses
import json
import math
import statistics
from pathlib import Path

from mutant_search import Score

THRESHOLDS_S = (10, 60, 600)


class Sample:
    """A folder of mutants."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.patches = sorted(folder.glob("*.patch"))


class Results:
    """Keeps stored scores only if they come from the same program and seeds."""

    def __init__(self, path: Path, sample: Sample, program_digest: str, first_seed: int) -> None:
        self.path = path
        self.sample = sample
        self.names = [patch.stem for patch in sample.patches]
        self.settings = {"program_sha256": program_digest, "first_seed": first_seed}
        self.scores: dict[str, Score] = {}
        self.is_outdated = False
        if not path.exists():
            return
        try:
            stored = json.loads(path.read_text())
            self.is_outdated = stored["settings"] != self.settings
            if not self.is_outdated:
                self.scores = {name: Score(**score) for name, score in stored["mutants"].items() if name in self.names}
        except (ValueError, KeyError, TypeError) as error:
            raise ValueError(f"{path} is not a results file ({error}); remove it or choose another --out") from None

    def is_scored(self, name: str, budget_s: float) -> bool:
        """Whether resuming can skip a mutant. A survivor of a smaller budget is searched for again."""
        score = self.scores.get(name)
        return score is not None and not score.error and (score.check is not None or score.budget_s >= budget_s)

    def record(self, name: str, score: Score) -> None:
        self.scores = dict(sorted((self.scores | {name: score}).items()))
        median = median_cpu_s(self.scores)
        document = {"settings": self.settings, "scored": len(self.scores), "caught": len(self.scores) - len(survivors(self.scores)),
                    "median_cpu_s": median if math.isfinite(median) else None, "survivors": survivors(self.scores),
                    "mutants": {mutant: dataclasses.asdict(one) for mutant, one in self.scores.items()}}
        self.path.parent.mkdir(parents=True, exist_ok=True)
        temporary = self.path.with_suffix(".tmp")
        temporary.write_text(json.dumps(document, indent=1) + "\n")
        temporary.replace(self.path)


def survivors(scores: dict[str, Score]) -> list[str]:
    return [name for name, score in scores.items() if score.check is None]


def median_cpu_s(scores: dict[str, Score]) -> float:
    """The median time to a catch. A survivor counts as infinite."""
    return statistics.median(score.cpu_s if score.check else math.inf for score in scores.values())


def summary(scores: dict[str, Score]) -> str:
    times = [score.cpu_s for score in scores.values() if score.check]
    budgets = sorted({score.budget_s for score in scores.values()})
    budget = " or ".join(f"{one:g}" for one in budgets)
    within = ", ".join(f"{sum(time <= limit for time in times)} within {limit:g} s"
                       for limit in sorted({*(limit for limit in THRESHOLDS_S if limit < budgets[-1]), budgets[-1]}))
    median = median_cpu_s(scores)
    return (f"{len(times)} of {len(scores)} mutants caught ({100 * len(times) / len(scores):.1f}%) with a budget of {budget} CPU-seconds each: "
            f"{within}. The median is {f'{median:.1f} s' if math.isfinite(median) else 'above the budget'}.")


def describe(name: str, score: Score) -> str:
    outcome = f"caught by {score.check} in {score.file}" if score.check else f"ERROR ({score.error})" if score.error else "NOT CAUGHT"
    text = f"{name}: {outcome}, after {score.runs} runs and {score.cpu_s:.1f} s of CPU time"
    if shrunk := score.shrunk:
        text += f"; shrunk to {shrunk['lines']} lines in {shrunk['wall_s']:.0f} s{'' if shrunk['same'] else ', BUT TO A DIFFERENT FAILURE'}"
    return text


def report(sample: Sample, scores: dict[str, Score]) -> list[str]:
    """The closing lines for one sample."""
    lines = []
    for name, score in scores.items():
        lines += [f"FALSE ALARM OR REAL BUG: {one['file']} fails {one['check_without_mutant']} without a mutant" for one in score.false_alarms]
        lines += [f"not counted: {one['file'] or name}: {one['check']}: {one['why']}" for one in score.unconfirmed]
    shrunk = [score.shrunk for score in scores.values() if score.shrunk]
    if same := [one for one in shrunk if one["same"]]:
        lines.append(f"shrunk: {len(same)} of {len(shrunk)} fail the same check; median {statistics.median(one['lines'] for one in same)} lines of "
                     f"faults and workloads; the longest took {max(one['wall_s'] for one in shrunk):.0f} s")
    return [*lines, f"{sample.folder.name}: {summary(scores)} Survivors: {', '.join(survivors(scores)) or 'none'}."]
