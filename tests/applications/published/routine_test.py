"""Published client bugs about changed addresses and metadata fail the affected release, and pass the fixed one."""

import json
import pathlib
import subprocess
import sys
import tempfile
import unittest

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent))
import install  # noqa: E402


def java(release, mode):
    command, _ = install.program(HERE / "programs/WithJava.java", f"org.apache.kafka:kafka-clients:{release}", "org.slf4j:slf4j-nop:1.7.36")
    return [command[0], install.QUICK_JVM, *command[1:], mode]


def franz(release):
    command, _ = install.program(HERE / "programs/with_franz.go", f"github.com/twmb/franz-go@v{release}")
    return [*command, "keyless-producer", "{}"]


class Published(unittest.TestCase):
    def search(self, command, pattern, options):
        options = f"--json --jobs 1 --runs 1 --budget 1h --shrink-budget 0s --faults {pattern} {options}".split()
        with tempfile.TemporaryDirectory() as folder:
            done = subprocess.run([install.BUILD / "tools/squall", "test", *options, "--", *command],
                                  cwd=folder, capture_output=True, text=True, check=False)
        self.assertIn(done.returncode, (0, 1), done.stdout)
        return json.loads(done.stdout)

    def compare(self, affected, fixed, pattern, check="no_progress", options=""):
        failure = self.search(affected, pattern, options)["failure"]
        self.assertEqual(failure and (failure["check"], failure["pattern"]), (check, pattern))
        report = self.search(fixed, pattern, options)
        self.assertEqual((report["verdict"], report["patterns"]), ("held", {pattern: 1}), report["failure"])

    def test_kafka_7755_a_client_resolves_a_name_only_once(self):
        self.compare(java("2.1.0", "producer"), java("2.2.1", "producer"), "changed-addresses")

    def test_kafka_13488_a_producer_ignores_the_metadata_of_a_new_topic(self):
        self.compare(java("3.0.0", "producer"), java("3.0.1", "producer"), "recreated-topic")

    def test_kafka_12257_a_consumer_ignores_the_metadata_of_a_new_topic(self):
        self.compare(java("2.8.0", "consumer"), java("3.0.1", "consumer"), "recreated-topic")

    def test_franz_go_1327_records_fail_while_no_partition_has_a_leader(self):
        self.compare(franz("1.21.2"), franz("1.21.3"), "single-replica", "exited_with_error", "--forbid exited_with_error")


unittest.main()
