"""Published bugs of the Java client about changed addresses and re-created topics fail the affected release, and pass the fixed one."""

import json
import pathlib
import subprocess
import sys
import tempfile
import unittest

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent))
import install  # noqa: E402


class Published(unittest.TestCase):
    def search(self, release, mode, pattern):
        command, _ = install.program(HERE / "programs/WithJava.java", f"org.apache.kafka:kafka-clients:{release}", "org.slf4j:slf4j-nop:1.7.36")
        options = f"--json --jobs 1 --runs 1 --budget 1h --shrink-budget 0s --faults {pattern}".split()
        with tempfile.TemporaryDirectory() as folder:
            done = subprocess.run([install.BUILD / "tools/squall", "test", *options, "--", command[0], install.QUICK_JVM, *command[1:], mode],
                                  cwd=folder, capture_output=True, text=True, check=False)
        self.assertIn(done.returncode, (0, 1), done.stdout)
        return json.loads(done.stdout)

    def compare(self, affected, fixed, mode, pattern):
        failure = self.search(affected, mode, pattern)["failure"]
        self.assertEqual(failure and (failure["check"], failure["pattern"]), ("no_progress", pattern))
        report = self.search(fixed, mode, pattern)
        self.assertEqual((report["verdict"], report["patterns"]), ("held", {pattern: 1}), report["failure"])

    def test_kafka_7755_a_client_resolves_a_name_only_once(self):
        self.compare("2.1.0", "2.2.1", "producer", "changed-addresses")

    def test_kafka_13488_a_producer_ignores_the_metadata_of_a_new_topic(self):
        self.compare("3.0.0", "3.0.1", "producer", "recreated-topic")

    def test_kafka_12257_a_consumer_ignores_the_metadata_of_a_new_topic(self):
        self.compare("2.8.0", "3.0.1", "consumer", "recreated-topic")


unittest.main()
