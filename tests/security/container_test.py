#!/usr/bin/python3
"""The variables and mounted files of container images, JKS stores and Java's properties format, on real processes."""

import random
import subprocess
import unittest

from certificates import Identity
from sasl_peers import BEARER_MODULE, PLAIN_MODULE, IdentityProvider, SigningKey, validator_properties
from tls_cases import is_served, keytool

# isort: split
from apache_kafka import PROGRAM
from cluster_harness import until
from harness import BrokerTest
from kafka import KafkaAdminClient
from ports import free_port

SECRET = "s3cret-of-the-store"


class ContainerTest(BrokerTest):
    def setUp(self):
        super().setUp()
        self.port = free_port()
        self.address, self.controller = f"127.0.0.1:{self.port}", f"127.0.0.1:{free_port()}"
        self.base = {"SQUALL_KAFKA_ENV": "true", "SQUALL_IMAGE_ROOT": str(self.directory), "KAFKA_SQUALL_LOG_RESERVE_BYTES": "0"}
        self.process = None

    def tearDown(self):
        self.stop()
        super().tearDown()

    def mount(self, name, content):
        path = self.directory / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(content.encode() if isinstance(content, str) else content)
        return str(path)

    def kraft(self, prefix="KAFKA_", protocol="PLAINTEXT"):
        return {prefix + name: value for name, value in {
            "PROCESS_ROLES": "broker,controller", "NODE_ID": "4", "CONTROLLER_QUORUM_VOTERS": f"4@{self.controller}",
            "LISTENERS": f"{protocol}://{self.address},CONTROLLER://{self.controller}", "INTER_BROKER_LISTENER_NAME": protocol,
            "ADVERTISED_LISTENERS": f"{protocol}://{self.address}",
            "LISTENER_SECURITY_PROTOCOL_MAP": f"{protocol}:{protocol},CONTROLLER:PLAINTEXT"}.items()}

    def expect(self, code, env, *arguments):
        done = subprocess.run([PROGRAM, *arguments], env=self.base | env, capture_output=True, text=True, timeout=60, check=False)
        self.assertEqual(done.returncode, code, done.stderr)
        self.assertNotIn(SECRET, done.stderr)
        return done.stderr

    def start(self, env):
        self.stop()
        log = self.directory / "output"
        with log.open("w") as output:
            self.process = subprocess.Popen(["timeout", "--foreground", "120", PROGRAM], env=self.base | env, stdout=output, stderr=output)
        until(lambda: "node-started" in log.read_text() or self.process.poll() is not None, 60, 0.02)
        self.assertIn("node-started", log.read_text())
        self.assertNotIn(SECRET, log.read_text())
        return log.read_text()

    def stop(self):
        if self.process:
            self.process.terminate()
            self.process.wait(60)

    def login(self, code, mechanism, user, password):
        """Uses kcat's property names."""
        config = f"security.protocol=sasl_plaintext\nsasl.mechanisms={mechanism}\nsasl.username={user}\nsasl.password={password}"
        self.expect(code, {}, "login", self.address, "--command-config", self.mount("kcat.conf", config))


