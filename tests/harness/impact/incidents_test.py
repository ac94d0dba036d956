"""Runs incidents through `squall`, and checks the impact and the explanation that it reports."""

import json
import os
import pathlib
import resource
import shlex
import subprocess
import sys
import tempfile
import unittest

SQUALL = str(pathlib.Path(sys.argv.pop(1)).resolve())


def scenario(*faults, cluster="brokers = 3\ncontrollers = 3", topic="replication = 3", produce='rate = "200/s"', consume="",
             duration="25s"):
    return (f'title = "incident"\n[cluster]\n{cluster}\n[[topic]]\nname = "orders"\n{topic}\n'
            f'[[workload]]\nproduce = "orders"\n{produce}\n[[workload]]\nconsume = "orders"\n{consume}\n'
            + "".join(f'[[fault]]\nat = "{at}"\n{fault}\n' for at, fault in faults) + f'[run]\nduration = "{duration}"\n[expect]\n')


SIX = 'partitions = 6\nreplication = 3\nconfig = { "min.insync.replicas" = 2 }'
ISOLATE = ("3s", 'partition = { from = "leader(orders/0)", to = "all.servers", for = "15s" }')
ACKS1 = scenario(ISOLATE, produce='rate = "200/s"\nacks = 1')
UNCLEAN = scenario(("2s", 'crash = { node = "follower(orders/0)", for = "20s" }'),
                   ("20s", 'crash = { node = "leader(orders/0)", for = "20s" }'), topic="replication = 2", duration="50s",
                   cluster='brokers = 2\ncontrollers = 3\nconfig = { "unclean.leader.election.enable" = true }')
HASTY = scenario(("5s", 'restart = { node = "broker.1", for = "15s" }'), ("10s", 'restart = { node = "broker.2", for = "15s" }'),
                 topic=SIX, produce='rate = "300/s"', duration="40s")
HOT_KEYS = 'rate = "1000/s"\nkeys = "choice(1, 1, 1, 1, 1, 1, 1, 2, 3, 4)"'
HOT = scenario(topic=SIX, produce=HOT_KEYS + '\npartition = "key"', consume='group = "billing"\nclients = 6\nwork = "3ms"',
               duration="18s")
OVERTAKEN = scenario(cluster='config = { "log.retention.check.interval.ms" = 1000 }', consume='group = "billing"\nwork = "20ms"',
                     topic='partitions = 2\nconfig = { "retention.ms" = 5000, "segment.ms" = 1000 }', duration="60s")
RETRIES = scenario(("1s", 'pause = { for = "3s" }'), cluster="", topic="", duration="6s",
                   produce='rate = "50/s"\nidempotence = false\nrequest_timeout = "1s"')


