"""Blind scoring by bug_bank.py, against a scripted program that has the interface of `squall fuzz` and `squall run`."""

import contextlib
import io
import json
import sys
import tempfile
import unittest
from pathlib import Path
from unittest import mock

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "tools/checks"))
import bug_bank
from mutant_results import summary
from mutant_search import Score

# A file NAME.FIRST_SEED holds the check that fuzz reports, and the commands that `run` executes with and without the mutant.
PROGRAM = r"""#!/bin/bash
cd "$(dirname "$0")"
echo "$SQUALL_PLANTED $*" >>calls
pass() { echo '{"findings": []}'; }
fail() { echo '{"findings": [{"check": "order_kept"}]}'; exit 1; }
inconclusive() { pass; exit 1; }
never_starts() { echo '{"verdict": "error"}'; exit 2; }
crash() { kill -SEGV $$; }
if [[ $1 == run ]]; then
  read -r _ with without <"$2"
  if [[ $SQUALL_PLANTED ]]; then $with; else $without; fi
elif [[ $1 == shrink ]]; then
  echo '{"after": {"lines_of_faults_and_workloads": 4}, "wall_s": 1, "seed": 1, "scenario": "order_kept fail pass"}'
elif [[ $SQUALL_PLANTED == unusable ]]; then
  echo "unknown option" >&2; exit 2
elif [[ $SQUALL_PLANTED == idle ]]; then
  echo '{"runs": 7, "failures": [], "gates": ["most runs were inconclusive"]}'; exit 1
elif file=$PWD/$SQUALL_PLANTED.${7%..*} && [[ -f $file ]]; then
  read -r check _ <"$file"
  echo '{"runs": 3, "failures": [{"check": "'"$check"'", "what": "text", "file": "'"$file"'"}]}'; exit 1
else
  echo '{"runs": 7, "failures": []}'
fi
exit
"""
CATCH = "order_kept fail pass"


