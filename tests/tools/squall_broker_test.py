#!/usr/bin/python3
"""The command line of `squall-broker`: formatting a node, cluster ids, bad usage. squall_broker_test.py PROGRAM"""

import os
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

PROGRAM = os.path.abspath(sys.argv.pop(1))

BAD_USAGE = 2
CLUSTER = "MkU3OEVBNTcwNTJENDM2Qg"


class SquallBrokerTest(unittest.TestCase):
    def setUp(self):
        self.folder = tempfile.TemporaryDirectory()
        self.config = pathlib.Path(self.folder.name, "server.properties")
        self.config.write_text(
            "process.roles=broker,controller\nnode.id=3\nlisteners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0\n"
            "controller.quorum.voters=3@127.0.0.1:9093\nlog.dirs=one,two\n"
        )

    def tearDown(self):
        self.folder.cleanup()

    def run_it(self, *arguments):
        return subprocess.run([PROGRAM, *arguments], cwd=self.folder.name, capture_output=True, text=True, timeout=60)

    def format(self, *arguments, cluster=CLUSTER):
        return self.run_it("format", "--config", str(self.config), "--cluster-id", cluster, *arguments)

    def properties(self, folder):
        lines = pathlib.Path(self.folder.name, folder, "meta.properties").read_text().splitlines()
        return dict(line.split("=", 1) for line in lines if "=" in line)

    def test_random_uuids_differ_and_are_what_format_takes(self):
        ids = {self.run_it("random-uuid").stdout.strip() for _ in range(5)}
        self.assertEqual(len(ids), 5)
        for one in ids:
            self.assertRegex(one, re.compile(r"^[A-Za-z0-9_-]{22}$"))
        self.assertEqual(self.format(cluster=ids.pop()).returncode, 0)

    def test_format_gives_each_directory_its_identity(self):
        done = self.format()
        self.assertEqual((done.returncode, done.stderr), (0, ""))
        self.assertEqual(len(done.stdout.splitlines()), 2, done.stdout)
        one, two = self.properties("one"), self.properties("two")
        self.assertEqual((one["cluster.id"], one["node.id"]), (CLUSTER, "3"))
        self.assertNotEqual(one["directory.id"], two["directory.id"])

    def test_a_second_format_is_refused_unless_it_is_asked_for(self):
        self.assertEqual(self.format().returncode, 0)
        before = self.properties("one")
        again = self.format()
        self.assertEqual(again.returncode, BAD_USAGE)
        self.assertRegex(again.stderr, r"^squall-broker: .*one/meta.properties: already formatted; pass --ignore-formatted")
        left = self.format("--ignore-formatted")
        self.assertEqual((left.returncode, left.stdout), (0, "all directories are already formatted\n"))
        self.assertEqual(self.properties("one"), before)

    def test_what_is_wrong_is_told_in_one_line_with_its_exit_code(self):
        self.assertEqual(self.format().returncode, 0)
        for arguments, error in (
            (("format", "--config", "server.properties"), "--cluster-id is required; squall-broker format --help"),
            (("--override", "num.partitions=x"), "remove the setting to use it"),
            (("--override", "listeners=SSL://127.0.0.1:0", "security.inter.broker.protocol=SSL"), "a TLS listener needs a private key"),
            (("format", "--config", "server.properties", "--cluster-id", "my id"), "invalid cluster id 'my id'"),
            (("format", "--config", "nope", "--cluster-id", CLUSTER), "cannot read nope"),
            (("format", "--config", "server.properties", "--cluster-id", "AAAAAAAAAAAAAAAAAAAAew"), "belongs to node 3 of cluster"),
            (("nonsense",), "nonsense"),
        ):
            with self.subTest(arguments=arguments):
                done = self.run_it(*arguments)
                self.assertEqual(done.returncode, BAD_USAGE, done.stdout + done.stderr)
                self.assertIn(error, done.stderr)

    def test_cluster_ids_of_common_compose_files_are_kept_as_written(self):
        for number, cluster in enumerate(("MkU3OEVBNTcwNTJENDM2Qk", "abcdefghijklmnopqrstuv", "my-cluster")):
            self.assertEqual(self.format("--data-dir", f"d{number}", cluster=cluster).returncode, 0)
            self.assertEqual(self.properties(f"d{number}")["cluster.id"], cluster)

    def test_container_variables_configure_and_format_a_node(self):
        environment = {"SQUALL_KAFKA_ENV": "true", "CLUSTER_ID": "my-cluster", "KAFKA_NODE_ID": "7", "KAFKA_LOG_DIRS": "data",
                       "KAFKA_LISTENERS": "PLAINTEXT://127.0.0.1:0"}
        for _ in range(2):
            with subprocess.Popen(["timeout", "60", PROGRAM], cwd=self.folder.name, env={**os.environ, **environment}, text=True,
                                  stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as node:
                started = next((line for line in node.stdout if "node-started" in line), "")
                node.terminate()
                node.communicate()
            self.assertIn("node_id=7 cluster=my-cluster", started)

    def test_check_config_reads_providers_and_writes_nothing(self):
        pathlib.Path(self.folder.name, "values").write_text("count=many\n")
        arguments = ("--config", str(self.config), "--check-config", "--override", "config.providers=file",
                     "config.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider")
        self.assertEqual(self.run_it(*arguments).returncode, 0)
        done = self.run_it(*arguments, "num.partitions=${file:values:count}")
        self.assertEqual(done.returncode, BAD_USAGE)
        self.assertIn("not 'many'", done.stderr)
        self.assertFalse(pathlib.Path(self.folder.name, "one").exists())

    def test_check_config_warns_of_unusable_s3_files(self):
        check = ("--config", str(self.config), "--check-config", "--override", "remote.log.storage.system.enable=true",
                 "rsm.config.storage.s3.bucket.name=history", "rsm.config.storage.s3.endpoint.url=https://127.0.0.1:9000",
                 "rsm.config.storage.aws.credentials.file=keys", "rsm.config.storage.s3.ca.file=ca.pem")
        done = self.run_it(*check)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertRegex(done.stderr, r"warning: no credentials in \S*/keys: .*\n.*warning: cannot use the CA file \S*/ca.pem: ")
        pathlib.Path(self.folder.name, "keys").write_text("[default]\naws_access_key_id = a\naws_secret_access_key = b\n")
        pathlib.Path(self.folder.name, "ca.pem").write_text("-----BEGIN CERTIFICATE-----\n")
        self.assertEqual(self.run_it(*check).stderr, "")

    def test_check_config_reports_all_errors_and_warnings(self):
        self.config.write_text("log.segment.bytes=1GB\nmin.insync.replicas=0\nlog.retention.hour=1\nretention.ms=5\n"
                               "log.cleaner.enable=false\nzookeeper.set.acl=true\nauthorizer.class.name=Acls\n")
        done = self.run_it("--config", self.config.name, "--check-config")
        self.assertEqual(done.returncode, BAD_USAGE)
        found = re.findall(r"^squall-broker: (warning: )?server.properties:(\d):", done.stderr, re.MULTILINE)
        self.assertEqual([(bool(warning), int(line)) for warning, line in found],
                         [(True, 3), (True, 4), (True, 5), (False, 6), (False, 1), (False, 2), (False, 7)], done.stderr)
        self.assertIn("retention.ms: unknown key, ignored; did you mean 'log.retention.ms'?", done.stderr)

    def test_check_config_reports_no_conflict_that_an_invalid_value_causes(self):
        check = ("--config", str(self.config), "--check-config", "--override", "replica.fetch.wait.max.ms=40000",
                 "replica.socket.timeout.ms=60000")
        self.assertRegex(self.run_it(*check, "log.dirs=a,a").stderr, r"^.*2 settings.*\n.*must be at most replica.lag.*\n.*twice.*\n$")
        self.assertRegex(self.run_it(*check, "replica.lag.time.max.ms=1m").stderr, r"^.*not '1m'.*\n$")

    def test_a_disabled_log_cleaner_gives_a_warning(self):
        for key, value in (("log.cleaner.enable", "false"), ("log.cleaner.threads", "0")):
            done = self.format("--ignore-formatted", "--override", f"{key}={value}")
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assertIn(f"warning: override: {key}: the log cleaner is off", done.stderr)
        self.assertNotIn("warning", self.format("--ignore-formatted", "--override", "log.cleanup.policy=compact").stderr)

    def test_help_shows_keys_as_properties_and_format_names_its_config(self):
        keys = self.run_it("--help-config").stdout
        self.assertIn(" node.id (int, default '1')", keys)
        self.assertNotIn("\n  --", keys)
        self.assertIn("--config FILE", self.run_it("format", "--help").stdout)

    def test_a_node_of_a_cluster_that_is_not_formatted_does_not_start(self):
        done = self.run_it("--config", str(self.config), "--override", "controller.quorum.voters=3@127.0.0.1:9093,4@127.0.0.1:9094")
        self.assertNotEqual(done.returncode, 0)
        self.assertIn("not formatted", done.stderr)
        self.assertFalse(pathlib.Path(self.folder.name, "one", "meta.properties").exists())


if __name__ == "__main__":
    unittest.main()
