"""Clusters, input and readers for the tests of compacted topics. None of it needs Apache Kafka."""

import contextlib
import os
import pathlib
import re
import struct
import subprocess
import tempfile
import time
import unittest
import urllib.request

import clients
import kafka
from apache_kafka import BUILD, COMPACT_SOON, TOP, Node, free_port
from clients import TIMEOUT, admin, results, until
from wire_batches import batch, record
from wire_codec import Client, squall_messages

MESSAGES = squall_messages()
EXPIRE_SOON = {**COMPACT_SOON, "delete.retention.ms": "100"}


def call(node, api, version, **values):
    with contextlib.closing(Client(node.port, MESSAGES)) as client:
        return client.call(api, version, **values)


def write(node, topic, pairs, **header):
    """Appends one batch of (key, value) pairs to partition 0."""
    data = batch([record(delta, value, key) for delta, (key, value) in enumerate(pairs)], **{"timestamp": int(time.time() * 1000), **header})

    def is_written():
        response = call(node, "Produce", 8, transactional_id=None, acks=-1, timeout_ms=30_000,
                        topic_data=[{"name": topic, "partition_data": [{"index": 0, "records": data}]}])
        return response["responses"][0]["partition_responses"][0]["error_code"] == 0
    until(f"a write to {topic}", is_written)


def fetched_batches(node, topic):
    """The batches that a consumer gets from this replica, which need not lead. None if it does not serve the topic."""
    batches, offset = [], 0
    while True:
        wanted = {"partition": 0, "current_leader_epoch": -1, "fetch_offset": offset, "partition_max_bytes": 1 << 24}
        response = call(node, "Fetch", 11, replica_id=-1, max_bytes=1 << 24, session_epoch=-1, topics=[{"topic": topic, "partitions": [wanted]}])
        partition = response["responses"][0]["partitions"][0]
        if partition["error_code"]:
            return None
        if not (data := partition["records"]):
            return batches
        while data:
            base, length, last_delta = struct.unpack_from(">qi11xi", data)
            batches.append(data[:12 + length])
            data, offset = data[12 + length:], base + last_delta + 1


def empty_batches(node, topic):
    return sum(struct.unpack_from(">i", one, 57) == (0,) for one in fetched_batches(node, topic))


def stored(node, topic):
    """The (key, value) pairs of one replica, without fillers."""
    if (batches := fetched_batches(node, topic)) is None:
        return None
    return [(one.key, one.value) for data in batches for one in kafka.record.default_records.DefaultRecordBatch(data) if one.key != b"filler"]


def held_records(node, replica):
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with opener.open(f"http://127.0.0.1:{node.properties['squall.metrics.port']}/metrics", timeout=TIMEOUT) as page:
        found = re.search(rf'^squall_broker_cleaner_held_records{{replica="{replica.id}"}} (\d+)', page.read().decode(), re.M)
    return found and int(found[1])


def _printed_offsets(*command):
    run = subprocess.run([str(word) for word in command], stdout=subprocess.PIPE, timeout=TIMEOUT, check=True,
                         env={**os.environ, "NODE_PATH": str(BUILD / "kafkajs" / "node_modules")})
    return [int(line) for line in run.stdout.split()]


def kafkajs_offsets(node, topic, last):
    return _printed_offsets("node", TOP / "tests" / "clients" / "kafkajs_reader.js", node.address, topic, last)


def kafka_go_offsets(node, topic, last):
    return _printed_offsets(BUILD / "kafka_go" / "reader", node.address, topic, last)


def kafka_python_offsets(node, topic, last):
    offsets = []
    consumer = kafka.KafkaConsumer(topic, bootstrap_servers=node.address, auto_offset_reset="earliest", consumer_timeout_ms=TIMEOUT * 1000)
    with contextlib.closing(consumer):
        while last not in offsets:
            offsets.append(next(consumer).offset)
    return offsets


class CleanedTopicsTest(unittest.TestCase):
    """`self.first` is a Squall broker and the controller."""

    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="squall-test-")))
        self.first = self.new_node(1).start_squall()
        self.admin = clients.admin_client(self.first.address)

    def new_node(self, node_id):
        properties = {"log.cleaner.backoff.ms": 50, "log.cleaner.dedupe.buffer.size": 4 << 20, "log.retention.check.interval.ms": 200,
                      "replica.fetch.wait.max.ms": 50, "broker.heartbeat.interval.ms": 200, "squall.metrics.port": free_port()}
        node = self.enterContext(Node(self.directory / str(node_id), properties, node_id=node_id))
        if node_id > 1:
            node.join([self.first])
        node.format_squall()
        return node

    def create(self, topic, nodes, config):
        until("the brokers", lambda: {node.id for node in nodes} <= self.admin.list_topics(timeout=TIMEOUT).brokers.keys())
        results(self.admin.create_topics([admin.NewTopic(topic, 1, replica_assignment=[[node.id for node in nodes]], config=config)]))

    def clean_until(self, what, leader, topic, condition):
        until(what, lambda: write(leader, topic, [(b"filler", b"")]) or condition())

    def write_and_clean(self, node, topic):
        """Two idempotent producers and a plain one overwrite the same keys, a segment for each batch. Returns the records that stay."""
        self.create(topic, [node], {**COMPACT_SOON, "cleanup.policy": "delete", "retention.ms": "-1"})
        for number in range(24):
            pairs = [(b"%d" % key, None if key == 3 else b"%d" % number) for key in range(4)] + [(b"rare" if number == 2 else b"0", b"last")]
            producer = (1000 + number // 8, 0, number % 8 * len(pairs)) if number < 16 else (-1, -1, -1)
            write(node, topic, pairs, producer=producer, timestamp=1_700_000_000_000 + 10 * number)
        write(node, topic, [(b"end", b"")], timestamp=1_700_000_001_000)
        clients.set_config(self.admin, "topic", topic, "cleanup.policy", "compact")
        until("the cleaner", lambda: len(stored(node, topic)) == 6)
        return [(one.offset(), one.key(), one.value(), one.timestamp()) for one in clients.read_partition(node.address, topic, 0)]