class Scoring(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.sample = self.root / "sample"
        self.sample.mkdir()
        self.program = self.root / "squall"
        self.program.write_text(PROGRAM)
        self.program.chmod(0o755)

    def add(self, name, *attempts):
        (self.sample / f"{name}.patch").write_text(f"Bug: a | b <i> in {name}\n")
        with self.program.open("a") as program:
            program.write(f"mutant:{name}\0\n")
        for number, attempt in enumerate(attempts):
            (self.root / f"{name}.{number * 1_000_000 + 1}").write_text(attempt + "\n")

    def score(self, *arguments):
        (self.root / "calls").write_text("")
        argv = ["bug_bank.py", "--program", self.program, "--out", self.root / "out", "--bugs", self.sample, "--cpu-minutes", 1, *arguments]
        output = io.StringIO()
        with mock.patch("sys.argv", list(map(str, argv))), contextlib.redirect_stdout(output), contextlib.redirect_stderr(output):
            try:
                code = bug_bank.main()
            except SystemExit as stop:
                code = stop.code
        self.output = output.getvalue()
        return code

    def results(self):
        return json.loads((self.root / "out/sample/results.json").read_text())

    def searches(self):
        return sorted(line.split(" --out")[0] for line in (self.root / "calls").read_text().splitlines() if " fuzz " in line)

    def test_every_mutant_gets_the_same_command(self):
        self.add("a", CATCH)
        self.add("b")
        self.assertEqual(self.score(), 1)
        self.assertEqual(self.searches(), [f"{name} fuzz --cpu-budget 60000ms --jobs 1 --seeds 1..1000000" for name in "ab"])
        results = self.results()
        self.assertEqual((results["caught"], results["survivors"]), (1, ["b"]))
        self.assertEqual([(one["check"], one["runs"]) for one in results["mutants"].values()], [("order_kept", 3), (None, 7)])
        self.assertEqual(self.score("--min-caught", 50), 0)

    def test_a_failure_without_the_mutant_is_reported_and_the_search_continues(self):
        self.add("a", "no_duplicates fail fail", "process_ends crash crash", CATCH)
        self.assertEqual(self.score(), 1)
        score = self.results()["mutants"]["a"]
        self.assertEqual((score["check"], score["runs"], len(score["false_alarms"])), ("order_kept", 9, 2))
        self.assertIn("FALSE ALARM OR REAL BUG", self.output)
        self.assertEqual(sum("60000ms" in call for call in self.searches()), 1, "later attempts get only the rest of the budget")

    def test_a_crash_and_a_cluster_that_never_starts_count(self):
        self.add("b", "harness never_starts pass")
        self.add("a", "process_ends crash pass")
        self.assertEqual(self.score(), 0)

    def test_inconclusive_and_unreproducible_runs_do_not_count(self):
        self.add("a", "gate inconclusive pass", "order_kept fail inconclusive", "order_kept pass pass")
        self.assertEqual(self.score(), 1)
        score = self.results()["mutants"]["a"]
        self.assertEqual((score["check"], len(score["unconfirmed"]), score["false_alarms"]), (None, 2, []))

    def test_a_mutant_that_only_makes_runs_inconclusive_survives(self):
        self.add("idle")
        self.assertEqual(self.score("--min-caught", 0), 0)
        self.assertEqual(self.results()["survivors"], ["idle"])
        self.assertIn("not counted: idle: gate: most runs were inconclusive", self.output)

    def test_an_error_of_fuzz_fails_the_scoring(self):
        self.add("unusable")
        self.assertEqual(self.score("--min-caught", 0), 1)
        self.assertIn("exited with 2: unknown option", self.output)

    def test_resuming_repeats_only_unscored_mutants_and_survivors_of_a_smaller_budget(self):
        self.add("a", CATCH)
        self.add("b")
        self.add("c", CATCH)
        self.score("--only", "a,b")
        self.score("--resume")
        self.assertEqual([call[0] for call in self.searches()], ["c"])
        self.score("--resume", "--cpu-minutes", 2)
        self.assertEqual([call[0] for call in self.searches()], ["b"])
        self.add("d")
        self.assertEqual(self.score("--resume"), 1)
        self.assertIn("from another program", self.output)

    def test_a_program_without_the_mutant_is_rejected(self):
        (self.sample / "a.patch").write_text("Bug: a\n")
        self.assertEqual(self.score(), 1)
        self.assertIn("does not contain a;", self.output)

    def test_a_catch_is_shrunk(self):
        self.add("a", CATCH)
        self.score("--shrink", 1)
        self.assertEqual(self.results()["mutants"]["a"]["shrunk"], {"lines": 4, "wall_s": 1, "same": True})

    def test_the_page_keeps_its_text_and_the_results_of_a_partial_run(self):
        self.add("001-a", CATCH)
        self.add("002-b")
        page = self.root / "page.md"
        page.write_text("before\n<!-- results: sample -->\nstale\n<!-- end of results -->\nafter\n")
        self.score("--only", "001-a", "--write", page)
        self.assertIn("Not scored yet: 1.", page.read_text())
        self.score("--only", "002-b", "--write", page)
        self.assertRegex(page.read_text(), r"(?s)^before\n<!-- results: sample -->\n1 of 2 mutants[^\n]*\nNot caught: 002\.\n\n<!-- end of results -->\nafter\n$")

    def test_survivors_count_towards_the_median(self):
        scores = {"a": Score(60, 1, check="x"), "b": Score(60, 20, check="x"), "c": Score(60, 60)}
        self.assertEqual(summary(scores), "2 of 3 mutants caught (66.7%) with a budget of 60 CPU-seconds each: 1 within 10 s, 2 within 60 s. "
                                          "The median is 20.0 s.")
        self.assertIn("above the budget", summary(scores | {"d": Score(60, 60)}))


if __name__ == "__main__":
    unittest.main()
