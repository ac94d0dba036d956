"""Turns the JSON result of `squall serve` into a failure message."""

from __future__ import annotations

from typing import Any


def failure_lines(result: dict[str, Any], allow_idle_faults: bool) -> list[str]:
    """The cause comes first. Empty if the run passed."""
    application = result["application"]
    lines = [f"{one['check']}: {one['what']}" for one in result["findings"]]
    for one in application["findings"]:
        if one["fails"]:
            lines += [f"  cause: {one['cause']}", f"  usual fix: {one['fix']}", *(f"  evidence: {line}" for line in one["evidence"])]
    if application["idle_faults"] and not allow_idle_faults:
        lines += [*application["idle_faults"], "  if that is intended, set allow_idle_faults=True"]
    lines += [f"inconclusive: {gate}" for gate in result["gates"]]
    if not lines and result["verdict"] != "held":
        lines.append(f"the run's verdict is {result['verdict']}")
    return lines


def warning_lines(result: dict[str, Any]) -> list[str]:
    """The findings that do not fail a run, but may explain a failed test."""
    return [f"warning: {one['name']}: client \"{one['client_id']}\": {one['summary']}"
            for one in result["application"]["findings"] if not one["fails"] and one["level"] != "info"]
