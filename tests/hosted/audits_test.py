"""The checks that follow the files of server programs. A shell script or a library makes Squall's broker break them."""

import subprocess
import unittest

from hosted import HostedTest

PAIR = """
title    = "two replicas"
topic    = [{ name = "orders", replication = 2 }]
workload = [{ produce = "orders", rate = "20/s" }]
run      = { duration = "2s" }
cluster  = { brokers = 2, controllers = 1, combined = true }
"""
COMPACTED = PAIR.replace("replication = 2", 'replication = 2, config = { cleanup.policy = "compact", segment.ms = 500 }').replace(
    'produce = "orders"', 'table = "orders", keys = "uniform(1, 3)"').replace("combined = true", "combined = true, config.log.cleaner.backoff.ms = 500")
FIRST_SEGMENT = "orders-0/00000000000000000000.log"
# Syncs do nothing once the file `late` exists.
NO_SYNC = """
#include <sys/syscall.h>
#include <unistd.h>
int fsync(int file) { return access("late", F_OK) == 0 ? 0 : syscall(SYS_fsync, file); }
int fdatasync(int file) { return fsync(file); }
"""
# Changes the time of a segment's first batch, and corrects its CRC-32C.
EARLIER_TIMESTAMP = """
import os, sys
with open(sys.argv[1], "r+b", buffering=0) as file:
    head = file.read(12)
    batch = bytearray(head + file.read(int.from_bytes(head[8:])))
    batch[27:35] = (int.from_bytes(batch[27:35]) - 1).to_bytes(8)
    crc = 0xFFFFFFFF
    for byte in batch[21:]:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ 0x82F63B78 * (crc & 1)
    batch[17:21] = (crc ^ 0xFFFFFFFF).to_bytes(4)
    file.seek(0)
    file.write(batch)
    os.fsync(file.fileno())
"""


class Files(HostedTest):
    def acting(self, action, nodes="broker-1"):
        """Returns a target whose servers run a shell command in their log directory, once they have stored records."""
        wait = f"until [ -s data/*/{FIRST_SEGMENT} ]; do sleep 0.3; done"
        return self.wrapped(f'case "$PWD" in */{nodes}) ({wait}; cd data/*/; {action}) & ;; esac\nexec $broker "$@"')

    def assert_fails(self, target, text, check, code):
        first = self.run_on(target, text, code=1)["findings"][0]
        self.assertEqual((first["check"], first["code"]), (check, code), first["what"])

    def test_correct_servers_pass_after_real_comparisons(self):
        compared = {one["name"]: one["compared"] for one in self.run_on("squall-sim", COMPACTED)["checks"]}
        for check in ("identity_kept", "durability_claims_true", "quorum_commit_durable", "compaction_valid",
                      "controller_decisions_valid", "server_messages_valid"):
            self.assertGreater(compared[check], 0, check)

    def test_a_recovery_point_above_unsynced_batches_fails(self):
        write = r"printf '0\n1\norders 0 {}\n' > recovery-point-offset-checkpoint.new"
        self.assert_fails(self.acting(write.format(1)), PAIR, "durability_claims_true", "unsynced")
        self.run_on(self.acting(f"sync {FIRST_SEGMENT}; {write.format(1)}"), PAIR)
        deleting = PAIR.replace("replication = 2", "replication = 2, config = { retention.ms = 1 }")
        self.assertIn("recovery_point_at_log_start", str(self.run_on(self.acting(write.format(1)), deleting)["impact"]["waived"]))

    def test_a_clean_shutdown_marker_before_the_sync_fails(self):
        self.assert_fails(self.acting("echo {} > .kafka_cleanshutdown.new"), PAIR, "durability_claims_true", "unsynced")

    def test_another_cluster_id_fails(self):
        self.assert_fails(self.acting("sed -i s/^cluster.id=./cluster.id=_/ meta.properties"), PAIR, "identity_kept", "cluster_id")

    def test_a_commit_without_a_sync_fails(self):
        source = self.scenario(NO_SYNC, "no_sync.c")
        subprocess.run(["cc", "-shared", "-o", self.folder / "no_sync.so", source], check=True)
        target = self.wrapped(f'(sleep 1.2; : > late) & LD_PRELOAD={self.folder}/no_sync.so exec $broker "$@"')
        self.assert_fails(target, PAIR, "quorum_commit_durable", "minority")

    def test_a_record_that_all_replicas_have_dropped_fails(self):
        last = "$(ls orders-0/*.log | tail -2 | head -1)"
        distinct_keys = COMPACTED.replace('"2s"', '"3s"').replace("(1, 3)", "(1, 100000)")
        for text in (distinct_keys, distinct_keys.replace("replication = 2", "replication = 1")):
            result = self.run_on(self.acting(f"sleep 3; : > ../../empty; mv ../../empty {last}", "broker-?"), text, code=1)
            self.assertIn(("compaction_valid", "differs_from_writes"), [(one["check"], one["code"]) for one in result["findings"]])

    def test_a_changed_record_fails_although_none_was_removed(self):
        """No client reads this topic, so no other check sees the change."""
        change = f"sleep 2; /usr/bin/python3 -S {self.scenario(EARLIER_TIMESTAMP, 'change.py')} __consumer_offsets-0/*.log"
        text = PAIR.replace('"2s"', '"4s"').replace('"20/s" }', '"20/s" }, { consume = "orders", group = "g" }').replace(
            "combined = true", "combined = true, config = { offsets.topic.num.partitions = 1, group.initial.rebalance.delay.ms = 0 }")
        result = self.run_on(self.acting(change, "broker-?"), text, code=1)
        self.assertIn(("compaction_valid", "differs_from_writes"), [(one["check"], one["code"]) for one in result["findings"]])


if __name__ == "__main__":
    unittest.main()
