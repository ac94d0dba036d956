#!/usr/bin/python3
"""Java's clients, an old one and the newest, and Kafka's own tools against three nodes."""

import json
import pathlib
import shutil
import subprocess
import tempfile
import unittest

from cluster_harness import STEADY, Cluster, until
from harness import BUILD, needs_download

FETCHED = BUILD / "java"
OLD, NEW = "3.7.1", "4.1.0"
REASSIGN = "reassign.ReassignPartitionsCommand"


class Java(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.directory = pathlib.Path(tempfile.mkdtemp(prefix="squall-java-"))
        cls.addClassCleanup(shutil.rmtree, cls.directory, ignore_errors=True)
        cls.cluster = Cluster(cls.directory, combined=3, **STEADY)
        cls.addClassCleanup(cls.cluster.kill)
        cls.cluster.start()

    def java(self, version, *arguments):
        run = subprocess.run(["java", "-Xmx256m", "-XX:TieredStopAtLevel=1", "-cp", f"{FETCHED / version}/*", *arguments],
                             capture_output=True, text=True, timeout=180, check=False)
        self.assertEqual(run.returncode, 0, run.stdout[-2000:] + run.stderr[-3000:] + self.cluster.last_words())
        return run.stdout

    def tool(self, name, *arguments):
        return self.java(NEW, f"org.apache.kafka.tools.{name}", "--bootstrap-server", self.cluster.bootstrap, *arguments)

    def client(self, version, *protocols):
        program = pathlib.Path(__file__).with_name("JavaClient.java")
        self.assertEqual(self.java(version, str(program), self.cluster.bootstrap, *protocols).strip(), "passed")

    def test_clients_older_than_features_at_level_0(self):
        self.client(OLD, "classic")

    def test_the_newest_clients_in_groups_of_both_protocols(self):
        self.client(NEW, "classic", "consumer")

    def test_tools_move_partitions_and_take_their_throttles_away(self):
        self.tool("TopicCommand", "--create", "--topic", "moved", "--partitions", "2", "--replication-factor", "2")
        plan = self.directory / "plan.json"
        wanted = [{"topic": "moved", "partition": partition, "replicas": replicas} for partition, replicas in enumerate([[3, 2], [1, 3]])]
        plan.write_text(json.dumps({"version": 1, "partitions": wanted}))
        self.tool(REASSIGN, "--reassignment-json-file", str(plan), "--execute", "--throttle", "50000000")
        said = self.tool(REASSIGN, "--reassignment-json-file", str(plan), "--verify")
        while "still in progress" in said:
            said = self.tool(REASSIGN, "--reassignment-json-file", str(plan), "--verify")
        self.assertIn("Clearing topic-level throttles", said)
        described = self.tool("TopicCommand", "--describe", "--topic", "moved")
        self.assertIn("Replicas: 3,2", described)
        self.assertIn("Replicas: 1,3", described)
        self.assertNotIn("throttled", described)

    def test_tools_execute_the_doctors_plan(self):
        cluster = Cluster(self.directory / "uneven", combined=3, **STEADY)
        self.addCleanup(cluster.kill)
        cluster.start()
        plan = cluster.directory / "plan.json"

        def tool(name, *arguments):
            return self.java(NEW, f"org.apache.kafka.tools.{name}", "--bootstrap-server", cluster.bootstrap, *arguments)

        def doctor():
            command = [BUILD / "tools/squall", "doctor", "--bootstrap-server", cluster.bootstrap, "--duration", "1ms", "--plan", plan, "--json"]
            return json.loads(subprocess.run(command, capture_output=True, timeout=60, check=False).stdout)["outlook"]["plan"]

        def replicas():
            return [one.replicas for one in sorted(cluster.metadata().partitions, key=lambda one: one.index)]

        tool("TopicCommand", "--create", "--topic", "uneven", "--replica-assignment", ",".join(["1:2"] * 6))
        cluster.wait_whole(topic="uneven", partitions=6)
        moves = doctor()["moves"]
        self.assertEqual({move["leader_only"] for move in moves}, {True, False})
        wanted = [next((move["to"] for move in moves if move["partition"] == index), [1, 2]) for index in range(6)]
        self.assertEqual(sorted(one[0] for one in wanted), [1, 1, 2, 2, 3, 3])
        self.assertIn("Successfully started", tool(REASSIGN, "--reassignment-json-file", str(plan), "--execute"))
        self.assertTrue(until(lambda: replicas() == wanted, 60, 0.1), replicas())
        self.assertTrue(until(lambda: (after := doctor())["withheld"] is None and after["moves"] == [], 60, 0.1))

    def test_tools_describe_the_quorum(self):
        self.assertIn("MaxFollowerLag:", self.tool("MetadataQuorumCommand", "describe", "--status"))


if __name__ == "__main__":
    missing = [version for version in (OLD, NEW) if not (FETCHED / version / "complete").exists()]
    needs_download("java", not missing and shutil.which("java"))
    unittest.main()
