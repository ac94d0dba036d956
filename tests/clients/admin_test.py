#!/usr/bin/python3
"""Loggers, listener limits, feature upgrades and dynamic settings of squall-broker."""

import pathlib
import socket
import sys
import tempfile
import unittest
import urllib.request

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "kafka"))

from apache_kafka import Node, free_port

# isort: split
import admin_cases
from admin_cases import BROKER, DELETE, INVALID_REQUEST, LOGGER, RELEASE_4_4

INVALID_UPDATE_VERSION = 95


class AsKafka(admin_cases.Cases, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.node = cls.enterClassContext(Node(cls.enterClassContext(tempfile.TemporaryDirectory())))
        cls.other_port = admin_cases.extend(cls.node)
        cls.node.format_squall("--release-version", "4.4")
        cls.node.start_squall()


class Effects(admin_cases.Requests, unittest.TestCase):
    def node(self, **arguments):
        return self.enterContext(Node(self.enterContext(tempfile.TemporaryDirectory()), **arguments))

    def start(self, node):
        node.format_squall()
        node.start_squall()
        self.client = self.connect(node.port if "broker" in node.roles else node.controller_port)
        return node

    def test_levels_are_inherited_and_select_the_events(self):
        node = self.start(self.node())
        self.assertEqual(self.alter(LOGGER, "1", "kafka", "ERROR"), 0)
        self.assertEqual(self.create("silent"), 0)
        self.assertEqual(self.alter(LOGGER, "1", "org.apache.kafka.controller", "INFO"), 0)
        levels = self.describe(LOGGER, "1")
        self.assertEqual([levels[name][0] for name in ("kafka.controller", "kafka.authorizer.logger", "state.change.logger")], ["INFO", "ERROR", "INFO"])
        self.assertEqual(self.create("logged"), 0)
        self.wait_for(lambda: "event=topic-created topic=logged" in node.output())
        self.assertNotIn("event=topic-created topic=silent", node.output())
        self.assertIn("event=config-changed type=8 name=kafka value=ERROR", node.output())
        self.assertEqual(self.alter(LOGGER, "1", "kafka.controller", None, DELETE), 0)
        self.assertEqual(self.describe(LOGGER, "1")["kafka.controller"][0], "ERROR")

    def test_separate_nodes_have_their_own_loggers_and_upgrade_together(self):
        controller = self.start(self.node(roles=["controller"]))
        self.assertEqual(self.alter(LOGGER, "1", "kafka.network", "DEBUG"), 0)
        self.assertEqual(self.alter(BROKER, "", "listener.name.internal.max.connections", "0"), INVALID_REQUEST)
        broker = self.node(node_id=2)
        broker.join([controller])
        self.start(broker)
        self.wait_for(lambda: "event=connection-opened" in controller.output())
        changes = [admin_cases.resource(LOGGER, "2", "kafka.log", "WARN"), admin_cases.resource(BROKER, "2", "num.replica.fetchers", "2")]
        self.assertEqual([one["error_code"] for one in self.client.call("IncrementalAlterConfigs", 1, resources=changes)["responses"]], [0, 0])
        self.wait_for(lambda: "key=num.replica.fetchers" in broker.output())
        self.assertNotIn("event=connection-opened", broker.output())

        before = self.features()
        self.assertEqual(self.upgrade({"share.version": 2}), INVALID_UPDATE_VERSION, "Kafka 4.2 could no longer start")
        self.assertEqual(self.upgrade(RELEASE_4_4 | {"share.version": 3}), INVALID_UPDATE_VERSION)
        self.assertEqual(self.upgrade(RELEASE_4_4, validate_only=True), 0)
        self.assertEqual(self.features(), before)
        self.assertEqual(self.upgrade(RELEASE_4_4), 0)
        self.wait_for(lambda: self.features() == RELEASE_4_4)
        self.wait_for(lambda: "event=feature-not-implemented feature=streams.version" in broker.output())

    def test_a_node_without_a_quorum_setting_restarts_after_an_upgrade(self):
        node = self.node()
        node.properties = {"listeners": f"PLAINTEXT://{node.address}", "log.dirs": node.data}
        self.client = self.connect(node.start_squall().port)
        self.assertEqual(self.upgrade(RELEASE_4_4), 0)
        self.assertEqual(node.stop(), 0)
        self.client = self.connect(node.start_squall().port)
        self.assertEqual(self.features(), RELEASE_4_4)
        self.assertEqual(self.create("orders"), 0)

    def test_a_dynamic_rate_delays_its_listener_and_a_waiting_connection_does_not_block_the_stop(self):
        metrics_port = free_port()
        node = self.node(properties={"squall.metrics.port": metrics_port})
        other_port = admin_cases.extend(node)
        self.start(node)

        def delays():
            with urllib.request.urlopen(f"http://127.0.0.1:{metrics_port}/metrics", timeout=60) as page:
                return next(int(line.split()[1]) for line in page if line.startswith(b"squall_quota_delayed_accepts_total"))
        self.assertEqual(self.alter(BROKER, "1", "listener.name.other.max.connections", "0"), 0)
        self.enterContext(socket.create_connection(("127.0.0.1", other_port)))
        self.wait_for(lambda: delays() == 1)
        self.assertEqual(self.alter(BROKER, "1", "listener.name.plaintext.max.connection.creation.rate", "1"), 0)
        self.wait_for(lambda: self.connect(node.port).call("ApiVersions", 0) and delays() > 1)
        self.assertEqual(node.stop(), 0)

    def test_settings_that_would_mislead_or_lock_out_are_rejected(self):
        self.start(self.node())
        for key, value in {"listener.name.plaintext.max.connections": "0", "listener.name.controller.max.connections": "0",
                           "listener.name.plaintext.ssl.client.auth": "required", "ssl.trustmanager.algorithm": "Custom",
                           "max.decompressed.message.bytes": "1000", "listeners": "SSL://:9093",
                           "cordoned.log.dirs": "*"}.items():  # the default metadata.version is too low for it
            self.assertEqual(self.alter(BROKER, "1", key, value), INVALID_REQUEST, key)


if __name__ == "__main__":
    unittest.main()
