"""Log triggers, log lines on the timeline, the replica comparison and server exits."""

import json
import shlex
import unittest

from hosted import BUILD, KAFKA, KAFKA_3, HostedTest

PAIR = """
title    = "two replicas"
cluster  = { brokers = 2, controllers = 1, combined = true }
topic    = [{ name = "orders", replication = 2 }]
workload = [{ produce = "orders", rate = "20/s" }]
run      = { duration = "1s" }
"""
SINGLE = """
title    = "one node"
topic    = [{ name = "orders" }]
workload = [{ produce = "orders", rate = "20/s" }]
run      = { duration = "2s" }
"""
ISOLATED_LEADER = """
title    = "an isolated leader truncates, and crashes at that moment"
topic    = [{ name = "orders", replication = 2 }]
workload = [{ produce = "orders", client = "java", rate = "20/s", acks = 1 }]
run      = { duration = "7s" }
fault = [
  { at = "500ms", partition = { from = "leader(orders/0)", to = "all.servers", for = "3s" } },
  { name = "aimed", on = { log = "TRUNCATION" }, crash = { node = "event.node", for = "200ms" } },
]
[cluster]
brokers = 2
controllers = 1
config = { broker.session.timeout.ms = 1500, broker.heartbeat.interval.ms = 300 }
"""
# After one failed fetch, the follower waits for an hour.
STUCK_FOLLOWER = """
title    = "a follower stops fetching"
topic    = [{ name = "orders", replication = 2 }]
workload = [{ produce = "orders", rate = "5/s", acks = 1 }]
fault    = [{ at = "500ms", reset = { from = "broker-1", to = "broker-2" } }]
run      = { duration = "1s" }
[cluster]
brokers = 2
controllers = 1
config = { replica.fetch.backoff.ms = 3600000, replica.lag.time.max.ms = 2000 }
"""
CLEANED = """
title    = "replicas compact and delete at different times"
workload = [{ table = "table", rate = "20/s" }, { produce = "short", rate = "10/s" }, { consume = "short", group = "g" }]
fault    = [{ at = "3s", restart = { node = "broker-2", for = "1s" } }]
run      = { duration = "8s" }
topic = [
  { name = "table", replication = 2, config = { cleanup.policy = "compact", segment.ms = 1000 } },
  { name = "short", replication = 2, config = { segment.ms = 1000, retention.ms = 2000 } },
]
[cluster]
brokers = 2
controllers = 1
disks = 2
config = { offsets.topic.num.partitions = 2, log.cleaner.backoff.ms = 2000, log.retention.check.interval.ms = 1500 }
"""
SEGMENT = "00000000000000000000.log"


def violations(result):
    return [(one["check"], one["code"]) for one in result["findings"]]


class EvidenceTest(HostedTest):
    def faulty_broker(self, node, action):
        """Returns a target whose `node` runs a shell command in its log directory, once, when it has stored records."""
        path = self.folder / "faulty-broker"
        path.write_text(f"""#!/bin/sh
if [ "$1" = --config ] && [ "${{PWD##*/}}" = {node} ] && [ ! -e acted ]; then
  : > acted
  (until [ -s data/*/orders-0/{SEGMENT} ]; do sleep 0.3; done; cd data/*/; {action}) &
fi
exec {shlex.quote(str((BUILD / "tools/squall-broker").resolve()))} "$@"
""")
        path.chmod(0o755)
        return f"squall-sim:{path}"

    def assert_truncation_is_shown(self, target, phrase):
        result = self.run_on(target, ISOLATED_LEADER.replace("TRUNCATION", phrase), "--trace", "t.json", "--page", "p.html")
        line = next(one for one in result["timeline"] if one.get("source") == "log" and phrase in one["text"])
        crash = next(one for one in result["timeline"] if one["text"].startswith("aimed"))
        self.assertEqual(crash["at_s"], line["at_s"])
        self.assertIn(line["node"], crash["text"])
        times = [one["at_s"] for one in result["timeline"]]
        self.assertEqual(times, sorted(times))
        steps = result["explanations"][0]["steps"]
        self.assertEqual(steps[-1]["kind"], "loss")
        self.assertIn(line["text"], [one["text"] for one in steps])
        self.assertIn(line["text"], [one["name"] for one in json.loads((self.folder / "t.json").read_text())["traceEvents"]])
        replicas = result["server_evidence"]["replicas"]
        self.assertEqual((replicas["partitions"], replicas["metadata_copies"], replicas["not_compared"]), (1, 3, []))

    def assert_logging_replays(self, target, levels):
        plain = self.run_on(target, SINGLE, "--bundle", "plain.json")
        more = json.loads(self.squall("replay", "--server-log", levels, "plain.json", "--bundle", "more.json", "--json").stdout)
        self.assertGreater(more["server_evidence"]["log_lines"], plain["server_evidence"]["log_lines"])
        verdict = "the same run" if more["trace"] == plain["trace"] else "a different run"
        self.assertIn(f"this is {verdict}; neither run fails a check", more["replay"]["message"])
        again = json.loads(self.squall("replay", "more.json", "--json").stdout)
        self.assertEqual((again["trace"], again["server_evidence"]), (more["trace"], more["server_evidence"]))


