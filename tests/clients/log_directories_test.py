#!/usr/bin/python3
"""The log directories of squall-broker: moves between them, and their small files."""

import base64
import itertools
import shutil
import struct
import subprocess
import unittest

from harness import PROGRAM
from wire_batches import batch, record
from wire_test import WireTest, codes

RATE = "replica.alter.log.dirs.io.max.bytes.per.second"
BATCHES = 60


def directory_id(directory):
    return base64.urlsafe_b64decode((directory / "meta.properties").read_text().split("directory.id=")[1].split()[0] + "==")


class Moves(WireTest):
    def setUp(self):
        super().setUp()
        self.first, self.second, self.third = self.dirs = [self.directory / name for name in ("first", "second", "third")]
        self.node = self.start(log_dirs=",".join(map(str, self.dirs)), metadata_log_dir=self.directory / "metadata",
                               log_segment_delete_delay_ms=0)
        self.create("orders", segment_bytes="2000")
        self.assertEqual(self.replicas(), {("first", False)})
        self.append()

    def append(self):
        for _ in range(BATCHES):
            self.assertEqual(self.produce("orders", batch([record(0, b"v" * 100)])), [])

    def move(self, directory):
        topics = [{"name": "orders", "partitions": [0]}]
        self.assertEqual(codes(self.call("AlterReplicaLogDirs", 2, dirs=[{"path": str(directory), "topics": topics}])), [])

    def throttle(self, rate):
        resource = {"resource_type": 4, "resource_name": "1", "configs": [{"name": RATE, "value": str(rate)}]}
        self.assertEqual(codes(self.call("IncrementalAlterConfigs", 1, resources=[resource])), [])

    def described(self):
        return {(result["log_dir"].rsplit("/", 1)[1], one["is_future_key"]): one
                for result in self.call("DescribeLogDirs", 4, topics=None)["results"] for topic in result["topics"] for one in topic["partitions"]}

    def replicas(self):
        return set(self.described())

    def on_disk(self):
        return [f"{path.parent.name}/{path.name}" for directory in self.dirs for path in directory.glob("orders-0*")]

    def offsets(self):
        """The base offsets of all batches that a consumer gets."""
        offsets = []
        while True:
            partition = {"fetch_offset": len(offsets), "partition_max_bytes": 1 << 20}
            response = self.call("Fetch", 12, max_wait_ms=0, topics=[{"topic": "orders", "partitions": [partition]}])
            self.assertEqual(codes(response), [])
            data = response["responses"][0]["partitions"][0]["records"]
            if not data:
                return offsets
            while data:
                offset, size = struct.unpack_from(">qi", data)
                offsets.append(offset)
                data = data[12 + size:]

    def restart(self, stop):
        stop()
        self.node.start()
        self.wait_for(lambda: "node-started" in self.node.output())
        self.call = self.connect(self.node.port)

    def test_a_throttled_move_shows_its_progress_and_tells_the_controller(self):
        self.throttle(2000)
        self.move(self.second)
        self.wait_for(lambda: self.described()["second", True]["partition_size"] > 0)
        described = self.described()
        self.assertLess(described["second", True]["partition_size"], described["first", False]["partition_size"])
        self.assertIn(described["second", True]["offset_lag"], range(1, BATCHES))
        self.append()
        self.throttle(1 << 30)
        self.wait_for(lambda: self.on_disk() == ["second/orders-0"])
        self.assertEqual(self.replicas(), {("second", False)})
        self.append()
        self.assertEqual(self.offsets(), list(range(3 * BATCHES)))
        metadata = self.directory / "metadata" / "__cluster_metadata-0" / f"{0:020}.log"
        # The registration names the directory once, and the partition's change again.
        self.wait_for(lambda: metadata.read_bytes().count(directory_id(self.second)) == 2)

    def test_a_move_is_redirected_and_cancelled(self):
        self.throttle(0)
        self.move(self.second)
        self.move(self.third)
        self.assertEqual(self.replicas(), {("first", False), ("third", True)})
        self.move(self.first)
        self.assertEqual(self.replicas(), {("first", False)})
        self.wait_for(lambda: self.on_disk() == ["first/orders-0"])

    def test_a_move_resumes_after_a_crash_and_after_a_shutdown(self):
        self.throttle(1000)
        self.move(self.second)
        for stop in (self.node.kill, self.node.stop):
            self.wait_for(lambda: self.described()["second", True]["partition_size"] > 0)
            self.restart(stop)
        self.throttle(1 << 30)
        self.wait_for(lambda: self.on_disk() == ["second/orders-0"])
        self.assertEqual(self.offsets(), list(range(BATCHES)))

    def test_deleting_the_topic_deletes_the_copy(self):
        self.throttle(1000)
        self.move(self.second)
        self.assertEqual(codes(self.call("DeleteTopics", 5, topic_names=["orders"], timeout_ms=10_000)), [])
        self.wait_for(lambda: self.on_disk() == [])


