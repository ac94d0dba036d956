"""`squall fuzz --target` and `--against`."""

import json
import shlex
import tomllib
import unittest

from hosted import BUILD, KAFKA, KAFKA_3, ROOT, HostedTest

SMALL = """
title = "One broker"
cluster = { brokers = 1 }
topic = [{ name = "orders" }]
workload = [{ produce = "orders", rate = "20/s" }]
run = { duration = "1s" }
"""


class OnSquall(HostedTest):
    def test_options_that_need_another_target_are_rejected(self):
        for options, message in {"--target squall": "can be replayed", "--against simulator": "--against needs --target",
                                 "--keep logs": "--keep needs", "--target squall-sim --against squall": "needs virtual time",
                                 "--target squall-sim --against x": "--against x: no such target",
                                 "--target squall-sim --focus tiered": "needs the simulator",
                                 "--target squall-sim --focus upgrade": "by its version", "--focus upgrade": "needs a Kafka release",
                                 "--target squall-sim --save-corpus c": "need the simulator"}.items():
            self.assertIn(message, self.squall("fuzz", "--seeds", "1..1", *options.split(), code=2).stderr)

    def test_generated_scenarios_have_only_faults_that_reach_programs(self):
        keys = set()
        for seed in range(1, 7):
            scenario = tomllib.loads(self.squall("fuzz", "--target", "squall-sim", "--show", seed).stdout)
            self.assertGreaterEqual(len(scenario["fault"]), 8)
            keys.update(*scenario["fault"])
        self.assertLessEqual({"crash", "partition", "pause"}, keys)
        self.assertNotIn("short_io", keys)

    def test_a_failure_keeps_its_report_bundle_and_logs(self):
        broker = self.scenario(f'#!/bin/sh\ncase "$1" in format|--version) exec {BUILD}/tools/squall-broker "$@";; esac\n'
                               "echo out of order\nexit 7\n", "broker")
        broker.chmod(0o755)
        self.squall("fuzz", "--target", f"squall-sim:{broker}", "--focus", "quorum", "--seeds", "1..1", "--out", "out", code=3)
        (report,) = self.folder.glob("out/*/report.json")
        self.assertIn("out of order", report.read_text())
        self.assertIn("out of order", "".join(log.read_text() for log in report.parent.glob("servers/**/server.log")))
        self.assertIn("out of order", self.squall("replay", report.with_name("bundle.json"), code=2).stderr)

    def test_differences_are_told_from_chance(self):
        command = ["sweep", self.scenario(SMALL), "--target", "squall-sim", "--against", "simulator", "--seeds", "1..4",
                   "--results", "r.db", "--out", "out", "-j1"]
        first = json.loads(self.squall(*command, "--json").stdout)["differences"]
        self.assertEqual((first["compared"], first["verdict_only"]), (4, 0))
        self.assertFalse([group for group in first["groups"] if group["systematic"]])

        # A resumed sweep reads the stored outcomes, so known differences can be put there.
        files = sorted(self.folder.glob("out/*/outcomes.json"))
        for file in files:
            stored = json.loads(file.read_text())
            target, *baseline = stored["outcomes"]
            self.assertEqual(len(baseline), 7)
            target["outage_s"] = 9
            target["records_lost"] = 5 if file == files[0] else 0
            for one in baseline:
                one["errors"]["Produce from clients"]["ONLY_THERE"] = {"count": 1, "first": ""}
            for one in [target, *baseline[:4]]:
                one["errors"]["Produce from clients"]["ON_BOTH"] = {"count": 1, "first": ""}
            file.write_text(json.dumps(stored))
        groups = {one["what"]: one for one in json.loads(self.squall(*command, "--json").stdout)["differences"]["groups"]}
        outage, loss = groups["the write outage is unusually long"], groups["acknowledged records are lost"]
        error = groups["Produce from clients returns ONLY_THERE"]
        self.assertAlmostEqual(outage["p"], 2 / 8**4, places=5)
        self.assertEqual((outage["systematic"], outage["only_on_target"]), (True, 4))
        self.assertEqual((error["systematic"], error["only_on_baseline"]), (True, 4))
        self.assertEqual((loss["systematic"], loss["p"]), (False, 0.25))
        self.assertNotIn("Produce from clients returns ON_BOTH", groups)
        for side, example in loss["examples"][0].items():
            result = json.loads(self.squall(*shlex.split(example["command"])[1:], "--json").stdout)
            self.assertEqual("server_programs" in result, side == "target")

        files[1].unlink()
        text = self.squall(*command).stdout
        self.assertIn("3 runs compared (0 only by verdict), 1 not compared", text)
        self.assertIn("loss: acknowledged records are lost (may be chance", text)

    def test_error_codes_of_a_coordinator_are_counted_on_both_sides(self):
        text = SMALL.replace("}]\nrun", '}, { consume = "orders", group = "g", protocol = "eager" }]\nrun').replace(
            "brokers = 1", "brokers = 1, config = { offsets.topic.num.partitions = 1, group.initial.rebalance.delay.ms = 0 }")
        self.squall("sweep", self.scenario(text), "--target", "squall-sim", "--against", "simulator", "--against-seeds", 1,
                    "--seeds", "1..1", "--out", "out")
        (file,) = self.folder.glob("out/*/outcomes.json")
        outcomes = json.loads(file.read_text())["outcomes"]
        self.assertEqual([one["errors"]["JoinGroup from clients"]["MEMBER_ID_REQUIRED"]["count"] for one in outcomes], [1, 1])

    def test_a_known_difference_prints_the_command_for_kafka(self):
        jump = 'fault = [{ at = "300ms", clock_jump = { node = "broker.1", by = "1m" } }]\nexpect = { faults_min = 0 }'
        self.assertNotIn("check it on Kafka:", self.squall("run", self.scenario(SMALL)).stdout)
        self.assertRegex(self.squall("run", self.scenario(SMALL + jump), "--seed", 7).stdout,
                         r"\ncheck it on Kafka: \S+ run --seed 7 --target kafka-sim:4.4.0 \S*s.toml\n")
        short = jump.replace("}]", '}, { name = "short", at = "1ms", short_io = { node = "broker.1", for = "1s" } }]')
        self.assertIn('check it on Kafka, without fault "short" and whatever else kafka-sim rejects: ',
                      self.squall("run", self.scenario(SMALL + short)).stdout)

    def test_a_clock_jump_may_time_a_transaction_out(self):
        result = self.run_on("squall-sim", """
            title = "Clock jumps"
            topic = [{ name = "ledger" }]
            workload = [{ transactions = "ledger", rate = "5/s", work = "500ms", transaction_timeout = "60s" }]
            fault = [{ at = "1s", every = "700ms", times = 3, clock_jump = { node = "broker.1", by = "2m" } }]
            run = { duration = "4s" }
            expect = { faults_min = 0 }
            [cluster.config]
            transaction.state.log.num.partitions = 1
            transaction.abort.timed.out.transaction.cleanup.interval.ms = 50
            """)
        self.assertGreater(result["impact"]["transactions"]["committed"], 0)