class Apache(ContainerTest):
    def test_a_node_gets_the_default_id_and_skips_service_links_and_empty_variables(self):
        output = self.start(self.kraft() | {"KAFKA_PORT": "tcp://127.0.0.1:9092", "KAFKA_UI_SERVICE_HOST": "127.0.0.1", "KAFKA_LOG_DIRS": "",
                                            "KAFKA_PORT_9092_TCP_PROTO": "tcp", "KAFKA_NUM_PARTITIONS": "", "KAFKA_ZOOKEEPER_CONNECT": ""})
        self.assertNotIn("warning", output)
        self.assertIn("5L6g3nShT-eMCtK--X86sw", (self.directory / "var/lib/kafka/data/meta.properties").read_text())

    def test_logs_are_adopted_only_if_another_directory_confirms_the_node_id(self):
        env = self.kraft() | {"CLUSTER_ID": "id", "KAFKA_LOG_DIRS": f"{self.directory}/a,{self.directory}/b"}
        self.start(env)
        self.stop()
        (self.directory / "a/meta.properties").unlink()
        self.assertIn("it keeps its logs", self.start(env))
        self.stop()
        for name in "ab":
            (self.directory / name / "meta.properties").unlink()
        self.assertIn("first check that they belong to node 4", self.expect(2, env))
        self.assertEqual(list(self.directory.glob("*/meta.properties")), [])

    def test_the_default_id_never_formats_a_node_with_a_config_option(self):
        self.assertIn("not formatted", self.expect(5, self.kraft(), "--config", self.mount("empty", "")))

    def test_listeners_follow_from_the_advertised_ones(self):
        env = {"KAFKA_ADVERTISED_LISTENERS": "IN://a:1", "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": "IN:PLAINTEXT", "KAFKA_INTER_BROKER_LISTENER_NAME": "IN"}
        self.assertEqual(self.expect(0, env, "--check-config"), "")
        self.expect(2, env | {"SQUALL_KAFKA_IMAGE": "none"}, "--check-config")
        self.assertIn("must be apache", self.expect(2, env | {"SQUALL_KAFKA_IMAGE": "other"}, "--check-config"))
        self.assertEqual(self.expect(0, {"KAFKA_ADVERTISED_LISTENERS": "PLAINTEXT://a:29092,PLAINTEXT_HOST://a:9092"}, "--check-config"), "")

    def test_a_value_may_have_continuations_and_a_stray_variable_adds_no_default_user(self):
        self.start(self.kraft(protocol="SASL_PLAINTEXT") | {
            "KAFKA_SASL_ENABLED_MECHANISMS": "GSSAPI,PLAIN", "KAFKA_SASL_MECHANISM_INTER_BROKER_PROTOCOL": "PLAIN", "ALLOW_PLAINTEXT_LISTENER": "yes",
            "KAFKA_LISTENER_NAME_SASL__PLAINTEXT_PLAIN_SASL_JAAS_CONFIG": f'{PLAIN_MODULE} \\\n  user_a="b" \\ user_ann="{SECRET}";\n'})
        self.login(0, "PLAIN", "ann", SECRET)
        self.login(1, "PLAIN", "user", "bitnami")

    def test_one_message_lists_all_independent_problems(self):
        env = self.kraft(protocol="SASL_SSL") | {"KAFKA_NUM_PARTITIONS": "x", "KAFKA_CREATE_TOPIC_POLICY_CLASS_NAME": "a.B", "KAFKA_SSL_KEY_CREDENTIALS": SECRET,
                                                 "KAFKA_OPTS": "-Djava.security.manager", "KAFKA_SSL_KEYSTORE_FILENAME": "absent.jks"}
        message = self.expect(2, env)
        self.assertEqual(message, self.expect(2, env, "--check-config"))
        for text in ("6 settings", "num.partitions", "policy", "KEY_CREDENTIALS", "security manager", "GSSAPI", "secrets/absent.jks"):
            self.assertIn(text, message)

    def test_data_goes_to_the_mounted_volume_whatever_the_dialect_and_stays_there(self):
        for number, (prefix, point, directory) in enumerate((("KAFKA_", "/bitnami", "/bitnami/kafka/data"), ("KAFKA_CFG_", "/tmp", "/var/lib/kafka/data"),
                                                             ("KAFKA_CFG_", "/tmp/kraft-combined-logs", "/tmp/kraft-combined-logs"))):
            env = self.kraft(prefix) | {"SQUALL_IMAGE_ROOT": f"{self.directory}/{number}"}
            self.mount(f"{number}/proc/self/mountinfo", f"2 1 8:1 /bitnami {point} rw,relatime - ext4 /dev/sda1 rw\n")
            self.expect(0, env, "format", "-t", "id")
            self.mount(f"{number}/proc/self/mountinfo", "2 1 8:1 / /tmp/kafka-logs rw - ext4 /dev/sda1 rw\n")
            self.assertIn(f"{number}{directory}/meta.properties: already formatted", self.expect(2, env, "format", "-t", "id"))

    def test_jks_stores_are_found_by_name_and_corruption_is_reported(self):
        ca = Identity(self.directory)
        server = ca.issue("CN=middle", authority=True).issue("CN=broker")
        self.mount("etc/kafka/secrets/store", SECRET + "\n")
        self.mount("etc/kafka/secrets/key", "of-the-key\n")
        store = self.directory / "etc/kafka/secrets/node.jks"
        keytool("-importkeystore", "-srckeystore", server.pkcs12(SECRET), "-srcstorepass", SECRET, "-srcalias", "key", "-destkeystore", store,
                "-deststoretype", "JKS", "-deststorepass", SECRET, "-destkeypass", "of-the-key")
        keytool("-importcert", "-file", ca.chain_file, "-keystore", store, "-storepass", SECRET)
        env = self.kraft(protocol="SSL") | {
            "KAFKA_SSL_KEYSTORE_FILENAME": "node.jks", "KAFKA_SSL_KEYSTORE_CREDENTIALS": "store", "KAFKA_SSL_KEY_CREDENTIALS": "key",
            "KAFKA_SSL_TRUSTSTORE_FILENAME": "node.jks", "KAFKA_SSL_TRUSTSTORE_TYPE": "PKCS12", "KAFKA_SSL_CLIENT_AUTH": "required"}
        self.assertNotIn("warning", self.start(env))
        clients = (ca.issue("CN=user"), Identity(self.directory).issue("CN=user"), None)
        self.assertEqual([is_served(self.port, ca.client_context(one)) for one in clients], [True, False, False])
        with IdentityProvider([SigningKey("key")], ca.issue("CN=provider")) as provider:
            oauth = validator_properties("SASL_PLAINTEXT", provider.url + "/keys") | {
                "sasl.enabled.mechanisms": "OAUTHBEARER", "sasl.mechanism.inter.broker.protocol": "OAUTHBEARER",
                "listener.name.sasl_plaintext.oauthbearer.sasl.jaas.config": f'{BEARER_MODULE} ssl.truststore.location="{store}";'}
            self.start(self.kraft(protocol="SASL_PLAINTEXT") | {"KAFKA_" + key.replace("_", "__"): str(value) for key, value in oauth.items()})
        self.stop()
        self.assertIn("store password is wrong", self.expect(2, env | {"KAFKA_SSL_KEYSTORE_CREDENTIALS": "key"}, "--check-config"))
        self.assertIn("check ssl.key.password", self.expect(2, env | {"KAFKA_SSL_KEY_CREDENTIALS": "store"}, "--check-config"))
        content = store.read_bytes()
        for at in [*range(4, 40, 4), *random.Random(1).sample(range(len(content)), 6)]:
            for corrupt in (content[:at], content[:at] + bytes([content[at] ^ 0xFF]) + content[at + 1:]):
                store.write_bytes(corrupt)
                self.assertRegex(self.expect(2, env, "--check-config"), "node.jks' .*(corrupt|incomplete)")


