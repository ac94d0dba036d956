"""The outcome of each case, and the score that they add up to."""

import math
from dataclasses import dataclass, field

from cases import HEALTHY
from thresholds import Alert

METHODS = ("doctor", "thresholds")


@dataclass
class Outcome:
    name: str
    kind: str
    subjects: list[str]  # empty: the case is discarded
    verdict: str  # of the run
    findings: dict[str, list[Alert]] = field(default_factory=dict)  # by method, in its order of rank
    doctor_error: str = ""

    def is_right(self, method: str) -> bool:
        """An incident needs its cause and subject in the first finding, and a healthy run no finding."""
        findings = self.findings[method]
        if method == "doctor" and self.doctor_error:
            return False
        if self.kind == HEALTHY:
            return not findings
        return bool(findings) and findings[0][0] == self.kind and findings[0][1] in self.subjects

    def is_listed(self, method: str) -> bool:
        return any(cause == self.kind and subject in self.subjects for cause, subject in self.findings[method])


def wilson_interval(count: int, total: int) -> tuple[float, float]:
    """The 95 % confidence interval of a proportion."""
    z = 1.96
    centre = (count + z * z / 2) / (total + z * z)
    spread = z * math.sqrt(count * (total - count) / total + z * z / 4) / (total + z * z)
    return max(0.0, centre - spread), min(1.0, centre + spread)


def share(count: int, total: int) -> str:
    if total == 0:
        return "no cases"
    low, high = wilson_interval(count, total)
    return f"{count} of {total}, {100 * count / total:.1f} % ({100 * low:.1f}-{100 * high:.1f})"


def score_text(outcomes: list[Outcome]) -> str:
    """Two Markdown tables: the totals, and the right first findings by cause."""
    counted = [outcome for outcome in outcomes if outcome.subjects]
    incidents = [outcome for outcome in counted if outcome.kind != HEALTHY]
    healthy = [outcome for outcome in counted if outcome.kind == HEALTHY]
    rows: list[list[str]] = [
            ["Measure (95 % interval)", "Doctor", "Static thresholds"], ["---"] * 3,
            ["Cause and subject in the first finding", *(share(sum(one.is_right(method) for one in incidents), len(incidents)) for method in METHODS)],
            ["Cause and subject in any finding", *(share(sum(one.is_listed(method) for one in incidents), len(incidents)) for method in METHODS)],
            ["False alarms on healthy runs", *(share(sum(not one.is_right(method) for one in healthy), len(healthy)) for method in METHODS)],
            [],
            ["Kind", "Counted", "Discarded", "Doctor right", "Static thresholds right"], ["---"] * 5]
    for kind in dict.fromkeys(outcome.kind for outcome in outcomes):
        own = [outcome for outcome in counted if outcome.kind == kind]
        discarded = sum(outcome.kind == kind for outcome in outcomes) - len(own)
        rows.append([kind, str(len(own)), str(discarded), *(str(sum(one.is_right(method) for one in own)) for method in METHODS)])
    return "".join(f"| {' | '.join(row)} |\n" if row else "\n" for row in rows)


def mistakes_text(outcomes: list[Outcome]) -> str:
    """One line for each case that the doctor got wrong, and for each run that failed a check."""
    lines = []
    for outcome in outcomes:
        if outcome.verdict == "failed":
            lines.append(f"{outcome.name}: discarded, because the run failed a check\n")
        elif outcome.subjects and not outcome.is_right("doctor"):
            found = outcome.doctor_error or ", ".join(" ".join(finding) for finding in outcome.findings["doctor"][:3]) or "nothing"
            lines.append(f"{outcome.name}: expected {' or '.join(outcome.subjects)}; found {found}\n")
    return "".join(lines)
