#!/usr/bin/python3
"""Share groups continue when brokers and consumers are killed, and when Apache Kafka and Squall take over each other's directories."""

import collections
import functools
import pathlib
import re
import tempfile
import unittest

import applications
import clients
import replacement_test
from apache_kafka import PROGRAM, KafkaCluster, Node
from clients import TIMEOUT, admin, confluent_kafka, results, until
from cluster_harness import FAST
from replacement_test import PARTITIONS, Load
from share_test import EARLIEST, LONG_LOCKS, PROPERTIES, Driver, Member, append, delivered

GROUP, TOPIC = "workers", "orders"
CLUSTER = PROPERTIES | replacement_test.PROPERTIES | {
    "share.coordinator.state.topic.replication.factor": 3, "share.coordinator.state.topic.min.isr": 2,
    "share.coordinator.state.topic.num.partitions": 3, "share.coordinator.snapshot.update.records.per.snapshot": 20,
    "group.share.heartbeat.interval.ms": 500, "group.share.min.session.timeout.ms": 3000, "group.share.session.timeout.ms": 3000,
    "group.share.record.lock.duration.ms": 3000, "group.share.delivery.count.limit": 10,
}


def lags(driver):
    """The start offsets are left out: Kafka stores the start offset from before an acknowledgement, and Squall the one after it."""
    return {partition: lag for partition, (_, lag) in driver.progress(GROUP).items()}


class Takeover(unittest.TestCase):
    """One node. Each server continues from the records that the previous one accepted, rejected, released or left unacknowledged."""

    def alternate(self, servers, stop):
        node = self.enterContext(Node(self.enterContext(tempfile.TemporaryDirectory(prefix="squall-test-")), PROPERTIES | LONG_LOCKS))
        starts = {"kafka": node.start_kafka, "squall": node.start_squall}
        {"kafka": node.format, "squall": node.format_squall}[servers[0]]()
        unfinished = {}  # the stored delivery count of each offset
        for turn, server in enumerate(servers):
            first = 6 * turn
            starts[server]()
            with Driver(node.address) as driver:
                if turn == 0:
                    client = clients.admin_client(node.address)
                    results(client.create_topics([admin.NewTopic(TOPIC, 1, 1)]))
                    driver.configure(GROUP, EARLIEST)
                else:
                    self.assertEqual(until("the lag", functools.partial(lags, driver)), {0: len(unfinished)}, server)
                append(node, TOPIC, range(first, first + 6))
                member = Member(driver, GROUP, TOPIC)  # never closed, because that would release its records
                expected = {offset: count + 1 for offset, count in unfinished.items()} | delivered(range(first, first + 6))
                self.assertEqual(member.receive(), expected, server)
                # The oldest unfinished record is accepted, so the start offset moves. Offsets first + 4 and first + 5 stay acquired.
                accepted, released = [first, first + 3, *sorted(unfinished)[:1]], [first + 1, *sorted(unfinished)[1:]]
                self.assertEqual(member.acknowledge(accept=accepted, release=released, reject=[first + 2]), "ok")
                # An acquisition is not stored, so it does not count as a delivery after a restart.
                unfinished = {offset: expected[offset] for offset in released} | delivered([first + 4, first + 5], 0)
                stop(node)

    def test_from_squall_after_controlled_shutdown(self):
        self.alternate(["squall", "kafka", "squall"], Node.stop)

    def test_from_kafka_after_kill(self):
        self.alternate(["kafka", "squall", "kafka"], Node.kill)