class Bitnami(ContainerTest):
    def test_users_come_from_variables_and_files_and_the_id_survives_a_restart(self):
        env = self.kraft("KAFKA_CFG_", "SASL_PLAINTEXT") | {
            "KAFKA_CFG_SASL_MECHANISM_INTER_BROKER_PROTOCOL": "PLAIN", "KAFKA_CLIENT_USERS": "user;bob", "SQUALL_DATA_DIR": f"{self.directory}/var/lib/kafka/data"}
        self.assertIn("one password for each", self.expect(2, env))
        self.assertIn("default password", self.expect(0, env | {"KAFKA_CLIENT_USERS": ""}, "--check-config"))
        env["KAFKA_CLIENT_PASSWORDS_FILE"] = str(self.directory / "passwords")
        self.assertIn("KAFKA_CLIENT_PASSWORDS_FILE: cannot read", self.expect(2, env))
        self.mount("passwords", f"one,{SECRET}\n")
        self.assertIn(f"formatted {self.directory}/bitnami/kafka/data", self.start(env | {"KAFKA_KRAFT_CLUSTER_ID": "first"}))
        self.assertIn("cluster=first", self.start(env))
        for mechanism in ("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"):
            self.login(0, mechanism, "bob", SECRET)
            self.login(1, mechanism, "user", "bitnami")

    def test_mounted_certificates_require_one_from_the_client_by_default(self):
        ca = Identity(self.directory)
        server = ca.issue("CN=broker")
        for name, text in {"keystore.key": server.key_text(SECRET), "keystore.pem": server.chain_text(), "truststore.pem": ca.chain_text()}.items():
            self.mount(f"bitnami/kafka/config/certs/kafka.{name}", text)
        env = self.kraft("KAFKA_CFG_", "SSL") | {"KAFKA_TLS_TYPE": "PEM", "KAFKA_CERTIFICATE_PASSWORD": SECRET}
        for extra, anonymous in (({}, False), ({"KAFKA_TLS_SSL_CLIENT_AUTH": "none"}, True)):
            self.assertNotIn("warning", self.start(env | extra))
            self.assertEqual([is_served(self.port, ca.client_context(one)) for one in (server, None)], [True, anonymous])
        weaker = {"KAFKA_TLS_CLIENT_AUTH": "required", "KAFKA_CFG_SSL_CLIENT_AUTH": "requested"}
        self.assertIn("admit more clients", self.expect(2, env | weaker, "--check-config"))
        self.expect(0, env | {"KAFKA_SSL_ENABLED_MECHANISMS": "PLAIN"}, "--check-config")

    def test_conflicting_sources_lose_no_data_and_no_protection(self):
        env = self.kraft("KAFKA_CFG_", "SASL_PLAINTEXT") | {
            "KAFKA_CFG_SASL_MECHANISM_INTER_BROKER_PROTOCOL": "PLAIN", "KAFKA_CFG_LOG_DIRS": f"{self.directory}/old",
            "KAFKA_CFG_LISTENER_NAME_SASL_PLAINTEXT_SCRAM-SHA-256_SASL_JAAS_CONFIG": "org.apache.kafka.common.security.scram.ScramLoginModule required;"}
        self.start(env)
        self.login(1, "PLAIN", "user", "bitnami")
        self.assertIn("names existing data", self.expect(2, env | {"KAFKA_LOGS_DIRS": f"{self.directory}/new"}, "--check-config"))
        split = self.kraft(protocol="SASL_SSL") | {"KAFKA_LISTENER_NAME_SASL_SSL_SSL_TRUSTSTORE_LOCATION": "a"}
        self.assertIn("write the underscore of sasl_ssl twice", self.expect(2, split, "--check-config"))

    def test_the_file_of_the_chart_replaces_the_variables(self):
        self.mount("opt/bitnami/kafka/config/server.properties", f"node.id=0\ncontroller.quorum.bootstrap.servers={self.controller}\n"
                   f"listeners=PLAINTEXT://{self.address},CONTROLLER://{self.controller}\nsquall.log.reserve.bytes=0")
        output = self.start({"KAFKA_CFG_NODE_ID": "9", "KAFKA_CLUSTER_ID": "chart",
                             "KAFKA_INITIAL_CONTROLLERS_FILE": self.mount("initial", f"0@{self.controller}:AAAAAAAAQACAAAAAAAAAAQ\n")})
        self.assertIn("for node 0 of cluster chart, directory AAAAAAAAQACAAAAAAAAAAQ", output)
        self.assertRegex(output, "KAFKA_CFG_NODE_ID.*: ignored")


