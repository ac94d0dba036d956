"""The opening lines and `squall explain` on runs whose cause is known: cases_test.py SQUALL [TEST...]"""

import json
import os
import pathlib
import random
import re
import sqlite3
import subprocess
import sys
import tempfile
import unittest

from generated_runs import generate, toml_text

SQUALL = os.path.abspath(sys.argv.pop(1))
SCENARIOS = pathlib.Path(__file__).resolve().with_name("scenarios")


class Case(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def squall(self, *arguments):
        done = subprocess.run([SQUALL, *map(str, arguments)], cwd=self.folder, capture_output=True, text=True, timeout=500, check=False)
        self.assertIn(done.returncode, (0, 1), done.stdout + done.stderr)
        return done.stdout

    def report(self, command, name, *options):
        return json.loads(self.squall(command, SCENARIOS / f"{name}.toml", *options, "--json"))

    def lines(self, name):
        return [(line["label"], line["text"]) for line in self.report("run", name)["answer"]["lines"]]

    def written(self, scenario):
        path = self.folder / "s.toml"
        path.write_text(toml_text(scenario))
        return path


class Waits(Case):
    def test_a_fatal_error_comes_first_and_no_election_setting_is_blamed(self):
        lines = self.lines("open_files")
        self.assertEqual(lines[0][0], "fatal error")
        self.assertIn("too many open files", lines[0][1])
        self.assertIn("fd_limit", dict(lines)["likely cause"])
        self.assertRegex(dict(lines)["bottleneck"], r"^broker-\d ran out of file descriptors .* the files of its logs [89]\d%")
        self.assertNotIn("unclean", str(lines))

    def test_a_start_on_a_full_disk_waits_for_space(self):
        self.assertRegex(self.squall("run", SCENARIOS / "full_disk.toml"), r"to start, [\d.]+s of it waiting for space on its full disk")

    def test_a_follower_whose_removal_cannot_help_is_not_awaited(self):
        [part] = self.report("run", "two_replicas_min_isr")["answer"]["waits"][0]["parts"]
        self.assertEqual((part["awaited"], part["setting"], part["fault"]), ("min-isr", "min.insync.replicas", "crash#1"))

    def test_many_failed_sends_come_before_a_few_lost_records_and_name_the_processor(self):
        lines = dict(self.lines("saturated_cpu"))
        self.assertRegex(lines["harm"], r"^failed sends: \d{4}")
        self.assertRegex(lines["bottleneck"], r"^the processor of broker-2 was used by produce t (9\d|100)%")

    def test_a_backfill_is_named_as_the_user_of_the_disk(self):
        self.assertRegex(dict(self.lines("backfill"))["bottleneck"], r"^the disk of broker-\d was used by .*warehouse \d+% \(reads that missed.*its page cache holds")

    def test_a_workload_does_not_get_the_waits_of_one_whose_name_it_begins_with(self):
        [wait] = [one for one in self.report("run", "similar_names")["answer"]["waits"] if one["partition"] == "b"]
        self.assertEqual(wait["parts"][0]["awaited"], "only-replica")

    def test_a_loss_has_a_measured_cause_that_a_harmless_fault_does_not_join(self):
        self.assertRegex(dict(self.lines("loss_and_blip"))["likely cause"], "^at [^;]*, isolation: [^;]* for 12s; an election made broker-. the leader at [^;]*$")

    def test_a_reassignment_is_the_cause_of_the_overload_that_it_adds(self):
        lines = dict(self.lines("reassignment"))
        self.assertRegex(lines["likely cause"], "^at [^;]*, move: reassign")
        self.assertIn("the replicas of a reassignment", lines["bottleneck"])

    def test_a_replica_that_catches_up_waits_for_the_restart_that_stopped_it(self):
        self.assertEqual(self.report("run", "hasty_restart")["answer"]["cause"], {"kind": "faults", "measured": True, "faults": ["roll"]})

    def test_records_that_retention_takes_from_a_slow_consumer_have_its_cause(self):
        answer = self.report("run", "overtaken_consumer")["answer"]
        self.assertEqual((answer["harm"], answer["cause"]["kind"]), ("skipped", "consumer-work"))

    def test_an_overload_names_the_end_of_the_burst_credits(self):
        self.assertRegex(dict(self.lines("burst_credits"))["likely cause"], "^the load exceeded the disk .* burst credits ran out at")

    def test_an_overload_from_the_start_is_not_blamed_on_the_burst_credits(self):
        answer = self.report("run", "burst_credits", "--set", "cluster.disk.burst_bandwidth=6MB/s")["answer"]
        self.assertEqual(answer["cause"]["kind"], "overload")
        self.assertNotIn("credits", str(answer["lines"]))

    def test_a_full_disk_names_the_topic_that_filled_it(self):
        lines = dict(self.lines("filling_topic"))
        self.assertRegex(lines["likely cause"], r"^the retention of topic logs \(retention.ms = \d+, retention.bytes = -1")
        self.assertRegex(lines["bottleneck"], r"^broker-1 ran out of disk space .* used by topic logs [89]\d%")

    def test_commits_wait_for_a_minimum_isr_that_an_operator_has_raised(self):
        [part, *_] = self.report("run", "raised_min_isr")["answer"]["wait_totals"]
        self.assertEqual((part["awaited"], part["value"], part["fault"]), ("min-isr", "2", "stop"))

    def test_small_requests_wait_for_the_round_trip(self):
        answer = self.report("run", "small_requests")["answer"]
        self.assertEqual((answer["cause"]["kind"], answer["wait_totals"][0]["awaited"]), ("small-requests", "in-flight-limit"))
        self.assertNotIn("retry", str(answer["lines"]))
        self.assertIsNone(self.report("run", "small_requests", "--set", "produce.batch_size=16384")["answer"]["harm"])

    def test_a_hot_partition_is_named(self):
        self.assertRegex(dict(self.lines("hot_partition"))["likely cause"], r"^a hot partition: t/\d gets \d+% of the records of 6 partitions")

    def test_a_wiped_disk_is_the_cause_of_its_loss(self):
        scenario = {"title": "Wipe", "topic": [{"name": "t", "replication": 1}], "workload": [{"produce": "t", "rate": "20/s"}],
                    "fault": [{"at": "3s", "wipe": {"node": "leader(t/0)"}}], "run": {"duration": "10s"}}
        self.assertIn("no replica was left with the records", self.squall("run", self.written(scenario)))

    def test_settings_that_do_harm_are_named(self):
        producer = {"produce": "t", "client": "java", "rate": "20/s"}
        rejection = {"at": "2s", "request_error": {"to": "leader(t/0)", "error": "NOT_LEADER_OR_FOLLOWER", "count": 0, "for": "3s"}}
        jump = {"at": "0s", "clock_jump": {"node": "clients(p)", "by": "-10d"}}
        cases = {
            r"\(flush.messages = 1\)": ({"flush.messages": 1}, [producer | {"rate": "10k/s", "record_size": 1000}], []),
            r"\(max.message.bytes = 500\)": ({"max.message.bytes": 500}, [producer | {"record_size": "choice(50, 50, 1000)"}], []),
            "has only retries = 3": ({}, [producer | {"retries": 3, "acks": 1}], [rejection]),
            "older than retention.ms": ({"retention.ms": "7d"}, [producer | {"name": "p", "start": "1s"}, {"consume": "t", "client": "librdkafka", "think": "2s"}], [jump]),
        }
        for expected, (config, workloads, faults) in cases.items():
            with self.subTest(expected):
                cluster = {"emulate": "kafka", "hardware": "cloud-ssd", "config": {"log.retention.check.interval.ms": 2000}}
                scenario = {"title": "Settings", "cluster": cluster, "topic": [{"name": "t", "config": config}], "workload": workloads,
                            "fault": faults, "run": {"duration": "4s" if "flush.messages" in config else "40s"}}
                self.assertRegex(str(json.loads(self.squall("run", self.written(scenario), "--json"))["answer"]["lines"]), expected)

    def test_a_sweep_of_many_scenarios_fits_a_screen_and_names_the_fault_of_its_worst_run(self):
        lines = self.squall("sweep", SCENARIOS.parents[2] / "scenarios/incidents", "--seeds", "1..2").splitlines()
        self.assertLessEqual(len(lines), 40)
        self.assertRegex(lines[2], "fault +partition#1")

    def test_a_failed_sweep_ends_with_its_check(self):
        scenario = generate(1) | {"expect": {"outage_max": "1ms"}}
        self.assertEqual(self.squall("sweep", self.written(scenario), "--seeds", "1..1").splitlines()[-1], "failed check: outage_max in 1 run")


class Properties(Case):
    def test_measuring_does_not_change_the_run(self):
        for seed in (1, 2, 3):
            with self.subTest(seed):
                path = self.written(generate(seed))
                measured = json.loads(self.squall("run", path, "--seed", 1, "--json"))
                self.assertTrue(measured["answer"]["waits"])
                swept = self.squall("sweep", path, "--seeds", "1..1", "--results", self.folder / f"{seed}.db")
                self.assertIn("1 run", swept)
                with sqlite3.connect(self.folder / f"{seed}.db") as results:
                    self.assertEqual(results.execute("SELECT trace FROM run").fetchall(), [(measured["trace"],)])

    def test_known_differences_ask_for_probes_that_exist(self):
        top = SCENARIOS.parents[2]
        sources = "".join(path.read_text() for folder in ("broker", "core", "raft", "sim") for path in (top / folder).rglob("*.[ch]*"))
        asked = set(re.findall(r'run\.hit\("([^"]+)"', sources))
        self.assertGreater(len(asked), 20)
        self.assertEqual(asked - set(re.findall(r'reached<\s*"([^"]+)"', sources)), set())

    def test_names_change_only_the_names(self):
        """The new names are words that the report uses. They are as long as the old ones, so that all messages keep their size."""
        words = ["client", "leader", "paused", "crash2", "broker", "evicts", "member", "zombie", "epochs", "stalls"]
        for seed in range(1, 9):
            with self.subTest(seed):
                old = ["qqqqq0", "qqqqq1", "qqqqq2", "qqqqq3", "qqqqq4", "qqqqq5"]
                new = [word + "x" for word in random.Random(seed).sample(words, len(old))]
                reports = [self.opening(seed, [name + "x" for name in old]), self.opening(seed, new)]
                for before, after in zip(old, new, strict=True):
                    reports[0] = reports[0].replace(before + "x", after)
                self.assertEqual(reports[0], reports[1])

    def opening(self, seed, names):
        scenario = generate(seed)
        for item, name in zip(scenario["workload"] + scenario["fault"], names[1:], strict=False):
            item["name"] = name
        # A topic's name decides its default placement, and a fault's name its choice among the followers.
        topic = scenario["topic"][0]
        topic["config"]["replica.assignment"] = ",".join(":".join(str((first + n) % 3 + 1) for n in range(topic["replication"]))
                                                         for first in range(topic["partitions"]))
        text = toml_text(scenario).replace("follower(t/0)", "broker.2").replace('"t"', f'"{names[0]}"').replace("(t/", f"({names[0]}/")
        (self.folder / "s.toml").write_text(text)
        return json.dumps(json.loads(self.squall("run", "s.toml", "--seed", 1, "--json"))["answer"])


class Explain(Case):
    def test_a_fault_is_needed_if_most_of_the_harm_goes_with_it(self):
        report = self.report("explain", "restarts_and_host_off", "--harm", "failed-sends", "--jobs", 1, "--cpu-budget", "10s")
        self.assertEqual(report["faults"]["not_needed"], [])

    def test_a_poll_loop_is_explained_as_a_commit_gap(self):
        report = self.report("explain", "poll_loop", "--jobs", 1)
        self.assertEqual(report["harm"]["name"], "commit-gap")
        self.assertRegex(report["remedies"][0]["set"][0], "poll_records=")

    def test_a_reset_to_the_earliest_offset_is_no_remedy_for_a_slow_consumer(self):
        remedies = self.report("explain", "overtaken_consumer", "--jobs", 1, "--cpu-budget", "20s")["remedies"]
        self.assertRegex(remedies[0]["set"][0], "clients=")

    def test_larger_batches_are_the_remedy_for_small_requests(self):
        remedies = self.report("explain", "small_requests", "--jobs", 1, "--cpu-budget", "30s")["remedies"]
        self.assertIn("produce.batch_size=", str([one["set"] for one in remedies[:3]]))

    def test_the_remedies_of_a_bottleneck_come_first_and_the_cheapest_before_the_others(self):
        for name, expected in {"reassignment": "reassign.throttle=", "backfill": "cluster.page_cache="}.items():
            with self.subTest(name):
                untried = self.report("explain", name, "--jobs", 1, "--cpu-budget", "1s")["not_tried"]
                self.assertIn(expected, str(untried[:1 if name == "reassignment" else 5]))

    def test_a_buffer_only_postpones_an_overload(self):
        remedies = self.report("explain", "saturated_cpu", "--harm", "failed-sends", "--jobs", 1, "--cpu-budget", "60s")["remedies"]
        self.assertEqual(remedies[0]["set"], ["brokers=4"])
        self.assertFalse([one for one in remedies if "buffer_records" in one["set"][0] and not one["only_postpones"]])


if __name__ == "__main__":
    unittest.main()
