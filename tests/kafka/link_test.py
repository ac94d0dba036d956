"""A cluster link from Apache Kafka to Squall, and MirrorMaker 2 between two Squall clusters."""

import pathlib
import tempfile
import unittest

import clients
from apache_kafka import Node
from applications import java_application
from cluster_harness import random_id
from link_support import TOPIC, Links, Requests, eventually
from mirror_maker import mirror_maker
from wire_codec import Client, squall_messages

PARTITIONS = 2


def send(producer, values):
    for number, value in enumerate(values):
        producer.produce("orders", value, partition=number % PARTITIONS, headers={"trace": value})
    assert producer.flush(clients.TIMEOUT) == 0
    return values


def numbered(prefix, count=100):
    return [f"{prefix}-{number}" for number in range(count)]


def records(node, topic):
    return [[(one.value(), one.timestamp(), one.headers()) for one in clients.read_partition(node.address, topic, index)]
            for index in range(PARTITIONS)]


class LinkTest(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="squall-link-")))
        self.east, self.source = self.node("east")
        self.west, self.mirror = self.node("west")

    def node(self, name):
        node = self.enterContext(Node(self.directory / name))
        requests = Requests(Client(node.port, squall_messages()))
        self.addCleanup(requests.close)
        return node, requests

    def start_squall(self, node):
        node.format_squall(cluster_id=random_id())
        node.start_squall()

    def read_in_java(self, node, count):
        """[(partition, offset, value)]"""
        (self.directory / "GroupReader.log").unlink(missing_ok=True)
        with java_application(self.directory, "GroupReader", node.address, "billing", "orders", count) as reader:
            reader.keep_running()
            self.assertEqual(reader.process.wait(180), 0, reader.output())
            return [tuple(line.split()[1:]) for line in reader.output().splitlines() if line.startswith("record ")]

    def test_a_group_resumes_on_a_promoted_mirror_of_kafka(self):
        self.east.format()
        self.east.start_kafka()
        self.start_squall(self.west)
        self.assertEqual(self.source.create("orders", PARTITIONS, {"retention.ms": "-1"}), 0)
        with clients.consumer(self.east.address, "billing") as consumer:
            starts = [clients.confluent_kafka.TopicPartition("orders", index, 0) for index in range(PARTITIONS)]
            clients.until("the first commit", lambda: consumer.commit(offsets=starts, asynchronous=False))
        written = send(clients.producer(self.east.address, {"compression.type": "zstd"}), numbered("zstd"))
        links = Links(self.west.address)
        links("create", "dr", "--source", self.east.address, "--topic", "orders")
        for swapped in (["list"], ["create", "dr", "--source", self.west.address, "--topic", "orders"]):
            self.assertIn("--bootstrap-server must name the destination", Links(self.east.address).run(*swapped).stderr)

        # A restart raises Kafka's leader epochs above those of a new topic.
        self.east.stop()
        self.source.close()
        self.east.start_kafka()
        written += send(clients.producer(self.east.address, {"compression.type": "lz4"}), numbered("lz4"))
        producer = clients.transactional_producer(self.east.address, "writer")
        producer.begin_transaction()
        send(producer, numbered("aborted"))
        producer.abort_transaction(clients.TIMEOUT)
        before = self.read_in_java(self.east, 150)
        producer.begin_transaction()
        written += send(producer, numbered("committed"))
        waited = links.run("promote", "dr", "--timeout-ms", 4000)
        self.assertEqual(waited.returncode, 1, waited.stdout)
        eventually(lambda: "open transaction" in (links.mirrors("dr", "reason")["orders"] or ""), True)
        producer.commit_transaction(clients.TIMEOUT)
        self.assertEqual(links("promote", "dr")[0]["mirrors"][0]["state"], "promoted")

        self.assertEqual(self.mirror.committed("billing", "orders"), self.source.committed("billing", "orders"))
        self.assertEqual(self.mirror.settings(TOPIC, "orders")["retention.ms"], "-1")
        for index in range(PARTITIONS):
            original = self.source.batches("orders", index)
            self.assertGreater(len(original), 3000)
            self.assertEqual(self.mirror.batches("orders", index)[:len(original)], original)
        self.east.kill()
        written += send(clients.producer(self.west.address), numbered("local"))
        after = self.read_in_java(self.west, len(written) - len(before))
        self.assertEqual(sorted(value for _, _, value in before + after), sorted(written))

        # Kafka starts on the directory of a cluster whose link is deleted.
        links("delete", "dr")
        on_squall = records(self.west, "orders")
        self.assertEqual(self.west.stop(), 0)
        self.west.start_kafka()
        self.assertEqual(records(self.west, "orders"), on_squall)
        send(clients.producer(self.west.address), numbered("kafka"))
        self.assertEqual(sum(map(len, records(self.west, "orders"))), len(written) + 100)

    def test_mirror_maker_copies_records_settings_and_group_offsets(self):
        self.start_squall(self.east)
        self.start_squall(self.west)
        self.assertEqual(self.source.create("orders", PARTITIONS, {"segment.ms": "86400000"}), 0)
        producer = clients.producer(self.east.address)
        send(producer, numbered("early"))
        settings = {"sync.group.offsets.enabled": "true", "offset.lag.max": 0, "offset.flush.interval.ms": 500,
                    **{f"{name}.interval.seconds": 1 for name in ("sync.group.offsets", "emit.checkpoints", "refresh.groups")}}
        self.source.commit("billing", "orders", 0)
        with mirror_maker(self.directory, self.east.address, self.west.address, "orders", settings) as application:
            try:
                eventually(lambda: self.mirror.ends("east.orders"), [50, 50], 180)
                send(producer, numbered("late"))
                self.source.commit("billing", "orders", 100)
                eventually(lambda: self.mirror.ends("east.orders"), [100, 100])
                eventually(lambda: self.mirror.committed("billing", "east.orders"), {0: 100}, 120)
            except AssertionError as error:
                raise AssertionError(f"{error}\n{application.output()[-6000:]}") from None
        self.assertEqual(records(self.west, "east.orders"), records(self.east, "orders"))
        self.assertEqual(self.mirror.settings(TOPIC, "east.orders")["segment.ms"], "86400000")


if __name__ == "__main__":
    unittest.main()
