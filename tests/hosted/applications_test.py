"""Applications, request faults and `squall test` on server programs."""

import json
import pathlib
import sys
import unittest

from hosted import BUILD, KAFKA, ROOT, HostedTest

PAYMENTS = [sys.executable, str(ROOT / "examples/applications/payments.py")]
CONSUMER = [sys.executable, str(ROOT / "tests/applications/outcome_consumer.py")]
FED = """
[[workload]]
feed = "in"
count = 30
[[outcome]]
inputs = { topic = "in" }
results = { topic = "out" }
promise = "at-least-once"
"""


def scenario(command, faults, more="", brokers=1):
    topics = ", ".join(f'{{ name = "{name}", replication = {brokers} }}' for name in ("payments", "in", "out"))
    return f"""title = "x"
run = {{ duration = "6s" }}
topic = [{topics}]
fault = [{faults}]
[cluster]
brokers = {brokers}
{"controllers = 1" if brokers > 1 else ""}
config = {{ offsets.topic.num.partitions = 1, group.initial.rebalance.delay.ms = 0 }}
[[application]]
name = "app"
command = {json.dumps(command)}
env = {{ PYTHONPATH = {json.dumps(str(BUILD / "confluent"))} }}
{more}"""


def checks(result):
    return [one["check"] for one in result["findings"]]


class Case(HostedTest):
    def finds_lost_input(self, target):
        kill = '{ on = { response = "OffsetCommit", count = 5 }, crash = { node = "event.node" } }'
        result = self.run_on(target, scenario([*CONSUMER, "topic", "early"], kill, FED), code=1)
        self.assertEqual(checks(result), ["outcome_at_least_once"])
        self.assertIn("1 input without a result", result["findings"][0]["what"])

    def finds_duplicates(self, target):
        cluster = self.scenario('title = "x"\ncluster = { brokers = 1 }\ntopic = [{ name = "payments" }]\n')
        done = self.squall("test", cluster, "--target", target, "--promise", "exactly-once", "--shrink-budget", "0s", "--jobs", 1,
                           "--budget", "1h", "--runs", 3, "--", *PAYMENTS, code=1)
        self.assertIn("FAILED: retry_duplicates", done.stdout)
        self.assertIn("the servers run " + target.partition("-")[0], done.stdout)
        again = self.squall("replay", "squall-test/failure.json", code=1)
        self.assertIn("this is the same run", again.stdout + again.stderr)


class Quick(Case):
    def test_a_commit_before_the_write_loses_an_input(self):
        self.finds_lost_input("squall-sim")

    def test_a_dropped_response_was_applied_and_a_rejected_request_was_not(self):
        faults = """{ at = "0s", request_error = { nth = 3 } }, { at = "0s", response_drop = { nth = 8 } },
                    { at = "0s", response_delay = { nth = 12, by = "2s" } }"""
        result = self.run_on("squall-sim", scenario(PAYMENTS, faults))
        impact = result["impact"]
        self.assertEqual((result["counts"]["faults_that_hit"], impact["records_acked"], impact["records_duplicated"]), (3, 20, 1))
        self.assertAlmostEqual(impact["outage_s"], 2, delta=0.1)

    def test_a_topic_is_deleted_and_created_again(self):
        result = self.run_on("squall-sim", scenario(PAYMENTS, '{ at = "0s", recreate_topic = { topic = "out", pause = "100ms" } }'), "--keep", self.folder)
        (log,) = pathlib.Path(result["server_programs"]["directory"]).glob("broker-1/server.log")
        self.assertRegex(log.read_text(), r"event=log-removed .*out-0")

    def test_unsupported_parts_are_rejected(self):
        for fault, options, message in (
                ("", ["--time", "real"], "only in virtual time"),
                ('{ at = "0s", request_error = { api = "any" } }', [], 'api = "any"'),
                ('{ at = "0s", request_error = { api = "choice(Fetch, Metadata)" } }', [], 'api = "Metadata"')):
            for command in ("run", "test"):
                done = self.squall(command, self.scenario(scenario(PAYMENTS, fault)), "--target", "squall-sim", *options, code=2)
                self.assertIn(message, done.stderr)
        self.assertIn("use kafka-sim:PATH", self.squall("test", "--target", "squall", "--", *PAYMENTS, code=2).stderr)


class Long(Case):
    def test_the_search_finds_duplicates(self):
        self.finds_duplicates("squall-sim")

    def test_a_correct_program_passes_a_failover(self):
        faults = """{ at = "1s", crash = { node = "leader(out/0)", for = "2s" } },
                    { at = "0s", request_error = { api = "Fetch", count = 2 } }"""
        result = self.run_on("squall-sim", scenario([*CONSUMER, "topic"], faults, FED, brokers=3), "--verify")
        self.assertEqual(result["applications"]["outcomes"][0]["inputs"], 30)
        self.assertEqual((result["impact"]["complete"], result["impact"]["records_lost"]), (True, 0))

    def test_records_that_only_an_isolated_leader_had_are_lost(self):
        program = """import os, time, confluent_kafka
producer = confluent_kafka.Producer({"bootstrap.servers": os.environ["BOOTSTRAP_SERVERS"], "acks": 1})
for number in range(100):
    producer.produce("out", str(number))
    time.sleep(0.2)
producer.flush()"""
        fault = '{ at = "2s", partition = { from = "leader(out/0)", to = "all.servers", for = "13s" } }'
        text = scenario([sys.executable, "-c", program], fault, brokers=3).replace('"6s"', '"20s"')
        self.assertGreater(self.run_on("squall-sim", text, code=1)["impact"]["records_lost"], 40)


class Kafka(Case):
    def test_a_commit_before_the_write_loses_an_input(self):
        self.finds_lost_input(KAFKA)

    def test_the_search_finds_duplicates(self):
        self.finds_duplicates(KAFKA)


if __name__ == "__main__":
    unittest.main()