class Files(ContainerTest):
    def test_text_is_decoded_as_in_java(self):
        for written, rack in ((b"malm\xf6\\uD83D\\u\\\n  DE00\\ud800\x01", "malm\xf6\U0001f600?"), (b"malm\xc3\xb6", "malm\xc3\xb6")):
            self.mount("mnt/shared/config/server.properties", b"\\\n#comment\\\nbroker.rack : " + written)
            self.start(self.kraft())
            admin = KafkaAdminClient(bootstrap_servers=self.address)
            self.assertEqual(admin.describe_cluster()["brokers"][0]["rack"], rack)
            admin.close()

    def test_a_directory_in_utf8_is_found_under_either_reading(self):
        for number, (encoding, name) in enumerate((("utf8", "\xf6"), ("latin1", "\xc3\xb6"))):
            arguments = ("format", "-t", "id", "-c", self.mount("file", f"log.dirs={self.directory}/{number}\xf6"))
            self.assertEqual(self.expect(0, {"SQUALL_PROPERTIES_ENCODING": encoding}, *arguments), "")
            self.assertRegex(self.expect(2, {}, *arguments), f"Latin-1.*\n.*{number}{name}/meta.properties: already formatted")

    def test_a_file_in_the_style_of_strimzi_starts(self):
        store = Identity(self.directory).issue("CN=kafka").pkcs12(SECRET)
        replication = f"REPLICATION-9091://127.0.0.1:{free_port()}"
        lines = [f"listener.name.{listener}.ssl.{setting}" for listener in ("controlplane-9090", "replication-9091") for kind in ("key", "trust")
                 for setting in (f"{kind}store.location={store}", f"{kind}store.password=${{env:PASSWORD}}", "client.auth=required")]
        self.mount("mnt/shared/config/server.properties", "\n".join(dict.fromkeys(lines)) + f"""
            config.providers=env
            config.providers.env.class=io.strimzi.kafka.EnvVarConfigProvider
            listeners=CONTROLPLANE-9090://{self.controller},{replication},PLAIN-9092://{self.address}
            listener.security.protocol.map=CONTROLPLANE-9090:SSL,REPLICATION-9091:SSL,PLAIN-9092:PLAINTEXT
            controller.listener.names=CONTROLPLANE-9090
            controller.quorum.voters=1@{self.controller}
            inter.broker.listener.name=REPLICATION-9091
            sasl.enabled.mechanisms=
            ssl.endpoint.identification.algorithm=HTTPS""")
        self.assertNotIn("warning", self.start({"PASSWORD": SECRET}))

    def test_format_takes_the_forms_of_kafka_storage(self):
        config = self.mount("file", "listeners=PLAINTEXT://:1,CONTROLLER://a:2\ncontroller.quorum.bootstrap.servers=a:2")
        for number, options in enumerate((
                ["-t=-id", "-s", "-r=3.9.1", "-S=SCRAM-SHA-256=[name=a,password=b]"], ["--cluster", "-id", "-gN", "-f", "share.version=0"],
                ["@" + self.mount("options", "-t=-id\n-I\n1@a:2:AAAAAAAAQACAAAAAAAAAAQ\n")], ["-t-id", "--override", "controller.quorum.voters=1@a:2", "-N"])):
            self.expect(0, {"SQUALL_DATA_DIR": f"{self.directory}/{number}"}, "format", f"-c={config}", *options)
            self.assertIn("cluster.id=-id\n", (self.directory / f"{number}/meta.properties").read_text())


if __name__ == "__main__":
    unittest.main()
