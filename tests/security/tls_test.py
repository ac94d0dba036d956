#!/usr/bin/python3
"""TLS on real squall-broker processes: stores, rejections, reloads, real clients, and a cluster without a plaintext listener."""

import pathlib
import random
import re
import shlex
import socket
import ssl
import subprocess
import tempfile
import unittest
import urllib.request

import tls_cases
from apache_kafka import PROGRAM
from certificates import Identity
from cluster_harness import Cluster, until
from harness import BUILD, BrokerTest, consume, kcat, needs_download, produce, skip_requested
from kafka import KafkaConsumer, KafkaProducer, TopicPartition
from ports import free_port
from tls_cases import PASSWORD, TlsClient, is_served, keytool, served_certificate
from zookeeper_servers import OurServer

JAVA_CLIENTS = BUILD / "java" / "4.1.0"


def records(count, size):
    rng = random.Random(1)
    return [rng.randbytes(rng.randrange(1, size // 2)).hex().encode() for _ in range(count)]


def kcat_options(identity):
    return [word for key, value in identity.librdkafka().items() for word in ("-X", f"{key}={value}")]


class LikeKafka(tls_cases.SharedCases, unittest.TestCase):
    @staticmethod
    def start(node):
        node.format_squall()
        node.start_squall()


class SingleNode(BrokerTest):
    def setUp(self):
        super().setUp()
        self.ca = Identity(self.directory)
        self.server = self.ca.issue("CN=broker")
        self.user = self.ca.issue("CN=user")
        self.context = self.ca.client_context(self.user)
        self.metrics_port = free_port()

    def secured(self, settings=None):
        broker = self.make(squall_metrics_port=self.metrics_port, squall_metrics_host="127.0.0.1")
        broker.properties |= {"listeners": f"SSL://{broker.address}", "security.inter.broker.protocol": "SSL", "ssl.client.auth": "required",
                              **self.server.properties(), **(settings or {})}
        return broker

    def metric(self, name, **labels):
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with opener.open(f"http://127.0.0.1:{self.metrics_port}/metrics", timeout=60) as response:
            lines = [line for line in response.read().decode().splitlines() if line.startswith(f"squall_tls_{name}{{")]
        (line,) = [line for line in lines if all(f'{key}="{value}"' in line for key, value in labels.items())]
        return int(line.split()[-1])

    def assert_logs(self, broker, pattern):
        self.assertTrue(until(lambda: re.search(pattern, broker.output()), 60, 0.02), f"{pattern}\n{broker.output()}")

    def check_config(self, settings):
        """Returns the error, or an empty string."""
        run = subprocess.run([PROGRAM, "--config", self.secured(settings).write_properties(), "--check-config"], capture_output=True, text=True,
                             timeout=60, check=False)
        self.assertEqual(run.returncode, 2 if run.stderr else 0, run.stderr)
        self.assertNotIn(PASSWORD, run.stderr)
        return run.stderr

    def test_a_client_gets_the_first_key_of_the_store_that_it_can_verify(self):
        pairs = {"ec": self.ca.issue("CN=ec"), "rsa": self.ca.issue("CN=rsa", use_rsa=True)}
        for kind, order in (("JKS", ["ec", "rsa"]), ("PKCS12", ["rsa", "ec"])):
            store = self.directory / f"two.{kind}"
            for name in order:
                keytool("-importkeystore", "-srckeystore", pairs[name].pkcs12(PASSWORD), "-srcstorepass", PASSWORD, "-srcalias", "key",
                        "-destkeystore", store, "-deststoretype", kind, "-deststorepass", PASSWORD, "-destalias", order.index(name))
            broker = self.secured({"ssl.keystore.type": kind, "ssl.keystore.location": store, "ssl.keystore.password": PASSWORD,
                                   "ssl.client.auth": "none"}).start()
            for options, expected in (("-tls1_2 -cipher aRSA", "rsa"), ("-tls1_2 -cipher aECDSA", "ec"),
                                      ("-tls1_3 -sigalgs rsa_pss_rsae_sha256", "rsa"), ("-tls1_3 -sigalgs ECDSA+SHA256", "ec"),
                                      *([("-tls1_2", "rsa"), ("-tls1_3", "rsa")] if kind == "PKCS12" else [])):  # JKS has no fixed order
                run = subprocess.run(["openssl", "s_client", "-connect", broker.address, *options.split()], input="", capture_output=True,
                                     text=True, timeout=60, check=False)
                self.assertRegex(run.stdout, f"subject=CN ?= ?{expected}\n", (kind, options))
            broker.stop()

    def test_librdkafka_and_python_produce_and_fetch(self):
        values = records(60, 200_000) + records(500, 100)
        for settings in ({"squall.ssl.kernel.enable": "false"}, {"squall.ssl.kernel.enable": "true", "squall.io.offload": "always"}):
            broker = self.secured(settings).start()
            topic = f"kernel-{settings['squall.ssl.kernel.enable']}"
            produce(broker, topic, values, *kcat_options(self.user))
            self.assertTrue(consume(broker, topic, *kcat_options(self.user)) == values)
            options = {"bootstrap_servers": broker.address, "security_protocol": "SSL", "ssl_context": self.context, "api_version": (2, 5)}
            producer = KafkaProducer(**options)
            offset = producer.send(topic, values[0]).get(60).offset
            producer.close()
            consumer = KafkaConsumer(**options, consumer_timeout_ms=60_000)
            consumer.assign([TopicPartition(topic, 0)])
            consumer.seek(TopicPartition(topic, 0), offset - 1)
            self.assertEqual([next(consumer).value, next(consumer).value], [values[-1], values[0]])
            consumer.close()
            # The kernel's module is loaded at the first attempt to use it.
            has_kernel_tls = "tls" in pathlib.Path("/proc/sys/net/ipv4/tcp_available_ulp").read_text().split()
            self.assertEqual(self.metric("kernel_connections_total") > 0, has_kernel_tls and topic == "kernel-true")
            self.assertEqual(broker.stop(), 0)

    def test_rejections_are_logged_and_counted(self):
        broker = self.secured({"squall.ssl.handshake.timeout.ms": 3000, "ssl.principal.mapping.rules": "RULE:CN=(user)/$1/"}).start()
        silent = self.enterContext(socket.create_connection(("127.0.0.1", broker.port), timeout=60))
        for identity, reason, detail in [
                (None, "no-certificate", "ssl.client.auth is required"),
                (self.ca.issue("CN=late", days=(-2, -1)), "expired", r"'CN=late' expired at 2\d{3}-"),
                (Identity(self.directory, "CN=other-ca").issue("CN=user"), "untrusted", "'CN=user' from the issuer 'CN=other-ca' is not trusted"),
                (self.ca.issue("CN=line\nbreak"), "no-mapping-rule", "no rule in ssl.principal.mapping.rules matches 'CN=line.*break'")]:
            self.assertFalse(is_served(broker.port, self.ca.client_context(identity)))
            self.assert_logs(broker, f"level=warn event=tls-handshake-failed listener=SSL peer=127.0.0.1 reason={reason} detail=.*{detail}")
            self.assertEqual(self.metric("handshake_failures_total", side="server", reason=reason), 1)
        self.assertNotEqual(kcat(broker, "-L", "-m", "1", check=False).returncode, 0)
        self.assert_logs(broker, "reason=not-tls .*security.protocol")
        self.assertEqual(silent.recv(1), b"")
        self.assert_logs(broker, "reason=timed-out")
        self.assertTrue(is_served(broker.port, self.context))
        self.assertEqual(self.metric("certificate_expiry_time_seconds"), self.server.expires.timestamp())

    def test_an_open_handshake_does_not_delay_requests_or_the_shutdown(self):
        broker = self.secured({"squall.ssl.handshake.timeout.ms": 600_000, "squall.shutdown.grace.ms": 600_000}).start()
        self.enterContext(socket.create_connection(("127.0.0.1", broker.port))).sendall(b"\x16\x03\x01\x02\x00")
        self.assertTrue(is_served(broker.port, self.context))
        self.assertEqual(broker.stop(), 0)

    def test_an_address_over_its_connection_rate_gets_no_handshake(self):
        broker = self.secured({"quota.window.num": 2}).start()
        entry = {"entity": [{"entity_type": "ip", "entity_name": None}], "ops": [{"key": "connection_creation_rate", "value": 1.0, "remove": False}]}
        with TlsClient(broker.port, self.context) as client:
            self.assertEqual(client.call("AlterClientQuotas", 1, entries=[entry])["entries"][0]["error_code"], 0)

        def handshake_fails():
            try:
                self.context.wrap_socket(socket.create_connection(("127.0.0.1", broker.port), timeout=60), server_hostname="localhost").close()
            except (ssl.SSLError, ConnectionError):
                return True
            return False

        self.assertTrue(until(handshake_fails, 60, 0.01))

    def test_changed_files_are_reloaded_and_bad_ones_are_not(self):
        renewed, other_ca = self.ca.issue("CN=broker", days=(-1, 90)), Identity(self.directory, "CN=other-ca")
        trust_store = self.directory / "trust.pem"
        trust_store.write_text(self.ca.chain_text())
        broker = self.secured({"squall.ssl.reload.interval.ms": 1, "ssl.truststore.location": trust_store}).start()
        open_before = self.enterContext(TlsClient(broker.port, self.context))
        self.server.key_store.write_text(renewed.key_store.read_text()[:-100])
        self.assert_logs(broker, "event=tls-reload-failed listener=SSL reason=.*is the text complete")
        self.assertEqual((served_certificate(broker.port, self.context), self.metric("reload_failing")), (self.server.der(), 1))
        self.server.key_store.write_text(renewed.key_store.read_text())
        self.assertTrue(until(lambda: served_certificate(broker.port, self.context) == renewed.der(), 60, 0.05))
        self.assertEqual((self.metric("certificate_expiry_time_seconds"), self.metric("reload_failing")), (renewed.expires.timestamp(), 0))
        newcomer = self.ca.client_context(other_ca.issue("CN=newcomer"))
        self.assertFalse(is_served(broker.port, newcomer))
        trust_store.write_text(self.ca.chain_text() + other_ca.chain_text())
        self.assertTrue(until(lambda: is_served(broker.port, newcomer), 60, 0.05))
        self.assertTrue(open_before.serves())

    def test_a_dynamic_key_store_is_served_from_the_first_connection_after_a_restart(self):
        broker = self.secured().start()
        renewed = self.ca.issue("CN=broker")
        with TlsClient(broker.port, self.context) as client:
            self.assertEqual(client.alter({"listener.name.ssl.ssl.keystore.type": "PKCS12", "listener.name.ssl.ssl.keystore.password": PASSWORD,
                                           "listener.name.ssl.ssl.keystore.location": renewed.pkcs12(PASSWORD)})[0], 0)
        self.assertEqual(broker.stop(), 0)
        self.assertNotIn(PASSWORD, broker.output())
        self.assertEqual(served_certificate(broker.start().port, self.context), renewed.der())
        with TlsClient(broker.port, self.context) as client:
            self.assertNotIn(PASSWORD, str(client.describe()))

    def test_zookeeper_mode_serves_tls_but_stores_no_password(self):
        ensemble = OurServer(self.directory / "zookeeper")
        self.addCleanup(ensemble.kill)
        ensemble.start()
        broker = self.secured({"zookeeper.connect": f"127.0.0.1:{ensemble.port}"})
        del broker.properties["process.roles"]
        self.assert_logs(broker.start(), "node-started")
        produce(broker, "orders", [b"one"], *kcat_options(self.user))
        self.assertEqual(consume(broker, "orders", *kcat_options(self.user)), [b"one"])
        renewed = self.ca.issue("CN=broker")
        with TlsClient(broker.port, self.context) as client:
            self.assertIn("unencrypted in ZooKeeper", client.alter({"listener.name.ssl.ssl.key.password": PASSWORD})[1])
            self.assertEqual(client.alter({"listener.name.ssl.ssl.keystore.location": renewed.key_store})[0], 0)
        self.assertTrue(until(lambda: served_certificate(broker.port, self.context) == renewed.der(), 60, 0.05))

    def test_invalid_stores_and_settings_are_explained(self):
        location = "ssl.keystore.location"
        pkcs12 = {"ssl.keystore.type": "PKCS12", location: self.server.pkcs12(PASSWORD)}
        mixed, encrypted = self.directory / "mixed.pem", self.directory / "encrypted.pem"
        mixed.write_text(self.user.key_text() + self.server.chain_text())
        encrypted.write_text(self.server.key_text(PASSWORD) + self.server.chain_text())
        self.assertEqual(self.check_config({location: encrypted, "ssl.key.password": PASSWORD}), "")
        self.assertEqual(self.check_config({location: self.ca.issue("CN=broker", use_rsa=True).key_store}), "")
        for settings, error in [
                ({location: ""}, "a TLS listener needs a private key"),
                ({location: self.directory / "missing"}, "missing' cannot be read"),
                ({location: self.ca.chain_file}, "has no private key"),
                ({location: mixed}, "has no certificate for its private key"),
                ({location: encrypted, "ssl.key.password": PASSWORD + "?"}, "check ssl.key.password"),
                ({location: self.directory / "server.properties"}, "is neither PEM nor PKCS#12"),
                ({location: self.ca.issue("CN=broker", days=(-2, -1)).key_store}, "'CN=broker' expired at"),
                ({location: Identity(self.directory, "CN=other-ca").issue("CN=broker").key_store}, "could not connect to each other"),
                ({**pkcs12, "ssl.keystore.password": PASSWORD + "?"}, "the store password is wrong"),
                (pkcs12, "needs a store password; set ssl.keystore.password"),
                ({"ssl.truststore.location": self.server.key_file}, "has no trusted certificate"),
                ({"ssl.cipher.suites": "ECDHE-RSA-AES128-GCM-SHA256"}, "use Java's names"),
                ({"ssl.cipher.suites": tls_cases.SUITE_1_2, "ssl.enabled.protocols": "TLSv1.3"}, "has no suite for a version"),
                ({"ssl.enabled.protocols": "TLSv1.1"}, "before TLSv1.2 are not supported"),
                ({"ssl.principal.mapping.rules": "RULE:a"}, "ssl.principal.mapping.rules: rule 1")]:
            self.assertIn(error, self.check_config(settings))

    def test_the_printed_command_converts_a_jceks_store(self):
        store = self.directory / "it's a $(store).jks"
        keytool("-importkeystore", "-srckeystore", self.server.pkcs12(PASSWORD), "-srcstorepass", PASSWORD, "-destkeystore", store,
                "-deststoretype", "JCEKS", "-deststorepass", PASSWORD)
        settings = {"ssl.keystore.type": "JKS", "ssl.keystore.location": store, "ssl.keystore.password": PASSWORD}
        command = re.search(r"keytool .*", self.check_config(settings))[0]
        # Java 8 wrote PKCS#12 files with RC2 and 3DES.
        extra = shlex.join(["-srcstorepass", PASSWORD, "-deststorepass", PASSWORD, "-J-XX:TieredStopAtLevel=1", "-J-Dkeystore.pkcs12.legacy"])
        subprocess.run(["bash", "-c", f"{command} {extra}"], check=True, capture_output=True, timeout=120)
        self.assertEqual(self.check_config({**settings, "ssl.keystore.location": f"{store}.p12"}), "")


class ThreeNodes(unittest.TestCase):
    """Two nodes with both roles and one that is only a broker. Every listener requires a certificate."""

    @classmethod
    def setUpClass(cls):
        cls.directory = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.ca = Identity(cls.directory)
        cls.user = cls.ca.issue("CN=user")
        cls.cluster = Cluster(cls.directory, combined=3, broker_session_timeout_ms=9000, controller_quorum_fetch_timeout_ms=4000,
                              replica_lag_time_max_ms=30000, request_timeout_ms=30000, replica_socket_timeout_ms=30000, min_insync_replicas=3,
                              offsets_topic_num_partitions=1, transaction_state_log_num_partitions=1, group_initial_rebalance_delay_ms=0)
        cls.addClassCleanup(cls.cluster.kill)
        cls.cluster.node(3).roles = ["broker"]
        for node in cls.cluster.nodes:
            node.properties = {"listeners": cls.cluster.properties_of(node)["listeners"].replace("PLAINTEXT", "SSL"),
                               "listener.security.protocol.map": "SSL:SSL,CONTROLLER:SSL", "security.inter.broker.protocol": "SSL",
                               "ssl.client.auth": "required", **cls.ca.issue(f"CN=node-{node.id}").properties()}
        cls.cluster.format()
        cls.cluster.launch()
        cls.address = cls.cluster.bootstrap
        assert until(lambda: all("node-started" in node.output() for node in cls.cluster.nodes), 120, 0.05), cls.cluster.last_words()

    def output(self):
        return self.cluster.last_words()

    def test_records_reach_all_replicas(self):
        values = records(40, 200_000)
        produce(self, "replicated", values, *kcat_options(self.user))
        self.assertTrue(consume(self, "replicated", *kcat_options(self.user)) == values)
        for node in self.cluster.nodes:
            self.assertIn(values[-1], b"".join(path.read_bytes() for path in node.data.glob("replicated-0/*.log")))

    def test_nodes_register_their_security_protocol(self):
        log = b"".join(path.read_bytes() for path in self.cluster.node(1).data.glob("__cluster_metadata-0/*.log"))
        for node in self.cluster.nodes:
            self.assertIn(b"127.0.0.1" + node.broker_port.to_bytes(2, "big") + b"\0\1", log)

    def test_java_clients_use_groups_and_transactions(self):
        if skip_requested("java"):
            self.skipTest("tools/test --skip java")
        needs_download("java", JAVA_CLIENTS.is_dir())
        settings = {"security.protocol": "SSL", **self.user.properties()}
        command = ["java", "-Xmx256m", "-XX:TieredStopAtLevel=1", "-cp", f"{JAVA_CLIENTS}/*", *(f"-Dclient.{key}={value}" for key, value in settings.items()),
                   pathlib.Path(__file__).resolve().parents[1] / "clients" / "JavaClient.java", self.address, "consumer"]
        run = subprocess.run(command, capture_output=True, text=True, timeout=240, check=False)
        self.assertEqual(run.stdout.strip(), "passed", run.stderr[-3000:] + self.output())

    def test_a_node_rejects_controllers_whose_certificates_name_another_host(self):
        cluster = Cluster(self.directory / "misnamed", controllers=1, brokers=1)
        self.addCleanup(cluster.kill)
        broker = cluster.node(1)
        for node in cluster.nodes:
            node.properties = {"listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:SSL",
                               **self.ca.issue("CN=node", hosts=["elsewhere"]).properties()}
        cluster.format()
        cluster.launch()
        self.assertTrue(until(lambda: "is not for the host '127.0.0.1'" in broker.output(), 60, 0.05), cluster.last_words())
        self.assertNotIn("node-started", broker.output())
        broker.kill()
        broker.properties["ssl.endpoint.identification.algorithm"] = ""
        broker.start()
        self.assertTrue(until(lambda: "node-started" in broker.output(), 60, 0.05), cluster.last_words())


if __name__ == "__main__":
    unittest.main()
