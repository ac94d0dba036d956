#!/usr/bin/python3
"""Each reproducer of examples/found-in-kafka shows its bug on Kafka 4.4.0, and passes on an unaffected release or as a control."""

import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[3]
BUILD = pathlib.Path(os.environ.get("SQUALL_BUILD", ROOT / "build")).resolve()
EXAMPLES = ROOT / "examples/found-in-kafka"
CORRECT, OCCURRED, NOT_SET_UP = 0, 1, 2


def can_mount_image():
    with tempfile.TemporaryDirectory() as directory:
        script = "truncate -s 8M image && mkfs.ext4 -q image && mkdir disk && mount -o loop image disk && umount disk"
        return subprocess.run(["sh", "-c", script], cwd=directory, capture_output=True, check=False).returncode == 0


@unittest.skipUnless((BUILD / "kafka/4.4.0/complete").exists(), "Kafka is missing: run tests/kafka/fetch_kafka.sh build/kafka 4.4.0")
class Reproducers(unittest.TestCase):
    def expect(self, code, text, name, *options, release="4.4.0", jars=None):
        subprocess.run(["bash", ROOT / "tests/kafka/fetch_kafka.sh", BUILD / "kafka", release], timeout=1800, check=True)
        jars = jars or BUILD / "kafka" / release
        folder = pathlib.Path(tempfile.mkdtemp())
        run = subprocess.run([EXAMPLES / "reproduce.sh", name, jars, *options], env=os.environ | {"TMPDIR": str(folder)},
                             stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
        print(run.stdout, flush=True)
        folder.rmdir()  # Fails if the reproducer has left a file or a mount.
        self.assertEqual(run.returncode, code)
        self.assertIn(text, run.stdout)

    def jars_with_storage_plugin(self):
        """Returns a temporary directory with the jars of Kafka 4.4.0 and the one that has LocalTieredStorage."""
        jars = pathlib.Path(tempfile.mkdtemp())
        self.addCleanup(shutil.rmtree, jars)
        for jar in (BUILD / "kafka/4.4.0").glob("*.jar"):
            (jars / jar.name).symlink_to(jar)
        subprocess.run(["mvn", "-B", "-q", "dependency:copy", "-Dartifact=org.apache.kafka:kafka-storage:4.4.0:jar:test-fixtures",
                        f"-DoutputDirectory={jars}"], cwd=jars, timeout=1800, check=True)
        return jars

    def test_deleted_topic_keeps_config(self):
        self.expect(OCCURRED, "retention.ms=1000, and 0 records", "deleted-topic-keeps-config")
        self.expect(CORRECT, "After a restart it has retention.ms=604800000, and 10 records", "deleted-topic-keeps-config", release="3.7.0")

    def test_recovery_deletes_segments(self):
        self.expect(OCCURRED, "Start with space: 0 records", "recovery-deletes-segments")
        self.expect(CORRECT, "Start with space: 1000 records", "recovery-deletes-segments", release="3.9.1")

    def test_retention_after_power_cut(self):
        if not can_mount_image():
            print("LEFT OUT: retention after a power cut: mounting an ext4 image is not possible", flush=True)
            return
        self.expect(OCCURRED, "largestRecordTimestamp=0)", "retention-after-power-cut")
        self.expect(CORRECT, "first segment: 10,", "retention-after-power-cut", "--control")

    def test_skipped_transaction_marker(self):
        self.expect(OCCURRED, "gets [aborted, committed]", "skipped-transaction-marker")
        self.expect(CORRECT, "gets [committed]", "skipped-transaction-marker", release="3.9.1")

    def test_cleaner_overfills_index(self):
        self.expect(OCCURRED, "After a restart: marked as uncleanable", "cleaner-overfills-index")
        self.expect(CORRECT, "First cleaning: 140 records", "cleaner-overfills-index", "--control")

    def test_recovery_overfills_index(self):
        self.expect(OCCURRED, "Start 2: Kafka exits", "recovery-overfills-index")
        self.expect(CORRECT, "Start 1: Kafka runs, with 100 records", "recovery-overfills-index", "--control")

    def test_cancelled_move_callback(self):
        self.expect(OCCURRED, "AssignmentsManager.handleAssignmentResponse", "cancelled-move-callback")
        self.expect(CORRECT, "A later move completes", "cancelled-move-callback", "--control")

    def test_cancelled_move_race(self):
        self.expect(OCCURRED, "orders-0 marked as failed", "cancelled-move-race")

    def test_idle_limit_overflows(self):
        self.expect(OCCURRED, "removed from selector", "idle-limit-overflows")
        self.expect(CORRECT, "Kafka runs", "idle-limit-overflows", "--control")

    def test_rebalance_interval_overflows(self):
        self.expect(OCCURRED, "has not started", "rebalance-interval-overflows")
        self.expect(CORRECT, "has started after 0 checks", "rebalance-interval-overflows", "--control")

    def test_late_acknowledgement_from_removed_voter(self):
        self.expect(OCCURRED, "Unexpected acknowledgement from non-voter", "late-acknowledgement-from-removed-voter")
        self.expect(CORRECT, "The leader keeps running", "late-acknowledgement-from-removed-voter", "--control")

    def test_truncation_skips_voter_change(self):
        self.expect(OCCURRED, "After a restart, it has the voters [1, 2, 3]", "truncation-skips-voter-change")
        self.expect(CORRECT, "has a snapshot up to offset", "truncation-skips-voter-change", "--control")

    def test_remote_segments_not_deleted(self):
        name, jars = "remote-segments-not-deleted", self.jars_with_storage_plugin()
        self.expect(OCCURRED, "invalid state, initialized: false", name, jars=jars)
        self.expect(OCCURRED, "After the topic's deletion: 5 remote segments", name, "--stopped", jars=jars)
        self.expect(CORRECT, "After the change: 0 remote segments", name, "--control", jars=jars)

    def test_failed_setup_is_not_reported_as_the_bug(self):
        self.expect(NOT_SET_UP, "usage:", "no-such-bug")
        self.expect(NOT_SET_UP, "unknown option --typo", "cancelled-move-race", "--typo")
        self.expect(NOT_SET_UP, "LocalTieredStorage is missing", "remote-segments-not-deleted")


if __name__ == "__main__":
    if "java" in os.environ.get("SQUALL_TEST_SKIP", "").split(","):
        print("SKIPPED on request: java")
        sys.exit(77)
    unittest.main()
