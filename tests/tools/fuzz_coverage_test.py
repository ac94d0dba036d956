"""fuzz_coverage.py, on a small program whose forked workers never exit normally."""

import json
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "tools/checks"))
from fuzz_coverage import compiler_flags

CHECKS = Path(__file__).resolve().parents[2] / "tools/checks"
FUNCTION = "int {}() {{\n  return 0;\n}}\n"
MAIN = r"""
#include <signal.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>
#include "../raft/quorum/vote.cc"
#include "../raft/unused.cc"
#include "../core/log/flush.cc"
int main() {
  if (fork() == 0) _exit(vote());
  wait(nullptr);
  if (fork() == 0) raise(SIGKILL + flush());
  wait(nullptr);
  puts(R"({"runs": 2, "failures": [], "points": 4, "never_reached": ["log: torn batch"]})");
}
"""


class Coverage(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        files = {f"{name}.cc": FUNCTION.format(Path(name).name) for name in ("raft/quorum/vote", "raft/unused", "core/log/flush")}
        for name, text in (files | {"sim/main.cc": MAIN}).items():
            (self.root / name).parent.mkdir(parents=True, exist_ok=True)
            (self.root / name).write_text(text)

    def measure(self, flags):
        program = self.root / "squall"
        subprocess.run(["clang++-19", *flags, "-O1", self.root / "sim/main.cc", "-o", program], check=True)
        return subprocess.run([sys.executable, CHECKS / "fuzz_coverage.py", "--program", program, "--root", self.root, "--out", self.root / "out"],
                              capture_output=True, text=True)

    def test_lines_of_workers_that_exit_abruptly_or_are_killed_count(self):
        run = self.measure(compiler_flags(self.root / "instrumented.txt"))
        self.assertEqual(run.returncode, 0, run.stderr)
        self.assertIn("Lines: 66.7% (6 of 9). Probes: 75.0% (3 of 4).", run.stdout)
        self.assertIn("- log: torn batch", run.stdout)
        result = json.loads((self.root / "out/coverage.json").read_text())
        self.assertEqual({name: (one["covered"], one["total"]) for name, one in result["folders"].items()},
                         {"core/log": (3, 3), "raft": (3, 6), "raft/quorum": (3, 3)})
        self.assertEqual(list(result["least_covered"]), ["raft/unused.cc"])

    def test_unreached_lines_and_branches_are_listed(self):
        (self.root / "core/log/flush.cc").write_text("int flush() {\n  if (getpid() == 0) return 1;\n  return 0;\n}\n")
        self.measure(compiler_flags(self.root / "instrumented.txt"))
        self.assertEqual((self.root / "out/unreached.txt").read_text().splitlines(),
                         ["core/log/flush.cc:2: branch not taken: if (getpid() == 0) return 1;", "raft/unused.cc:1: not run, to line 3: int unused() {"])

    def test_a_program_without_instrumentation_is_rejected(self):
        run = self.measure([])
        self.assertEqual(run.returncode, 1)
        self.assertIn("is not instrumented", run.stderr)


if __name__ == "__main__":
    unittest.main()
