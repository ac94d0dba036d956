#!/usr/bin/python3
"""Java, librdkafka and kafkajs on three nodes with an authorizer and no plaintext listener.

One process for each library keeps a producer and a group consumer for each user. It prints `done` after each of these commands:

  exchange ROUND   Each user writes `USER-LIBRARY ROUND` to every partition, and reads it back in the group USER-LIBRARY.
  denied USER      That user logs in, and gets authorization errors from a write and a read.
"""

import json
import os
import pathlib
import queue
import shutil
import subprocess
import sys
import tempfile
import threading
import unittest
import urllib.request

from sasl_peers import IdentityProvider, SigningKey
from secured_cluster import MECHANISMS, Credentials, SecuredClient, SecuredCluster, run

# isort: split
from acl_cluster import acl_filter, wait_for
from apache_kafka import QUICK_START
from harness import BUILD, needs_download, skip_requested

HERE = pathlib.Path(__file__).resolve().parent
JARS, KAFKAJS = BUILD / "java" / "4.1.0", BUILD / "kafkajs" / "node_modules"
USERS = ["plain", "scram256", "scram512", "token", "certificate"]
TOPIC, PARTITIONS = "orders", 3
ROUNDS = ["healthy", "node-down", "node-back"]


class Library:
    """The process of one client library."""

    def __init__(self, cluster, name, *command):
        self.cluster, self.name, self.errors = cluster, name, cluster.directory / f"{name}.errors"
        with self.errors.open("w") as errors:
            self.process = subprocess.Popen(["setpriv", "--pdeathsig", "KILL", *map(str, command), *USERS], stdin=subprocess.PIPE,
                                            stdout=subprocess.PIPE, stderr=errors, text=True, env={**os.environ, "NODE_PATH": str(KAFKAJS)})
        self.lines = queue.Queue()
        threading.Thread(target=self._read, daemon=True).start()

    def _read(self):
        with self.process.stdout as output:
            for line in output:
                self.lines.put(line)
        self.lines.put(None)

    def send(self, *words):
        print(*words, file=self.process.stdin, flush=True)
        return self

    def finish(self):
        """Waits for the last command, and returns its output."""
        output = ""
        while True:
            try:
                line = self.lines.get(timeout=150)
            except queue.Empty:
                line = None
            assert line, f"{self.name} failed or hangs:\n{output}{self.errors.read_text()[-3000:]}\n{self.cluster.last_words()}"
            if line == "done\n":
                return output
            output += line

    def kill(self):
        self.process.kill()
        self.process.wait()
        self.process.stdin.close()


def librdkafka_settings(cluster, user):
    credentials, mechanism = cluster.credentials, MECHANISMS[user]
    if mechanism is None:
        return {"bootstrap.servers": cluster.bootstrap_of(user), **credentials.identities[user].librdkafka()}
    login = {"token": credentials.token(user)} if mechanism == "OAUTHBEARER" else {"sasl.username": user, "sasl.password": credentials.passwords[user]}
    return {"bootstrap.servers": cluster.bootstrap_of(user), "security.protocol": "SASL_SSL", "sasl.mechanism": mechanism,
            "ssl.ca.location": str(credentials.ca.trust_store), **login}


def kafkajs_settings(cluster, user):
    credentials, mechanism = cluster.credentials, MECHANISMS[user]
    settings = {"brokers": cluster.bootstrap_of(user).split(","), "ssl": {"ca": credentials.ca.chain_text()}}
    if mechanism is None:
        settings["ssl"] |= {"key": credentials.identities[user].key_text(), "cert": credentials.identities[user].chain_text()}
    elif mechanism == "OAUTHBEARER":
        settings |= {"sasl": {"mechanism": "oauthbearer"}, "token": credentials.token(user)}
    else:
        settings["sasl"] = {"mechanism": mechanism.lower(), "username": user, "password": credentials.passwords[user]}
    return settings


