"""The figures that operators ask for: their values, their bounds, and the reports that show them."""

import itertools
import json
import pathlib
import subprocess
import sys
import tempfile
import unittest

SQUALL = str(pathlib.Path(sys.argv.pop(1)).resolve())


def scenario(workloads, faults="", *, duration="20s", config="", topic="partitions = 3, replication = 3", nodes="brokers = 3, controllers = 1"):
    return (f'title = "figures"\ncluster = {{ {nodes}, config = {{ {config} }} }}\ntopic = [{{ name = "orders", {topic} }}]\n'
            f'workload = [{workloads}]\n' + (f"fault = [{faults}]\n" if faults else "") + f'run = {{ duration = "{duration}" }}\n[expect]\n')


def rebuild(rate, side="follower", *, settings="", config="", **options):
    """A broker loses a minute of data, while 20 kB/s are produced."""
    faults = (f'{{ at = "1s", alter_config = {{ config = {{ {side}.replication.throttled.rate = {rate} }} }} }}, '
              '{ at = "50s", wipe = { node = "broker.2", for = "10s" } }')
    topic = f'partitions = 3, replication = 3, config = {{ {side}.replication.throttled.replicas = "*"{settings} }}'
    return scenario(BULK, faults, duration="80s", topic=topic, config="replica.fetch.max.bytes = 25000" + config, **options)


BULK = '{ produce = "orders", rate = "2/s", record_size = "10KB", compression = "none" }'
PRODUCE = '{ produce = "orders", rate = "5/s" }'
CRASH = '{ at = "5s", crash = { node = "broker.2", for = "14s" } }'
RESTARTS = scenario(PRODUCE, '{ at = "2s", restart = { node = "broker.1", for = "15s" } }, { at = "6s", restart = { node = "broker.2", for = "5s" } }',
                    config="min.insync.replicas = 2, leader.imbalance.check.interval.seconds = 40")
TRANSACTIONS = '{ transactions = "orders", clients = 3, rate = "3/s", work = "900ms", transaction_timeout = "60s", request_timeout = "30s", delivery_timeout = "2m" }'
SMALL = "offsets.topic.num.partitions = 1, transaction.state.log.num.partitions = 3"


def away(group=', group = "mailer"', config="offsets.retention.minutes = 1, offsets.retention.check.interval.ms = 5000", topic=""):
    return scenario(f'{{ produce = "orders", rate = "1/s" }}, {{ name = "mailer", consume = "orders", from = "latest"{group} }}',
                    '{ at = "20s", kill_client = { node = "clients(mailer)", for = "130s" } }', duration="160s",
                    nodes="brokers = 1", topic="partitions = 2" + topic, config=f"{SMALL}, {config}")


