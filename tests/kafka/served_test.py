#!/usr/bin/python3
"""Applications on real clients run through faults under `squall serve`. Correct ones get no false finding, and flawed ones the right one."""

import collections
import sys
import time
import unittest

import applications
import clients
from apache_kafka import BUILD, STREAMS, needs
from clients import TIMEOUT, confluent_kafka
from serve_session import ServeCase

CLUSTER = """
title = "An application copies a topic"
topic = [{ name = "input", partitions = 2, replication = 3, config = { min.insync.replicas = 2 } },
         { name = "output", partitions = 2, replication = 3, config = { min.insync.replicas = 2 } }]
[cluster]
brokers = 3
controllers = 1
[cluster.config]
offsets.topic.num.partitions = 1
transaction.state.log.num.partitions = 1
group.initial.rebalance.delay.ms = 0
group.min.session.timeout.ms = 1000
broker.session.timeout.ms = 2000
broker.heartbeat.interval.ms = 500
"""
# The faults start with the application's first output.
FIRST_OUTPUT = 'on = { event = "records-appended", where = { partition = "output-0" } }'
LOST_RESPONSES = f'[[fault]]\n{FIRST_OUTPUT}\nresponse_drop = {{ api = "Produce", nth = 2, count = 6 }}\n'
FAULTS = LOST_RESPONSES + "".join(f'[[fault]]\n{FIRST_OUTPUT}\ndelay = "{delay}s"\n{action}\n' for delay, action in [
    (2, 'crash = { node = "leader(output/0)", for = "3s" }'),
    (7, 'restart = { node = "leader(__consumer_offsets/0)", for = "1s" }'),
    (11, 'partition = { from = "leader(input/0)", to = "all.servers", for = "3s" }'),
])
FAULTS_S = 15
# A correct application that delivers at least once may cause these.
REDELIVERY = {"redelivered_after_rebalance", "refetched_after_rebalance"}