class UnmountedDisk(WireTest):
    def test_the_directory_is_named_and_its_records_return_with_it(self):
        first, second, disk = (self.directory / name for name in ("first", "second", "disk"))
        node = self.start(log_dirs=f"{first},{second}")
        self.create("orders")
        self.assertEqual(self.produce("orders", batch([record(0, b"kept")])), [])

        def restart():
            node.start()
            self.wait_for(lambda: "node-started" in node.output())
            self.call = self.connect(node.port)
        node.stop()
        second.rename(disk)
        second.mkdir()
        restart()
        self.assertRegex(node.output(), f"level=warn event=log-damaged partition=orders-0 .*this replica was in {second} ")
        node.stop()
        second.rename(self.directory / "mount-point")
        disk.rename(second)
        restart()
        self.wait_for(lambda: self.list_offsets("orders") == [])
        response = self.call("Fetch", 12, max_wait_ms=0, topics=[{"topic": "orders", "partitions": [{"partition_max_bytes": 1 << 20}]}])
        self.assertIn(b"kept", response["responses"][0]["partitions"][0]["records"])


class RestoredDirectory(WireTest):
    def test_the_last_leader_copies_the_newer_records_of_its_follower(self):
        timers = {"broker_session_timeout_ms": 3000, "broker_heartbeat_interval_ms": 100}
        self.start(roles="controller", **timers)
        follower, leader = (self.start(node_id, "broker", **timers) for node_id in (3, 2))
        self.create("orders", replicas=(2, 3))
        self.wait_for(lambda: self.produce("orders", batch([record(0, b"older")])) == [])
        segment, backup = follower.log_dir / "orders-0" / f"{0:020}.log", self.directory / "backup"

        def restart(between):
            follower.stop()
            leader.stop()
            between()
            leader.start()
            self.wait_for(lambda: "node-started" in leader.output())
            follower.start()
            self.call = self.connect(leader.port)
            self.wait_for(lambda: len(self.describe("orders")["partitions"][0]["isr_nodes"]) == 2)
        restart(lambda: shutil.copytree(leader.log_dir, backup))
        self.assertNotIn("log-damaged", leader.output())
        self.assertEqual(self.produce("orders", batch([record(0, b"newer")])), [])
        self.wait_for(lambda: segment.exists() and b"newer" in segment.read_bytes())
        restart(lambda: (shutil.rmtree(leader.log_dir), backup.rename(leader.log_dir)))
        self.assertIn("as after a restore from a backup", leader.output())
        response = self.call("Fetch", 12, max_wait_ms=0, topics=[{"topic": "orders", "partitions": [{"partition_max_bytes": 1 << 20}]}])
        self.assertIn(b"newer", response["responses"][0]["partitions"][0]["records"])


