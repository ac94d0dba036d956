"""The clients of the soak, and what they must have seen in the end."""

import os
import pathlib
import shutil
import subprocess
import sys
import threading

from cluster_clients import Consumer, Producer, idempotent, kcat, kcat_consumer
from harness import BUILD, needs_download, skip_requested

HERE = pathlib.Path(__file__).resolve().parent
MODULES = BUILD / "kafkajs" / "node_modules"
TOPIC = "orders"
PARTITIONS = {"librdkafka": range(0, 6), "kafkajs": range(6, 8), "kcat": range(8, 10)}
ALL = sum(len(one) for one in PARTITIONS.values())
RATES = {"librdkafka": 600, "kafkajs": 200}  # records a second


def start_producers(cluster, directory):
    """By name. They go on until they are finished."""
    producers = {"librdkafka": idempotent(cluster, TOPIC, len(PARTITIONS["librdkafka"]), RATES["librdkafka"], directory / "librdkafka")}
    if not skip_requested("kafkajs"):
        needs_download("kafkajs", shutil.which("node") and (MODULES / "kafkajs").exists())
        own = PARTITIONS["kafkajs"]
        producers["kafkajs"] = Producer(
            ["node", "--no-warnings", str(HERE / "kafkajs_producer.js"), cluster.bootstrap, TOPIC, str(own.start), str(len(own)),
             str(RATES["kafkajs"])],
            directory / "kafkajs", queue=100, env={**os.environ, "NODE_PATH": str(MODULES), "KAFKAJS_NO_PARTITIONER_WARNING": "1"})
    else:
        print("LEFT OUT: kafkajs, on request", flush=True)
    return producers


def start_consumers(cluster, directory):
    return {"kcat": kcat_consumer(cluster, TOPIC, directory / "read-by-kcat"),
            "python3-kafka": Consumer([sys.executable, str(HERE / "python_kafka_consumer.py"), cluster.bootstrap, TOPIC, str(ALL)],
                                      directory / "read-by-python3-kafka")}


class Batches(threading.Thread):
    """Now and then a kcat that writes a few records to the next of its partitions, each with a number of its own."""

    def __init__(self, cluster):
        super().__init__(daemon=True)
        self.cluster = cluster
        self.acknowledged = {partition: [] for partition in PARTITIONS["kcat"]}
        self.sent = 0
        self.given_up = 0
        self.ended = threading.Event()

    def run(self):
        turn = 0
        while not self.ended.wait(0.5):
            partition = PARTITIONS["kcat"][turn % len(PARTITIONS["kcat"])]
            turn += 1
            batch = range(self.sent, self.sent + 20)
            self.sent += len(batch)
            try:
                # In order means one request at a time, since it is not idempotent.
                kcat(self.cluster, "-P", "-E", "-t", TOPIC, "-p", str(partition), "-X", "acks=-1", "-X", "max.in.flight=1", "-X", "retries=1000",
                     "-X", "request.timeout.ms=1000", "-X", "socket.timeout.ms=2000", given=b"".join(b"%d\n" % value for value in batch))
                self.acknowledged[partition] += batch
            except (AssertionError, subprocess.TimeoutExpired):  # whether they are there is not known
                self.given_up += 1

    def finish(self):
        self.ended.set()
        self.join(timeout=90)
        return sum(len(one) for one in self.acknowledged.values())


class Reading:
    """What one consumer has read, held against what was acknowledged: `counts` records by client, and kcat's `batches`.
    `explain(client, partition, offset)` returns diagnostics for an unexpected record."""

    def __init__(self, who, consumer, counts, batches, explain):
        self.who, self.explain = who, explain
        self.ends = [0] * ALL
        self.kcat = {partition: [] for partition in PARTITIONS["kcat"]}
        for partition, offset, value in consumer.records():
            self.take(partition, offset, value)
        for client, count in counts.items():
            read = sum(self.ends[partition] for partition in PARTITIONS[client])
            if read != count:
                raise AssertionError(f"{who} read {read} records of {client}, {count} were acknowledged")
        for partition, values in self.kcat.items():
            first_seen = list(dict.fromkeys(values))
            lost = sorted(set(batches.acknowledged[partition]) - set(values))
            if lost:
                raise AssertionError(f"{who}, partition {partition}: {len(lost)} of kcat's records are lost: {lost[:5]}...")
            if first_seen != sorted(first_seen):
                raise AssertionError(f"{who}, partition {partition}: kcat's records are out of order")

    def take(self, partition, offset, value):
        at = self.ends[partition]
        self.ends[partition] += 1
        if offset != at:
            raise AssertionError(f"{self.who}, partition {partition}: offset {offset} was read where {at} is next")
        if partition in self.kcat:
            self.kcat[partition].append(value)
            return
        client, own = next((client, partitions) for client, partitions in PARTITIONS.items() if partition in partitions)
        sent = at * len(own) + partition - own.start
        if value != sent:
            raise AssertionError(f"{self.who}, partition {partition}, offset {offset}: record {value} was read, record {sent} was sent\n"
                                 f"{self.explain(client, partition, offset)}")