class SecuredClusterTest(unittest.TestCase):
    def setUp(self):
        needs_download("java", (JARS / "complete").exists() and shutil.which("java"))
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.credentials = Credentials(self.directory, self.enterContext(IdentityProvider([SigningKey("key", "RSA")])))
        self.cluster = SecuredCluster(self.credentials)
        self.addCleanup(self.cluster.kill)
        self.files = {user: self.credentials.client_file(user, {"bootstrap.servers": self.cluster.bootstrap_of(user)}) for user in MECHANISMS}
        self.libraries = []
        self.java = self.start_library("java", "java", *QUICK_START, self.credentials.java_option, "-cp", JARS / "*", HERE / "SecuredClients.java",
                                       self.directory)
        self.start_library("librdkafka", sys.executable, HERE / "secured_clients.py", self.write_settings(librdkafka_settings))
        if not skip_requested("kafkajs"):
            needs_download("kafkajs", (KAFKAJS / "kafkajs").exists())
            self.start_library("kafkajs", "node", HERE / "secured_clients.js", self.write_settings(kafkajs_settings))
        self.cluster.start()

    def start_library(self, name, *command):
        self.libraries.append(Library(self.cluster, name, *command))
        self.addCleanup(self.libraries[-1].kill)
        return self.libraries[-1]

    def write_settings(self, settings_of):
        path = self.directory / f"{settings_of.__name__}.json"
        path.write_text(json.dumps({user: settings_of(self.cluster, user) for user in [*USERS, "stranger"]}))
        return path

    def in_every_library(self, *command):
        for library in self.libraries:
            library.send(*command)
        for library in self.libraries:
            library.finish()

    def kafka_acls(self, *arguments):
        return self.java.send("acls", "--bootstrap-server", self.cluster.bootstrap_of("admin"), "--command-config", self.files["admin"],
                              *arguments).finish()

    def wait_for_acls(self, count):
        for node in self.cluster.nodes:
            wait_for(lambda node=node: count == sum(
                len(resource["acls"]) for resource in self.cluster.admin("DescribeAcls", 3, node=node, **acl_filter())["resources"]))

    def create_users_and_grants(self):
        self.cluster.admin("CreateTopics", 7, topics=[{"name": TOPIC, "num_partitions": PARTITIONS, "replication_factor": 3}], timeout_ms=60_000)
        self.cluster.wait_whole(120, TOPIC, PARTITIONS)
        for user in ("scram256", "scram512"):
            self.assertFalse(self.credentials.can_log_in(self.cluster.nodes[0], user))
            self.credentials.add_scram_user(self.cluster.nodes[0], user)
        principals = [f"--allow-principal=User:{user}" for user in [*USERS, "stranger"]]
        self.kafka_acls("--add", *principals, "--operation", "Read", "--operation", "Write", "--topic", TOPIC)
        # A user can join only its own groups, which shows that each login gives the right principal.
        for user in USERS:
            self.kafka_acls("--add", f"--allow-principal=User:{user}", "--operation=Read", f"--group={user}-", "--resource-pattern-type=prefixed")
        self.wait_for_acls(3 * len(USERS) + 2)
        self.kafka_acls("--remove", "--force", principals[-1], "--operation", "Read", "--operation", "Write", "--topic", TOPIC)
        self.wait_for_acls(3 * len(USERS))
        listed = self.kafka_acls("--list", "--topic", TOPIC)
        self.assertIn("(principal=User:token, host=*, operation=WRITE, permissionType=ALLOW)", listed)
        self.assertNotIn("stranger", listed)

    def lead_again(self, node):
        """Clients must then log in to the node to write."""
        self.cluster.admin("ElectLeaders", 2, election_type=0, topic_partitions=None, timeout_ms=60_000)
        topic = self.cluster.admin("Metadata", 12, topics=[{"name": TOPIC}])["topics"][0]
        return node.id in [partition["leader_id"] for partition in topic["partitions"]]

    def check_records(self):
        login = [f"-X{key}={value}" for key, value in librdkafka_settings(self.cluster, "admin").items()]
        stored = run("kcat", *login, "-b", self.cluster.bootstrap_of("admin"), "-C", "-q", "-e", "-t", TOPIC, "-f", "%p %s\n").stdout.splitlines()
        # Two of the producers are not idempotent, so a retry may write a duplicate.
        self.assertEqual(set(stored), {f"{partition} {user}-{library.name} {name}" for partition in range(PARTITIONS) for user in USERS
                                       for library in self.libraries for name in ROUNDS})

    def doctor(self, user, *options):
        result = run(BUILD / "tools" / "squall", "doctor", "--bootstrap-server", self.cluster.bootstrap_of(user), "--command-config",
                     self.files[user], "--duration", "0s", "--timeout", "60s", *options, check=False)
        return result.stdout + result.stderr

    def check_secrets(self, texts):
        """`texts` are searched too. Every JSON web token starts with eyJ."""
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        for node in self.cluster.nodes:
            with SecuredClient(node.broker_port, self.credentials.ca.client_context()) as client:
                self.assertTrue(client.plain(self.credentials.passwords["plain"], self.credentials.passwords["stranger"])["error_code"])
            with opener.open(f"http://127.0.0.1:{node.metrics_port}/metrics", timeout=60) as page:
                metrics = page.read().decode()
            resources = [{"resource_type": 4, "resource_name": str(node.id), "configuration_keys": None}]
            configs = str(self.cluster.admin("DescribeConfigs", 4, node=node, resources=resources, include_synonyms=True))
            self.assertIn("squall_broker_sasl_logins_total", metrics)
            self.assertIn("ssl.keystore.password", configs)
            texts |= {f"metrics of {node.id}": metrics, f"settings of {node.id}": configs}
        self.cluster.kill()
        texts |= {f"log of {node.id}": node.output() for node in self.cluster.nodes}
        key_lines = [line for identity in self.credentials.identities.values() for line in identity.key_text().splitlines()[1:-1]]
        for place, text in texts.items():
            self.assertEqual([secret for secret in [*self.credentials.passwords.values(), *key_lines, "eyJhbGci"] if secret in text], [], place)

    def test_every_client_and_login_works_through_a_failover_and_no_secret_leaks(self):
        self.create_users_and_grants()
        self.in_every_library("exchange", ROUNDS[0])
        self.in_every_library("denied", "stranger")
        self.assertIn("event=authorization-denied principal=User:stranger", "".join(node.output() for node in self.cluster.nodes))

        victim = self.cluster.active_controller()
        victim.kill()
        self.in_every_library("exchange", ROUNDS[1])
        victim.start()
        self.cluster.wait_whole(120, TOPIC, PARTITIONS)
        wait_for(lambda: self.lead_again(victim))
        self.in_every_library("exchange", ROUNDS[2])
        self.check_records()

        reports = {"doctor": self.doctor("admin", "--json"), "doctor without grants": self.doctor("token")}
        seen = json.loads(reports["doctor"])
        self.assertEqual((seen["blind_spots"], seen["cluster"]["groups"]), ([], len(USERS) * len(self.libraries)))
        self.assertIn("CLUSTER_AUTHORIZATION_FAILED", reports["doctor without grants"])
        self.check_secrets(reports)


if __name__ == "__main__":
    unittest.main()