class Incidents(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def squall(self, *arguments, code=0):
        done = subprocess.run([SQUALL, *arguments], cwd=self.folder, capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, code, done.stdout[-3000:] + done.stderr)
        return done.stdout + done.stderr

    def text(self, source, *options, code=0, name="incident.toml"):
        (self.folder / name).write_text(source)
        return self.squall("run", *options, "--", name, code=code)

    def result(self, source, code=0):
        return json.loads(self.text(source, "--json", code=code))

    def test_healthy_run_has_no_impact_and_waives_nothing(self):
        impact = self.result(scenario(topic=SIX, produce='rate = "2/s"', consume='group = "g"', duration="10s"))["impact"]
        self.assertTrue(impact["complete"])
        self.assertLess(max(impact["lag_s"], impact["end_to_end_latency"]["max_s"]), 1)
        self.assertEqual([impact[key] for key in ("losses", "expired", "outages", "waived", "notes")], [[]] * 5)
        self.assertAlmostEqual(impact["end_to_end_latency"]["count"], impact["records_acked"] - 3 * 2, delta=2)  # 3 s of start-up

    def test_acks1_loses_what_an_isolated_leader_acknowledged(self):
        result = self.result(ACKS1)
        impact, counts = result["impact"], result["counts"]
        self.assertEqual((result["verdict"], impact["records_lost"]), ("held", counts["records_acked"] - counts["records_swept"]))
        [loss] = impact["losses"]
        self.assertEqual((loss["partition"], loss["cause"]), ("orders/0", "acks1-truncation"))
        self.assertEqual(loss["last_offset"] - loss["first_offset"] + 1, 3208)
        self.assertGreater(result["latency"]["mean_s"], 0)
        self.assertGreater(impact["latency_by_acks"][0]["produce"]["p50_s"], 0)
        self.assertIn("acknowledged_survive", impact["waived"][0]["checks"])
        kinds = [step["kind"] for step in result["explanations"][0]["steps"]]
        self.assertEqual(kinds, ["fault", "isr", "election", "truncation", "loss"])
        self.assertAlmostEqual(impact["read_outage_s"], 16, delta=1)
        self.assertIn("\npassed, with permitted loss: 3208 of 5002 acknowledged records lost", self.text(ACKS1))

    def test_unclean_election_is_named_as_the_cause(self):
        for source in (UNCLEAN, UNCLEAN.replace("controllers = 3", "ensemble = 3").replace('"20s" }', '"22s" }')):
            result = self.result(source)
            [loss] = result["impact"]["losses"]
            self.assertEqual(loss["cause"], "unclean-election")
            self.assertTrue(any("unclean=1" in entry["text"] for entry in result["timeline"]))
            self.assertIn("unclean", result["impact"]["waived"][0]["reason"])
        self.assertIn("passed, with permitted loss: 3600 of", self.text(UNCLEAN))

    def test_storage_faults_are_named_as_the_cause(self):
        for fault, cause in (("power_cut = { kept = 0, torn = 0 }", "power-cut"), ("wipe = {}", "disk-wipe")):
            [loss] = self.result(scenario(("2s", fault), cluster="", topic="", duration="5s"))["impact"]["losses"]
            self.assertEqual((loss["cause"], loss["first_offset"], loss["records"]), (cause, 0, 400))

    def test_uncommitted_records_are_not_lost(self):
        config = 'config = { "replica.fetch.min.bytes" = 1000000, "replica.fetch.wait.max.ms" = 1500 }'
        for duration in ("3s", "3500ms", "4s"):
            source = scenario(cluster="brokers = 3\ncontrollers = 1\n" + config, produce='rate = "50/s"\nacks = 1', duration=duration)
            self.assertTrue(self.result(source + "lost_max = 0")["impact"]["complete"])

    def test_power_cut_is_not_blamed_for_records_that_never_reached_the_replica(self):
        cut = ("4s", 'power_cut = { node = "follower(orders/0)", for = "100ms", kept = 0, torn = 0 }')
        cluster = 'brokers = 2\ncontrollers = 1\nconfig = { "unclean.leader.election.enable" = true, "squall.unclean.recovery.timeout.ms" = 0 }'
        source = scenario(ISOLATE, cut, cluster=cluster, topic="replication = 2", produce='rate = "50/s"\nacks = 1')
        replicated, rest = self.result(source)["impact"]["losses"]
        self.assertEqual((replicated["cause"], replicated["records"]), ("power-cut", 150))
        self.assertIn(rest["cause"], ("acks1-truncation", "unclean-election"))

    def test_new_records_at_reused_offsets_are_not_redelivered(self):
        source = scenario(("6s", "power_cut = { kept = 0, torn = 0 }"), cluster="", topic="", consume='group = "g"')
        impact = self.result(source)["impact"]
        self.assertGreater(impact["records_lost"], 0)
        self.assertEqual(impact["records_redelivered"], 0)

    def test_late_group_has_no_outage_and_no_lag_of_deleted_records(self):
        impact = self.result(OVERTAKEN.replace('work = "20ms"', 'start = "40s"'))["impact"]
        self.assertEqual(impact["read_outage_s"], 0)
        self.assertLess(impact["lag_s"], 8)

    def test_expiry_counts_for_a_group_that_never_reads_again(self):
        source = OVERTAKEN.replace('work = "20ms"', 'stop = "30s"\n[[fault]]\nat = "5s"\npartition = { from = "client.2", for = "50s" }')
        self.assertAlmostEqual(self.result(source)["impact"]["records_expired"], 19 * 200, delta=400)

    def test_outage_includes_time_below_min_isr(self):
        result = self.result(HASTY + 'unavailable_max = "< 3s"')
        impact = result["impact"]
        self.assertLess(result["latency"]["unavailable_s"], 1)
        for partition in impact["partitions"]:
            self.assertAlmostEqual(partition["outage_s"], 11, delta=1.5)
        self.assertLess(impact["read_outage_s"], 3)
        self.assertIn("NOT_ENOUGH_REPLICAS", [error["name"] for error in impact["errors"]])
        self.assertEqual(impact["waived"][0]["checks"], ["stays_available"])

    def test_explanation_names_a_setting_that_was_changed_long_before(self):
        source = scenario(("1s", 'alter_config = { topic = "orders", config.min.insync.replicas = 3 }'), ("15s", "rolling_restart = {}"))
        steps = self.result(source)["explanations"][0]["steps"]
        self.assertEqual([step["text"].split("#")[0] for step in steps if step["kind"] == "fault"], ["alter_config", "rolling_restart"])
        brief = self.text(ACKS1, "--brief")
        self.assertRegex(brief, r"broker-\d and \[broker-\d, broker-\d, controller-1, .*\] partitioned")
        self.assertRegex(self.text(ACKS1, "--details"), r"\nwaived checks\n  workload .*\n    acknowledged_survive\n")

    def test_leader_crash_is_a_read_outage_of_its_partitions_only(self):
        impact = self.result(scenario(("2s", 'crash = { node = "leader(orders/0)", for = "15s" }'), topic=SIX))["impact"]
        self.assertEqual(sum(one["read_outage_s"] > 0 for one in impact["partitions"]), 2)
        self.assertAlmostEqual(impact["partitions"][0]["read_outage_s"], impact["outage_s"], delta=1.5)

    def test_hot_key_shows_on_one_partition_member_and_broker(self):
        impact = self.result(HOT)["impact"]
        for table in ("partitions", "members", "brokers"):
            lags = sorted(row["lag_records"] for row in impact[table])
            self.assertGreater(lags[-1], 4 * lags[-2], table)
            self.assertEqual(sum(row["records"] for row in impact[table]), impact["records_acked"], table)
        self.assertEqual(impact["read_outage_s"], 0)
        self.assertIn('set partition = "key"', self.text(scenario(topic=SIX, produce=HOT_KEYS, duration="1s")))

    def test_slow_group_is_rebalanced_for_its_poll_interval(self):
        for protocol in ("eager", "consumer"):
            consume = f'group = "billing"\nclients = 3\nwork = "100ms"\nmax_poll_interval = "10s"\nprotocol = "{protocol}"'
            result = self.result(scenario(cluster="", topic="partitions = 6", consume=consume, duration="60s"))
            [series] = [one for one in result["series"] if one["name"] == "lag"]
            self.assertEqual(max(series["points"]), result["impact"]["lag_records"])
            self.assertIn("poll-interval-exceeded", [one["reason"] for one in result["impact"]["rebalances"]])
            self.assertTrue(any("max_poll_interval" in entry["text"] for entry in result["timeline"]))

    def test_retention_overtakes_a_group(self):
        impact = self.result(OVERTAKEN + "expired_min = 1000")["impact"]
        self.assertEqual(impact["records_lost"], 0)
        self.assertEqual(impact["records_expired"], impact["records_acked"] - impact["consumers"][0]["records"])
        self.assertEqual(self.result(RETRIES + "expired_min = 1", code=1)["verdict"], "did-nothing")

    def test_oversized_records_name_their_error(self):
        source = scenario(cluster="", topic="", produce='rate = "1/s"\nrecord_size = "2MB"', duration="5s")
        self.assertRegex(self.text(source, code=1), r"producer errors +\d+ MESSAGE_TOO_LARGE")

    def test_each_bound_fails_when_it_is_breached_and_replays(self):
        for source, key, bound, at_s in ((ACKS1, "lost_max", "0", (18, 23)), (HASTY, "outage_max", '"< 3s"', (13, 16)),
                                         (RETRIES, "duplicates_max", '"< 1"', (4, 6)), (HOT, "lag_max", '"<= 5s"', (12, 20)),
                                         (HOT, "lag_max", '"1k records"', (7, 9)), (OVERTAKEN, "expired_max", "0", (5, 59)),
                                         (RETRIES, "latency_p99_max", '"1s"', (6, 8))):
            with self.subTest(key=key, bound=bound):
                result = self.result(f"{source}{key} = {bound}", code=1)
                [finding] = result["findings"]
                self.assertEqual(finding["check"], key)
                self.assertTrue(at_s[0] <= finding["at_s"] <= at_s[1], finding)
                self.assertTrue(result["explanations"])
                self.assertEqual(json.loads(self.squall("replay", result["id"], "--json", code=1))["trace"], result["trace"])

    def test_bounds_that_hold_change_nothing(self):
        bounds = 'lost_max = 0\nduplicates_max = 500\noutage_max = "5s"\nlag_max = "5s"\nlatency_p99_max = "5s"'
        self.assertEqual(self.result(RETRIES + bounds)["trace"], self.result(RETRIES)["trace"])

    def test_breach_shrinks_to_the_fault_that_caused_it(self):
        source = scenario(("1s", 'slow_cpu = { for = "1s" }'), ISOLATE, produce='rate = "20/s"\nacks = 1')
        failed = self.result(source + 'lost_max = 0\nlag_max = "1h"', code=1)
        self.squall("shrink", failed["id"], "--out", "small.toml")
        small = (self.folder / "small.toml").read_text()
        self.assertNotRegex(small, "slow_cpu|lag_max")
        self.assertEqual(self.result(small, code=1)["findings"][0]["check"], "lost_max")

    def test_bad_bounds_are_rejected(self):
        for bound in ('lost_max = "3s"', "lost_max = -1", "outage_max = 3", 'lag_max = "soon"', 'lost_max = "> 5"'):
            self.assertRegex(self.text(RETRIES + bound, code=2), r"incident.toml:\d+:\d+: expect\.\w+_max: must be")
        self.assertIn("nothing to measure", self.text('title = "x"\n[expect]\nlag_max = 5', code=2))

    def test_no_output_replaces_the_properties_file(self):
        (self.folder / "kafka.conf").write_text("num.partitions=3\n")
        run_id = json.JSONDecoder().raw_decode(self.text(scenario(cluster='properties = "kafka.conf"', topic=""), "--json"))[0]["id"]
        for command in ("run incident.toml --page", f"replay {run_id} --bundle", f"shrink {run_id} --out",
                        "sweep incident.toml --junit", "sweep incident.toml --vary acks=1,all --junit"):
            self.assertIn("properties file", self.squall(*command.split(), "./kafka.conf", code=2))
        self.assertEqual((self.folder / "kafka.conf").read_text(), "num.partitions=3\n")

    def test_node_names_of_reports_are_selectors(self):
        self.assertIn("broker-2 paused", self.text(scenario(("1s", 'pause = { node = "broker-2" }'), duration="3s")))

    def test_bundle_given_to_run_names_replay(self):
        self.text(RETRIES, "--bundle", "run.json")
        self.assertIn("squall replay", self.squall("run", "run.json", code=2))

    def test_running_out_of_memory_is_reported(self):
        if os.environ.get("SQUALL_TEST_ASAN"):
            print("LEFT OUT: running out of memory, because AddressSanitizer cannot start with a limited address space")
            return
        # The producers' buffers fill, because their batches linger.
        produce = 'rate = "2000/s"\nrecord_size = "500KB"\nclients = 40\nlinger = "5s"\nbatch_size = "16MB"'
        (self.folder / "big.toml").write_text(scenario(produce=produce))
        for command in ("run", "sweep"):
            done = subprocess.run([SQUALL, command, self.folder / "big.toml"], capture_output=True, text=True, check=False,
                                  env={"SQUALL_NO_MEMORY_CHECK": "1"},
                                  preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_AS, (1 << 29, 1 << 29)))
            self.assertEqual(done.returncode, 3)
            self.assertIn("out of memory", done.stderr)

    def test_checks_count_each_permitted_loss_as_an_anomaly(self):
        result = self.result(ACKS1)
        [check] = [one for one in result["checks"] if one["name"] == "acknowledged_survive"]
        self.assertEqual(check["anomalies"], result["impact"]["records_lost"])

    def test_final_read_goes_around_a_corrupt_batch(self):
        rot = ("1s", 'bit_rot = { file = "segment", field = "records" }')
        impact = self.result(scenario(rot, cluster="", topic='preload = "1h"', produce='rate = "10/s"', duration="4s"))["impact"]
        self.assertTrue(impact["complete"])
        self.assertEqual([loss["cause"] for loss in impact["losses"]], ["corruption"])
        self.assertLess(impact["records_lost"], impact["records_preloaded"] / 2)

    def test_names_stay_text(self):
        source = scenario(cluster="", topic="", consume='group = "billing\\nFAILED: not a verdict"', duration="5s")
        source = source.replace('"incident"', '"FAILED: one\\nFAILED: two \\u001b[1m"')
        for options in ([], ["--brief"], ["--verbose"]):
            self.assertNotRegex(self.text(source, *options), r"(?m)^FAILED|\x1b")
        report = self.text(source + 'outage_max = "1us"', code=1, name="-it's $(a).toml")
        [command] = [line for line in report.splitlines() if line.startswith("replay: ")]
        self.assertIn("FAILED: outage_max", self.squall(*shlex.split(command)[2:], code=1))


if __name__ == "__main__":
    unittest.main()