class UnreportedMove(WireTest):
    def test_a_replica_in_an_offline_directory_does_not_lead_although_the_controller_missed_its_move(self):
        timers = {"broker_session_timeout_ms": 1000, "broker_heartbeat_interval_ms": 100}
        first, second, away = (self.directory / name for name in ("first", "second", "away"))
        controller = self.start(roles="controller", **timers)
        broker = self.start(2, "broker", log_dirs=f"{first},{second}", metadata_log_dir=self.directory / "metadata", **timers)
        self.create("orders", replicas=(2,))
        self.wait_for(lambda: self.produce("orders", batch()) == [])
        metadata = controller.log_dir / "__cluster_metadata-0" / f"{0:020}.log"
        self.wait_for(lambda: metadata.read_bytes().count(directory_id(first)) == 2)
        controller.kill()
        self.call("AlterReplicaLogDirs", 2, dirs=[{"path": str(second), "topics": [{"name": "orders", "partitions": [0]}]}])
        self.wait_for(lambda: "log-moved" in broker.output())

        def restart_until_leader_is(leader):
            broker.start()
            self.wait_for(lambda: "node-started" in broker.output())
            self.call = self.connect(broker.port)
            self.wait_for(lambda: self.describe("orders")["partitions"][0]["leader_id"] == leader)
        broker.kill()
        second.rename(away)
        second.touch()
        controller.start()
        restart_until_leader_is(-1)
        broker.stop()
        second.unlink()
        away.rename(second)
        restart_until_leader_is(2)
        latest = self.call("ListOffsets", 7, replica_id=-1, topics=[{"name": "orders", "partitions": [{"timestamp": -1}]}])
        self.assertEqual(latest["topics"][0]["partitions"][0]["offset"], 2)


class Files(WireTest):
    def test_the_remedy_for_a_corrupt_bootstrap_checkpoint_works(self):
        node = self.start()
        node.stop()
        checkpoint = node.log_dir / "bootstrap.checkpoint"
        checkpoint.write_bytes(bytes(checkpoint.stat().st_size))
        result = subprocess.run([PROGRAM, "--config", node.write_properties()], capture_output=True, text=True, timeout=60, check=False)
        self.assertEqual(result.returncode, 5)
        self.assertIn("delete it", result.stderr)
        checkpoint.unlink()
        node.start()
        self.wait_for(lambda: "node-started" in node.output())

    def test_the_reserve_shrinks_and_goes_with_its_setting(self):
        node = self.start()
        reserve = node.log_dir / ".squall_reserve"

        def reserved():
            try:
                return reserve.stat().st_blocks // 2048 << 20
            except FileNotFoundError:
                return 0

        for size in (4 << 20, 1 << 20, 0):
            self.assertEqual(node.stop(), 0)
            node.properties["squall.log.reserve.bytes"] = size
            node.start()
            self.wait_for(lambda size=size: reserved() == size)
        self.assertFalse(reserve.exists())

    def test_metadata_segments_that_kafka_deleted_are_not_lost(self):
        metadata = self.directory / "metadata"
        node = self.start(metadata_log_dir=metadata, metadata_log_segment_ms=1, metadata_max_retention_bytes=0,
                          metadata_log_max_record_bytes_between_snapshots=1)
        first = metadata / "__cluster_metadata-0" / f"{0:020}.log"
        names = (f"topic-{number}" for number in itertools.count())
        self.wait_for(lambda: self.create(next(names)) and not first.exists())
        self.assertEqual(node.stop(), 0)
        # Kafka leaves the checkpoints and the clean-shutdown marker of this directory as it found them.
        (metadata / "log-start-offset-checkpoint").write_text("0\n1\n__cluster_metadata 0 0\n")
        verified = subprocess.run([PROGRAM, "verify", "--config", node.write_properties()], capture_output=True, text=True, check=False)
        self.assertEqual(verified.returncode, 0, verified.stdout)
        node.start()
        self.wait_for(lambda: "node-started" in node.output())
        self.assertNotIn("log-damaged", node.output())


if __name__ == "__main__":
    unittest.main()
