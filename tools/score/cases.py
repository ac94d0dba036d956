"""Generates the cases of a sample set. A case depends only on the set, its kind and its number."""

import random
from dataclasses import dataclass

import effects
from background import PEAK_MAX, make_background
from incidents import INCIDENTS, Judge, if_felt
from routine import ROUTINES

HEALTHY = "healthy"


@dataclass(frozen=True)
class Case:
    name: str
    kind: str  # a cause, or HEALTHY
    scenario: str  # TOML
    judge: Judge  # a healthy run has the one subject HEALTHY, unless its clients suffered


def make_case(sample_set: str, kind: str, number: int) -> Case:
    name = f"{kind}-{number}"
    rng = random.Random(f"{sample_set}/{name}")
    if kind == HEALTHY:
        scenario = make_background(rng, sample_set, 0.85, PEAK_MAX)
        routine = list(ROUTINES)[number % len(ROUTINES)]
        ROUTINES[routine](scenario, rng.uniform(40, 120))
        title, judge = f"healthy; routine event: {routine}", if_felt(effects.is_healthy, HEALTHY)
    else:
        scenario = make_background(rng, sample_set, 0.4, 2.5)
        onset = rng.uniform(60, 110)
        title, judge = f"{kind}; onset at {onset:.0f}s", INCIDENTS[kind](scenario, onset)
    return Case(name, kind, scenario.text(title, rng.randrange(1, 2**31)), judge)