class NeededFaults(HostedTest):
    def search(self, *options):
        """Its brokers cannot start a second time."""
        target = self.wrapped('[ -e started ] && exit 7\n: > started\nexec $broker "$@"')
        return self.squall("fuzz", "--target", target, "--focus", "replication", "--seeds", "1..1", "--out", "out", *options, code=1).stdout

    def test_a_search_measures_the_fault_that_a_failure_needs(self):
        (failure,) = json.loads(self.search("--json"))["failures"]
        needs = failure["needs"]
        (fault,) = needs["faults"]
        self.assertEqual((needs["basis"], needs["seed"]), ("measured", 1))
        self.assertIn(fault["kind"], ("crash", "restart", "power_cut"))
        self.assertGreater(len(tomllib.loads((self.folder / failure["file"]).read_text())["fault"]), 7)
        reduced = json.loads(self.squall("run", needs["file"], "--bundle", "reduced.json", "--json", code=1).stdout)
        self.assertEqual(reduced["findings"][0]["check"], failure["check"])
        self.assertRegex(self.squall("shrink", "reduced.json").stderr, rf"\n  needs: {fault['kind']} of \S+ at .* \(measured\)\n")

    def test_a_search_says_if_it_has_not_measured_them(self):
        self.assertRegex(self.search("--without", "needed-faults"), r"^1 run failed: .*\n  servers_keep_running: .*\n  needs: not measured")


class OnKafka(HostedTest):
    def test_a_generated_scenario_runs_on_both_sides(self):
        done = self.squall("fuzz", "--target", KAFKA, "--against", "simulator", "--seeds", "2..2", "--out", "out", "--json")
        differences = json.loads(done.stdout)["differences"]
        self.assertEqual((differences["compared"], differences["verdict_only"]), (1, 0))
        self.assertFalse(list(self.folder.glob("out/*/servers")))

    def test_recovery_on_a_full_disk_deletes_segments_only_in_kafka_4(self):
        for name, check in (("metadata", "stays_available"), ("records", "acknowledged_survive")):
            text = (ROOT / f"tests/harness/known_failures/kafka_recovery_deletes_{name}.toml").read_text()
            result = self.run_on(KAFKA, text, code=1)
            self.assertEqual(result["findings"][0]["check"], check)
            self.assertIn("Found invalid offset during recovery", json.dumps(result["timeline"]))
            self.run_on(KAFKA_3, text)

    def test_the_cleaner_gets_no_offset_map_that_kafka_rejects(self):
        for target in ("squall-sim", KAFKA):
            text = self.squall("fuzz", "--target", target, "--show", 800001004).stdout
            self.assertEqual("log.cleaner.dedupe.buffer.size" in text, target != KAFKA)

    def test_an_upgrade_starts_on_an_earlier_release(self):
        endings = set()
        for seed in range(1, 13):
            scenario = tomllib.loads(self.squall("fuzz", "--target", "kafka-sim:4.4.0", "--focus", "upgrade", "--show", seed).stdout)
            steps = {one["name"]: one["rolling_restart"] for one in scenario["fault"] if "rolling_restart" in one}
            self.assertIn(scenario["cluster"]["programs"]["brokers"], ("kafka:4.3.1", "kafka:4.2.1"))
            self.assertEqual(steps["upgrade"]["program"], "kafka:4.4.0")
            endings.add("downgrade" if "downgrade" in steps else steps["upgrade"].get("finalize", "mixed"))
        self.assertEqual(endings, {"4.4", "downgrade", "mixed"})

    def test_scenarios_follow_the_release(self):
        self.assertIn("ZooKeeper mode", self.squall("fuzz", "--target", KAFKA, "--focus", "zookeeper", "--show", 1, code=2).stderr)
        for focus in ("groups", "transactions", "zookeeper"):
            text = self.squall("fuzz", "--target", KAFKA_3, "--focus", focus, "--show", 2).stdout
            self.assertNotRegex(text, r'squall\.|segment\.bytes|protocol = "consumer"|transaction_version = [12]')


if __name__ == "__main__":
    unittest.main()