class UnderLoad(unittest.TestCase):
    """Three nodes, a producer and three ShareWorker processes."""

    def start(self, properties, program):
        directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="squall-test-")))
        self.cluster = self.enterContext(KafkaCluster(directory, CLUSTER | properties, program, combined=3)).start()
        self.admin = clients.admin_client(self.cluster.bootstrap)
        results(self.admin.create_topics([admin.NewTopic(TOPIC, PARTITIONS, 3)]))
        self.driver = self.enterContext(Driver(self.cluster.bootstrap))
        self.driver.configure(GROUP, EARLIEST)
        worker = applications.java_application(directory, "ShareWorker", self.cluster.bootstrap, GROUP, TOPIC)
        self.workers = [self.enterContext(applications.Application(worker.command, worker.log)) for _ in range(3)]
        self.load = Load(self.cluster.bootstrap)
        self.load.start()
        self.addCleanup(self.load.stop)
        self.killed = set()
        self.wait_for_progress()

    def events(self):
        """Each is (name, process ID, (partition, offset), value). A kill can truncate a line, which is then left out."""
        found = re.findall(r"\[(\w+) (\d+) (\d+) (\d+) (\d+)\]", self.workers[0].output())
        return [(name, int(pid), (int(partition), int(offset)), int(value)) for name, pid, partition, offset, value in found]

    def wait_for_records(self, what, is_enough):
        """Waits until `is_enough` is true of the confirmed records."""
        def has_enough():
            for worker in self.workers:
                self.assertTrue(worker.process is None or worker.alive or worker.process.pid in self.killed, worker.output()[-3000:])
                worker.keep_running()
            return is_enough({record for name, _, record, _ in self.events() if name == "confirmed"})
        until(what, has_enough)

    def wait_for_progress(self):
        target = self.load.sent + 20
        self.wait_for_records(f"offset {target} of each partition",
                              lambda records: len({partition for partition, offset in records if offset >= target}) == PARTITIONS)

    def kill_worker(self, worker):
        self.killed.add(worker.process.pid)
        worker.kill()

    def restart(self, start):
        start()
        self.cluster.wait_whole(TIMEOUT)
        self.admin.elect_leaders(confluent_kafka.ElectionType.PREFERRED).result(TIMEOUT)
        self.wait_for_progress()

    def check(self):
        self.load.stop()
        count = self.load.sent
        self.assertEqual((self.load.errors, self.load.acknowledged), ([], [count] * PARTITIONS))
        self.wait_for_records("a lag of 0", lambda _: lags(self.driver) == dict.fromkeys(range(PARTITIONS), 0))
        events = self.events()
        print(f"{count * PARTITIONS} records:", dict(collections.Counter(name for name, *_ in events)), flush=True)
        started, confirmed, processed = {}, {}, set()
        for position, (name, pid, record, value) in enumerate(events):
            if name == "started":
                started[pid] = position
                continue
            self.assertEqual(value, record[1])
            # A worker can print a delivery late, after its lock has passed to another worker. Two cases prove a delivery after
            # the confirmation: the worker started after it, or the record is confirmed again.
            if record in confirmed:
                self.assertNotEqual(name, "confirmed", f"{record} was confirmed twice")
                self.assertLess(started[pid], confirmed[record], f"{record} was delivered after its confirmation")
            if name == "confirmed":
                confirmed[record] = position
            elif name == "processed":
                processed.add(record)
        self.assertEqual(processed, {(partition, offset) for partition in range(PARTITIONS) for offset in range(count)})

    def test_squall_brokers_and_consumers_are_killed(self):
        self.start(FAST, PROGRAM)
        for node, worker in zip(self.cluster.nodes, self.workers, strict=True):
            node.kill()
            self.wait_for_progress()
            self.kill_worker(worker)
            self.restart(node.start_squall)
        self.cluster.kill()
        for worker in self.workers:
            self.kill_worker(worker)
        self.restart(self.cluster.launch)
        self.check()

    def test_squall_is_replaced_by_kafka_node_by_node_and_back(self):
        self.start({}, PROGRAM)
        for start in (Node.start_kafka, Node.start_squall):
            for node in self.cluster.nodes:
                node.stop()
                self.restart(functools.partial(start, node))
        self.check()


if __name__ == "__main__":
    unittest.main()
