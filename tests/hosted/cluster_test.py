#!/usr/bin/python3
"""Clusters of Apache Kafka and of squall-broker run in virtual time, and repeat."""

import concurrent.futures
import json
import os
import shutil
import unittest

from hosted import BUILD, KAFKA, KAFKA_3, ROOT, HostedTest

FIVE_FAULTS = ROOT / "tests/hosted/five_faults.toml"
ISOLATED_LEADER = """
title    = "The leader is isolated while clients still reach it"
cluster  = { brokers = 3, controllers = 3 }
topic    = [{ name = "orders", replication = 3, config = { min.insync.replicas = 2 } }]
workload = [{ produce = "orders", client = "java", rate = "50/s", acks = 1 }, { consume = "orders", client = "java" }]
fault    = [{ at = "2s", partition = { from = "leader(orders/0)", to = "all.servers", for = "12s" } }]
run      = { duration = "20s" }
"""
ONE_NODE = """
title = "t"
cluster = { brokers = 1 }
topic = [{ name = "orders" }]
workload = [{ produce = "orders", rate = "20/s" }, { consume = "orders" }]
run = { duration = "6s" }
"""
MOVES = """
title = "t"
cluster = { brokers = 2, controllers = 1, combined = true, disks = 2 }
topic = [{ name = "orders", replication = 2 }]
workload = [{ produce = "orders", rate = "10/s" }, { admin = "orders", operations = ["move-replica"], rate = "2/s" }]
run = { duration = "6s" }
"""


class Short(HostedTest):
    @unittest.skipIf("java" in os.environ.get("SQUALL_TEST_SKIP", "").split(","), "--skip java")
    def test_three_kafka_nodes_repeat_under_faults(self):
        result = self.run_on(KAFKA, FIVE_FAULTS.read_text(), "--verify")
        self.assertEqual(result["impact"]["records_lost"], 0)
        self.assertGreater(result["impact"]["outage_s"], 1)

    def test_a_pause_stops_the_program(self):
        result = self.run_on("squall-sim", ONE_NODE + 'fault = [{ at = "1s", pause = { node = "broker-1", for = "3s" } }]', "--verify")
        self.assertAlmostEqual(result["impact"]["outage_s"], 3, delta=0.1)

    def test_a_clock_jump_reaches_the_program(self):
        jump = 'fault = [{ at = "1s", clock_jump = { node = "broker-1", by = "-2h" } }]\n'
        self.assertIn("INVALID_TIMESTAMP", json.dumps(self.run_on("squall-sim", ONE_NODE + jump)["impact"]))

    def test_the_timeline_counts_the_changes_of_many_partitions(self):
        text = ONE_NODE.replace("brokers = 1", "brokers = 2, controllers = 1").replace('"orders" }]', '"orders", partitions = 20, replication = 2 }]', 1)
        restart = self.scenario(text + 'fault = [{ at = "1s", restart = { node = "broker-2", for = "1s" } }]')
        self.assertIn("10 new leaders and 20 ISR changes; 20 of 20 partitions under-replicated",
                      self.squall("run", restart, "--target", "squall-sim", "--details").stdout)

    def test_replicas_move_between_disks(self):
        self.assertIn("event=log-moved", self.squall("run", self.scenario(MOVES), "--target", "squall-sim", "--verbose").stdout)

    def test_an_unsupported_fault_is_rejected(self):
        slow = self.scenario(ONE_NODE + 'fault = [{ at = "1s", short_io = { node = "broker-1", for = "1s" } }]')
        self.assertRegex(self.squall("run", slow, "--target", "squall-sim", code=2).stderr, r"s\.toml:7.*cannot inject short_io")


class Incidents(HostedTest):
    def test_the_isolated_leader_loses_records(self):
        self.assertGreater(self.run_on(KAFKA, ISOLATED_LEADER, "--verify")["impact"]["records_lost"], 400)

    def test_the_isolated_leader_loses_records_with_zookeeper(self):
        text = ISOLATED_LEADER.replace("controllers = 3", "ensemble = 3, config = { zookeeper.session.timeout.ms = 6000 }")
        self.assertGreater(self.run_on(KAFKA_3, text, "--verify")["impact"]["records_lost"], 250)

    def test_the_quickstart_loses_nothing(self):
        impact = self.run_on(KAFKA, (ROOT / "scenarios/examples/quickstart.toml").read_text(), "--verify")["impact"]
        self.assertEqual(impact["records_lost"], 0)
        self.assertGreater(impact["outage_s"], 3.9)

    def test_replicas_move_between_disks(self):
        self.assertIn("replaced with the future replica", self.squall("run", self.scenario(MOVES), "--target", KAFKA, "--verbose").stdout)

    def test_a_run_repeats_with_moved_jars_and_a_new_class_archive(self):
        moved = shutil.copytree(BUILD / "kafka/4.4.0", self.folder / "a much longer name for the jars", copy_function=shutil.copy)
        elsewhere = {"XDG_CACHE_HOME": str(self.folder), "LANG": "de_DE.UTF-8", "TZ": "Asia/Tokyo"}
        self.assertEqual(self.run_on(KAFKA, ONE_NODE)["trace"], self.run_on(f"kafka-sim:{moved}", ONE_NODE, env=elsewhere)["trace"])


class FiftySeeds(HostedTest):
    def test_each_seed_repeats_on_a_busy_machine(self):
        def trace_of(seed):
            return json.loads(self.squall("run", FIVE_FAULTS, "--target", KAFKA, "--seed", seed, "--verify", "--json").stdout)["trace"]

        with concurrent.futures.ThreadPoolExecutor(3) as pool:
            runs = {seed: pool.submit(trace_of, seed) for seed in range(1, 51)}
        self.assertEqual({seed: str(run.exception())[:600] for seed, run in runs.items() if run.exception()}, {})
        self.assertEqual(len({run.result() for run in runs.values()}), 50)


if __name__ == "__main__":
    unittest.main()
