"""Features of Kafka that need more than a static cluster: voter changes, the migration, tiering, damage and feature levels."""

import pathlib
import unittest

from hosted import KAFKA, KAFKA_3, HostedTest, kafka_release

LOAD = """
title = "features"
topic = [{ name = "t" }]
workload = [{ produce = "t", rate = "5/s" }, { consume = "t" }]
"""


def server_log(result, node):
    return (pathlib.Path(result["server_programs"]["directory"]) / node / "server.log").read_text()


def compared(result, check):
    return next(one["compared"] for one in result["checks"] if one["name"] == check)


class Features(HostedTest):
    def passes(self, target, text):
        return self.run_on(target, text, "--keep", self.folder)

    def test_every_supported_release_passes_without_faults(self):
        text = LOAD + """
cluster = { brokers = 1, controllers = 1, config.metadata.log.max.record.bytes.between.snapshots = 200 }
run = { duration = "3s" }
"""
        for version in ("3.4.1", "3.5.2", "3.6.2", "3.7.1", "3.8.0", "3.9.1", "4.0.2", "4.1.2", "4.2.1", "4.3.1", "4.4.0"):
            with self.subTest(version):
                result = self.passes(kafka_release(version), text)
                self.assertGreater(compared(result, "metadata_state_committed"), 0)

    def test_voters_are_added_and_replaced(self):
        result = self.passes(KAFKA, LOAD + """
cluster = { brokers = 1, controllers = 3, voters = "dynamic", initial_voters = 1 }
fault = [{ at = "1s", add_voter = { node = "controller.2" } }, { at = "5s", add_voter = { node = "controller.3" } },
         { at = "10s", replace_voter = { node = "controller.standby", for = "1s" } }]
run = { duration = "16s" }
expect = { faults_min = 3 }
""")
        self.assertEqual(result["server_programs"]["exits"], [])

    def test_the_migration_and_its_rollback(self):
        for back, last_step in (("", "the migration is complete"), (', back_at = "20s"', "the migration is rolled back")):
            result = self.passes(KAFKA_3, LOAD + f"""
cluster = {{ brokers = 1, controllers = 1, ensemble = 1 }}
migration = {{ at = "1s"{back} }}
run = {{ duration = "22s" }}
expect = {{ migrated_after_heal = "< 90s" }}
""")
            self.assertIn("Completed migration of metadata", server_log(result, "controller-1"))
            self.assertIn(last_step, [entry["text"] for entry in result["timeline"]])

    def test_local_segments_are_deleted_only_after_their_upload(self):
        topic = 'name = "t", replication = 2, config = { remote.storage.enable = true, segment.bytes = 1048576, segment.ms = 1000, local.retention.bytes = 1 }'
        result = self.passes(KAFKA, LOAD.replace('name = "t"', topic) + """
cluster = { brokers = 2, controllers = 1, combined = true }
store = {}
run = { duration = "15s" }
""")
        self.assertGreater(compared(result, "tiered_deletes_safe"), 0)

    def test_a_follower_copies_a_lost_partition_again(self):
        result = self.passes(KAFKA, LOAD.replace('name = "t"', 'name = "t", replication = 2') + """
cluster = { brokers = 2, controllers = 1, combined = true }
fault = [{ at = "1s", lose_file = { node = "broker.2", file = "partition" } }, { at = "1100ms", crash = { node = "broker.2", for = "1s" } }]
run = { duration = "4s" }
""")
        self.assertEqual(server_log(result, "broker-2").count("Created log for partition t-0"), 2)

    def test_feature_levels_are_formatted(self):
        result = self.passes(KAFKA, LOAD + 'cluster.features.eligible.leader.replicas.version = 0\nrun = { duration = "1s" }')
        levels = [line for line in server_log(result, "broker-1").splitlines() if "FeatureLevelRecord" in line]
        self.assertIn("group.version", "".join(levels))
        self.assertNotRegex("\n".join(levels), r"setting feature eligible.leader.replicas.version to 1")


if __name__ == "__main__":
    unittest.main()
