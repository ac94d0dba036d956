#!/usr/bin/python3
"""Squall takes over a secured Kafka node, and Kafka's tools administer a secured Squall cluster."""

import os
import pathlib
import shlex
import subprocess
import sys
import tempfile
import unittest

from apache_kafka import BUILD, PROGRAM, QUICK_START, TOP, Node, java_command, run_tool

sys.path.append(str(TOP / "tests" / "security"))

from acl_cluster import DENY, PREFIXED, acl, acl_filter, wait_for
from ports import free_port
from sasl_peers import IdentityProvider, SigningKey
from secured_cluster import SHA_256, Credentials, SecuredCluster, run

ACL_TOOL, CONFIG_TOOL = "org.apache.kafka.tools.AclCommand", "org.apache.kafka.tools.ConfigCommand"
USERS = ["plain", "scram256", "scram512", "token", "certificate", "stranger"]
TOPICS = ["orders", "orders-private", "payments"]
READ, WRITE = 1 << 3, 1 << 4


class SecuredTest(unittest.TestCase):
    maxDiff = None

    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.credentials = Credentials(self.directory, self.enterContext(IdentityProvider([SigningKey("key", "RSA")])))

    def quotas(self, node):
        entries = self.credentials.call(node, "admin", "DescribeClientQuotas", 1, components=[], strict=False)["entries"]
        return {(entry["entity"][0]["entity_name"], value["key"]): value["value"] for entry in entries for value in entry["values"]}


class TakeoverTest(SecuredTest):
    def keytool_stores(self):
        """keytool writes both, from the node's key and the authority's certificate."""
        keys, trust, password = self.directory / "keys.p12", self.directory / "trust.p12", self.credentials.passwords["store"]
        run("keytool", "-importkeystore", "-srckeystore", self.credentials.identities["node"].pkcs12(password), "-srcstorepass", password,
            "-destkeystore", keys, "-deststorepass", password)
        run("keytool", "-importcert", "-noprompt", "-file", self.credentials.ca.chain_file, "-keystore", trust, "-storepass", password)
        return {"ssl.keystore.location": keys, "ssl.keystore.password": password, "ssl.key.password": password,
                "ssl.truststore.location": trust, "ssl.truststore.password": password}

    def admin(self, api, version, /, **values):
        return self.credentials.call(self.node, "admin", api, version, **values)

    def change(self, scram_user, grants, quota):
        """Returns when the broker has applied the changes."""
        self.credentials.add_scram_user(self.node, scram_user)
        self.assertFalse([result for result in self.admin("CreateAcls", 3, creations=grants)["results"] if result["error_code"]])
        self.admin("AlterClientQuotas", 1, validate_only=False, entries=[
            {"entity": [{"entity_type": "user", "entity_name": scram_user}], "ops": [{"key": quota, "value": 1024.0, "remove": False}]}])
        wait_for(lambda: (scram_user, quota) in self.quotas(self.node) and self.credentials.can_log_in(self.node, scram_user))

    def permissions(self, user):
        """The operations that the server lets the user do on each topic that it can see. None if it cannot log in."""
        if not self.credentials.can_log_in(self.node, user):
            return None
        topics = self.credentials.call(self.node, user, "Metadata", 12, topics=None, include_topic_authorized_operations=True)["topics"]
        return {topic["name"]: topic["topic_authorized_operations"] for topic in topics}

    def state(self):
        resources = self.admin("DescribeAcls", 3, **acl_filter())["resources"]
        return {"acls": sorted((one["resource_type"], one["resource_name"], one["pattern_type"], *entry.values())
                               for one in resources for entry in one["acls"]),
                "users": sorted((one["user"], str(one["credential_infos"])) for one in self.admin("DescribeUserScramCredentials", 0, users=None)["results"]),
                "quotas": self.quotas(self.node), "permissions": {user: self.permissions(user) for user in USERS}}

    def start_kafka(self):
        self.node.start_kafka(options=(*QUICK_START, self.credentials.java_option))

    def test_each_server_enforces_what_the_other_stored_with_the_same_properties(self):
        node = self.node = self.enterContext(Node(self.directory / "node"))
        node.broker_port, node.mutual_port = node.port, free_port()
        node.properties |= self.credentials.server_properties(node.port, node.mutual_port, node.controller_port) | self.keytool_stores()
        node.format(*self.credentials.format_options)
        self.start_kafka()
        self.admin("CreateTopics", 7, topics=[{"name": name, "num_partitions": 1, "replication_factor": 1} for name in TOPICS], timeout_ms=60_000)
        self.change("scram256", [acl("scram256", "Write", "Topic", "orders", pattern=PREFIXED), acl("token", "All", "Topic"),
                                 acl("*", "Write", "Topic", "orders-private", permission=DENY), acl("certificate", "Read", "Topic", "payments"),
                                 acl("plain", "Read", "Topic", "orders", host="127.0.0.1"), acl("plain", "Read", "Topic", host="192.0.2.1")],
                    "producer_byte_rate")
        of_kafka = self.state()
        self.assertEqual({name: bits & (READ | WRITE) for name, bits in of_kafka["permissions"]["scram256"].items()}, {"orders": WRITE, "orders-private": 0})
        self.assertEqual([of_kafka["permissions"][user] for user in ("stranger", "scram512")], [{}, None])

        node.stop()
        node.start_squall()
        self.assertEqual(self.state(), of_kafka)
        self.assertTrue(self.admin("DeleteAcls", 3, filters=[acl_filter(principal_filter="User:token")])["filter_results"][0]["matching_acls"])
        self.admin("AlterUserScramCredentials", 0, deletions=[{"name": "scram256", "mechanism": 1}], upsertions=[])
        self.change("scram512", [acl("scram512", "Read", "Topic", "pay", pattern=PREFIXED)], "consumer_byte_rate")
        of_squall = self.state()
        self.assertEqual([of_squall["permissions"][user] for user in ("token", "scram256")], [{}, None])
        self.assertEqual(of_squall["permissions"]["scram512"]["payments"] & (READ | WRITE), READ)

        self.assertEqual(node.stop(), 0)
        self.start_kafka()
        self.assertEqual(self.state(), of_squall)


