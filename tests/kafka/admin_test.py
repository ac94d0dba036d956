#!/usr/bin/python3
"""Apache Kafka passes the cases of tests/clients/admin_cases.py, its tools administer Squall, and it accepts what Squall stored."""

import tempfile
import unittest

from apache_kafka import Node, run_tool

# isort: split
import admin_cases
from admin_cases import BROKER, GROUP, METRICS, RELEASE_4_4, TOPIC
from harness import consume, produce


class Kafka(admin_cases.Cases, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.node = cls.enterClassContext(Node(cls.enterClassContext(tempfile.TemporaryDirectory())))
        cls.other_port = admin_cases.extend(cls.node)
        cls.node.format()
        cls.node.start_kafka()


class Tools(admin_cases.Requests, unittest.TestCase):
    def setUp(self):
        self.node = self.enterContext(Node(self.enterContext(tempfile.TemporaryDirectory())))
        self.client = self.connect(self.node.port)

    def upgrade_and_return_to_kafka(self):
        def descriptions():
            stored = {key: entry for key, entry in self.describe(BROKER, "1").items() if key in admin_cases.BROKER_VALUES}
            # Only Kafka's groups inherit the broker's value of these keys, which have no effect in Squall.
            defaults = [entry for entry in self.describe(GROUP, "plain").items() if f"group.{entry[0]}" not in stored]
            return [stored, self.describe(GROUP, "g"), self.describe(METRICS, "m"), defaults, list(self.describe(TOPIC, "orders"))]
        self.node.start_squall()
        produce(self.node, "orders", [b"one"])
        before = self.features()
        for options, levels in ((["--dry-run"], before), ([], RELEASE_4_4)):
            run_tool("org.apache.kafka.tools.FeatureCommand", "--bootstrap-server", self.node.address, "upgrade", "--release-version", "4.4", *options)
            self.assertEqual(self.features(), levels)
        for kind, name, values in ((BROKER, "1", admin_cases.BROKER_VALUES), (GROUP, "g", admin_cases.GROUP_VALUES), (METRICS, "m", admin_cases.METRICS_VALUES)):
            for key, (valid, *_) in values.items():
                self.assertEqual(self.alter(kind, name, key, valid), 0, key)
        of_squall = descriptions()
        self.client.close()
        self.assertEqual(self.node.stop(), 0)
        self.node.start_kafka()
        self.assertEqual(self.features(), RELEASE_4_4)
        self.assertEqual(descriptions(), of_squall)
        self.assertEqual(consume(self.node, "orders"), [b"one"])

    def test_upgrade_of_a_directory_that_squall_formatted(self):
        self.node.format_squall()
        self.upgrade_and_return_to_kafka()

    def test_upgrade_of_a_directory_that_kafka_formatted(self):
        self.node.format()
        self.upgrade_and_return_to_kafka()

    def test_kafka_configs_changes_loggers(self):
        def loggers(*options):
            return run_tool("org.apache.kafka.tools.ConfigCommand", "--entity-type", "broker-loggers", "--entity-name", 1, *options).stdout
        self.node.format_squall()
        self.node.start_squall()
        loggers("--bootstrap-server", self.node.address, "--alter", "--add-config", "kafka=DEBUG,state.change.logger=WARN")
        described = loggers("--bootstrap-controller", f"127.0.0.1:{self.node.controller_port}", "--describe")
        for entry in ("root=INFO", "kafka.authorizer.logger=DEBUG", "state.change.logger=WARN"):
            self.assertIn(entry, described)
        self.assertIn("event=connection-opened", self.node.output())


if __name__ == "__main__":
    unittest.main()
