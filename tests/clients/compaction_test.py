#!/usr/bin/python3
"""librdkafka writes compacted topics and reads them after the log cleaner has run."""

import itertools
import pathlib
import sys
import unittest

from harness import BUILD, BrokerTest, needs_download

needs_download("confluent", (BUILD / "confluent" / "confluent_kafka").exists())
sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "kafka"))

import clients  # noqa: E402
from apache_kafka import COMPACT_SOON, SINGLE_NODE  # noqa: E402
from clients import TIMEOUT, admin, confluent_kafka, results  # noqa: E402

CODECS = ("none", "gzip", "snappy", "lz4", "zstd")


def contents(messages):
    return [(one.offset(), one.key(), one.value(), one.headers(), one.timestamp()[1]) for one in messages]


class Compaction(BrokerTest):
    def start(self, *topics, **config):
        """The topics keep every record until `compact`."""
        self.node = self.broker(**SINGLE_NODE, log_cleaner_backoff_ms=20)
        self.admin = clients.admin_client(self.node.address)
        config = {**COMPACT_SOON, "cleanup.policy": "delete", **config}
        results(self.admin.create_topics([admin.NewTopic(name, 1, 1, config=config) for name in topics]))

    def compact(self, topic):
        clients.set_config(self.admin, "topic", topic, "cleanup.policy", "compact")

    def read(self, topic, isolation="read_committed"):
        return contents(clients.read_partition(self.node.address, topic, 0, {"isolation.level": isolation}))

    def read_after_roll(self, topic, isolation="read_committed"):
        return contents(clients.read_after_roll(self.node.address, topic, {"isolation.level": isolation}))

    def test_the_latest_record_of_each_key_survives_unchanged_in_every_codec(self):
        self.start(*CODECS)
        expected = {}
        for codec in CODECS:
            producer = clients.producer(self.node.address, {"compression.type": codec})
            producer.list_topics(codec, TIMEOUT)
            # Each batch overwrites half of the previous one, so the cleaner must compress it again.
            for batch in range(4):
                for key in range(10 * batch, 10 * batch + 20):
                    producer.produce(codec, None if key == 35 else b"value %d " % batch * 20, b"%d" % key, headers=[("batch", b"%d" % batch)])
                self.assertEqual(producer.flush(TIMEOUT), 0)
            written = self.read(codec)
            self.assertEqual(len(written), 80)
            expected[codec] = sorted({record[1]: record for record in written}.values())
            self.compact(codec)
        for codec in CODECS:
            clients.assert_eventually(expected[codec], lambda codec=codec: self.read_after_roll(codec))
        self.node.kill()
        self.node.start()
        self.assertEqual({codec: self.read_after_roll(codec) for codec in CODECS}, expected)

    def test_tombstones_and_aborted_records_are_removed_and_an_open_transaction_overwrites_nothing(self):
        self.start("table", **{"delete.retention.ms": "0"})
        producer = clients.transactional_producer(self.node.address, "writer")
        for end, records in ((producer.commit_transaction, {b"kept": b"old", b"deleted": b"old"}),
                             (producer.commit_transaction, {b"kept": b"new", b"deleted": None}),
                             (producer.abort_transaction, {b"kept": b"aborted", b"other": b"aborted"})):
            producer.begin_transaction()
            for key, value in records.items():
                producer.produce("table", value, key)
            producer.flush(TIMEOUT)
            end(TIMEOUT)
        self.read_after_roll("table")
        producer.begin_transaction()
        producer.produce("table", b"open", b"kept")
        producer.flush(TIMEOUT)
        self.compact("table")

        def stored():
            return [record[1:3] for record in self.read_after_roll("table", "read_uncommitted")]
        # The tombstone waits for a second pass, and the open transaction hides the dirty records that would start one.
        clients.assert_eventually([(b"kept", b"new"), (b"kept", b"open")], lambda: [one for one in stored() if one != (b"deleted", None)])
        producer.commit_transaction(TIMEOUT)
        clients.assert_eventually([(b"kept", b"open")], stored)

    def test_a_record_without_a_key_is_rejected(self):
        self.start("table", **{"cleanup.policy": "compact"})
        producer, errors = clients.producer(self.node.address), []
        producer.produce("table", b"no key", on_delivery=lambda error, _: errors.append(error and error.code()))
        producer.flush(TIMEOUT)
        self.assertEqual(errors, [confluent_kafka.KafkaError.INVALID_RECORD])
        self.assertEqual(self.read("table"), [])

    def test_old_commits_are_removed_from_the_offsets_topic(self):
        self.start("orders")
        offsets = itertools.count(1)
        with clients.consumer(self.node.address, "billing") as consumer:
            def commit():
                self.latest = next(offsets)
                consumer.commit(offsets=[confluent_kafka.TopicPartition("orders", 0, self.latest)], asynchronous=False)

            def is_compacted():
                commit()
                return len(self.read("__consumer_offsets")) < 10
            for _ in range(100):
                commit()
            self.assertGreaterEqual(len(self.read("__consumer_offsets")), 100)
            for key in ("segment.ms", "min.cleanable.dirty.ratio"):
                clients.set_config(self.admin, "topic", "__consumer_offsets", key, COMPACT_SOON[key])
            clients.until("the cleaner", is_compacted)
        self.node.kill()
        self.node.start()
        self.assertEqual(clients.committed_offset(self.node.address, "billing", "orders"), self.latest)


if __name__ == "__main__":
    unittest.main()
