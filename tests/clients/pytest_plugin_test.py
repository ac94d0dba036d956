#!/usr/bin/python3
"""The package in tools/bindings/python: its pytest plugin, its classes and its clean-up."""

import contextlib
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import unittest
from xml.etree import ElementTree

from confluent_kafka.admin import AdminClient, ConfigResource
from harness import BUILD

HERE = pathlib.Path(__file__).resolve().parent
PACKAGE = str(HERE.parents[1] / "tools/bindings/python")
sys.path.insert(0, PACKAGE)
from squall_kafka import Broker, Cluster, RunFailed, SquallError, Topic  # noqa: E402

PYTEST = [sys.executable, "-m", "pytest", "-p", "squall_kafka.pytest_plugin", "--strict-markers"]
KILLED = """
import os, signal, sys

def test_killed(squall_broker, squall_cluster):
    assert len(os.listdir(os.environ["TMPDIR"])) == 2
    if os.fork() == 0:  # a worker that outlives pytest
        os.setsid()
        sys.stdin.read()
        os._exit(0)
    os.kill(os.getpid(), signal.SIGKILL)
"""


class Case(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="squall test ")))
        self.scratch = self.folder / "tmp"
        self.scratch.mkdir()
        self.addCleanup(setattr, tempfile, "tempdir", tempfile.tempdir)
        tempfile.tempdir = str(self.scratch)
        self.where = {"cwd": self.folder, "env": {**os.environ, "TMPDIR": str(self.scratch), "PYTHONPATH": PACKAGE}}

    def leftovers(self):
        found = list(self.scratch.glob("squall-*"))
        for path in pathlib.Path("/proc").glob("[0-9]*"):
            with contextlib.suppress(OSError):
                if bytes(self.scratch) in (path / "cmdline").read_bytes():
                    found.append(path)
        return found

    def tearDown(self):
        self.assertEqual(self.leftovers(), [])


class Plugin(Case):
    def test_outcomes_under_xdist(self):
        shutil.copy(HERE / "pytest_plugin_cases.py", self.folder / "test_cases.py")
        run = subprocess.run([*PYTEST, "-n", "2", "--junitxml=out.xml"], **self.where, capture_output=True, text=True, timeout=280)
        self.assertIn("3 failed, 4 passed, 1 skipped, 1 xfailed, 2 errors", run.stdout, run.stderr)
        texts = {(case.get("name"), part.tag): part.text for case in ElementTree.parse(self.folder / "out.xml").iter("testcase") for part in case}
        self.assertRegex(texts["test_duplicate", "failure"], r"(?s)^retry_duplicates: .*usual fix: .*replay: squall replay ")
        self.assertRegex(texts["test_own_assertion", "failure"], r"(?s)the total is wrong.*\nretry_duplicates: ")
        self.assertRegex(texts["test_typo", "failure"], r'^the fault .* client.id "ordres"')
        self.assertRegex(texts["test_dynamic", "error"], "^inconclusive: ")
        self.assertIn(f'code 2: there is no scenario file "{self.folder}/missing.toml"', texts["test_no_scenario", "error"].splitlines()[0])
        self.assertEqual(sorted(path.name.split("-")[0] for path in (self.folder / "squall-bundles").iterdir()),
                         ["test_duplicate", "test_dynamic", "test_own_assertion", "test_typo"])

    def test_sigkill_of_pytest_leaves_nothing(self):
        (self.folder / "test_killed.py").write_text(KILLED)
        with subprocess.Popen([*PYTEST, "-qs"], **self.where, stdin=subprocess.PIPE) as process:
            self.assertEqual(process.wait(240), -signal.SIGKILL)
            deadline = time.monotonic() + 60
            while left := self.leftovers():
                self.assertLess(time.monotonic(), deadline, left)
                time.sleep(0.1)


class Classes(Case):
    def test_a_broker_has_the_requested_topics(self):
        with Broker(topics=["a", Topic("b", 2, {"cleanup.policy": ["compact", "delete"]})]) as broker:
            broker.create_topic("c", 3)
            self.assertRaisesRegex(SquallError, "'c'.*already exists", broker.create_topic, "c")
            admin = AdminClient({"bootstrap.servers": broker.bootstrap_servers, "log_level": 0})
            self.assertEqual({name: len(one.partitions) for name, one in admin.list_topics(timeout=60).topics.items()},
                             {"a": 1, "b": 2, "c": 3, "__consumer_offsets": 1, "__transaction_state": 1})
            (described,) = admin.describe_configs([ConfigResource("topic", "b")]).values()
            self.assertEqual(described.result(60)["cleanup.policy"].value, "compact,delete")
        self.assertRaisesRegex(SquallError, "not running", broker.create_topic, "d")

    def test_bad_arguments_are_named(self):
        self.assertRaisesRegex(SquallError, "^.*num.partitions", Broker(config={"num.partitions": "many"}).start)
        self.assertRaisesRegex(SquallError, "'a b'", Broker(topics="a b").start)
        self.assertRaisesRegex(SquallError, "^.*lost_mx", Cluster(expect={"lost_mx": 1}).start)
        self.assertRaisesRegex(ValueError, "listeners", Broker, config={"listeners": "PLAINTEXT://127.0.0.1:0"})
        self.assertRaisesRegex(ValueError, "positive number", Broker, topics={"a": 0})
        self.assertRaisesRegex(ValueError, "^brokers: ", Cluster, "a.toml", brokers=1)

    def test_an_exception_in_the_block_gets_the_report(self):
        with self.assertRaisesRegex(SquallError, "no broker.7") as caught, Cluster(brokers=1, bundles=self.folder) as cluster:
            cluster.inject(crash={"node": "broker.7"})
        self.assertIn(str(cluster.bundle), caught.exception.__notes__[0])
        self.assertTrue(cluster.bundle.exists())

    def test_an_unwritable_bundle_does_not_hide_the_verdict(self):
        (self.folder / "file").touch()
        cluster = Cluster(brokers=1, bundles=self.folder / "file").start()
        self.assertRaisesRegex(RunFailed, "(?s)^inconclusive: .*bundle was not kept", cluster.stop)

    def test_a_killed_simulator_fails_the_run(self):
        with self.assertRaisesRegex(RunFailed, "^squall serve was killed by signal 9"), Cluster(brokers=1) as cluster:
            os.kill(cluster.ready["pid"], signal.SIGKILL)


if __name__ == "__main__":
    os.environ.update(SQUALL=str(BUILD / "tools/squall"), SQUALL_BROKER=str(BUILD / "tools/squall-broker"))
    unittest.main()
