#!/usr/bin/python3
"""Runs the tests of examples/pytest and examples/junit against `squall serve`. examples_test.py Pytest|Junit"""

import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

from harness import BUILD, needs_download

EXAMPLES = pathlib.Path(__file__).resolve().parents[2] / "examples"
JARS = BUILD / "java" / "junit"


class Example(unittest.TestCase):
    def setUp(self):
        self.folder = self.enterContext(tempfile.TemporaryDirectory())

    def output_of(self, example, *command):
        environment = {**os.environ, "SQUALL": str(BUILD / "tools" / "squall"), "PYTHONDONTWRITEBYTECODE": "1"}
        run = subprocess.run(command, cwd=EXAMPLES / example, env=environment, capture_output=True, text=True, timeout=280, check=False)
        self.assertEqual(run.returncode, 0, run.stdout[-8000:] + run.stderr[-3000:])
        return run.stdout


class Pytest(Example):
    def test_the_example_passes(self):
        output = self.output_of("pytest", sys.executable, "-m", "pytest", "-p", "no:cacheprovider", f"--basetemp={self.folder}/tests")
        self.assertIn(" 3 passed", output)


class Junit(Example):
    def test_the_example_passes(self):
        sources = sorted((EXAMPLES / "junit" / "src").rglob("*.java"))
        self.output_of("junit", "javac", "-J-XX:TieredStopAtLevel=1", "-cp", f"{JARS}/*", "-d", self.folder, *sources)
        output = self.output_of("junit", "java", "-Xmx256m", "-XX:TieredStopAtLevel=1", "-cp", f"{self.folder}:{JARS}/*",
                                "org.junit.platform.console.ConsoleLauncher", "execute", "--select-class=example.OrdersTest")
        self.assertIn(" 3 tests successful", output)


if __name__ == "__main__":
    if sys.argv[1:] != ["Pytest"]:
        needs_download("java", (JARS / "complete").exists() and shutil.which("javac"))
    unittest.main()
