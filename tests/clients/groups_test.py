#!/usr/bin/python3
"""Consumer groups of kcat and python3-kafka: 12 partitions are shared while members are killed, stopped and added, and while the
group's coordinator is killed."""

import pathlib
import signal
import subprocess
import sys
import threading
import time
import unittest

from cluster_harness import HOST, Cluster, until, wait_for
from harness import BrokerTest, kcat
from wire_codec import call

sys.path = [path for path in sys.path if "pyenv" not in path]
from kafka import KafkaProducer  # noqa: E402
from kafka.admin import KafkaAdminClient, NewTopic  # noqa: E402
from kafka.errors import KafkaError  # noqa: E402

PARTITIONS = 12
GROUP = "billing"
HERE = pathlib.Path(__file__).resolve().parent


class Member:
    """A consumer process; what it has read is in `values`."""

    def __init__(self, command):
        self.process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        self.values, self.said = [], []
        self.readers = [threading.Thread(target=self._read, args=(self.process.stdout, self._note), daemon=True),
                        threading.Thread(target=self._read, args=(self.process.stderr, self.said.append), daemon=True)]
        for reader in self.readers:
            reader.start()

    @staticmethod
    def _read(stream, take):
        for line in stream:
            take(line)

    def _note(self, line):
        if line.endswith("\n") and line.count(" ") == 2:  # the last line of one that is killed may be cut
            self.values.append(line.split()[2])

    def end(self, how, seconds=20):
        if self.process.poll() is None:
            self.process.send_signal(how)
        self.process.wait(timeout=seconds)
        for reader in self.readers:
            reader.join(timeout=seconds)
        self.process.stdout.close()
        self.process.stderr.close()


class Brokers:
    """A whole cluster, where a single broker is expected."""

    def __init__(self, cluster):
        self.cluster = cluster

    address = property(lambda self: ",".join(f"{HOST}:{node.broker_port}" for node in self.cluster.brokers if node.alive))

    def output(self):
        return self.cluster.last_words()

    def coordinator(self):
        """The broker that coordinates the group, as far as those know that are alive; None: there is none."""
        for node in self.cluster.brokers:
            if not node.alive:
                continue
            found = call(node.port, "FindCoordinator", 0, key=GROUP)
            if found["error_code"] or not self.cluster.node(found["node_id"]).alive:
                return None
        return self.cluster.node(found["node_id"])


