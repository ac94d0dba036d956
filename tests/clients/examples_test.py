#!/usr/bin/python3
"""Runs the tests of examples/pytest against `squall serve`."""

import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

from harness import BUILD

EXAMPLES = pathlib.Path(__file__).resolve().parents[2] / "examples"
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
        output = self.output_of("pytest", "env", f"PYTHONPATH={EXAMPLES.parent}/tools/bindings/python", f"SQUALL_BROKER={BUILD}/tools/squall-broker",
                                sys.executable, "-m", "pytest", "-p", "no:cacheprovider", "-p", "squall_kafka.pytest_plugin",
                                "-o", f"squall_bundles={self.folder}")
        self.assertIn(" 4 passed", output)

    def test_a_copy_of_the_released_conftest_still_works_beside_the_plugin(self):
        copy = shutil.copytree(EXAMPLES / "pytest", pathlib.Path(self.folder) / "copy")
        (copy / "test_orders.py").write_text(FLAWED)
        output = self.output_of(copy, "env", f"PYTHONPATH={EXAMPLES.parent}/tools/bindings/python", sys.executable, "-m", "pytest",
                                "-p", "squall_kafka.pytest_plugin", f"--basetemp={self.folder}/tests", code=1)
        self.assertIn("= 2 failed in", output)
        self.assertRegex(output, r"test_duplicate _+\nFAILED: retry_duplicates")
        self.assertRegex(output, r'test_typo _+\nthe fault .* no outside client used the client.id "ordres"')


if __name__ == "__main__":
    unittest.main()