class Served(ServeCase):
    def begin(self, faults=""):
        self.start(CLUSTER + faults)
        self.producer = clients.producer(self.bootstrap, {"client.id": "source", "message.timeout.ms": 0, "max.in.flight": 1})
        self.reader = confluent_kafka.Consumer(clients.settings(self.bootstrap, {"group.id": "reader", "enable.auto.commit": False}))
        self.addCleanup(self.reader.close)
        self.reader.assign([confluent_kafka.TopicPartition("output", partition, 0) for partition in range(2)])
        self.written, self.seen, self.running = [], [], []

    def produce(self):
        for partition in range(2):
            key, value = b"%d" % len(self.written), b"word-%d" % (len(self.written) % 7)
            self.written.append((key, value))
            self.producer.produce("input", value, key, partition=partition)

    def follow(self, done, writing=False):
        deadline = time.monotonic() + TIMEOUT
        while not done():
            for application in self.running:
                application.keep_running()
            if writing:
                self.produce()
            self.seen += [(one.key(), one.value()) for one in self.reader.consume(1000, 0.2) if not one.error()]
            if time.monotonic() > deadline:
                self.fail(f"{len(self.seen)} of {len(self.written)} records\n{self.running[0].output()[-4000:]}")

    def keep_writing(self, seconds):
        end = time.monotonic() + seconds
        self.follow(lambda: time.monotonic() > end, writing=True)

    def launch(self, application):
        self.running.append(self.enterContext(application))
        for _ in range(7):
            self.produce()
        self.follow(lambda: self.seen)

    def end(self, code):
        """Returns the result, and the findings by name."""
        for application in self.running:
            application.kill()
        result = self.stop(code)
        return result, {one["name"]: one for one in result["application"]["findings"]}

    def assert_no_false_finding(self, permitted, retries_commits=False):
        result, findings = self.end(0)
        # librdkafka retries a commit after NOT_COORDINATOR, and its next automatic commit can overtake that one.
        was_rejected = any(error["name"] == "NOT_COORDINATOR" for error in result["impact"]["errors"])
        if retries_commits and was_rejected and (rewind := findings.pop("offset_rewind", None)):
            for line in rewind["evidence"]:
                self.assertRegex(line, r"committed offset \d+ after \d+")
        if "redelivered_after_rebalance" in permitted and (resent := findings.pop("records_resent", None)):
            # A relay writes a redelivered record again.
            self.assertLessEqual(resent["count"], sum(findings[name]["count"] for name in REDELIVERY & set(findings)), resent)
        self.assertEqual([one for name, one in findings.items() if name not in permitted], [])
        self.assertGreaterEqual(len(result["faults"]), 4)
        self.assertTrue(result["impact"]["complete"] and result["impact"]["errors"])
        self.assertGreaterEqual(result["impact"]["records_acked"], 2 * len(self.written))

    def relay(self, create, retries_commits=False):
        """A second process with the same client.id joins under the faults."""
        self.begin(FAULTS)
        first = create()
        self.launch(first)
        self.keep_writing(FAULTS_S / 3)
        self.launch(applications.Application(first.command, self.folder / "second.log"))
        self.keep_writing(FAULTS_S * 2 / 3)
        self.follow(lambda: set(self.seen) == set(self.written))
        self.assert_no_false_finding(REDELIVERY, retries_commits)

    def transact(self, create):
        self.begin(FAULTS)
        self.launch(create())
        self.keep_writing(FAULTS_S)
        self.follow(lambda: len(self.seen) >= len(self.written))
        # The test kills the application, possibly in a transaction.
        self.assert_no_false_finding({"refetched_after_rebalance", "transaction_left_open"})

    def java(self, protocol, flaw="none"):
        return applications.java_application(self.folder, "Relay", self.bootstrap, protocol, flaw)

    def librdkafka(self, protocol):
        return applications.Application([sys.executable, applications.HERE / "relay.py", self.bootstrap, protocol], self.folder / "relay.log")

    def kafkajs(self, flaw="none"):
        modules = BUILD / "kafkajs" / "node_modules"
        needs("kafkajs", (modules / "kafkajs").exists(), f"run tests/clients/fetch_kafkajs.sh {modules.parent}")
        command = ["env", f"NODE_PATH={modules}", "node", applications.HERE / "relay.js", self.bootstrap, flaw]
        return applications.Application(command, self.folder / "relay.log")

    def test_java_classic(self):
        self.relay(lambda: self.java("classic"))

    def test_java_consumer_protocol(self):
        self.relay(lambda: self.java("consumer"))

    def test_librdkafka_classic(self):
        self.relay(lambda: self.librdkafka("classic"), retries_commits=True)

    def test_librdkafka_consumer_protocol(self):
        self.relay(lambda: self.librdkafka("consumer"), retries_commits=True)

    def test_kafkajs(self):
        self.relay(self.kafkajs)

    def test_java_transactions(self):
        self.transact(lambda: applications.java_copier(self.folder, self.bootstrap, "input", "output"))
        self.assertCountEqual(self.seen, self.written)

    def test_librdkafka_transactions(self):
        self.transact(lambda: applications.librdkafka_copier(self.folder, self.bootstrap, "input", "output"))
        self.assertCountEqual(self.seen, self.written)

    def test_kafka_streams(self):
        self.transact(lambda: applications.java_application(self.folder, "StreamsCounter", self.bootstrap, self.folder / "state", jars=STREAMS))
        totals = collections.Counter(word for _, word in self.written)
        self.assertCountEqual(self.seen, [(word, b"%d" % count) for word, total in totals.items() for count in range(1, total + 1)])

    def assert_caught(self, application, *names):
        self.launch(application)
        self.keep_writing(2)
        self.follow(lambda: set(self.seen) == set(self.written))
        self.assertEqual(set(self.end(1)[1]) - REDELIVERY, set(names))

    def test_a_slow_java_consumer(self):
        for protocol in ("classic", "consumer"):
            with self.subTest(protocol=protocol):
                self.begin()
                self.assert_caught(self.java(protocol, "slow"), "poll_interval_exceeded")

    def test_a_java_consumer_that_commits_too_far(self):
        self.begin()
        self.launch(self.java("consumer", "ahead"))
        # With one record per fetch, the next fetch starts at the committed offset, as it would after a seek.
        for _ in range(10):
            for _ in range(3):
                self.produce()
            self.follow(lambda: set(self.seen) == set(self.written))
        self.assertEqual(set(self.end(1)[1]) - REDELIVERY, {"commit_past_fetched"})

    def test_a_slow_kafkajs_consumer(self):
        self.begin()
        self.assert_caught(self.kafkajs("slow"), "poll_interval_exceeded")

    def test_kafkajs_retries_without_idempotence(self):
        self.begin(LOST_RESPONSES.replace("api =", 'client_id = "kafkajs", api =').replace("count = 6", "count = 1"))
        self.assert_caught(self.kafkajs("careless"), "retry_duplicates")

    def test_a_forgotten_commit(self):
        self.begin()
        producer = clients.producer(self.bootstrap, {"client.id": "forgetful", "transactional.id": "t", "transaction.timeout.ms": 3000})
        producer.init_transactions(TIMEOUT)
        producer.begin_transaction()
        producer.produce("output", b"never committed", partition=0)
        self.assertEqual(producer.flush(TIMEOUT), 0)
        self.producer.produce("output", b"waits for it", partition=0)
        self.follow(lambda: self.seen)
        self.assertEqual(self.seen, [(None, b"waits for it")])
        self.assertEqual({name: one["client_id"] for name, one in self.end(1)[1].items()}, {"hanging_transaction": "forgetful"})


if __name__ == "__main__":
    unittest.main()