class ToolsTest(SecuredTest):
    def test_kafka_configs_manages_users_and_quotas_on_three_nodes(self):
        cluster = SecuredCluster(self.credentials)
        self.addCleanup(cluster.kill)
        cluster.start()

        def configs(user, *arguments, check=True):
            return run_tool(CONFIG_TOOL, "--bootstrap-server", cluster.bootstrap_of(user), "--command-config", self.credentials.client_file(user),
                            "--user", "scram256", *arguments, check=check)

        def wait_for_all(has_login, quotas):
            for node in cluster.nodes:
                wait_for(lambda node=node: (self.credentials.can_log_in(node, "scram256"), self.quotas(node)) == (has_login, quotas))

        configs("admin", "--alter", "--add-config", f"{SHA_256}=[password={self.credentials.passwords['scram256']}]")
        configs("node", "--alter", "--add-config", "consumer_byte_rate=2048")
        wait_for_all(True, {("scram256", "consumer_byte_rate"): 2048})
        self.assertRegex(configs("admin", "--describe").stdout, f"consumer_byte_rate=2048.0\n.*{SHA_256}=iterations=4096")
        denied = configs("scram256", "--alter", "--delete-config", "consumer_byte_rate", check=False)
        self.assertIn("ClusterAuthorizationException", denied.stdout + denied.stderr)
        configs("admin", "--alter", "--delete-config", SHA_256)
        wait_for_all(False, {("scram256", "consumer_byte_rate"): 2048})

    def test_the_guides_that_use_kafkas_tools(self):
        for name, main_class in [("kafka-acls.sh", ACL_TOOL), ("kafka-configs.sh", CONFIG_TOOL)]:
            (self.directory / name).write_text(f'#!/bin/sh\nexec {shlex.join(java_command(main_class))} "$@"\n')
            (self.directory / name).chmod(0o755)
        result = subprocess.run([sys.executable, TOP / "tests" / "tools" / "manual_test.py", BUILD / "tools" / "squall", PROGRAM, "KafkaToolsTest"],
                                env={**os.environ, "PATH": f"{self.directory}:{os.environ['PATH']}"}, capture_output=True, text=True,
                                timeout=600, check=False)
        self.assertEqual(result.returncode, 0, result.stderr)


if __name__ == "__main__":
    unittest.main()