class Quick(EvidenceTest):
    def test_more_logging_replays(self):
        self.assert_logging_replays("squall-sim", "debug")

    def test_log_line_triggers_a_fault_and_explains_a_loss(self):
        self.assert_truncation_is_shown("squall-sim", "event=log-truncated")

    def test_log_trigger_is_rejected_on_other_targets(self):
        for options in ([], ["--target", "squall"]):
            self.assertIn("on.log: needs server programs", self.squall("run", self.scenario(ISOLATED_LEADER), *options, code=2).stderr)

    def test_changed_byte_fails(self):
        target = self.faulty_broker("broker-2", f"printf '?' | dd of=orders-0/{SEGMENT} bs=1 seek=15 conv=notrunc")
        self.assertEqual(violations(self.run_on(target, PAIR, code=1)), [("replicas_equal", "content_differs")])

    def test_in_sync_replica_without_committed_records_fails(self):
        # The follower goes on writing to the file that it has open.
        target = self.faulty_broker("broker-1", f"cp orders-0/{SEGMENT} ../../copy; mv ../../copy orders-0/{SEGMENT}")
        self.assertEqual(violations(self.run_on(target, PAIR, code=1)), [("replicas_equal", "in_sync_short")])

    def test_exit_fails_and_quotes_the_error(self):
        log = r"ERROR Log - broken\njava.io.IOException: outer\n\tat a.B.c\nCaused by: a.BadException: inner\n\tat d.E.f\n\tat g.H.i\n"
        result = self.run_on(self.faulty_broker("broker-1", f"printf '{log}'; kill -9 $$"), SINGLE, code=1)
        self.assertEqual(violations(result), [("servers_keep_running", "exited"), ("no_unexpected_exception", "unexpected")])
        folded = "ERROR Log - broken | java.io.IOException: outer | caused by a.BadException: inner | at d.E.f"
        self.assertTrue(result["findings"][0]["what"].endswith(folded), result["findings"])
        self.assertIn(folded, [one["text"] for one in result["timeline"]])
        self.assertIn({"subject": "orders/0", "reason": "only one replica"}, result["server_evidence"]["replicas"]["not_compared"])

    def test_dead_thread_fails_and_verbose_prints_the_same_run(self):
        action = r"""seq -f 'WARN Net - attempt %g' 50; printf 'Exception in thread "t" a.BadException: \033[2J\n'"""
        target = self.faulty_broker("broker-1", action)
        result = self.run_on(target, SINGLE, code=1)
        self.assertEqual(violations(result), [("servers_keep_running", "thread_died")])
        self.assertEqual([one["text"] for one in result["timeline"] if "attempt" in one["text"]],
                         ["WARN Net - attempt 1 (and 49 similar lines)"])
        text = self.squall("run", "s.toml", "--target", target, "--verbose", code=1).stdout
        self.assertRegex(text, r"\d s  broker-1 \| WARN Net - attempt 37\n")
        self.assertIn(result["trace"], text)
        self.assertNotIn("\033", text)


class Long(EvidenceTest):
    def test_changed_metadata_log_fails(self):
        action = f"printf '?' | dd of=__cluster_metadata-0/{SEGMENT} bs=1 seek=15 conv=notrunc"
        self.assertEqual(violations(self.run_on(self.faulty_broker("broker-2", action), PAIR, code=1)), [("log_matching", "files")])

    def test_compaction_and_retention_are_no_difference(self):
        replicas = self.run_on("squall-sim", CLEANED)["server_evidence"]["replicas"]
        for omitted in replicas.pop("not_compared"):  # retention continues during the comparison
            self.assertRegex(omitted["subject"], r"^offsets \d+ to \d+ of short/0")
        self.assertEqual(replicas, {"partitions": 4, "internal_partitions": 2, "compacted_partitions": 1, "metadata_copies": 3})

    def test_isr_that_stays_incomplete_fails(self):
        self.assertEqual(violations(self.run_on("squall-sim", STUCK_FOLLOWER, code=1)), [("recovers", "isr_incomplete")])

    def test_replay_of_an_id_compares_the_failure(self):
        target = self.faulty_broker("broker-1", "kill -9 $$")
        failed = self.run_on(target, SINGLE, code=1)
        text = self.squall("replay", failed["id"], "--target", target, "--server-log", "DEBUG", "--details", code=1).stdout
        self.assertIn("both runs fail the same check, servers_keep_running", text)

    def test_bad_log_levels_are_rejected(self):
        for target, levels, message in (("squall-sim", "WARN", "INFO, DEBUG or TRACE"), ("squall-sim", "a\nb=DEBUG", "a Java package"),
                                        ("squall-sim", "kafka=DEBUG", "one level"), ("simulator", "DEBUG", "needs server programs")):
            self.assertIn(message, self.squall("run", self.scenario(SINGLE), "--target", target, "--server-log", levels, code=2).stderr)


class Kafka(EvidenceTest):
    def test_log_line_triggers_a_fault_and_explains_a_loss(self):
        self.assert_truncation_is_shown(KAFKA_3, "Truncating to offset")

    def test_a_hang_leaves_thread_dumps(self):
        done = self.squall("run", self.scenario(STUCK_FOLLOWER), "--target", KAFKA, "--keep", "kept", code=1)
        self.assertRegex(done.stdout, "thread dumps +at the end of the log of .*broker-2")
        self.assertRegex("".join(log.read_text() for log in self.folder.glob("kept/**/server.log")), r'"ReplicaFetcherThread-0-\d" #')

    def test_more_logging_replays(self):
        self.assert_logging_replays(KAFKA, "org.apache.kafka.controller=DEBUG")


if __name__ == "__main__":
    unittest.main()
