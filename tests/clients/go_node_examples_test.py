#!/usr/bin/python3
"""Runs examples/go and examples/node, as they are and with the flaw that their comments describe. go_node_examples_test.py Go|Node"""

import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

from harness import BUILD, needs_download

EXAMPLES = pathlib.Path(__file__).resolve().parents[2] / "examples"
GO_MODULES = BUILD / "frameworks/go-vendor"
NODE_MODULES = BUILD / "kafkajs/node_modules"


class Example(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.project = shutil.copytree(EXAMPLES / type(self).__name__.lower(), self.folder / "project")

    def edit(self, name, old, new):
        path = self.project / name
        path.write_text(path.read_text().replace(old, new))

    def output_of(self, *command, failures):
        environment = {**os.environ, "PATH": f"{BUILD / 'tools'}:{os.environ['PATH']}", "TMPDIR": str(self.folder),
                       "NODE_PATH": str(NODE_MODULES), "CGO_ENABLED": "0"}
        run = subprocess.run(command, cwd=self.project, env=environment, capture_output=True, text=True, timeout=400, check=False)
        self.assertEqual(run.returncode, min(failures, 1), run.stdout + run.stderr)
        self.assertEqual(len(list(self.folder.glob("squall-*/bundle.json"))), failures, run.stdout)
        return run.stdout


class Go(Example):
    def test_the_example_passes_and_a_finding_fails_it(self):
        shutil.copytree(GO_MODULES, self.project / "vendor")
        command = ["go", "test", "-v", "-mod=vendor", "-trimpath", "-vet=off"]
        self.assertIn("--- PASS: TestOrdersSurviveAFault", self.output_of(*command, failures=0))
        self.edit("orders_test.go", "crash node=leader(orders/0) for=1s", "response_drop api=Produce")
        self.assertRegex(self.output_of(*command, failures=1), r"TestOrdersSurviveAFault\n +\S+ retry_duplicates: ")


class Node(Example):
    def test_the_example_passes(self):
        self.assertRegex(self.output_of("node", "--test", failures=0), r"pass 2\n")

    def test_a_finding_and_an_idle_fault_fail_their_tests(self):
        self.edit("orders.test.js", "idempotent: true", "idempotent: false")
        self.edit("orders.test.js", "crash node=leader(orders/0) for=1s", "response_drop api=Produce client_id=ordres")
        output = self.output_of("node", "--test", failures=2)
        self.assertRegex(output, r"(error: \|-|Error:)\s+retry_duplicates: ")
        self.assertIn('no outside client used the client.id "ordres"', output)


if __name__ == "__main__":
    if sys.argv[1:] != ["Node"]:
        needs_download("frameworks", GO_MODULES.exists() and shutil.which("go"))
    if sys.argv[1:] != ["Go"]:
        needs_download("kafkajs", NODE_MODULES.exists() and shutil.which("node"))
    unittest.main()
