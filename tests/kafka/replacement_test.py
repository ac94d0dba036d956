#!/usr/bin/python3
"""A three-node Apache Kafka cluster under acks=all load and transactional copiers is replaced by Squall node by node, and back."""

import functools
import itertools
import pathlib
import struct
import tempfile
import threading
import unittest

import applications
import clients
from apache_kafka import KafkaCluster
from clients import TIMEOUT, admin, confluent_kafka, results, until
from harness import connect, frame, read_frame, request, text

PARTITIONS = 3
PROPERTIES = {"offsets.topic.replication.factor": 3, "min.insync.replicas": 2, "default.replication.factor": 3,
              "transaction.state.log.replication.factor": 3, "transaction.state.log.min.isr": 2, "transaction.state.log.num.partitions": 3}
# By target topic. Java's producer uses transaction.version 2, and librdkafka's the earlier protocol.
COPIERS = {"java-copy": applications.java_copier, "librdkafka-copy": applications.librdkafka_copier}


def create_topic(node, name):
    """Sends CreateTopics v2 to this node, which forwards it to the active controller. Returns the error code."""
    body = struct.pack(">i", 1) + text(name) + struct.pack(">ihiii?", 1, 3, 0, 0, 15_000, False)
    with connect(node) as stream:
        stream.sendall(frame(request(19, 2, 1, body)))
        return struct.unpack_from(">h", read_frame(stream), 12 + len(text(name)))[0]


class Load(threading.Thread):
    """An idempotent producer that numbers the records of each partition."""

    def __init__(self, bootstrap):
        super().__init__(daemon=True)
        self.producer = clients.producer(bootstrap, {"message.timeout.ms": 0, "linger.ms": 50})
        self.stopping = threading.Event()
        self.sent = 0  # per partition
        self.acknowledged = [0] * PARTITIONS
        self.errors = []

    def delivered(self, error, message):
        if error:
            self.errors.append(error)
        else:
            self.acknowledged[message.partition()] += 1

    def run(self):
        while not self.stopping.wait(0.02):
            for partition in range(PARTITIONS):
                self.producer.produce("orders", b"%d" % self.sent, partition=partition, on_delivery=self.delivered)
            self.sent += 1
            self.producer.poll(0)
        self.producer.flush(TIMEOUT)

    def stop(self):
        self.stopping.set()
        self.join()


class Replacement(unittest.TestCase):
    def start_kafka_cluster(self, dynamic):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="squall-test-")))
        cluster = self.enterContext(KafkaCluster(self.directory, PROPERTIES, combined=3))
        self.nodes, self.bootstrap = cluster.nodes, cluster.bootstrap
        if dynamic:
            cluster.config |= {"controller.quorum.voters": None,
                               "controller.quorum.bootstrap.servers": ",".join(node.controller_address for node in self.nodes)}
            voters = [f"{node.id}@{node.controller_address}:directory-of-voter-{node.id}AA" for node in self.nodes]
            cluster.format_options = ("--initial-controllers", ",".join(voters))
        cluster.start()
        self.admin = clients.admin_client(self.bootstrap)

    def all_in_sync(self):
        partitions = [partition for topic in self.admin.list_topics(timeout=10).topics.values() for partition in topic.partitions.values()]
        return all(len(partition.isrs) == 3 for partition in partitions)

    def replace(self, node, server, load):
        print(f"replacing node {node.id} by {server}", flush=True)
        node.stop()
        {"squall": node.start_squall, "kafka": node.start_kafka}[server]()
        until(f"node {node.id} to rejoin as {server}", self.all_in_sync)
        # The new server must also lead: a partition, with followers of the other kind.
        self.admin.elect_leaders(confluent_kafka.ElectionType.PREFERRED).result(TIMEOUT)
        self.topics.add(name := f"{server}-{node.id}")
        self.assertEqual(create_topic(node, name), 0)
        target = load.sent + 20
        until("acknowledgements", lambda: min(load.acknowledged) >= target)
        self.assertEqual(clients.committed_offset(self.bootstrap, "billing", "orders"), self.commit)
        self.commit_offset(target)
        self.wait_for_copies(target)

    def wait_for_copies(self, count):
        def has_copied():
            for copier in self.copiers:
                copier.keep_running()
            return all(clients.committed_offset(self.bootstrap, name, "orders", partition) >= count
                       for name in COPIERS for partition in range(PARTITIONS))
        until("the copiers", has_copied)

    def commit_offset(self, offset):
        partitions = [confluent_kafka.TopicPartition("orders", 0, offset)]
        with clients.consumer(self.bootstrap, "billing") as consumer:
            until("the commit", lambda: consumer.commit(offsets=partitions, asynchronous=False))
        self.commit = offset

    def numbers(self, topic, partition):
        return [int(message.value()) for message in clients.read_partition(self.bootstrap, topic, partition)]

    def test_nothing_is_lost_with_static_voters(self):
        self.replace_all_and_back(dynamic=False)

    def test_nothing_is_lost_with_dynamic_voters(self):
        self.replace_all_and_back(dynamic=True)

    def replace_all_and_back(self, dynamic):
        self.start_kafka_cluster(dynamic)
        results(self.admin.create_topics([admin.NewTopic(name, PARTITIONS, 3) for name in ("orders", *COPIERS)]))
        self.topics = {"orders", "__consumer_offsets", "__transaction_state", *COPIERS}
        self.commit_offset(1)
        load = Load(self.bootstrap)
        load.start()
        self.addCleanup(load.stop)
        self.copiers = [self.enterContext(create(self.directory, self.bootstrap, "orders", name)) for name, create in COPIERS.items()]
        self.wait_for_copies(1)
        for server in ("squall", "kafka"):
            for node in self.nodes:
                self.replace(node, server, load)
        load.stop()
        self.assertEqual((load.errors, load.acknowledged), ([], [load.sent] * PARTITIONS))
        self.wait_for_copies(load.sent)
        for topic, partition in itertools.product(("orders", *COPIERS), range(PARTITIONS)):
            clients.assert_eventually(list(range(load.sent)), functools.partial(self.numbers, topic, partition))
        self.assertEqual(set(self.admin.list_topics(timeout=TIMEOUT).topics), self.topics)


if __name__ == "__main__":
    unittest.main()