class Groups(BrokerTest):
    def setUp(self):
        super().setUp()
        self.members = []
        self.sent = 0
        self.acknowledged = set()
        self.producing = threading.Event()

    def tearDown(self):
        self.producing.clear()
        for member in self.members:
            member.end(signal.SIGKILL)
        super().tearDown()

    def serve(self, **properties):
        return self.with_topic(self.broker(group_initial_rebalance_delay_ms=300, **properties), replicas=1)

    def serve_cluster(self):
        cluster = Cluster(self.directory, combined=3, group_initial_rebalance_delay_ms=300)
        self.addCleanup(cluster.kill)
        return self.with_topic(Brokers(cluster.start()), replicas=3)

    def administer(self, broker):
        """By a new client: that of python3-kafka waits for ever for a broker that has died."""
        self.admin = KafkaAdminClient(bootstrap_servers=broker.address, request_timeout_ms=20_000)
        self.addCleanup(self.admin.close)

    def with_topic(self, broker, replicas):
        self.administer(broker)
        self.admin.create_topics([NewTopic("orders", num_partitions=PARTITIONS, replication_factor=replicas)])
        return broker

    def join(self, command):
        member = Member(command)
        self.members.append(member)
        return member

    def kcat_member(self, broker, *options):
        return self.join(["kcat", "-b", broker.address, "-G", GROUP, "-u", "-f", "%p %o %s\n", "-X", "session.timeout.ms=6000",
                          "-X", "heartbeat.interval.ms=500", "-X", "auto.offset.reset=earliest", "-X", "auto.commit.interval.ms=500",
                          *options, "orders"])

    def python_member(self, broker):
        return self.join([sys.executable, str(HERE / "python_kafka_member.py"), broker.address, GROUP, "orders"])

    def produce_steadily(self, broker):
        """Numbers, to all partitions in turn, until `producing` is cleared."""
        producer = KafkaProducer(bootstrap_servers=broker.address, acks="all", linger_ms=5, retries=1000, retry_backoff_ms=50)
        self.producing.set()

        def run():
            while self.producing.is_set():
                sent = producer.send("orders", value=b"%d" % self.sent, partition=self.sent % PARTITIONS)
                sent.add_callback(lambda number, _: self.acknowledged.add(number), self.sent)
                self.sent += 1
                time.sleep(0.002)
            producer.flush(timeout=20)
            producer.close(timeout=5)

        self.producer = threading.Thread(target=run, daemon=True)
        self.producer.start()

    def owned(self):
        """The partitions of each member of a stable group, or None."""
        try:
            (group,) = self.admin.describe_consumer_groups([GROUP])
        except KafkaError:  # its coordinator is gone, and there is no other one yet
            return None
        if group.error_code or group.state != "Stable":
            return None
        return {member.member_id: [partition for _, partitions in member.member_assignment.assignment for partition in partitions]
                for member in group.members}

    def committed(self):
        """By partition; as soon as somebody answers."""
        deadline = time.monotonic() + 30
        while True:
            try:
                return {partition.partition: offset.offset for partition, offset in self.admin.list_consumer_group_offsets(GROUP).items()}
            except KafkaError:
                if time.monotonic() > deadline:
                    raise
                time.sleep(0.1)

    def wait_for_members(self, count, broker, seconds=40):
        """Until so many share all partitions, each of which has one owner."""
        deadline = time.monotonic() + seconds
        owned = None
        while time.monotonic() < deadline:
            owned = self.owned()
            if owned is not None:
                everything = sorted(partition for partitions in owned.values() for partition in partitions)
                self.assertEqual(len(everything), len(set(everything)), f"a partition has two owners: {owned}")
                if len(owned) == count and everything == list(range(PARTITIONS)):
                    return owned
            time.sleep(0.1)
        self.fail(f"no {count} members share all partitions: {owned}\n{[member.said[-5:] for member in self.members]}\n"
                  f"{broker.output()[-3000:]}")

    def wait_until_all_is_read(self, broker, seconds=40):
        self.producing.clear()
        self.producer.join(timeout=30)
        deadline = time.monotonic() + seconds
        while time.monotonic() < deadline:
            read = {int(value) for member in self.members for value in list(member.values)}
            if self.acknowledged <= read:
                return
            time.sleep(0.1)
        missing = sorted(self.acknowledged - read)
        self.fail(f"{len(missing)} of {len(self.acknowledged)} records were not read: {missing[:10]}\n{broker.output()[-3000:]}")

    def test_clients_share_the_partitions_while_members_come_and_go(self):
        broker = self.serve()
        self.produce_steadily(broker)
        first = self.kcat_member(broker)
        self.wait_for_members(1, broker)
        second = self.python_member(broker)
        self.kcat_member(broker)
        self.wait_for_members(3, broker)
        first.end(signal.SIGKILL)
        self.wait_for_members(2, broker)
        self.kcat_member(broker)
        self.python_member(broker)
        self.wait_for_members(4, broker)
        second.end(signal.SIGTERM)
        self.wait_for_members(3, broker)
        self.wait_until_all_is_read(broker)
        read = sum(len(member.values) for member in self.members)
        print(f"{len(self.acknowledged)} records, read {read} times by {len(self.members)} members")

    def test_a_group_outlives_its_coordinators(self):
        broker = self.serve_cluster()
        self.produce_steadily(broker)
        self.kcat_member(broker)
        self.kcat_member(broker)
        self.python_member(broker)
        self.wait_for_members(3, broker)
        for _ in range(3):
            self.assertTrue(until(lambda: sum(self.committed().values()) > 0, 20, 0.1), "nothing is committed")
            before = self.committed()
            coordinator = wait_for("a coordinator", broker.coordinator)
            coordinator.kill()
            self.assertTrue(until(broker.coordinator, 30, 0.05), f"no new coordinator\n{broker.output()}")
            self.administer(broker)
            self.wait_for_members(3, broker, seconds=60)
            after = self.committed()
            self.assertEqual([p for p in before if after[p] < before[p]], [], f"committed offsets went back: {before} {after}")
            coordinator.start()
            broker.cluster.wait_whole()
        self.wait_until_all_is_read(broker)

    def test_a_static_member_that_is_back_disturbs_nobody(self):
        broker = self.serve()
        self.produce_steadily(broker)
        members = [self.kcat_member(broker, "-X", f"group.instance.id=instance-{i}", "-X", "session.timeout.ms=30000") for i in range(3)]
        before = self.wait_for_members(3, broker)
        rebalances = broker.output().count("group-rebalancing")
        members[1].end(signal.SIGKILL)
        back = self.kcat_member(broker, "-X", "group.instance.id=instance-1", "-X", "session.timeout.ms=30000")
        deadline = time.monotonic() + 30
        while not back.values and time.monotonic() < deadline:
            time.sleep(0.1)
        self.assertTrue(back.values, "it reads on")
        after = self.wait_for_members(3, broker)
        self.assertEqual(sorted(after.values()), sorted(before.values()))
        self.assertEqual(broker.output().count("group-rebalancing"), rebalances)
        self.wait_until_all_is_read(broker)

    def test_groups_survive_a_restart_and_are_administered(self):
        broker = self.serve()
        kcat(broker, "-P", "-t", "orders", "-p", "0", given=b"0 0 0\n" * 100)
        self.kcat_member(broker, "-c", "50").process.wait(timeout=40)
        committed = self.committed()
        self.assertEqual(committed[0], 50)
        self.assertEqual(broker.stop(), 0)
        broker.start()
        self.administer(broker)
        admin = self.admin
        self.assertEqual([name for name, _ in admin.list_consumer_groups()], [GROUP])
        offsets = {partition.partition: offset.offset for partition, offset in admin.list_consumer_group_offsets(GROUP).items()}
        self.assertEqual(offsets, committed)
        (deleted,) = admin.delete_consumer_groups([GROUP])
        self.assertEqual(deleted[1].errno, 0)
        self.assertEqual(admin.list_consumer_groups(), [])


if __name__ == "__main__":
    unittest.main()
