"""Each published bug fails on an affected Kafka release, replays from its bundle, and passes on the fixed release."""

import collections
import json
import pathlib
import sys
import unittest

from hosted import BUILD, ROOT, HostedTest, kafka_release

sys.path.append(str(ROOT / "tests/clients"))

from producer_history import read_batches


def transactions(broker):
    """Returns the marker and the record count of each transaction in the broker's segments. An open one has no marker."""
    ended, open_records = set(), collections.Counter()
    for batch in read_batches(broker / "data/data1/orders-0"):
        if batch.marker:
            ended.add((batch.marker, open_records.pop(batch.producer_id, 0)))
        elif batch.producer_id >= 0:
            open_records[batch.producer_id] += batch.records
    return ended | {("", count) for count in open_records.values()}


def snapshot_sizes(broker):
    return [path.stat().st_size for path in sorted(broker.glob("data/data1/__cluster_metadata-0/*.checkpoint"))]


def server_log(broker):
    return (broker / "server.log").read_text()


class PublishedBugs(HostedTest):
    def result(self, *arguments, code):
        return json.loads(self.squall(*arguments, "--json", code=code, env={"KAFKA_TOOLS": str(BUILD / "kafka/4.4.0")}).stdout)

    def reproduce(self, number, affected, fixed, check):
        """Returns the broker's directories of the failed and the passed run."""
        run = ("run", ROOT / f"examples/kafka-bugs/kafka-{number}.toml", "--keep", self.folder, "--target")
        failed = self.result(*run, kafka_release(affected), "--bundle", "bug.json", code=1)
        self.assertIn(check, [finding["check"] for finding in failed["findings"]])
        replayed = self.result("replay", "bug.json", code=1)
        self.assertEqual((replayed["trace"], replayed["findings"]), (failed["trace"], failed["findings"]))

        passed = self.result(*run, kafka_release(fixed), code=0)
        self.assertCountEqual(*([(fault["kind"], fault["target"]) for fault in one["faults"]] for one in (failed, passed)))
        self.assertEqual([one["name"] for one in passed["checks"] if one.get("anomalies")], [])
        self.assertEqual(passed["server_evidence"]["failures"], [])
        return [pathlib.Path(one["server_programs"]["directory"]) / "broker-1" for one in (failed, passed)]

    def test_14402_late_produce(self):
        affected, fixed = self.reproduce(14402, "3.5.2", "3.6.0", "no_hanging_transaction")
        # The abort markers precede the delayed records on both releases.
        self.assertEqual(transactions(affected), {("commit", 4), ("abort", 0), ("", 4)})
        self.assertEqual(transactions(fixed), {("commit", 4), ("abort", 0)})

    def test_15312_empty_snapshot(self):
        affected, fixed = self.reproduce(15312, "3.5.1", "3.5.2", "servers_keep_running")
        self.assertEqual(snapshot_sizes(affected)[-1], 0)
        self.assertIn("Unhandled fault in MetadataLoader#handleSnapshot", server_log(affected))
        self.assertGreater(min(snapshot_sizes(fixed)), 0)
        self.assertRegex(server_log(fixed), r"handle(Load)?Snapshot")

    def test_16814_missing_partition_metadata(self):
        affected, fixed = self.reproduce(16814, "3.7.0", "3.7.1", "servers_keep_running")
        self.assertIn("does not have a topic ID, which is not allowed when running in KRaft mode", server_log(affected))
        self.assertRegex(server_log(fixed), "The topicId does not exist in .*, treat it as a stray log")

    def test_17754_late_end_txn(self):
        affected, fixed = self.reproduce(17754, "3.9.1", "4.0.0", "torn_max")
        self.assertIn(("commit", 2), transactions(affected))
        self.assertEqual({count for marker, count in transactions(fixed) if marker == "commit"}, {4})

    def fails_until_fixed(self, number, affected, fixed, check):
        """Returns the first finding's text."""
        run = ("run", ROOT / f"examples/kafka-bugs/kafka-{number}.toml", "--seed", 1, "--target")
        first = self.result(*run, kafka_release(affected), code=1)["findings"][0]
        self.assertEqual(first["check"], check)
        self.result(*run, kafka_release(fixed), code=0)
        return first["what"]

    def test_14617_late_alter_partition(self):
        self.fails_until_fixed(14617, "3.4.1", "3.5.0", "isr_has_committed")

    def test_15010_controller_failover_in_a_migration(self):
        self.assertIn("to ZooKeeper", self.fails_until_fixed(15010, "3.4.1", "3.5.0", "migration_ends"))

    def test_15375_false_clean_shutdown(self):
        self.assertIn("CorruptRecordException", self.fails_until_fixed(15375, "3.5.1", "3.5.2", "servers_keep_running"))

    def test_15388_remote_read_of_a_compacted_segment(self):
        self.fails_until_fixed(15388, "3.7.0", "3.8.0", "work_bounded")

    def test_16180_update_metadata_in_hybrid_mode(self):
        self.assertIn("NoSuchElementException", self.fails_until_fixed(16180, "3.6.1", "3.6.2", "no_unexpected_exception"))

    def test_16234_partitions_of_a_failed_disk(self):
        self.fails_until_fixed(16234, "3.7.0", "3.7.1", "servers_keep_running")

    def test_19192_old_bootstrap_file(self):
        run = ("run", ROOT / "examples/kafka-bugs/kafka-19192.toml", "--seed", 1)
        self.assertIn("No MetadataVersion with feature level 4", self.squall(*run, code=1, env={"NEW_KAFKA": "4.0.0"}).stdout)
        self.squall(*run, env={"NEW_KAFKA": "4.0.1"})

    def test_19367_double_epoch_bump(self):
        self.fails_until_fixed(19367, "4.0.0", "4.0.1", "transaction_decisions_valid")

    def test_19383_deleted_topic_returns(self):
        self.fails_until_fixed(19383, "4.0.0", "4.2.1", "metadata_durable")

    def test_19427_large_coordinator_buffers(self):
        self.assertIn("OutOfMemoryError", self.fails_until_fixed(19427, "4.0.0", "4.0.1", "servers_keep_running"))

    def test_19690_fatal_error_after_a_timeout(self):
        self.assertIn("INVALID_TXN_STATE", self.fails_until_fixed(19690, "4.0.0", "4.0.2", "responses_valid"))

    def test_19695_share_state_is_not_pruned(self):
        kafka_release("4.4.0")  # for its tools
        self.fails_until_fixed(19695, "4.1.0", "4.1.1", "share_state_pruned")

    def test_19899_cleared_regular_expression(self):
        self.fails_until_fixed(19899, "4.1.1", "4.1.2", "group_assignments_valid")


if __name__ == "__main__":
    unittest.main()
