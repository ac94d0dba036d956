"""The anomalies that Kafka permits, on server programs."""

import re
import unittest

from hosted import KAFKA, HostedTest

# The clock jumps while the group is empty.
EXPIRY = """
title = "A group expires"
topic = [{ name = "orders" }]
workload = [{ produce = "orders", rate = "10/s" },
            { consume = "orders", name = "first", group = "g", protocol = "eager", stop = "1s" },
            { consume = "orders", name = "second", group = "g", protocol = "eager", start = "3s" }]
fault = [{ at = "2s", clock_jump = { node = "broker.1", by = "2m" } }]
run = { duration = "4s" }
expect = { faults_min = 0 }
[cluster.config]
offsets.topic.num.partitions = 1
group.initial.rebalance.delay.ms = 0
offsets.retention.check.interval.ms = 200
offsets.retention.minutes = 1
"""

LATE_MARKERS = """
title = "Late markers"
topic = [{ name = "orders", partitions = 2, replication = 1 }]
workload = [{ transactions = "orders", transaction_size = 6, work = "100ms", abort = "50%" }]
fault = [{ at = "500ms", request_delay = { node = "all.brokers", api = "WriteTxnMarkers", rate = "40%", by = "450ms", for = "7s" } }]
run = { duration = "8s" }
[cluster]
brokers = 2
controllers = 1
transaction_version = 1
[cluster.config]
request.timeout.ms = 200
transaction.state.log = { num.partitions = 1, replication.factor = 1, min.isr = 1 }
"""

LATE_END = """
title = "A late EndTxn"
topic = [{ name = "orders" }]
workload = [{ transactions = "orders", rate = "10/s", transaction_size = 6, work = "100ms", abort = "50%", request_timeout = "200ms" }]
fault = [{ at = "500ms", request_delay = { node = "client.1", api = "EndTxn", rate = "40%", by = "450ms", for = "19s" } }]
run = { duration = "20s" }
[cluster]
transaction_version = 1
config.transaction.state.log = { num.partitions = 1, replication.factor = 1, min.isr = 1 }
"""

LATE_OFFSETS = """
title = "A late TxnOffsetCommit"
topic = [{ name = "orders" }, { name = "invoices" }]
workload = [{ produce = "orders", rate = "10/s" }, { transactions = "invoices", input = "orders", rate = "10/s", request_timeout = "1s" }]
fault = [{ at = "500ms", request_delay = { node = "client.2", api = "TxnOffsetCommit", rate = "40%", by = "1500ms", for = "9s" } }]
run = { duration = "10s" }
[cluster]
transaction_version = 1
[cluster.config]
transaction.state.log = { num.partitions = 1, replication.factor = 1, min.isr = 1 }
transaction.partition.verification.enable = false
offsets.topic.num.partitions = 1
group.initial.rebalance.delay.ms = 0
"""

UNCLEAN = """
title = "An unclean election"
topic = [{ name = "orders", replication = 2, config = { "unclean.leader.election.enable" = true } }]
workload = [{ produce = "orders", rate = "10/s" }]
fault = [{ at = "500ms", crash = { node = "in_sync_follower(orders/0)", for = "3s" } },
         { at = "3s", crash = { node = "leader(orders/0)", for = "4s" } }]
run = { duration = "8s" }
[cluster]
brokers = 2
controllers = 1
config = { broker.session.timeout.ms = 1000, broker.heartbeat.interval.ms = 250, unclean.leader.election.interval.ms = 500 }
"""

COMBINED = """
title = "Combined nodes"
cluster = { brokers = 3, controllers = 3, combined = true }
topic = [{ name = "orders" }]
workload = [{ produce = "orders", rate = "20/s" }]
run = { duration = "1s" }
"""


def anomalies(result):
    return {one["rule"]: one["anomalies"] for one in result["impact"]["waived"]}


class OnSquall(HostedTest):
    def test_a_group_may_expire(self):
        self.assertIn("group_deleted", anomalies(self.run_on("squall-sim", EXPIRY)))

    def test_an_offset_may_not_expire_early(self):
        target = self.wrapped('exec $broker "$@" --override offsets.retention.minutes=1')
        result = self.run_on(target, EXPIRY.replace("minutes = 1", "minutes = 3"), code=1)
        self.assertEqual((result["findings"][0]["check"], result["findings"][0]["code"]), ("group_offsets_retained", "deleted_early"))

    def test_a_late_marker_may_end_the_next_transaction(self):
        self.assertGreater(anomalies(self.run_on("squall-sim", LATE_MARKERS))["late_transaction_request"], 0)

    def test_a_slow_marker_that_is_not_sent_again_is_no_late_request(self):
        text = LATE_MARKERS.replace("timeout.ms = 200", "timeout.ms = 2000")
        self.assertEqual(anomalies(self.run_on("squall-sim", text)), {"transaction_state_unconfirmed": 0})

    def test_a_late_end_txn_may_end_the_next_transaction(self):
        self.assertGreater(anomalies(self.run_on("squall-sim", LATE_END))["late_transaction_request"], 0)

    def test_an_end_txn_that_only_lost_its_response_is_no_late_request(self):
        text = re.sub("request_delay = {.*?}", 'response_drop = { api = "EndTxn", nth = 2 }', LATE_END)
        self.assertEqual(anomalies(self.run_on("squall-sim", text)), {"transaction_state_unconfirmed": 0})

    def test_an_offset_commit_waives_later_ones_only_if_it_arrives_late(self):
        self.assertIn("pipeline_offsets_lost", anomalies(self.run_on("squall-sim", LATE_OFFSETS)))
        text = re.sub("request_delay = {.*?}", 'response_drop = { api = "TxnOffsetCommit", nth = 2 }', LATE_OFFSETS)
        self.assertNotIn("pipeline_offsets_lost", anomalies(self.run_on("squall-sim", text)))

    def test_replicas_are_equal_after_an_election_that_loses_records(self):
        result = self.run_on("squall-sim", UNCLEAN)
        self.assertGreater(anomalies(result)["unclean_election"], 0)
        self.assertEqual(result["server_evidence"]["replicas"]["partitions"], 1)

    def test_a_fault_explains_no_failed_start_long_after_the_heal(self):
        target = self.wrapped('if [ -e "$2.ran" ]; then echo starting; sleep 46; exit 1; fi; touch "$2.ran"; exec $broker "$@"')
        text = COMBINED.replace("= 3", "= 1").replace('"1s"', '"1s", heal = "110s"')
        text += 'fault = [{ at = "500ms", crash = {} }, { at = "600ms", rolling_restart = {} }]'
        failures = self.run_on(target, text, code=1)["server_evidence"]["failures"]
        self.assertEqual([one["explanation"] for one in failures[:2]], ["it started during or soon after a fault", None])


class OnKafka(HostedTest):
    def assert_a_late_request_takes_effect(self, text):
        """The request must arrive while a later transaction is open, which not every seed brings about."""
        results = (self.run_on(KAFKA, text, "--seed", str(seed)) for seed in range(1, 6))
        self.assertTrue(any(anomalies(result).get("late_transaction_request") for result in results))

    def test_a_late_end_txn_may_end_the_next_transaction(self):
        self.assert_a_late_request_takes_effect(LATE_END)

    def test_a_group_may_expire(self):
        self.assertIn("group_deleted", anomalies(self.run_on(KAFKA, EXPIRY)))

    def test_a_late_marker_may_end_the_next_transaction(self):
        self.assert_a_late_request_takes_effect(LATE_MARKERS)


if __name__ == "__main__":
    unittest.main()
