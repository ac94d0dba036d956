"""Each linter of tools/checks/lint.py reports a defect in a new file, and none looks at an exempt file."""

import os
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

TOP = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(TOP / "tools/checks"))

from lint_changes import unchanged_files  # noqa: E402

BUILD = Path(os.environ.get("SQUALL_BUILD", TOP / "build")).resolve()
DEFECTS = {
    "log/half.h": ("inline double half(int x) { return 1.0 * (x / 2); }\n", "bugprone-integer-division"),
    "tests/twice_test.cc": ("#define TWICE(x) x * 2\n", "bugprone-macro-parentheses"),
    "tools/broken.cc": ("int broken() { return missing; }\n", "clang-diagnostic-error"),
    "tests/unused_test.py": ("import os\n", "F401"),
    "tools/untyped.py": ("def same(x):\n    return x\n", "no-untyped-def"),
    "tools/unquoted": ("#!/bin/sh\nls $1\n", "SC2086"),
    "reports/chart.js": ("missing();\n", "no-undef"),
}


class Lint(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.write("build/compile_commands.json", "[]")
        self.write("tools/checks/lint_exempt.txt", "")
        (self.root / "build/linters").symlink_to(BUILD / "linters")
        for name in (".clang-tidy", ".ruff.toml", "tools/checks/eslint.config.cjs"):
            shutil.copy(TOP / name, self.root / name)

    def write(self, name, text):
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        (self.root / name).write_text(text)

    def lint(self, exit_code):
        run = subprocess.run([sys.executable, TOP / "tools/checks/lint.py", "--root", self.root, self.root / "build"],
                             capture_output=True, text=True)
        self.assertEqual(run.returncode, exit_code, run.stdout + run.stderr)
        return run.stdout + run.stderr

    def test_every_linter_reports_its_defect(self):
        for name, (text, _) in DEFECTS.items():
            self.write(name, text)
        output = self.lint(1)
        for _, diagnostic in DEFECTS.values():
            self.assertIn(diagnostic, output)

    def test_a_moved_file_stays_exempt_but_a_new_file_of_the_same_name_does_not(self):
        self.write("tools/checks/lint_exempt.txt", "log/half.h\n")
        self.write("raft/half.h", DEFECTS["log/half.h"][0])
        self.write("raft/user.cc", '#include "raft/half.h"\n')
        self.lint(0)
        self.write("log/half.h", "")
        self.assertIn("bugprone-integer-division", self.lint(1))

    def test_files_may_share_a_local_name(self):
        for name in ("log/a.cc", "raft/b.cc"):
            self.write(name, "static int count = 0;\n")
        self.lint(0)

    def test_a_missing_linter_fails(self):
        (self.root / "build/linters").unlink()
        self.assertIn("eslint is missing", self.lint(2))

    def test_only_changed_code_is_linted_again(self):
        def git(*arguments):
            identity = ["-c", "user.name=test", "-c", "user.email=test@example.invalid"]
            return subprocess.check_output(["git", *identity, *arguments], cwd=self.root, text=True)

        paths = [Path("moved.h"), Path("edited.h")]
        self.write("old.h", '#include "old/a.h"\nint a();\n')
        self.write("edited.h", "int b();\n")
        for command in ("init -q -b main", "add old.h edited.h .clang-tidy", "commit -q -m test"):
            git(*command.split())
        self.write("moved.h", '#include "new/a.h"\nint a();\n')
        self.write("edited.h", "int c();\n")
        for commit, expected in (("0" * 40, set()), (git("rev-parse", "HEAD"), {paths[0]})):
            self.write("tools/checks/linted_commit.txt", commit)
            self.assertEqual(unchanged_files(self.root, paths), expected)
        self.write(".clang-tidy", "Checks: '*'\n")
        self.assertEqual(unchanged_files(self.root, paths), set())


if __name__ == "__main__":
    if "linters" in os.environ.get("SQUALL_TEST_SKIP", "").split(","):
        print("SKIPPED on request: linters")
        sys.exit(77)
    unittest.main()
