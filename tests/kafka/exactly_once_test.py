#!/usr/bin/python3
"""Exactly-once applications give exact results on three Squall nodes while the nodes and the applications are killed."""

import collections
import os
import pathlib
import random
import tempfile
import threading
import time
import unittest

import applications
import clients
from apache_kafka import STREAMS
from clients import TIMEOUT, admin, confluent_kafka, results
from cluster_harness import Cluster
from harness import SEED

PARTITIONS = 3
WORDS = 50
ROUNDS = int(os.environ.get("SQUALL_KILLS", "6"))
PROPERTIES = {"offsets.topic.num.partitions": 3, "transaction.state.log.num.partitions": 3, "group.initial.rebalance.delay.ms": 0,
              "log.cleaner.backoff.ms": 200, "log.cleaner.dedupe.buffer.size": 2 << 20, "log.cleaner.min.cleanable.ratio": 0.01,
              "offsets.topic.segment.bytes": 1 << 20, "log.roll.ms": 2000, "broker.session.timeout.ms": 3000, "replica.lag.time.max.ms": 3000}


class Input(threading.Thread):
    """Writes numbered records, each with one of a few words as its value."""

    def __init__(self, bootstrap):
        super().__init__(daemon=True)
        # With more requests in flight librdkafka can duplicate records in a failover; see cluster_clients.idempotent.
        self.producer = clients.producer(bootstrap, {"message.timeout.ms": 0, "max.in.flight": 1})
        self.stopping = threading.Event()
        self.records = []

    def run(self):
        rng = random.Random(SEED)
        while not self.stopping.wait(0.05):
            for _ in range(10):
                number = len(self.records)
                self.records.append((number % PARTITIONS, b"%d" % number, b"word-%d" % rng.randrange(WORDS)))
                partition, key, value = self.records[-1]
                self.producer.produce("input", value, key, partition=partition)

    def stop(self):
        self.stopping.set()
        self.join()


def contents(messages):
    return [(message.partition(), message.key(), message.value()) for message in messages]


def by_partition(records):
    return sorted(records, key=lambda record: record[0])


class ExactlyOnce(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="squall-test-")))
        self.cluster = Cluster(self.directory, combined=3, **PROPERTIES)
        self.addCleanup(self.cluster.kill)
        self.bootstrap = self.cluster.start().bootstrap
        client = clients.admin_client(self.bootstrap)
        results(client.create_topics([admin.NewTopic(name, PARTITIONS, 3) for name in ("input", "output")]))
        self.cluster.wait_whole(TIMEOUT, "output", PARTITIONS)
        self.reader = self.enterContext(clients.consumer(self.bootstrap, "reader", {"fetch.wait.max.ms": 200}))
        self.reader.assign([confluent_kafka.TopicPartition("output", partition, 0) for partition in range(PARTITIONS)])
        self.seen = []

    def read(self, topic, isolation="read_committed"):
        return contents(message for partition in range(PARTITIONS)
                        for message in clients.read_partition(self.bootstrap, topic, partition, {"isolation.level": isolation}))

    def follow_output(self, count):
        """Reads the committed output as it appears, until it has `count` records."""
        deadline = time.monotonic() + 2 * TIMEOUT
        while len(self.seen) < count:
            self.application.keep_running()
            self.seen += contents(message for message in self.reader.consume(1000, 0.05) if not message.error())
            if time.monotonic() > deadline:
                self.fail(f"{len(self.seen)} of {count} records\n{self.application.output()[-6000:]}\n{self.cluster.last_words()}")

    def run_with_kills(self, application):
        """Kills each node in turn, and the application in every second round. Returns the input and the committed output."""
        self.application = self.enterContext(application)
        source = Input(self.bootstrap)
        source.start()
        self.addCleanup(source.stop)
        rng = random.Random(SEED)
        for number in range(ROUNDS):
            self.follow_output(len(source.records) + rng.randrange(50, 150))
            node = self.cluster.nodes[number % 3]
            node.kill()
            if number % 2:
                self.application.kill()
            self.follow_output(len(source.records) + 1)
            node.start()
            self.cluster.wait_whole(TIMEOUT)
            client = clients.admin_client(self.bootstrap)  # the next kill must find leaders and coordinators on its node
            clients.until("the election", lambda client=client: client.elect_leaders(confluent_kafka.ElectionType.PREFERRED).result(TIMEOUT))
        source.stop()
        self.assertEqual(source.producer.flush(TIMEOUT), 0)
        self.assertEqual(self.read("input"), by_partition(source.records))
        self.follow_output(len(source.records))
        self.assertTrue(all(node.alive for node in self.cluster.nodes), self.cluster.last_words())
        output = self.read("output")
        self.assertEqual(by_partition(self.seen), output, "a reader that followed the output saw something else than a later one")
        print(f"{len(output)} records, {ROUNDS} nodes killed, {self.application.starts} starts of the application")
        return by_partition(source.records), output

    def assert_copies_exactly(self, copier):
        written, copied = self.run_with_kills(copier(self.directory, self.bootstrap, "input", "output"))
        self.assertEqual(copied, written)
        self.assertGreater(len(self.read("output", "read_uncommitted")), len(written), "nothing was aborted")
        offsets = [clients.committed_offset(self.bootstrap, "output", "input", partition) for partition in range(PARTITIONS)]
        self.assertEqual(sum(offsets), len(written))

    def test_java_copier(self):
        self.assert_copies_exactly(applications.java_copier)

    def test_librdkafka_copier(self):
        self.assert_copies_exactly(applications.librdkafka_copier)

    def test_kafka_streams(self):
        counter = applications.java_application(self.directory, "StreamsCounter", self.bootstrap, self.directory / "state", jars=STREAMS)
        written, output = self.run_with_kills(counter)
        totals = collections.Counter(word for _, _, word in written)
        counts = collections.defaultdict(list)
        for _, word, count in output:
            counts[word].append(int(count))
        self.assertEqual(counts, {word: list(range(1, total + 1)) for word, total in totals.items()})
        changelog = self.read("counter-counts-changelog")
        self.assertEqual({word: int.from_bytes(count[-8:], "big") for _, word, count in changelog}, totals)
        self.assertLess(len(changelog), len(written) / 2, "the changelog was not compacted")
        self.assertTrue(list(self.directory.glob("state/counter/*/rocksdb/counts/CURRENT")))


if __name__ == "__main__":
    unittest.main()
