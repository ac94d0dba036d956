#!/usr/bin/python3
"""Checks that Apache Kafka behaves as Squall's SASL tests expect, and that each accepts the other's SCRAM credentials and clients."""

import pathlib
import subprocess
import sys
import unittest

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "security"))

from apache_kafka import PROGRAM, QUICK_START, run_tool
from sasl_cases import PASSWORD, SCRAM_USERS, SHA_256, SHA_512, SharedCases
from sasl_peers import BEARER_MODULE, PLAIN_MODULE, SCRAM_MODULE, TOKEN_LOGIN


class Kafka(SharedCases, unittest.TestCase):
    @staticmethod
    def start(node, java_options):
        node.format_squall(*SCRAM_USERS)
        node.start_kafka(options=(*QUICK_START, *java_options))

    def client_file(self, mechanism, jaas, more=""):
        path = self.directory / "client.properties"
        path.write_text(f"security.protocol=SASL_PLAINTEXT\nsasl.mechanism={mechanism}\nsasl.jaas.config={jaas};\n{more}")
        return path

    def test_squalls_client_logs_in_with_each_mechanism(self):
        token = self.directory / "token"
        token.write_text(self.key.token())
        user = f'username="alice" password="{PASSWORD}"'
        from_file = f"sasl.login.callback.handler.class={TOKEN_LOGIN}\nsasl.oauthbearer.token.endpoint.url={token.as_uri()}"
        for settings in [("PLAIN", f"{PLAIN_MODULE} {user}"), (SHA_256, f"{SCRAM_MODULE} {user}"), (SHA_512, f"{SCRAM_MODULE} {user}"),
                         ("OAUTHBEARER", BEARER_MODULE, from_file)]:
            run = subprocess.run([PROGRAM, "login", self.node.address, "--command-config", self.client_file(*settings)], capture_output=True,
                                 text=True, timeout=60, check=False)
            self.assertIn(f"logged in with {settings[0]}", run.stdout, run.stderr)

    # It replaces the server, so its name sorts last.
    def test_zz_squall_takes_over_kafkas_users_and_serves_kafkas_config_tool(self):
        def add_user(name, *login, port=self.node.port):
            run_tool("org.apache.kafka.tools.ConfigCommand", "--bootstrap-server", f"127.0.0.1:{port}", "--alter", "--entity-type", "users",
                     "--entity-name", name, "--command-config", self.client_file(*login), "--add-config", f"{SHA_256}=[password=of-{name}]")

        alice = f'username="alice" password="{PASSWORD}"'
        add_user("kafka", SHA_512, f"{SCRAM_MODULE} {alice}")
        self.node.stop()
        self.node.start_squall()
        add_user("scram", SHA_512, f"{SCRAM_MODULE} {alice}")
        add_user("plain", "PLAIN", f"{PLAIN_MODULE} {alice}")
        add_user("token", "OAUTHBEARER", f'{BEARER_MODULE} unsecuredLoginStringClaim_sub="a" unsecuredLoginStringClaim_scope="read"', port=self.short)
        for name in ("kafka", "scram", "plain", "token"):
            self.assert_accepted(lambda client, name=name: client.scram(SHA_256, name, f"of-{name}"))


if __name__ == "__main__":
    unittest.main()
