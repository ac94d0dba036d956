#!/usr/bin/python3
"""Kafka's reassignment tool against Squall, and ZooKeeper-mode directories and unfinished moves that pass between the two servers."""

import contextlib
import json
import pathlib
import re
import tempfile
import unittest

import clients
from apache_kafka import LAST_WITH_ZOOKEEPER, LATEST, SINGLE_NODE, Node, run_tool
from clients import TIMEOUT, admin, results, until
from wire_codec import Client, squall_messages
from zookeeper_servers import OurServer

TOOL = "org.apache.kafka.tools.reassign.ReassignPartitionsCommand"
VALUES = [b"%01000d" % number for number in range(3000)]
RATE = "replica.alter.log.dirs.io.max.bytes.per.second"


def replica_directories(node):
    """The partition's directories, with the random part of their names left out."""
    return sorted(re.sub(r"\.[0-9a-f]{32}", "", str(path.relative_to(node.directory))) for path in node.directory.glob("*/orders-0*"))


class Reassignment(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="squall-test-")))
        self.zookeeper = None

    def create_node(self, node_id, version=LATEST):
        directory = self.directory / str(node_id)
        properties = {"log.dirs": f"{directory / 'first'},{directory / 'second'}", "log.segment.delete.delay.ms": 0, "log.initial.task.delay.ms": 0}
        node = self.enterContext(Node(directory, properties, version, node_id))
        if self.zookeeper:
            node.properties = node.zookeeper_properties(self.zookeeper.address) | SINGLE_NODE | properties
        return node

    def start_zookeeper(self):
        self.zookeeper = OurServer(self.directory / "zookeeper")
        self.addCleanup(self.zookeeper.kill)
        self.zookeeper.start()

    def write_topic(self, node):
        """Returns the directory that has the replica, and the other one."""
        client = clients.admin_client(node.address)
        results(client.create_topics([admin.NewTopic("orders", 1, replica_assignment=[[node.id]], config={"segment.bytes": str(1 << 20)})]))
        producer = clients.producer(node.address)
        for value in VALUES:
            producer.produce("orders", value)
        self.assertEqual(producer.flush(TIMEOUT), 0)
        return ("first", "second") if replica_directories(node) == ["first/orders-0"] else ("second", "first")

    def assert_intact(self, node):
        self.assertEqual([message.value() for message in clients.read_partition(node.address, "orders", 0)], VALUES)

    def run_plan(self, node, plan, *options):
        path = self.directory / "plan.json"
        path.write_text(json.dumps(plan))
        return run_tool(TOOL, "--bootstrap-server", node.address, "--reassignment-json-file", path, *options).stdout

    def move_with_the_tool(self, one, two):
        """A throttled plan is listed and cancelled. Then it is executed, and so is the rollback plan that the tool prints."""
        here, there = self.write_topic(one)
        log_dirs = [str(one.directory / there), str(two.directory / "second")]
        plan = {"version": 1, "partitions": [{"topic": "orders", "partition": 0, "replicas": [1, 2], "log_dirs": log_dirs}]}
        self.run_plan(one, plan, "--execute", "--throttle", "1", "--replica-alter-log-dirs-throttle", "1")
        self.assertIn("orders-0: replicas: 1,2. adding: 2.", run_tool(TOOL, "--bootstrap-server", two.address, "--list").stdout)
        self.assertEqual(replica_directories(one), sorted([f"{here}/orders-0", f"{there}/orders-0-future"]))
        self.assertIn("Successfully cancelled partition reassignment", self.run_plan(two, plan, "--cancel"))
        until("the cancellation", lambda: (replica_directories(one), replica_directories(two)) == ([f"{here}/orders-0"], []))

        output = self.run_plan(one, plan, "--execute")
        until("the move", lambda: (replica_directories(one), replica_directories(two)) == ([f"{there}/orders-0"], ["second/orders-0"]))
        until("the tool to see it", lambda: self.run_plan(one, plan, "--verify").count("completed") == 3)
        self.run_plan(one, json.loads(re.search(r"(?m)^\{.*", output)[0]), "--execute")
        until("the rollback", lambda: (replica_directories(one), replica_directories(two)) == ([f"{here}/orders-0"], []))
        self.assert_intact(one)

    def test_the_tool_moves_replicas_under_kraft(self):
        one, two = self.create_node(1), self.create_node(2)
        two.join([one])
        for node in (one, two):
            node.format_squall()
            node.start_squall()
        self.move_with_the_tool(one, two)

    def test_the_tool_moves_replicas_in_zookeeper_mode(self):
        self.start_zookeeper()
        self.move_with_the_tool(self.create_node(1).start_squall(), self.create_node(2).start_squall())

    def begin_move_and_stop(self, node, directory):
        clients.set_config(clients.admin_client(node.address), "broker", "1", RATE, "1000")
        with contextlib.closing(Client(node.port, squall_messages())) as client:
            client.call("AlterReplicaLogDirs", 2, dirs=[{"path": str(node.directory / directory), "topics": [{"name": "orders", "partitions": [0]}]}])
        node.stop()
        self.assertIn(f"{directory}/orders-0-future", replica_directories(node))

    def assert_ends_with(self, node, directories):
        clients.set_config(clients.admin_client(node.address), "broker", "1", RATE, "100000000")
        clients.assert_eventually(sorted(directories), lambda: replica_directories(node))
        self.assert_intact(node)

    def pass_moves_between_servers(self, node):
        """Squall finishes Kafka's move. Kafka finishes Squall's in ZooKeeper mode, and otherwise sets the empty copy aside."""
        here, there = self.write_topic(node.start_kafka())
        self.begin_move_and_stop(node, there)
        self.assert_ends_with(node.start_squall(), [f"{there}/orders-0"])
        self.begin_move_and_stop(node, here)
        self.assert_ends_with(node.start_kafka(), [f"{here}/orders-0"] if self.zookeeper else [f"{here}/orders-0-stray", f"{there}/orders-0"])

    def test_kafka_4_4_and_squall_alternate_during_moves(self):
        node = self.create_node(1)
        node.format()
        self.pass_moves_between_servers(node)

    def test_kafka_3_9_and_squall_alternate_in_zookeeper_mode(self):
        self.start_zookeeper()
        self.pass_moves_between_servers(self.create_node(1, LAST_WITH_ZOOKEEPER))


if __name__ == "__main__":
    unittest.main()
