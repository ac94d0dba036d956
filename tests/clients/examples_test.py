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
FLAWED = """
from confluent_kafka import Producer

def send(kafka):
    producer = Producer({"bootstrap.servers": kafka.bootstrap_servers, "client.id": "orders"})
    for value in "123":
        producer.produce("orders", value)
        producer.flush(60)

def test_duplicate(kafka):
    kafka.inject(response_drop={"api": "Produce", "nth": 2})
    send(kafka)

def test_typo(kafka):
    kafka.inject(response_drop={"api": "Produce", "client_id": "ordres"})
    send(kafka)
"""


class Example(unittest.TestCase):
    def setUp(self):
        self.folder = self.enterContext(tempfile.TemporaryDirectory())

    def output_of(self, example, *command, code=0):
        environment = {**os.environ, "SQUALL": str(BUILD / "tools" / "squall"), "PYTHONDONTWRITEBYTECODE": "1"}
        run = subprocess.run(command, cwd=EXAMPLES / example, env=environment, capture_output=True, text=True, timeout=280, check=False)
        self.assertEqual(run.returncode, code, run.stdout[-8000:] + run.stderr[-3000:])
        return run.stdout


class Pytest(Example):
    def test_the_example_passes(self):
        output = self.output_of("pytest", "env", f"PYTHONPATH={EXAMPLES.parent}/bindings/python", f"SQUALL_BROKER={BUILD}/tools/squall-broker",
                                sys.executable, "-m", "pytest", "-p", "no:cacheprovider", "-p", "squall_kafka.pytest_plugin",
                                "-o", f"squall_bundles={self.folder}")
        self.assertIn(" 4 passed", output)

    def test_a_copy_of_the_released_conftest_still_works_beside_the_plugin(self):
        copy = shutil.copytree(EXAMPLES.parent / "tests/compatibility/copied_fixture", pathlib.Path(self.folder) / "copy")
        (copy / "test_orders.py").write_text(FLAWED)
        output = self.output_of(copy, "env", f"PYTHONPATH={EXAMPLES.parent}/bindings/python", sys.executable, "-m", "pytest",
                                "-p", "squall_kafka.pytest_plugin", f"--basetemp={self.folder}/tests", code=1)
        self.assertIn("= 2 failed in", output)
        self.assertRegex(output, r"test_duplicate _+\nFAILED: retry_duplicates")
        self.assertRegex(output, r'test_typo _+\nthe fault .* no outside client used the client.id "ordres"')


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
