"""Runs each incident with and without `cluster.emulate`, and checks what clients see on both sides."""

import json
import pathlib
import subprocess
import sys
import tempfile
import unittest

SQUALL = str(pathlib.Path(sys.argv.pop(1)).resolve())
ORDERS = '{ name = "orders", replication = 3, config = { replica.assignment = "1:2:3", min.insync.replicas = 2, segment.bytes = 4096 } }'
PRODUCER = '{ produce = "orders", rate = "20/s", request_timeout = "2s" }'


def run(faults, emulate="kafka", cluster="brokers = 3", topics=ORDERS, workloads=PRODUCER, seconds=20):
    controllers = "" if "ensemble" in cluster else "controllers = 1, "
    with tempfile.NamedTemporaryFile("w", suffix=".toml") as file:
        file.write(f'title = "test"\ncluster = {{ {controllers}emulate = "{emulate}", {cluster} }}\ntopic = [{topics}]\n'
                   f'workload = [{workloads}]\n{f"fault = [{faults}]" if faults else ""}\nrun.duration = "{seconds}s"\nexpect.read_min = 0\n')
        file.flush()
        done = subprocess.run([SQUALL, "run", file.name, "--json"], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr + done.stdout[:1500]
    return json.loads(done.stdout)


def errors(result):
    return {error["name"] for error in result["impact"]["errors"]}


def differences(result):
    return {row["name"] for row in result.get("known_differences", [])}


class Emulation(unittest.TestCase):
    def both(self, difference, *arguments, **options):
        """Returns the results with Squall's behaviour and with Kafka's. Only the first names the difference."""
        own, kafka = (run(*arguments, emulate=emulate, **options) for emulate in ("none", "kafka"))
        self.assertIn(difference, differences(own) - differences(kafka))
        return own, kafka

    def test_leader_with_hung_disk_keeps_leading_unless_config_says_otherwise(self):
        hang = '{ at = "1s", disk_hang = { node = "broker.1", for = "30s" } }'
        own, kafka = self.both("own-hung-disk", hang, seconds=33)
        self.assertAlmostEqual(kafka["impact"]["outage_s"], 30, delta=1)
        for result in own, run(hang, seconds=33, cluster="brokers = 3, config.squall.io.inline.writes.enable = true"):
            self.assertLess(result["impact"]["outage_s"], 25)

    def test_wait_for_a_silent_controller_is_named_but_not_emulated(self):
        scenario = pathlib.Path(__file__).resolve().parents[2] / "fidelity/silent_controller.toml"
        result = json.loads(subprocess.check_output([SQUALL, "run", scenario, "--json"]))
        self.assertAlmostEqual(result["impact"]["outage_s"], 2, delta=1)
        self.assertIn("silent-old-controller", differences(result))

    def test_retries_to_one_disk_take_all_handlers(self):
        def healthy_outage(emulate, handlers, step=""):
            result = run('{ at = "2s", disk_hang = { for = "20s" } }' + step, emulate, f"brokers = 1, disks = 2, config.num.io.threads = {handlers}",
                         '{ name = "orders" }, { name = "other" }', f'{PRODUCER}, {PRODUCER.replace("orders", "other")}', 24)
            return min(partition["outage_s"] for partition in result["impact"]["partitions"])

        self.assertLess(healthy_outage("none", 2), 0.5)
        self.assertLess(healthy_outage("kafka", 16), 0.5)
        # Each timeout of 2 s leaves one more handler blocked.
        self.assertAlmostEqual(healthy_outage("kafka", 4), 20 - 3 * 2, delta=1.5)
        self.assertAlmostEqual(healthy_outage("kafka", 4, ', { at = "0s", alter_config.config.num.io.threads = 2 }'), 20 - 2, delta=1.5)

    def test_cold_read_blocks_its_network_thread(self):
        def longest_write(emulate, threads):
            result = run('{ at = "1s", drop_cache = {} }, { at = "1s", disk_limit = { limit = "200kB", for = "7s" } }', emulate,
                         f"brokers = 1, config.num.network.threads = {threads}", '{ name = "orders" }, { name = "old", preload = "8MB" }',
                         PRODUCER + ', { consume = "old", client = "java", from = "earliest", start = "2s" }', 8)
            return result["impact"]["produce_latency"]["max_s"]

        self.assertGreater(longest_write("kafka", 1), 0.5)
        self.assertLess(longest_write("kafka", 64), 0.25)
        self.assertLess(longest_write("none", 1), 0.25)

    def test_deposed_leader_fails_waiting_write(self):
        own, kafka = self.both("own-deposed-leader-error", '{ at = "1s", partition = { from = "broker.1", to = "all.servers", for = "12s" } }',
                               workloads=PRODUCER.replace('"2s"', '"30s"'))
        self.assertIn("REQUEST_TIMED_OUT", errors(own))
        self.assertNotIn("REQUEST_TIMED_OUT", errors(kafka))
        self.assertIn("NOT_LEADER_OR_FOLLOWER", errors(kafka))

    def test_early_follower_waits_its_whole_backoff(self):
        own, kafka = self.both("own-follower-retry", '{ at = "1s", latency = { from = "broker.2", to = "all.controllers", add = "50ms", for = "9s" } }, '
                               '{ at = "3s", restart = { node = "broker.1", for = "5s" } }', seconds=10)
        self.assertLess(own["impact"]["outage_s"], 0.8)
        self.assertGreater(kafka["impact"]["outage_s"], 0.9)

    def test_producer_continues_after_the_whole_log_is_lost(self):
        own, kafka = self.both("own-first-sequence", '{ at = "1s", power_cut = { node = "all.brokers", for = "2s", kept = 0, torn = 0 } }')
        self.assertIn("OUT_OF_ORDER_SEQUENCE_NUMBER", errors(own) - errors(kafka))

    def test_logs_that_are_opened_on_demand_are_named(self):
        restart = '{ at = "1s", restart = { node = "broker.1", for = "200ms" } }'
        self.assertIn("own-log-opening", differences(run(restart, cluster='brokers = 3, config.squall.log.start.open.max = 0')))
        self.assertNotIn("own-log-opening", differences(run(restart)))

    def test_a_flush_for_a_recovery_checkpoint_is_named(self):
        crash = '{ at = "1s", crash = { node = "broker.1", for = "200ms" } }'
        often = "brokers = 3, config.squall.log.checkpoint.bytes = 1, config.log.flush.offset.checkpoint.interval.ms = 200"
        self.assertIn("own-recovery-checkpoint", differences(run(crash, cluster=often)))
        self.assertNotIn("own-recovery-checkpoint", differences(run(crash)))

    def test_next_transaction_meets_the_markers_of_the_last(self):
        own, kafka = self.both("own-transaction-hold", "", cluster='brokers = 3, transaction_version = 0, costs.network_hop = "2ms"',
                               workloads='{ transactions = "orders", rate = "200/s" }', seconds=2)
        self.assertIn("CONCURRENT_TRANSACTIONS", errors(kafka) - errors(own))

    def test_paused_controller_fences_brokers(self):
        # After each pause, the session timer races with the queued heartbeats.
        own, kafka = self.both("own-pause-grace", '{ at = "1s", every = "2500ms", pause = { node = "controller.1", for = "1500ms" } }',
                               cluster="brokers = 3, config = { broker.session.timeout.ms = 1000, broker.heartbeat.interval.ms = 200 }")
        self.assertGreater(*(one["product_events"].get("isr-shrunk", 0) + one["product_events"]["leader-elected"] for one in (kafka, own)))

    def test_paused_coordinator_evicts_under_a_waiver(self):
        # Each group's timers race with its queued heartbeats.
        groups = "".join(f', {{ consume = "orders", group = "g{n}", clients = 2, session_timeout = "6s" }}' for n in range(8))
        own, kafka = self.both("own-pause-grace", '{ at = "9s", pause = { node = "broker.1", for = "6900ms" } }', cluster="brokers = 1",
                               topics='{ name = "orders" }', workloads=PRODUCER + groups)
        self.assertNotIn("coordinator_paused", json.dumps(own))
        self.assertGreater(sum(one["anomalies"] for one in kafka["impact"]["waived"] if one["rule"] == "coordinator_paused"), 0)

    def test_restarted_follower_fetches_in_its_old_session(self):
        own, kafka = self.both("restart-within-session", '{ at = "2s", power_cut = { node = "broker.3", for = "1s", kept = 0 } }', seconds=14)
        self.assertGreater(own["impact"]["outage_s"], 6)
        self.assertLess(kafka["impact"]["outage_s"], 2)

    def test_saturation_without_a_fault_names_the_threads(self):
        own, _ = self.both("own-threads", "", cluster='brokers = 3, hardware = "hdd-1g", config.log.flush.interval.messages = 1',
                           workloads='{ produce = "orders", client = "java", rate = "200/s" }', seconds=3)
        self.assertLessEqual({"own-pipelining", "own-first-request"}, differences(own))

    def test_differences_that_are_not_emulated_are_named(self):
        isolation = ('{ at = "1s", partition = { from = "broker.1", to = "all.controllers", for = "6s" } }, '
                     '{ at = "2s", disk_eio = { node = "broker.1", op = "write" } }')
        for timeout in 2000, 30000:
            result = run(isolation, cluster=f"brokers = 3, disks = 2, config.log.dir.failure.timeout.ms = {timeout}", seconds=8)
            self.assertEqual("log-dir-failure-timeout" in differences(result), timeout == 2000)
        leaderless = '{ at = "1s", crash = { node = "all.brokers", for = "12s" } }'
        self.assertLessEqual({"zookeeper-unseen-restart", "zookeeper-failover"}, differences(run(leaderless, cluster="brokers = 3, ensemble = 1")))

    def test_damage_reaches_consumers(self):
        for damage in 'lose_file = { node = "broker.1" }', 'bit_rot = { node = "broker.1", file = "segment", field = "records" }':
            with self.subTest(damage):
                own, kafka = self.both("own-log-repair", f'{{ at = "15s", {damage} }}, {{ at = "16s", restart.node = "broker.1" }}',
                                       cluster="brokers = 3, config.leader.imbalance.check.interval.seconds = 1", seconds=40,
                                       workloads=PRODUCER + ', { consume = "orders", from = "earliest", start = "32s" }')
                self.assertEqual(own["impact"]["records_lost"], 0)
                self.assertNotIn("log-repaired", kafka["product_events"])
                self.assertLess(kafka["impact"]["consumers"][0]["records"], kafka["impact"]["records_acked"] - 10)

    def test_follower_stays_in_sync_without_a_segment(self):
        result = run('{ at = "15s", lose_file.node = "broker.3" }, { at = "16s", restart.node = "broker.3" }', seconds=30)
        self.assertIn("log-damaged", result["product_events"])
        self.assertEqual(result["impact"]["under_replicated"]["partitions_left"], 0)


if __name__ == "__main__":
    unittest.main()
