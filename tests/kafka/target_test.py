#!/usr/bin/python3
"""Runs scenarios on Apache Kafka with `squall run --target kafka:PATH`."""

import contextlib
import json
import os
import pathlib
import signal
import subprocess
import tempfile
import time
import unittest

from apache_kafka import BUILD, LAST_WITH_ZOOKEEPER, LATEST

WORKLOADS = """
[[topic]]
name = "orders"
replication = {replication}

[[workload]]
produce = "orders"
rate = "50/s"

[[workload]]
consume = "orders"
group = "billing"

[run]
duration = "10s"
heal = "120s"
"""


class KafkaTarget(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def command(self, kafka, cluster, fault, replication):
        """`kafka` is a version or an absolute path."""
        scenario = self.folder / "s.toml"
        scenario.write_text(f'title = "t"\nfault = [{{ at = "5s", {fault} }}]\n[cluster]\n{cluster}\n'
                            f"config = {{ offsets.topic.num.partitions = 1 }}\n{WORKLOADS.format(replication=replication)}")
        return [BUILD / "tools/squall", "run", scenario, "--target", f"kafka:{BUILD / 'kafka' / kafka}", "--json"]

    def run_on(self, *setup, options=()):
        """Asserts that the run passes and loses nothing, and returns its result."""
        done = subprocess.run([*self.command(*setup), *options], capture_output=True, text=True, timeout=450, check=False)
        self.assertEqual(done.returncode, 0, done.stdout[:3000] + done.stderr)
        result = json.loads(done.stdout)
        self.assertGreater(result["impact"]["records_acked"], 0)
        self.assertEqual(result["impact"]["records_lost"], 0)
        self.assertTrue(result["impact"]["complete"])
        self.assertEqual(len(result["faults"]), 1)
        return result

    def test_a_wiped_leader_is_replaced_in_kraft_mode(self):
        result = self.run_on(LATEST, "brokers = 2\ncontrollers = 1", 'wipe = { node = "leader(orders/0)", for = "20s" }', 2)
        self.assertGreater(result["impact"]["outage_s"], 2)

    def test_the_controller_restarts_in_zookeeper_mode(self):
        result = self.run_on(LAST_WITH_ZOOKEEPER, "brokers = 2\nensemble = 1", 'restart = { node = "controller.active" }', 2)
        self.assertRegex(result["faults"][0]["target"], "^broker-")

    def test_a_single_node_recovers_from_a_crash(self):
        result = self.run_on(LAST_WITH_ZOOKEEPER, "brokers = 1", 'crash = { node = "controller.active", for = "2s" }', 1)
        self.assertGreater(result["impact"]["outage_s"], 2)

    def test_a_topic_setting_changes_on_a_distribution_with_its_jars_in_libs(self):
        home = self.folder / "kafka 2.13"
        (home / "libs").mkdir(parents=True)
        for jar in (BUILD / "kafka" / LATEST).glob("*.jar"):
            (home / "libs" / jar.name).symlink_to(jar.resolve())
        self.run_on(home, "brokers = 1", 'alter_config = { topic = "orders", config = { segment.ms = 200 } }', 1,
                    options=("--keep", self.folder / "kept"))
        self.assertGreater(len(list(self.folder.glob("kept/**/orders-0/*.log"))), 1)

    def wait_for(self, condition):
        deadline = time.monotonic() + 200
        while not condition():
            self.assertLess(time.monotonic(), deadline)
            time.sleep(0.1)

    def test_a_signal_leaves_no_paused_jvm_and_no_file(self):
        temporary = self.folder / "tmp"
        temporary.mkdir()

        def states():
            found = []
            for entry in pathlib.Path("/proc").glob("[0-9]*"):
                with contextlib.suppress(OSError):
                    if f"TMPDIR={temporary}".encode() in (entry / "environ").read_bytes().split(b"\0"):
                        found.append((entry / "stat").read_text().rpartition(") ")[2][0])
            return found

        command = self.command(LATEST, "brokers = 1", 'pause = { for = "5m" }', 1)
        for number in (signal.SIGINT, signal.SIGKILL):
            with self.subTest(number.name), subprocess.Popen(command, env={**os.environ, "TMPDIR": str(temporary)},
                                                             stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
                self.wait_for(lambda: "T" in states())
                process.send_signal(number)
                self.assertEqual(process.wait(200), -number)
                self.wait_for(lambda: not states())
                self.assertEqual(list(temporary.iterdir()), [])


if __name__ == "__main__":
    unittest.main()
