"""`squall test` on a program with a share group."""

import subprocess
import tempfile
import unittest

from hosted import BUILD, KAFKA, ROOT, HostedTest


class ShareGroups(HostedTest):
    @classmethod
    def setUpClass(cls):
        classes = cls.enterClassContext(tempfile.TemporaryDirectory())
        jars = ":".join(str(jar) for name in ("kafka-clients", "slf4j-api") for jar in BUILD.glob(f"kafka/4.4.0/{name}-*.jar"))
        subprocess.run(["javac", "-cp", jars, "-d", classes, ROOT / "examples/applications/share/Jobs.java"], check=True)
        cls.command = ["java", "-cp", f"{classes}:{jars}", "Jobs"]

    def search(self, fixed, code, target=("--target", KAFKA)):
        cluster = self.scenario('title = "x"\ncluster = { brokers = 1, config = { offsets.topic.num.partitions = 1 } }\n')
        return self.squall("test", cluster, *target, "--shrink-budget", "0s", "--budget", "1h", "--runs", 1, "--rate", "2/s",
                           "--", "env", f"FIXED={fixed}", *self.command, code=code).stdout

    def test_the_default_target_gives_the_same_verdicts(self):
        self.assertIn("at-least-once, from topic jobs", self.search("true", 0, target=()))
        self.assertIn("accepted or rejected it", self.search("false", 1, target=()))

    def test_zookeeper_mode_names_the_remedy(self):
        cluster = self.scenario('title = "x"\ncluster = { brokers = 1, ensemble = 1 }\n')
        done = self.squall("test", cluster, "--", *self.command, code=2)
        self.assertRegex(done.stdout + done.stderr, r"(?s)it uses a share group.*use a KRaft cluster")

    def test_the_share_workload_runs_kafka_defaults(self):
        self.assertIn('"workers": ', self.squall("run", ROOT / "scenarios/share/kafka_defaults.toml", "--target", KAFKA, "--seed", 1).stdout)

    def test_the_correct_program_passes(self):
        self.assertIn("at-least-once, from topic jobs", self.search("true", 0))

    def test_an_early_acknowledgement_loses_a_job(self):
        self.assertIn("accepted or rejected it", self.search("false", 1))


if __name__ == "__main__":
    unittest.main()
