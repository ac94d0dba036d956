#!/usr/bin/python3
"""Tests tools/score/. With SQUALL_TEST_FULL=1 it also scores the doctor on every cause. doctor_score_test.py SQUALL"""

import json
import os
import pathlib
import subprocess
import sys
import tempfile
import tomllib
import unittest

SQUALL = pathlib.Path(sys.argv.pop(1)).resolve()
TOOL = pathlib.Path(__file__).resolve().parents[2] / "tools/score/doctor_score.py"
sys.path.insert(0, str(TOOL.parent))

from cases import HEALTHY, make_case  # noqa: E402
from incidents import INCIDENTS  # noqa: E402
from samples import Samples  # noqa: E402
from tally import Outcome, score_text  # noqa: E402

KINDS = [*INCIDENTS, HEALTHY]


class ScoreTest(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def tool(self, command, *options):
        return subprocess.run([sys.executable, TOOL, command, self.directory, "--squall", SQUALL, *options], capture_output=True,
                              text=True, timeout=1500)

    def outcomes(self, *options):
        run = self.tool("run", *options)
        self.assertEqual(run.returncode, 0, run.stderr)
        return [Outcome(**fields) for fields in json.loads((self.directory / "outcomes.json").read_text())], run.stdout

    def simulate(self, case, until):
        (self.directory / "case.toml").write_text(case.scenario)
        run = subprocess.run([SQUALL, "run", self.directory / "case.toml", "--json", "--until", until], capture_output=True,
                             text=True, timeout=300)
        self.assertEqual(run.returncode, 0, run.stdout[:1000] + run.stderr)
        return json.loads(run.stdout)

    def test_cases_are_reproducible_and_the_sets_share_no_topology_or_seed(self):
        self.assertEqual(make_case("tuning", "pauses", 3).scenario, make_case("tuning", "pauses", 3).scenario)
        topologies, seeds = [], []
        for name in ("tuning", "held-out"):
            scenarios = [tomllib.loads(make_case(name, kind, number).scenario) for kind in KINDS for number in range(7)]
            topologies.append({tuple(one["cluster"][key] for key in ("brokers", "controllers", "combined")) for one in scenarios})
            seeds.append({one["run"]["seeds"] for one in scenarios})
        self.assertEqual(list(map(len, topologies)), [5, 6])
        self.assertFalse(topologies[0] & topologies[1] or seeds[0] & seeds[1])

    def test_every_kind_is_a_valid_scenario(self):
        for kind, number in [*((kind, 0) for kind in INCIDENTS), *((HEALTHY, number) for number in range(7))]:
            with self.subTest(kind=kind, number=number):
                self.assertEqual(self.simulate(make_case("tuning", kind, number), "1ms")["verdict"], "interrupted")

    def test_an_incident_does_not_count_before_its_onset(self):
        for kind in ("slow-disk", "controller-flapping", "slow-consumer"):
            with self.subTest(kind):
                case = make_case("tuning", kind, 0)
                self.assertEqual(case.judge(self.simulate(case, "30s")), [])

    def test_only_the_first_finding_with_cause_and_subject_is_right(self):
        def outcome(kind, subjects, *findings, error=""):
            return Outcome("case", kind, subjects, "interrupted", {"doctor": list(findings), "thresholds": []}, error)

        right, other = ("pauses", "broker:1"), ("slow-disk", "broker:1")
        text = score_text([outcome("pauses", ["broker:1"], right, other), outcome("pauses", ["broker:1"], other, right),
                           outcome("pauses", ["broker:2"], right), outcome("pauses", ["broker:1"]), outcome("pauses", [], right),
                           outcome(HEALTHY, [HEALTHY]), outcome(HEALTHY, [HEALTHY], other), outcome(HEALTHY, [HEALTHY], error="crash")])
        self.assertIn("first finding | 1 of 4, 25.0 % (4.6-69.9) | 0 of 4", text)
        self.assertIn("any finding | 2 of 4", text)
        self.assertIn("healthy runs | 2 of 3", text)
        self.assertIn("| pauses | 4 | 1 | 1 | 0 |", text)

    def test_the_baseline_handles_resets_and_stale_series(self):
        path = self.directory / "metrics.om"
        path.write_text('# TYPE errors counter\n'
                        + "".join(f'errors_total{{instance="a"}} {value} {at}\n' for value, at in [(50, 100), (60, 150), (3, 200)])
                        + '# TYPE size gauge\nsize{instance="a"} 1 200\nsize{instance="b"} 9 150\n'
                        + '# TYPE up gauge\nup{instance="a"} 1 200\n# EOF\n')
        self.assertEqual(Samples(path).increase("errors_total", "instance"), {"a": 13})
        self.assertEqual(Samples(path).latest("size", "instance"), {"a": 1})

    def test_a_small_sample_is_scored_and_rescored(self):
        outcomes, text = self.outcomes("--cause", "pauses", "--cause", "slow-consumer", "--per-cause", "1", "--healthy", "1",
                                       "--keep-metrics")
        counted = [outcome for outcome in outcomes if outcome.subjects]
        self.assertEqual([outcome.kind for outcome in counted], ["pauses", "slow-consumer", HEALTHY])
        self.assertTrue(all(outcome.is_right(method) for outcome in counted for method in ("doctor", "thresholds")), counted)
        self.assertEqual(self.tool("rescore").stdout, text)
        again = self.tool("run")
        self.assertEqual(again.returncode, 2)
        self.assertIn("is not empty", again.stderr)

    if os.environ.get("SQUALL_TEST_FULL"):
        def test_the_doctor_diagnoses_every_cause(self):
            outcomes, text = self.outcomes("--per-cause", "5", "--healthy", "35")
            right = [outcome.kind for outcome in outcomes if outcome.subjects and outcome.is_right("doctor")]
            self.assertEqual(set(right), set(KINDS), text)
            self.assertGreaterEqual(len(right) - right.count(HEALTHY), 0.9 * 5 * len(INCIDENTS), text)
            self.assertGreaterEqual(right.count(HEALTHY), 34, text)


if __name__ == "__main__":
    unittest.main()
