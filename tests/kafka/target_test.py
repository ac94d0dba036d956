#!/usr/bin/python3
"""Runs scenarios on Apache Kafka with `squall run --target kafka:PATH`."""

import json
import pathlib
import subprocess
import tempfile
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
    def run_on(self, version, cluster, fault, replication):
        """Asserts that the run passes and loses nothing, and returns its result."""
        scenario = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "s.toml"
        scenario.write_text(f'title = "t"\nfault = [{{ at = "5s", {fault} }}]\n[cluster]\n{cluster}\n'
                            f"config = {{ offsets.topic.num.partitions = 1 }}\n{WORKLOADS.format(replication=replication)}")
        done = subprocess.run([BUILD / "tools/squall", "run", scenario, "--target", f"kafka:{BUILD / 'kafka' / version}", "--json"],
                              capture_output=True, text=True, timeout=450, check=False)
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


if __name__ == "__main__":
    unittest.main()
