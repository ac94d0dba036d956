#!/usr/bin/python3
"""Directories with records that only Apache Kafka writes, built here byte by byte. tests/kafka repeats this with real Kafka."""

import contextlib
import shutil
import struct
import time
import unittest

from harness import BrokerTest, connect, consume, frame, kcat, produce, read_frame, request, text
from kafka import KafkaConsumer, OffsetAndMetadata, TopicPartition
from kafka.record.util import calc_crc32c, encode_varint

BAD_USAGE, STORAGE_FAILED, CORRUPT_METADATA, NOT_ADMITTED = 2, 4, 5, 6
METADATA, OFFSETS = "__cluster_metadata-0", "__consumer_offsets-0"
TRANSACTIONAL, CONTROL = 0x10, 0x20
ABORT, COMMIT = 0, 1
ORDERS = TopicPartition("orders", 0)


def varint(number):
    encoded = bytearray()
    encode_varint(number, encoded.append)
    return bytes(encoded)


def append(partition, key, value, attributes=0, producer=-1):
    """Appends a batch of one record to the log of a stopped node, in the epoch of its last batch."""
    segment = max(partition.glob("*.log"))
    data = segment.read_bytes()
    position = 0
    while position < len(data):
        base, length, epoch, last_delta = struct.unpack_from(">qii7xi", data, position)
        position += 12 + length
    record = b"\0\0\0" + b"".join(varint(-1) if part is None else varint(len(part)) + part for part in (key, value)) + b"\0"
    now = int(time.time() * 1000)
    producer_epoch = -1 if producer < 0 else 0
    sequence = 0 if attributes == TRANSACTIONAL else -1
    body = struct.pack(">hiqqqhii", attributes, 0, now, now, producer, producer_epoch, sequence, 1) + varint(len(record)) + record
    segment.write_bytes(data + struct.pack(">qiibI", base + last_delta + 1, len(body) + 9, epoch, 2, calc_crc32c(body)) + body)
    (partition.parent / ".kafka_cleanshutdown").unlink(missing_ok=True)


def compact(value):
    return bytes([len(value) + 1]) + value.encode()


def feature_level(name, level):
    return bytes([1, 12, 0]) + compact(name) + struct.pack(">hb", level, 0)


def contents(node):
    return {path: path.is_file() and path.read_bytes() for path in node.directory.rglob("*") if path != node.log}