class Figures(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def squall(self, source, *arguments, code=0):
        (self.folder / "case.toml").write_text(source)
        done = subprocess.run([SQUALL, *arguments, "case.toml"], cwd=self.folder, capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, code, done.stdout[:900] + done.stderr)
        return done.stdout if "--json" in arguments else done.stdout + done.stderr

    def impact(self, source):
        return json.loads(self.squall(source, "run", "--json"))["impact"]

    def violation(self, source, check):
        finding = json.loads(self.squall(source, "run", "--json", code=1))["findings"][0]
        self.assertEqual(finding["check"], check, finding)
        return finding

    def test_replication_times_follow_the_restarts(self):
        impact = self.impact(RESTARTS)
        self.assertAlmostEqual(impact["under_replicated_s"], 16.5, delta=1.5)
        self.assertAlmostEqual(impact["below_min_isr_s"], 6.5, delta=1.5)
        self.assertEqual(impact["ongoing"], ["leader_imbalance_s"])
        for key, bound in (("under_replicated_max", "10s"), ("below_min_isr_max", "0s"), ("leader_imbalance_max", "30s")):
            self.violation(f'{RESTARTS}{key} = "{bound}"', key)

    def test_a_reassignment_is_no_under_replication_in_zookeeper_mode(self):
        moves = ", ".join(f'{{ at = "10s", reassign = {{ partition = "orders/{index}", to = {to}, throttle = 10000 }} }}'
                          for index, to in enumerate(([1, 2], [3, 4])))
        impact = self.impact(scenario(BULK, moves, nodes="brokers = 4, ensemble = 1", config="replica.fetch.max.bytes = 15000",
                                      topic='partitions = 2, config.replica.assignment = "1,3"', duration="12s").replace('"2/s"', '"2/s", stop = "10s"'))
        self.assertGreater(impact["rebuild_s"], 1)
        self.assertEqual(impact["under_replicated_s"], 0)

    def test_replication_times_run_while_no_controller_is_left(self):
        impact = self.impact(scenario(PRODUCE, '{ at = "2s", crash = { node = "all.servers", for = "30s" } }', duration="35s"))
        self.assertAlmostEqual(impact["below_min_isr_s"], 27, delta=7)
        self.assertGreaterEqual(impact["under_replicated_s"], impact["below_min_isr_s"])

    def test_a_bound_extends_the_run_until_leaders_are_balanced(self):
        impact = self.impact(RESTARTS + 'leader_imbalance_max = "1m"\nunder_replicated_max = "20s"')
        self.assertEqual(impact["ongoing"], [])
        self.assertAlmostEqual(impact["leader_imbalance_s"], 40, delta=5)

    def test_throttled_rebuild_passes_and_ends_when_expected(self):
        for nodes in ("brokers = 3, controllers = 1", "brokers = 3, ensemble = 1"):
            source = rebuild(26000, nodes=nodes)
            impact = self.impact(source)
            [one] = impact["rebuilds"]
            self.assertEqual((one["broker"], one["limit"], one["throttle_bytes_per_second"], one["end_s"]), (2, "follower-throttle", 26000, None))
            self.assertIn(["recovers"], [waiver["checks"] for waiver in impact["waived"]])
            self.assertRegex(impact["summary"], r"broker-2 is \d\d% rebuilt after .* is expected to need")
            finished = self.impact(source + 'rebuild_max = "1h"')
            self.assertEqual(finished["rebuild_progress_ratio"], 1)
            self.assertAlmostEqual(impact["rebuild_expected_s"] / finished["rebuild_s"], 1, delta=0.2)

    def test_throttle_below_the_produce_rate_has_no_expected_end(self):
        impact = self.impact(rebuild(10000))
        self.assertIsNone(impact["rebuild_expected_s"])
        self.assertIn("its backlog is not shrinking", impact["summary"])

    def test_stalled_or_crawling_rebuild_is_a_violation(self):
        # The in-sync follower alone uses up the leader's throttle.
        self.assertIn("leader.replication.throttled.rate", self.violation(rebuild(1000, "leader"), "recovers")["what"])
        waits = ", replica.fetch.min.bytes = 1000000, replica.fetch.wait.max.ms = 2500"
        self.assertNotIn("limited by", self.violation(rebuild(1000000, config=waits), "recovers")["what"])

    def test_deadline_of_the_scenario_applies_to_a_throttled_rebuild(self):
        self.assertIn("follower.replication.throttled.rate", self.violation(rebuild(26000) + 'full_isr_after_heal = "< 20s"', "recovers")["what"])
        self.violation(rebuild(26000) + 'rebuild_max = "90s"', "rebuild_max")

    def test_run_waits_for_a_rebuild_that_writes_depend_on(self):
        self.assertGreater(self.impact(rebuild(6000, settings=", min.insync.replicas = 3"))["below_min_isr_s"], 90)

    def test_throttled_reassignment_may_outlast_the_run(self):
        move = '{ at = "100s", reassign = { partition = "orders", to = [1, 2, 3], throttle = "4KB" } }'
        impact = self.impact(scenario(BULK.replace("}", ', stop = "100s" }'), move, duration="101s",
                                      topic="replication = 2", config="replica.fetch.max.bytes = 15000"))
        self.assertEqual([waiver["checks"] for waiver in impact["waived"]], [["steps_finish"], ["recovers"]])
        self.assertAlmostEqual(impact["rebuild_expected_s"], 500, delta=100)
        self.assertEqual(impact["under_replicated_s"], 0)

    def test_expired_offsets_are_named_as_the_cause_of_skipped_records(self):
        impact = self.impact(away())
        self.assertAlmostEqual(impact["records_skipped"], 133, delta=3)
        self.assertEqual(impact["skipped_by_cause"], {"offsets-expired": impact["records_skipped"]})
        self.assertIn("offsets.retention.minutes", self.violation(away() + "skipped_max = 100", "skipped_max")["what"])
        self.assertIn("skipped by consumers: offsets-expired", self.squall(away(), "sweep", "--seeds", "1..1"))
        self.assertEqual(self.impact(away(config="offsets.retention.minutes = 60"))["records_skipped"], 0)

    def test_other_resets_have_their_own_causes(self):
        self.assertEqual(list(self.impact(away(group=""))["skipped_by_cause"]), ["no-committed-offset"])
        impact = self.impact(away(config="log.retention.check.interval.ms = 1000", topic=", config = { retention.ms = 60000, segment.ms = 5000 }"))
        self.assertEqual(list(impact["skipped_by_cause"]), ["out-of-range"])
        self.assertAlmostEqual(impact["records_skipped"] + impact["records_expired"], 133, delta=3)

    def test_read_outage_has_a_bound_although_it_causes_no_lag(self):
        source = scenario('{ produce = "orders", rate = "10/s", acks = 1 }, { consume = "orders" }',
                          '{ at = "2s", partition = { from = "leader(orders/0)", to = "all.servers", for = "12s" } }', topic="replication = 3")
        self.assertGreater(self.impact(source + 'lag_max = "< 1s"\nread_outage_max = "20s"')["read_outage_s"], 10)
        self.assertLess(self.violation(source + 'read_outage_max = "< 1s"', "read_outage_max")["at_s"], 7)

    def test_rare_samples_of_a_wide_topic_neither_invent_nor_shorten_an_outage(self):
        impact = self.impact(scenario('{ produce = "orders", rate = "1/s" }, { consume = "orders" }', '{ at = "400s", pause = { for = "3s" } }',
                                      duration="410s", nodes="brokers = 1", topic="partitions = 120"))
        reads = [one for one in impact["outages"] if one["kind"] == "read" and one["end_s"] > 30]
        self.assertEqual(len(reads), 120)
        for one in reads:
            self.assertAlmostEqual(one["end_s"] - one["begin_s"], 3.3, delta=0.7)

    def test_every_workload_kind_has_outages_and_latency(self):
        pause = '{{ at = "5s", pause = {{ node = "{}", for = "9s" }} }}'.format
        for operation, workload, fault, options in (
                ("transaction", TRANSACTIONS, CRASH, {}),
                ("table-write", '{ table = "orders", rate = "10/s" }', CRASH, {}),
                ("admin-change", '{ admin = "orders", rate = "5/s", operations = ["create-topic"] }', pause("controller.1"), {}),
                ("znode-request", '{ znodes = "/app", rate = "10/s" }', pause("zookeeper.1"), {"nodes": "brokers = 3, ensemble = 1"})):
            with self.subTest(operation):
                source = scenario(workload, fault, config=SMALL, **options)
                impact = self.impact(source)
                [row] = [one for one in impact["operations"] if one["operation"] == operation]
                self.assertAlmostEqual(row["outage_s"], 9.5, delta=2.5)
                self.assertEqual(impact["outage_s"], row["outage_s"])
                self.assertGreater(min(row["latency"]["p50_s"], impact["produce_latency"]["p50_s"]), 0)
                self.violation(source + 'outage_max = "4s"', "outage_max")
                healthy = self.impact(scenario(workload, config=SMALL, duration="6s", **options))
                self.assertLess(healthy["outage_s"], 0.5)

    def test_open_transaction_is_a_read_outage_for_the_records_after_it(self):
        source = scenario('{ transactions = "orders", rate = "5/s" }, '
                          '{ name = "slow", transactions = "orders", readers = 0, rate = "1/s", work = "8s", transaction_timeout = "60s" }',
                          config=SMALL, topic="replication = 3", duration="12s")
        impact = self.impact(source)
        self.assertAlmostEqual(impact["read_outage_s"], 8, delta=1)
        self.assertAlmostEqual(impact["end_to_end_latency"]["max_s"], 8, delta=1)
        self.violation(source + 'read_outage_max = "3s"', "read_outage_max")

    def test_disk_and_network_peaks_follow_the_load(self):
        source = scenario(BULK.replace("10KB", "100KB"), topic="replication = 3", duration="45s")
        impact = self.impact(source + 'network_load_max = "< 1MB/s"\ndisk_space_max = "80%"')
        self.assertAlmostEqual(impact["disk_bytes"], 9e6, delta=5e5)
        self.assertAlmostEqual(impact["network_in_bytes_per_second"], 2e5, delta=2e4)
        self.assertAlmostEqual(impact["network_out_bytes_per_second"], 4e5, delta=4e4)
        for key, bound in (("disk_space_max", "2MB"), ("disk_load_max", "100KB/s"), ("network_load_max", "0.01%")):
            self.violation(f'{source}{key} = "< {bound}"', key)

    def test_leaked_producers_grow_the_state_of_every_replica(self):
        source = scenario('{ name = "leak", produce = "orders", rate = "20/s", clients = 4 }',
                          '{ every = "1s", kill_client = { node = "clients(leak)", for = "1ms" } }', topic="replication = 3", duration="10s")
        for broker in self.impact(source)["resources"]:
            self.assertAlmostEqual(broker["producer_ids"], 42, delta=4)
            self.assertGreater(broker["producer_state_bytes"], 100 * broker["producer_ids"])
        self.violation(source + "producer_ids_max = 30", "producer_ids_max")

    def test_scaled_run_reports_real_producer_ids(self):
        source = scenario('{ produce = "orders", rate = "1000/s", churn = "1000/s" }, { produce = "orders", rate = "1000/s", clients = 5 }',
                          topic="replication = 3").replace("run = {", "run = { scale = 100,")
        self.assertAlmostEqual(self.impact(source)["producer_ids"], 20000, delta=2000)

    def test_rebuild_at_the_limit_of_its_hardware_passes(self):
        source = scenario('{ produce = "orders", rate = "10MB/s", record_size = "1KB" }', '{ at = "5s", wipe = { node = "broker.2", for = "10s" } }',
                          topic='partitions = 3, replication = 3, preload = "500GB"').replace("run = {", "run = { scale = 10000,")
        [one] = self.impact(source)["rebuilds"]
        self.assertIn(one["limit"], ("disk", "network"))
        self.assertAlmostEqual((one["bytes_copied"] + one["bytes_left"]) / 500e9, 1, delta=0.1)
        self.assertGreater(one["expected_end_s"], 400)  # 500 GB at 10 Gbit/s

    def test_disk_that_traffic_fills_is_an_outage_until_the_heal(self):
        for nodes in ("brokers = 1", "brokers = 3, controllers = 1", "brokers = 3, ensemble = 1"):
            topic = "replication = 1" if nodes == "brokers = 1" else "replication = 3"
            source = scenario(BULK.replace("2/s", "10/s"), duration="60s", nodes=nodes + ', disk_size = "2MB"', topic=topic,
                              config="squall.log.reserve.bytes = 0")  # a restart frees no space
            impact = self.impact(source)
            self.assertAlmostEqual(impact["full_disks"][0]["at_s"], 21, delta=3)
            self.assertAlmostEqual(impact["outage_s"], 46, delta=14)
            self.assertLess(impact["rebuild_s"], 10)
            self.assertRegex(impact["summary"], r"no acknowledged record lost.*; disk of \S+ full at")
            self.violation(source + 'outage_max = "20s"', "outage_max")

    def test_default_reserve_lets_a_broker_restart_on_its_full_disk(self):
        source = scenario(BULK.replace("2/s", "10/s"), duration="60s", nodes='brokers = 1, disk_size = "2MB"', topic="replication = 1")
        impact = self.impact(source + 'events = { disk-full = ">= 1", node-started = ">= 3" }')
        self.assertAlmostEqual(impact["disk_bytes"], 2e6, delta=2e6 / 15)
        self.assertRegex(impact["summary"], r"no acknowledged record lost.*; disk of \S+ full at")

    def test_enlarged_disk_stays_large_and_can_fill_again(self):
        for size, times in (("20MB", []), ("4MB", [40])):
            fault = f'{{ at = "10s", disk_capacity = {{ node = "broker.1", bytes = "{size}" }} }}'
            source = scenario(BULK.replace("2/s", "10/s"), fault, duration="60s", nodes='brokers = 1, disk_size = "2MB"', topic="replication = 1")
            self.assertEqual([round(one["at_s"], -1) for one in self.impact(source)["full_disks"]], times)

    def test_disk_with_room_or_filled_by_a_fault_is_not_listed_as_full(self):
        fault = '{ at = "5s", disk_full = { node = "broker.1", for = "2s" } }'
        for faults in ("", fault):
            self.assertEqual(self.impact(scenario(BULK, faults, nodes='brokers = 3, controllers = 1, disk_size = "2MB"'))["full_disks"], [])

    def test_records_of_a_blocked_producer_add_up_to_its_rate(self):
        workload = '{ produce = "orders", client = "java", rate = "20/s", record_size = "10KB", buffer_size = "100KB", request_size = "50KB" }'
        for length in ("20s", "1h"):
            fault = f'{{ at = "10s", crash = {{ node = "all.brokers", for = "{length}" }} }}'
            impact = self.impact(scenario(workload, fault, duration="40s"))
            self.assertGreater(impact["records_unsent"], 380)
            self.assertAlmostEqual(impact["records_acked"] + impact["records_failed"] + impact["records_unsent"], 800, delta=60)
        self.assertEqual(self.impact(scenario(workload))["records_unsent"], 0)
        kill = '{ at = "30s", kill_client = { node = "all.clients", for = "1h" } }'
        stopped_early = json.loads(self.squall(scenario(workload, fault, duration="40s") + 'outage_max = "20s"', "run", "--json", code=1))["impact"]
        for impact in (stopped_early, self.impact(scenario(workload, f"{fault}, {kill}", duration="40s")),
                       self.impact(scenario(workload.replace("}", ', stop = "30s" }'), fault, duration="40s"))):
            self.assertAlmostEqual(impact["records_unsent"], 400, delta=30)

    def test_consumer_that_rewinds_skips_each_record_once(self):
        source = scenario('{ produce = "orders", rate = "50/s" }, { name = "mailer", consume = "orders", from = "latest", rewind = "50%", think = "50ms" }',
                          '{ every = "2s", times = 8, kill_client = { node = "clients(mailer)", for = "1s" } }', nodes="brokers = 1", topic="partitions = 1")
        ranges = [(one["first_offset"], one["last_offset"]) for one in self.impact(source)["skipped"]]
        self.assertGreater(len(ranges), 1)
        for earlier, later in itertools.pairwise(ranges):
            self.assertLess(earlier[1], later[0])

    def test_run_that_stops_early_has_no_catch_up_time(self):
        source = scenario(PRODUCE + ', { consume = "orders", group = "mailer" }', CRASH, config=SMALL)
        self.assertIsNone(json.loads(self.squall(source + 'outage_max = "1s"', "run", "--json", code=1))["groups"][0]["drain_s"])
        self.assertLess(json.loads(self.squall(source, "run", "--json"))["groups"][0]["drain_s"], 10)

    def test_bound_does_not_pass_because_the_heal_lifts_a_limit(self):
        faults = ('{ at = "1s", disk_limit = { node = "all.brokers", limit = "100MB", for = "1h" } }, '
                  '{ at = "5s", wipe = { node = "broker.2" } }')
        source = scenario('{ produce = "orders", rate = "1MB/s", record_size = "1KB" }', faults, duration="2m",
                          topic='partitions = 3, replication = 3, preload = "100GB"').replace('"2m"', '"2m", scale = 2000')
        self.assertIn("rebuild_max was not tested", self.squall(source + 'rebuild_max = "6m"', "run", code=1))
        self.assertIn("the heal lifted", self.squall(source + 'rebuild_max = "1h"', "run", "--details"))
        self.assertNotIn("the heal lifted", self.squall(source.replace('"1h"', '"110s"') + 'rebuild_max = "6m"', "run", "--details"))

    def test_existing_data_counts_in_lag_and_in_the_total_of_a_loss(self):
        topic = 'replication = 3, preload = "1h"'
        source = scenario(PRODUCE + ', { consume = "orders", group = "g", work = "250ms", from = "earliest" }', topic=topic, config=SMALL)
        impact = self.impact(source)
        self.assertAlmostEqual(impact["lag_s"], 3600, delta=120)
        self.assertIn("behind at the heal", " ".join(impact["notes"]))
        self.violation(source + 'lag_max = "2m"', "lag_max")
        impact = self.impact(scenario(PRODUCE, '{ at = "5s", wipe = { node = "all.brokers", for = "1s" } }', topic=topic))
        self.assertGreater(impact["records_lost"], 17_000)
        self.assertIn(f'of {impact["records_acked"] + impact["records_preloaded"]} acknowledged', impact["summary"])

    def test_latency_that_shared_syncs_keep_too_low_names_the_setting(self):
        def source(config):
            return scenario('{ produce = "orders", rate = "40/s", clients = 2 }',
                            '{ at = "3s", disk_slow = { node = "leader(orders/0)", factor = 500, for = "10s" } }',
                            topic="partitions = 4, replication = 3", config="log.flush.interval.messages = 1" + config) + 'produce_latency_min = "1500ms"'
        self.squall(source(", squall.max.pipelined.requests = 1"), "run")
        self.assertIn("set squall.max.pipelined.requests = 1", self.squall(source(""), "run", code=1))

    def test_sweep_keeps_zero_apart_from_not_measured(self):
        source = scenario(PRODUCE, CRASH)
        impact = self.impact(source)
        total = json.loads(self.squall(source, "sweep", "--seeds", "1..1", "--json"))["impact"]
        self.assertEqual((total["below_min_isr_s"], total["records_skipped"]), (0, None))
        for key in ("under_replicated_s", "leader_imbalance_s", "rebuild_s", "disk_bytes", "network_busy_ratio", "producer_ids", "ongoing"):
            self.assertEqual(total[key], impact[key], key)

    def test_report_of_a_large_cluster_stays_short(self):
        source = scenario(PRODUCE, '{ at = "1s", partition = { from = "broker.1", to = "all.nodes", for = "9s" } }',
                          nodes="brokers = 12, controllers = 1", topic="partitions = 60, replication = 3")
        report = self.squall(source + 'outage_max = "1s"', "run", "--details", code=1)
        self.assertEqual(report.count("!! partition#1"), 1)
        self.assertLess(report.count("\n"), 190)

    def test_bad_bounds_name_their_form(self):
        for bound, remedy in (("disk_space_max = 80", "80%"), ('disk_space_max = "1MB/s"', "a size"), ('network_load_max = "5s"', "100MB/s"),
                              ('under_replicated_max = "< 0s"', "a time"), ('read_outage_max = "1s"', "consume =")):
            self.assertIn(remedy, self.squall(scenario(PRODUCE) + bound, "run", code=2))
        queries = scenario('{ admin = "orders", operations = ["describe"] }')
        self.assertIn("nothing to measure", self.squall(queries + 'outage_max = "1s"', "run", code=2))


if __name__ == "__main__":
    unittest.main()
