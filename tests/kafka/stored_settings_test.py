"""Dynamic settings that Apache Kafka has stored take effect when Squall starts on its directory."""

import tempfile
import time
import unittest

from apache_kafka import Node, free_port
from config_requests import BROKER, GROUP, TOPIC, alter, create_topic, describe
from harness import consume, kcat, produce

DEFAULTS = {"log.retention.ms": "-1", "unclean.leader.election.enable": "true", "metric.reporters": ""}


class StoredSettingsTest(unittest.TestCase):
    def test_settings_of_kafka_apply(self):
        directory = self.enterContext(tempfile.TemporaryDirectory())
        node = self.enterContext(Node(directory, {"log.retention.ms": 1}))
        node.format()
        node.start_kafka()
        for resource, name, settings in (
            (BROKER, "", DEFAULTS),
            (BROKER, "1", {"message.max.bytes": "2000", "listeners": node.properties["listeners"]}),
            (GROUP, "billing", {"consumer.session.timeout.ms": "50000"}),
        ):
            code, message = alter(node, resource, name, settings)
            self.assertEqual(code, 0, message)
        for topic, settings in (("kept", {}), ("expired", {"retention.ms": "3600000"}), ("table", {"cleanup.policy": "compact"})):
            self.assertEqual(create_topic(node, topic, settings)[0], 0)
        records = [b"one", b"two"]
        produce(node, "kept", records)
        produce(node, "expired", records)
        node.stop()

        node.properties["log.retention.check.interval.ms"] = 1
        node.start_squall()
        # The expiry of the other topic shows that retention has run.
        self.assertEqual(alter(node, TOPIC, "expired", {"retention.ms": "1"})[0], 0)
        deadline = time.monotonic() + 30
        while consume(node, "expired"):
            self.assertLess(time.monotonic(), deadline)
        self.assertEqual(consume(node, "kept"), records)
        self.assertIn(b"too large", kcat(node, "-P", "-t", "kept", given=b"x" * 3000, check=False).stderr)
        self.assertEqual(describe(node, TOPIC, "kept")["unclean.leader.election.enable"].value, "true")
        self.assertEqual(describe(node, GROUP, "billing")["consumer.session.timeout.ms"].value, "50000")
        self.assertRegex(node.output(), r"level=warn event=setting-ignored resource=broker .*key=metric.reporters")
        self.assertNotIn("key=cleanup.policy", node.output())
        self.assertEqual(node.stop(), 0)

        stored = node.properties["listeners"]
        node.properties["listeners"] = stored.replace(node.address, f"127.0.0.1:{free_port()}")
        self.assertEqual(node.start_squall(wait=False).process.wait(60), 2, node.output())
        self.assertIn("dynamic listeners are not supported", node.output())
        node.properties["listeners"] = stored
        self.assertEqual(consume(node.start_squall(), "kept"), records)


if __name__ == "__main__":
    unittest.main()
