#!/usr/bin/python3
"""Tests what `--target kafka:PATH` rejects before it starts a server: kafka_target_test.py SQUALL

The jars are empty files and Java and Maven are shell scripts. tests/kafka/target_test.py runs Apache Kafka itself.
"""

import pathlib
import subprocess
import sys
import tempfile
import unittest

SQUALL = pathlib.Path(sys.argv.pop(1)).resolve()
WORKLOAD = '[[topic]]\nname = "orders"\n[[workload]]\nproduce = "orders"\n'
SETTINGS = """echo '<a id="brokerconfigs_node.id"></a> <a id="brokerconfigs_num.replica.fetchers"></a>'"""


class KafkaTarget(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.environment = {"PATH": str(self.folder / "jdk/bin"), "TMPDIR": str(self.folder), "HOME": str(self.folder)}

    def add_kafka(self, version, directory="kafka/libs"):
        (self.folder / directory).mkdir(parents=True, exist_ok=True)
        for suffix in ("", "-sources"):
            (self.folder / directory / f"kafka_2.13-{version}{suffix}.jar").touch()

    def add_java(self, version="17.0.15", main=SETTINGS):
        program = self.folder / "jdk/bin/java"
        program.parent.mkdir(parents=True, exist_ok=True)
        program.write_text(f"""#!/bin/sh\nif [ "$1" = -version ]; then echo 'openjdk version "{version}"' >&2; exit; fi\n{main}\n""")
        program.chmod(0o755)

    def add_maven(self, script):
        program = self.folder / "jdk/bin/mvn"
        program.write_text(f"#!/bin/sh\necho >> {self.folder}/downloads\n{script}\n")
        program.chmod(0o755)

    def rejects(self, *expected, text=WORKLOAD, path="kafka", options=()):
        (self.folder / "s.toml").write_text('title = "t"\n' + text)
        done = subprocess.run([SQUALL, "run", "s.toml", "--target", f"kafka:{path}", *options], cwd=self.folder, env=self.environment,
                              capture_output=True, text=True, timeout=120, check=False)
        self.assertEqual(done.returncode, 2, done.stdout + done.stderr)
        for part in expected:
            self.assertIn(part, done.stderr)

    def test_a_path_without_kafka(self):
        self.add_java()
        self.rejects("--target", 'cannot read "kafka"', "No such file")
        self.rejects('cannot read "s.toml"', "unpacked", path="s.toml")
        self.rejects("kafka_*.jar", path="jdk")
        self.add_kafka("4.4.0", "a:b")
        self.rejects("colon", path="a:b")

    def test_an_unsupported_or_ambiguous_release(self):
        self.add_java()
        self.add_kafka("3.3.2", "kafka")
        self.rejects("has Kafka 3.3.2; use Kafka 3.4 to 4.x")
        self.add_kafka("4.4.0", "kafka")
        self.rejects("several Kafka releases (3.3.2, 4.4.0)")

    def test_a_version_without_maven_or_a_network(self):
        self.add_java()
        self.rejects("Kafka 4.4.0 is not cached", "install Maven", "give its path", path="4.4.0")
        self.add_maven(r": > kafka_2.13-4.4.0.jar; printf '\033[0m[ERROR] Network is unreachable\n[ERROR] \n'; exit 1")
        for _ in range(2):  # the part of a download is not cached
            self.rejects("Maven could not download Kafka 4.4.0: Network is unreachable", "settings.xml", path="4.4.0")
        self.rejects("Kafka 2.8.2 is not supported", path="2.8.2")
        self.rejects("a version with three numbers, such as 3.7.0", path="3.7")
        self.assertEqual((self.folder / "downloads").read_text(), "\n\n")

    def test_a_version_is_downloaded_once(self):
        self.add_java(main='echo "rejected: $*"; exit 1')
        self.add_maven(": > kafka_2.13-4.4.0.jar")
        for _ in range(2):
            self.rejects("Java cannot run Kafka 4.4.0", path="4.4.0")
        self.assertEqual((self.folder / "downloads").read_text(), "\n")
        self.assertTrue((self.folder / ".cache/squall/kafka/4.4.0/kafka_2.13-4.4.0.jar").exists())

    def test_a_directory_with_the_name_of_a_version_is_a_path(self):
        self.add_java(main="exit 1")
        self.add_kafka("4.0.0", "4.4.0")
        self.rejects("Java cannot run Kafka 4.0.0", path="4.4.0")

    def test_features_that_would_have_no_effect(self):
        self.add_java()
        self.add_kafka("3.5.1")
        self.rejects("initial.epoch: Kafka 3.5.1 has no such setting", text="cluster.config.squall.transaction.initial.epoch = 9\n" + WORKLOAD)
        self.rejects("Kafka 3.5.1 has no share groups",
                     text=WORKLOAD + '[[workload]]\nconsume = "orders"\ngroup = "g"\nprotocol = "share"\n')

    def test_java_is_missing(self):
        self.add_kafka("4.4.0")
        self.rejects("no java in PATH", "install Java 17 or later")
        self.add_java()
        self.environment["JAVA_HOME"] = str(self.folder / "other")
        self.rejects("other/bin/java (from JAVA_HOME)")

    def test_java_is_too_old(self):
        self.add_kafka("4.4.0")
        for version, release in (("11.0.2", 11), ("1.8.0_412", 8)):
            self.add_java(version)
            self.rejects(f"Kafka 4.4.0 cannot run on Java {release} ", "install Java 17 or later")

    def test_the_users_options_replace_the_defaults_and_javas_error_is_shown(self):
        self.add_kafka("4.4.0")
        self.add_java(main='echo "rejected: $*"; exit 1')
        self.rejects("Java cannot run Kafka 4.4.0: rejected: ", " -Xms64m -Xmx512m -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -cp ")
        self.environment |= {"KAFKA_HEAP_OPTS": "-Xmx2g", "KAFKA_JVM_PERFORMANCE_OPTS": "-XX:+UseG1GC", "KAFKA_OPTS": "-Da=1  -Db=2"}
        self.rejects("=true -Xmx2g -XX:+UseG1GC -Da=1 -Db=2 -cp ")

    def test_a_data_directory_that_kafka_would_misread(self):
        self.add_kafka("4.4.0")
        self.add_java()
        directory = self.folder / "données"
        self.rejects("whole path is ASCII; give --keep another one", options=("--keep", directory))
        self.assertFalse(directory.exists())
        directory.mkdir()
        self.environment["TMPDIR"] = str(directory)
        self.rejects("whole path is ASCII; set TMPDIR to another one")
        self.assertEqual(list(directory.iterdir()), [])

    def test_zookeeper_mode_on_kafka_4(self):
        self.add_kafka("4.4.0")
        self.add_java()
        self.rejects("Kafka 4.4.0 has no ZooKeeper mode; use Kafka 3.9", text="cluster = { brokers = 1, ensemble = 1 }\n" + WORKLOAD)

    def test_newer_features_on_kafka_3(self):
        self.add_kafka("3.9.1")
        self.add_java("1.8.0_412")
        self.rejects("cluster.transaction_version: Kafka 3.9.1 has no", text="cluster = { transaction_version = 2 }\n" + WORKLOAD)
        self.rejects("KIP-848", text=WORKLOAD + '[[workload]]\nconsume = "orders"\ngroup = "g"\nprotocol = "consumer"\n')

    def test_conformance_rounds_that_do_not_apply(self):
        admin = WORKLOAD + '[[workload]]\nadmin = "orders"\noperations = ["{}"]\n'
        self.add_java()
        self.add_kafka("4.4.0")
        self.rejects("test-records and test-cluster cannot run on Kafka 4.4.0", text=admin.format("test-records"))
        self.add_kafka("3.9.1", "old")
        self.rejects("the test-* operations cannot run on Kafka 3.9.1", text=admin.format("test-groups"), path="old")

    def test_an_internal_setting_of_a_later_release(self):
        self.add_kafka("3.8.0")
        self.add_java()
        self.rejects("Kafka 3.8.0 has no such setting", text="[cluster.config]\nunclean.leader.election.interval.ms = 1000\n" + WORKLOAD)

    def test_a_setting_that_this_kafka_lacks(self):
        self.add_kafka("4.4.0")
        self.add_java()
        settings = "num.replica.fetchers = 2\nsquall.shutdown.grace.ms = 5\n"
        self.rejects("s.toml:4:", "cluster.config.squall.shutdown.grace.ms: Kafka 4.4.0 has no such setting",
                     text="[cluster.config]\n" + settings + WORKLOAD)
        self.rejects("config.squall.shutdown.grace.ms: Kafka 4.4.0 has no such setting",
                     text=WORKLOAD + '[[fault]]\nat = "1s"\n[fault.rolling_restart.config]\n' + settings)


if __name__ == "__main__":
    unittest.main()