class KafkaFiles(BrokerTest):
    def stopped_node(self, **properties):
        node = self.broker(offsets_topic_num_partitions=1, offsets_topic_replication_factor=1, **properties)
        produce(node, "orders", [b"first"])
        self.assertEqual(node.stop(), 0, node.output())
        return node

    def assert_rejected_unchanged(self, node, code, message):
        for lock in self.directory.glob("*/.lock"):
            lock.unlink()  # as Kafka does when it stops
        node.write_properties()
        before = contents(node)
        node.launch()
        self.assertEqual(node.wait(), code, node.output())
        self.assertIn(message, node.output())
        self.assertEqual(contents(node), before)

    def test_the_default_features_of_kafka_4_4_are_tolerated_and_named(self):
        node = self.stopped_node()
        tolerated = {"streams.version": 1}
        for name, level in {"metadata.version": 33, "share.version": 2, **tolerated}.items():
            append(node.log_dir / METADATA, None, feature_level(name, level))
        for _ in range(2):  # the second start reads the registration that the first one wrote at level 33
            node.start()
            self.assertEqual(consume(node, "orders"), [b"first"])
            self.assertEqual(node.stop(), 0, node.output())
        for name, level in tolerated.items():
            self.assertEqual(node.output().count(f"event=feature-not-implemented feature={name} finalized={level}"), 1)
        self.assertNotIn("registration-refused", node.output())

    def test_an_unsupported_level_is_named_until_it_is_lowered(self):
        node = self.stopped_node()
        for name, level, supported in (("metadata.version", 34, 33), ("share.version", 3, 2), ("future.version", 1, 0)):
            append(node.log_dir / METADATA, None, feature_level(name, level))
            self.assert_rejected_unchanged(node, NOT_ADMITTED, f"the cluster uses {name} level {level}")
            append(node.log_dir / METADATA, None, feature_level(name, supported))
        self.assertEqual(consume(node.start(), "orders"), [b"first"])

    def test_a_record_of_a_newer_level_is_not_called_corrupt(self):
        node = self.stopped_node()
        append(node.log_dir / METADATA, None, feature_level("metadata.version", 40))
        append(node.log_dir / METADATA, None, bytes([1, 99, 0, 0]))
        self.assert_rejected_unchanged(node, NOT_ADMITTED, "the cluster uses metadata.version level 40")
        self.assertNotIn("corrupt", node.output())

    def test_an_unknown_record_without_a_newer_level_is_named(self):
        node = self.stopped_node()
        append(node.log_dir / METADATA, None, bytes([1, 99, 0, 0]))
        self.assert_rejected_unchanged(node, CORRUPT_METADATA, "a newer version of Kafka or Squall")

    def test_a_stored_setting_that_is_rejected_changes_nothing(self):
        node = self.stopped_node()
        setting = bytes([1, 4, 0, 2]) + compact("orders") + compact("remote.storage.enable") + compact("true") + b"\0"
        append(node.log_dir / METADATA, None, setting)
        self.assert_rejected_unchanged(node, BAD_USAGE, "remote.storage.enable")

    def test_a_rejected_start_neither_recovers_nor_creates_a_directory(self):
        first, second, new = (self.directory / name for name in ("first", "second", "new"))
        node = self.stopped_node(log_dir=f"{first},{second}")
        node.properties["log.dirs"] = f"{second},{first},{new}"
        self.assert_rejected_unchanged(node, CORRUPT_METADATA, "the metadata log is here")
        node.properties["log.dirs"] = f"{first},{second}"
        shutil.copytree(second / "orders-0", first / "orders-0")
        self.assert_rejected_unchanged(node, STORAGE_FAILED, "also exists in another log directory")
        shutil.rmtree(first / "orders-0")
        (first / ".kafka_cleanshutdown").unlink()
        with max((first / METADATA).glob("*.log")).open("ab") as segment:
            segment.write(b"a torn tail")
        (first / METADATA / "quorum-state").write_text("{")
        self.assert_rejected_unchanged(node, CORRUPT_METADATA, "quorum-state")

    def test_only_committed_transactions_change_offsets(self):
        node = self.stopped_node().start()
        with contextlib.closing(KafkaConsumer(bootstrap_servers=node.address, group_id="billing", api_version=(2, 0))) as consumer:
            consumer.commit({ORDERS: OffsetAndMetadata(1, "")})
        node.stop()

        def commit(group, offset, producer=-1):
            key = struct.pack(">h", 1) + text(group) + text("orders") + struct.pack(">i", 0)
            value = struct.pack(">hqi", 3, offset, -1) + text("") + struct.pack(">q", int(time.time() * 1000))
            append(node.log_dir / OFFSETS, key, value, TRANSACTIONAL if producer >= 0 else 0, producer)

        def end(producer, marker):
            append(node.log_dir / OFFSETS, struct.pack(">hh", 0, marker), struct.pack(">hi", 0, 0), TRANSACTIONAL | CONTROL, producer)

        commit("billing", 3000, producer=1)
        end(1, COMMIT)
        commit("billing", 4000, producer=2)
        end(2, ABORT)
        commit("billing", 5000, producer=3)
        commit("overwritten", 10, producer=4)
        commit("overwritten", 20)
        end(4, COMMIT)
        commit("interleaved", 10, producer=5)
        commit("interleaved", 20, producer=6)
        end(6, COMMIT)
        end(5, COMMIT)
        node.start()
        for group, offset in {"billing": 3000, "overwritten": 20, "interleaved": 20}.items():
            with contextlib.closing(KafkaConsumer(bootstrap_servers=node.address, group_id=group, api_version=(2, 0))) as consumer:
                self.assertEqual(consumer.committed(ORDERS), offset, group)

    def test_list_offsets_returns_the_start_of_an_open_transaction(self):
        node = self.stopped_node()
        append(node.log_dir / "orders-0", None, b"open", TRANSACTIONAL, producer=1)
        consume(node.start(), "orders")  # waits until the partition has a leader
        with connect(node) as stream:
            for read_committed, latest in ((1, 1), (0, 2)):
                body = struct.pack(">ibi", -1, read_committed, 1) + text("orders") + struct.pack(">iiq", 1, 0, -1)
                stream.sendall(frame(request(2, 2, 1, body)))
                self.assertEqual(struct.unpack(">hqq", read_frame(stream)[-18:]), (0, -1, latest))

    def test_the_first_metadata_response_lists_the_controller(self):
        node = self.stopped_node(num_partitions=50)
        node.launch()
        deadline = time.monotonic() + 30
        while True:  # the port accepts connections before the node serves them
            with contextlib.suppress(ConnectionRefusedError), connect(node) as stream:
                stream.sendall(frame(request(3, 1, 7, struct.pack(">i", 0))))
                response = read_frame(stream)
                break
            self.assertLess(time.monotonic(), deadline, node.output())
            time.sleep(0.005)
        broker = struct.pack(">i", 1) + text("127.0.0.1") + struct.pack(">ih", node.port, -1)
        self.assertEqual(response, struct.pack(">ii", 7, 1) + broker + struct.pack(">ii", 1, 0))

    def test_a_live_segment_has_index_files(self):
        node = self.broker()
        produce(node, "orders", [b"first"])
        for partition in ("orders-0", METADATA):
            self.assertEqual({path.suffix for path in (node.log_dir / partition).glob("0" * 20 + ".*")}, {".log", ".index", ".timeindex"})
        node.kill()
        # The election follows the start. kcat waits for a leader when it fetches, but not when it looks up a timestamp.
        self.assertEqual(kcat(node.start(), "-C", "-q", "-e", "-t", "orders", "-o", "beginning"), b"first\n")
        self.assertEqual(kcat(node, "-C", "-q", "-e", "-t", "orders", "-o", "s@1"), b"first\n")


if __name__ == "__main__":
    unittest.main()
