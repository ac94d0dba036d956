"""Data directories written by earlier releases open with all their contents, accept writes, and survive another restart."""

import json
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

import contents
from deployments import Deployment
from harness import PROGRAM

RELEASES = sorted((Path(__file__).resolve().parent / "fixtures").iterdir())


class DataDirectories(unittest.TestCase):
    def assert_contents(self, deployment, metadata, count):
        self.assertEqual(contents.read_metadata(deployment), metadata)
        with contents.admin_client(deployment) as admin:
            self.assertEqual(sorted(admin.list_topics()), ["__consumer_offsets", "empty", "orders"])
            self.assertEqual(contents.read_topic_config(admin), contents.TOPIC_CONFIG)
        with contents.consumer_client(deployment) as consumer:
            for partition, commit in contents.COMMITS.items():
                self.assertEqual(consumer.committed(partition, metadata=True), commit)
            for partition, records in contents.read_records(consumer).items():
                self.assertEqual(records, [(offset, contents.record(partition.partition, offset)) for offset in range(count)])
                found = consumer.offsets_for_times({partition: contents.record(0, 55)["timestamp"]})
                self.assertEqual(found[partition].offset, 55)

    def check(self, kind, snapshot_pattern):
        self.assertTrue(RELEASES)
        for release in RELEASES:
            with self.subTest(release=release.name), tempfile.TemporaryDirectory() as temporary:
                directory = Path(temporary)
                shutil.unpack_archive(release / f"{kind}.tar.xz", directory)
                for pattern in (snapshot_pattern, "orders-0/*.snapshot", "orders-0/*[1-9]*.log"):
                    self.assertTrue(list(directory.rglob(pattern)), f"the fixture has no {pattern}")
                for identity in directory.glob("node-*/data/meta.properties"):
                    run = subprocess.run([PROGRAM, "verify", "--data-dir", identity.parent], capture_output=True, text=True, timeout=60)
                    self.assertEqual((run.returncode, run.stdout.count("\n")), (0, 1), run.stdout + run.stderr)
                metadata = json.loads((directory / "metadata.json").read_text())
                with Deployment(kind, directory).running() as deployment:
                    self.assert_contents(deployment, metadata, contents.RECORDS)
                    contents.produce(deployment, [contents.RECORDS])
                    deployment.shut_down()
                with deployment.running():
                    self.assert_contents(deployment, metadata, contents.RECORDS + 1)

    def test_single_node_after_controlled_shutdown(self):
        self.check("single", "__cluster_metadata-0/*[1-9]*.checkpoint")

    def test_single_node_after_sigkill(self):
        self.check("single-killed", "__cluster_metadata-0/*[1-9]*.checkpoint")

    def test_kraft_cluster(self):
        self.check("kraft", "__cluster_metadata-0/*[1-9]*.checkpoint")

    def test_zookeeper_store_and_its_broker(self):
        self.check("zookeeper", "snapshot.*")


if __name__ == "__main__":
    unittest.main(warnings="ignore")
