#!/usr/bin/python3
"""SASL on real squall-broker processes: Kafka's rules, real clients, key rotation, start-up errors, and Squall's own tools."""

import json
import os
import pathlib
import subprocess
import tempfile
import unittest
import urllib.request

import sasl_cases
from certificates import Identity
from sasl_cases import FAILED, PASSWORD, SCRAM_USERS, SHA_256, SHA_512
from sasl_peers import (
    BEARER_MODULE,
    MESSAGES,
    PLAIN_MODULE,
    SCRAM_MODULE,
    TOKEN_LOGIN,
    IdentityProvider,
    SaslClient,
    SigningKey,
    key_set,
    validator_properties,
)

# isort: split
from apache_kafka import CLUSTER_ID, PROGRAM, TOP, Node
from cluster_harness import until
from confluent_kafka import Producer
from harness import BUILD, BrokerTest, consume, needs_download, produce, skip_requested
from kafka import KafkaConsumer
from ports import free_base_port, free_port
from zookeeper_servers import OurServer

KAFKAJS = BUILD / "kafkajs" / "node_modules"


def run(*command, **options):
    return subprocess.run(list(map(str, command)), capture_output=True, text=True, timeout=240, check=False, **options)


def write_properties(path, properties):
    path.write_text("".join(f"{key}={value}\n" for key, value in properties.items()))
    return path


def user_login(mechanism, user, password, protocol="SASL_PLAINTEXT"):
    module = PLAIN_MODULE if mechanism == "PLAIN" else SCRAM_MODULE
    return {"security.protocol": protocol, "sasl.mechanism": mechanism, "sasl.jaas.config": f'{module} username="{user}" password="{password}";'}


def kcat_login(mechanism, password, user="alice", protocol="SASL_PLAINTEXT"):
    settings = {"security.protocol": protocol, "sasl.mechanism": mechanism, "sasl.username": user, "sasl.password": password}
    return [word for key, value in settings.items() for word in ("-X", f"{key}={value}")]


class LikeKafka(sasl_cases.SharedCases, unittest.TestCase):
    @classmethod
    def start(cls, node, _java_options):
        cls.metrics_port = free_port()
        node.properties |= {"squall.metrics.port": cls.metrics_port, "squall.metrics.host": "127.0.0.1"}
        node.format_squall(*SCRAM_USERS)
        node.start_squall()

    def metrics(self):
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://127.0.0.1:{self.metrics_port}/metrics", timeout=60) as page:
            return page.read().decode()

    def logins(self, listener, mechanism, result):
        name = f'squall_broker_sasl_logins_total{{listener="{listener}",mechanism="{mechanism}",result="{result}"}} '
        return int(self.metrics().partition(name)[2].split()[0])

    def test_librdkafka_with_each_mechanism(self):
        for mechanism in ("PLAIN", SHA_256, SHA_512):
            produce(self.node, "kcat", [mechanism.encode()], *kcat_login(mechanism, PASSWORD))
        self.assertEqual(consume(self.node, "kcat", *kcat_login(SHA_256, PASSWORD)), [b"PLAIN", SHA_256.encode(), SHA_512.encode()])
        errors = []
        producer = Producer({"bootstrap.servers": self.node.address, "security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "OAUTHBEARER",
                             "oauth_cb": lambda _: (self.key.token(), 2.0**32)})
        producer.produce("kcat", b"token", on_delivery=lambda error, _: errors.append(error))
        producer.flush(60)
        self.assertEqual(errors, [None])

    def test_kafka_python_logs_in_with_bare_tokens(self):
        consumer = KafkaConsumer(bootstrap_servers=self.node.address, api_version=(2, 5), security_protocol="SASL_PLAINTEXT", sasl_mechanism=SHA_512,
                                 sasl_plain_username="alice", sasl_plain_password=PASSWORD)
        self.addCleanup(consumer.close)
        before = self.logins("CLIENT", SHA_512, "authenticated")
        consumer.topics()
        self.assertGreater(self.logins("CLIENT", SHA_512, "authenticated"), before)

    if not skip_requested("kafkajs"):
        def test_kafkajs_with_each_mechanism(self):
            needs_download("kafkajs", (KAFKAJS / "kafkajs").exists())
            result = run("node", pathlib.Path(__file__).with_name("sasl_client.js"), self.node.address, PASSWORD, self.key.token(),
                         env={**os.environ, "NODE_PATH": str(KAFKAJS)})
            self.assertEqual(result.stdout.strip(), "passed", result.stderr)

    def test_failures_are_logged_and_counted_and_secrets_appear_nowhere(self):
        before = self.logins("CLIENT", "PLAIN", "failed")
        token = self.key.token(aud="billing")
        self.client().plain(PASSWORD, "mistyped-secret")
        self.client().bearer(token)
        self.assertEqual(self.logins("CLIENT", "PLAIN", "failed"), before + 1)
        self.assertTrue(until(lambda: "the token is for another audience" in self.node.output(), 60, 0.02))
        resources = [{"resource_type": 4, "resource_name": "1", "configuration_keys": None}]
        configs = str(self.admin().call("DescribeConfigs", 4, resources=resources, include_synonyms=True))
        self.assertIn("sasl.jaas.config", configs)
        for secret in (PASSWORD, "mistyped-secret", token.split(".")[1]):
            self.assertNotIn(secret, self.node.output() + self.metrics() + configs)

    def test_no_api_reveals_the_cluster_during_a_login(self):
        served = {api["api_key"]: api["max_version"] for api in self.client().call("ApiVersions", 0)["api_keys"]}
        self.assertGreater(len(served), 50)
        for name, message in MESSAGES.items():
            if not name.endswith("Request") or message.key not in served or name == "SaslAuthenticateRequest":
                continue
            with self.subTest(name), SaslClient(self.node.port) as client:
                client.call("SaslHandshake", 1, mechanism="PLAIN")
                response = client.call(name.removesuffix("Request"), served[message.key])
                self.assertTrue(response is None or client.is_closed())
                self.assertNotRegex(str(response), f"{CLUSTER_ID}|127.0.0.1|{self.directory}|alice")

    def test_the_login_command_says_why_it_failed(self):
        alice = user_login(SHA_256, "alice", PASSWORD)
        bearer = {**alice, "sasl.mechanism": "OAUTHBEARER",
                  "sasl.jaas.config": f'{BEARER_MODULE} unsecuredLoginStringClaim_sub="x" unsecuredLoginListClaim_scope="|read|write";'}
        for port, properties, code, text in [
                (self.node.port, alice, 0, f"logged in with {SHA_256}"), (self.short, bearer, 0, "logged in with OAUTHBEARER"),
                (self.node.port, bearer, 1, "invalid_token"), (self.node.port, user_login("PLAIN", "alice", "x"), 1, "Invalid username or password"),
                (self.short, {**alice, "sasl.mechanism": SHA_512}, 1, "the listener offers only PLAIN"),
                (self.node.port, {}, 1, "check that security.protocol matches the listener"),
                (self.node.port, {"security.protocl": "SASL_PLAINTEXT"}, 1, "did you mean 'security.protocol'?"),
                (self.node.controller_port, {}, 0, "without TLS; the listener accepts requests"),
                (self.node.controller_port, {"sasl.jaas.config": "password=\\u201cx\\u201d"}, 0, "curly quotes"),
                (self.node.controller_port, alice, 1, "does not expect SASL"),
                (self.node.port, {**alice, "sasl.mechanism": "GSSAPI"}, 2, "sasl.mechanism: 'GSSAPI' is not supported"),
                (self.node.port, {**alice, "sasl.jaas.config": f'{SCRAM_MODULE} password="{PASSWORD}'}, 2, "expected a closing quote")]:
            result = run(PROGRAM, "login", f"127.0.0.1:{port}", "--command-config", write_properties(self.directory / "client", properties))
            self.assertEqual((result.returncode, text in result.stdout + result.stderr), (code, True), result)
            self.assertNotIn(PASSWORD, result.stderr)


class SingleNode(BrokerTest):
    def secured(self, mechanism, settings):
        broker = self.make()
        broker.properties |= {"listeners": f"SASL_PLAINTEXT://{broker.address}", "security.inter.broker.protocol": "SASL_PLAINTEXT",
                              "sasl.enabled.mechanisms": mechanism, "sasl.mechanism.inter.broker.protocol": mechanism,
                              "connection.failed.authentication.delay.ms": 0, **settings}
        broker.properties = {key: value for key, value in broker.properties.items() if value is not None}
        return broker

    def accepts(self, broker, token):
        with SaslClient(broker.port) as client:
            code = client.bearer(token)["error_code"]
        self.assertIn(code, (0, FAILED))
        return code == 0

    def test_settings_that_cannot_work_are_rejected_with_a_remedy(self):
        jaas, prefix = "listener.name.sasl_plaintext.plain.sasl.jaas.config", "listener.name.sasl_plaintext.oauthbearer."
        plain, bearer = {jaas: f"{PLAIN_MODULE};"}, validator_properties("SASL_PLAINTEXT", "file:/keys")
        for mechanism, settings, text in [
                (None, {}, "'GSSAPI', the default, is not supported; use PLAIN"),
                ("PLAIN", {**plain, "sasl.enabled.mechanisms": "PLAIN,DIGEST-MD5"}, "'DIGEST-MD5' is not supported"),
                ("PLAIN", {**plain, "sasl.mechanism.inter.broker.protocol": SHA_256}, f"does not offer {SHA_256}"),
                ("PLAIN", {"sasl.jaas.config": f"{PLAIN_MODULE};"}, f"{jaas}: is not set"),
                ("PLAIN", {jaas: f"{PLAIN_MODULE} user_a={PASSWORD}!;"}, "put values in double quotes"),
                ("PLAIN", {jaas: "com.example.LdapModule required;"}, "cannot run Java plug-ins"),
                ("PLAIN", {**plain, "sasl.server.callback.handler.class": "com.example.Ldap"}, "'com.example.Ldap' is a Java plug-in"),
                ("PLAIN", {"java.security.auth.login.config": self.directory / "absent"}, "cannot read"),
                (SHA_256, {"process.roles": None, "zookeeper.connect": "127.0.0.1:1"}, "SCRAM credentials in ZooKeeper are not supported"),
                ("OAUTHBEARER", {**bearer, prefix + "sasl.login.callback.handler.class": "io.example.Login"}, "is a Java plug-in"),
                ("OAUTHBEARER", {**bearer, "sasl.oauthbearer.jwks.endpoint.url": None}, "jwks.endpoint.url: is not set"),
                ("OAUTHBEARER", {**bearer, "sasl.oauthbearer.jwks.endpoint.url": "ftp://x"}, "must start with https://"),
                ("OAUTHBEARER", {**bearer, "sasl.oauthbearer.expected.audience": None}, "allow.unverified.audience=true"),
                ("OAUTHBEARER", {**bearer, "sasl.oauthbearer.expected.issuer": None}, "allow.unverified.issuer=true")]:
            result = run(PROGRAM, "--config", self.secured(mechanism, settings).write_properties(), "--check-config")
            self.assertEqual((result.returncode, text in result.stderr), (2, True), (text, result.stderr))
            self.assertNotIn(PASSWORD, result.stderr)
        result = run(PROGRAM, "--config", self.secured("OAUTHBEARER", {prefix + "sasl.jaas.config": f"{BEARER_MODULE};"}).write_properties(), "--check-config")
        self.assertEqual((result.returncode, "anyone can log in as any user" in result.stderr), (0, True), result.stderr)

    def test_an_invalid_scram_user_formats_nothing(self):
        broker = self.make()
        for user in [f"PLAIN=[name=a,password={PASSWORD}]", f"{SHA_256}=[password={PASSWORD}]", f"{SHA_256}=[name=a,password=x,{PASSWORD}]",
                     f"{SHA_256}=[name=a,password={PASSWORD},iterations=1]", f"{SHA_256}=[name=a,saltedpassword=AAAA]"]:
            result = run(PROGRAM, "format", "--config", broker.write_properties(), "--cluster-id", CLUSTER_ID, "--add-scram", user)
            self.assertEqual((result.returncode, "--add-scram number 1: " in result.stderr), (2, True), result.stderr)
            self.assertNotIn(PASSWORD, result.stderr)
        self.assertFalse(broker.log_dir.exists())

    def test_kafka_opts_names_the_jaas_file_and_a_silent_client_is_dropped(self):
        jaas = self.directory / "jaas.conf"
        jaas.write_text(sasl_cases.JAAS_FILE)
        broker = self.secured("PLAIN", {"squall.sasl.authentication.timeout.ms": 1000})
        broker.start(env={**os.environ, "KAFKA_OPTS": f"-Xmx1g -Djava.security.auth.login.config={jaas} -Dx=y"})
        logged_in, silent = self.enterContext(SaslClient(broker.port)), self.enterContext(SaslClient(broker.port))
        self.assertEqual(logged_in.plain("hidden", PASSWORD)["error_code"], 0)
        silent.call("SaslHandshake", 1, mechanism="PLAIN")
        self.assertTrue(silent.is_closed())
        self.assertTrue(logged_in.is_served())

    def test_keys_from_https_rotate_and_outlast_an_outage(self):
        ca, old, new = Identity(self.directory), SigningKey("old"), SigningKey("new")
        provider = self.enterContext(IdentityProvider([old], ca.issue("CN=provider")))
        settings = {**validator_properties("SASL_PLAINTEXT", provider.url + "/keys"), "sasl.oauthbearer.sub.claim.name": "email",
                    "sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms": 0}
        untrusting = self.secured("OAUTHBEARER", settings)
        untrusting.launch()
        self.assertEqual(untrusting.wait(), 2)
        self.assertIn("sasl.oauthbearer.jwks.endpoint.url: SSL peer certificate", untrusting.output())
        store = self.directory / "trust.p12"
        run("openssl", "pkcs12", "-export", "-nokeys", "-in", ca.chain_file, "-out", store, "-passout", "pass:trust").check_returncode()
        settings["listener.name.sasl_plaintext.oauthbearer.sasl.jaas.config"] = (
            f'{BEARER_MODULE} ssl.truststore.location="{store}" ssl.truststore.password="trust";')
        broker = self.secured("OAUTHBEARER", settings).start()
        self.assertEqual([self.accepts(broker, old.token(email="a@b")), self.accepts(broker, old.token())], [True, False])
        provider.keys = [new]
        self.assertEqual([self.accepts(broker, key.token(email="a@b")) for key in (new, old)], [True, False])
        self.assertEqual(broker.stop(), 0)

        broker = self.secured("OAUTHBEARER", {**settings, "sasl.oauthbearer.jwks.endpoint.refresh.ms": 0}).start()
        provider.is_down = True
        self.assertTrue(self.accepts(broker, new.token(email="a@b")))
        self.assertTrue(until(lambda: "HTTP status 503" in broker.output(), 60, 0.02), broker.output())
        provider.is_down, provider.keys = False, [old]
        self.assertTrue(until(lambda: not self.accepts(broker, new.token(email="a@b")), 60, 0.02))

    def test_inline_certificates_and_redirects_work_but_not_from_https_to_http(self):
        ca, key = Identity(self.directory), SigningKey("key")
        secure, plain = (self.enterContext(IdentityProvider([key], identity)) for identity in (ca.issue("CN=provider"), None))
        pem = " ".join((Identity(self.directory, "CN=other").trust_store.read_text() + ca.trust_store.read_text()).split())

        def redirected_to(target):
            return self.secured("OAUTHBEARER", {
                **validator_properties("SASL_PLAINTEXT", f"{secure.url}/moved?{target}"), "sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms": 0,
                "listener.name.sasl_plaintext.oauthbearer.sasl.jaas.config":
                    f'{BEARER_MODULE} ssl.truststore.type="PEM" ssl.truststore.certificates="{pem}";'})

        downgraded = redirected_to(plain.url + "/keys")
        downgraded.launch()
        self.assertEqual((downgraded.wait(), plain.requests), (2, []))
        self.assertIn("redirects to a URL without HTTPS", downgraded.output())
        self.assertTrue(self.accepts(redirected_to("/keys").start(), key.token()))

    def test_a_key_may_use_standard_base64_and_a_scope_may_be_empty(self):
        path, key = self.directory / "keys.json", SigningKey("key", "RSA")
        modulus = key.jwk()["n"].replace("-", "+").replace("_", "/") + "=="
        path.write_text(json.dumps({"keys": [{**key.jwk(), "n": modulus}]}))
        broker = self.secured("OAUTHBEARER", validator_properties("SASL_PLAINTEXT", path.as_uri())).start()
        self.assertTrue(self.accepts(broker, key.token(scope="")))

    def test_a_changed_key_file_is_read_again(self):
        path, old, new = self.directory / "signing keys.json", SigningKey("key"), SigningKey("key")
        path.write_text(key_set([old]))
        broker = self.secured("OAUTHBEARER", validator_properties("SASL_PLAINTEXT", path.as_uri())).start()
        path.write_text(key_set([new]))
        self.assertTrue(until(lambda: self.accepts(broker, new.token()), 60, 0.1))
        self.assertFalse(self.accepts(broker, old.token()))


class SecuredCluster(unittest.TestCase):
    """Three nodes with no plaintext listener. Controllers log in to each other with SCRAM, and brokers with tokens."""

    def cluster(self, *arguments, code=0):
        result = run(TOP / "tools" / "cluster", "--dir", self.directory / "cluster", *arguments)
        self.assertEqual(result.returncode, code, result.stdout + result.stderr)
        return result.stdout + result.stderr

    def commit_a_transaction(self, settings):
        """Each broker leads a partition, so the verification and the markers cross the network."""
        producer = Producer({**settings, "transactional.id": "id"})
        producer.init_transactions(120)
        producer.begin_transaction()
        for partition in range(3):
            producer.produce("transactional", b"value", partition=partition)
        producer.commit_transaction(120)
        options = [word for key, value in settings.items() for word in ("-X", f"{key}={value}")]
        self.assertTrue(until(lambda: len(consume(self, "transactional", *options, "-X", "isolation.level=read_committed")) == 3, 120, 0.1))

    def test_the_cluster_tool_and_the_doctor_use_client_properties(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        ca = Identity(self.directory)
        provider = self.enterContext(IdentityProvider([SigningKey("key")]))
        provider.secrets = {"node": "node-secret", "admin": "admin-secret"}
        trust = {"ssl.truststore.type": "PEM", "ssl.truststore.location": ca.trust_store}
        token_login = {"sasl.login.callback.handler.class": TOKEN_LOGIN, "sasl.oauthbearer.token.endpoint.url": provider.url + "/token"}
        settings = {
            "listener.security.protocol.map": "SECURE:SASL_SSL,CONTROLLER:SASL_SSL", **ca.issue("CN=node").properties(),
            "sasl.enabled.mechanisms": f"{SHA_512},OAUTHBEARER", "listener.name.controller.sasl.enabled.mechanisms": SHA_512,
            "sasl.mechanism.controller.protocol": SHA_512, "sasl.mechanism.inter.broker.protocol": "OAUTHBEARER",
            "listener.name.controller.scram-sha-512.sasl.jaas.config": user_login(SHA_512, "node", "node-secret")["sasl.jaas.config"],
            "listener.name.secure.scram-sha-512.sasl.jaas.config": f"{SCRAM_MODULE};", **validator_properties("SECURE", provider.url + "/keys"),
            "listener.name.secure.oauthbearer.sasl.jaas.config": f'{BEARER_MODULE} clientId="node" clientSecret="node-secret";',
            **{f"listener.name.secure.oauthbearer.{key}": value for key, value in token_login.items()},
            "listener.name.controller.connections.max.reauth.ms": 2000, "num.partitions": 3, "transaction.state.log.num.partitions": 1,
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": "User:node;User:admin"}
        admin = write_properties(self.directory / "admin", {**user_login(SHA_512, "admin", "admin-secret", "SASL_SSL"), **trust})
        wrong = write_properties(self.directory / "wrong", {**user_login(SHA_512, "admin", "wrong", "SASL_SSL"), **trust})
        self.addCleanup(run, TOP / "tools" / "cluster", "--dir", self.directory / "cluster", "kill")
        port = free_base_port((0, 1, 2, 100, 101, 102))
        self.cluster("start", "--combined", 3, "--base-port", port, "--program", PROGRAM, "--listener-name", "SECURE", "--command-config", admin,
                     *(f"--config={key}={value}" for key, value in settings.items()),
                     *(f"--add-scram={SHA_512}=[name={name},password={name}-secret]" for name in ("node", "admin")))
        self.address = f"127.0.0.1:{port}"
        login = [*kcat_login(SHA_512, "admin-secret", "admin", "SASL_SSL"), "-X", f"ssl.ca.location={ca.trust_store}"]
        produce(self, "replicated", [b"one"], *login)
        self.commit_a_transaction({"bootstrap.servers": self.address, **dict(word.split("=", 1) for word in login[1::2])})
        self.assertIn("0 under-replicated", self.cluster("status"))
        self.assertIn("invalid credentials", self.cluster("status", "--command-config", wrong, code=1))
        self.assertIn("cannot read", self.cluster("status", "--command-config", self.directory / "absent", code=2))

        def doctor(properties):
            return run(BUILD / "tools" / "squall", "doctor", "--bootstrap-server", self.address, "--command-config", properties, "--duration", "0s",
                       "--timeout", "30s", "--json")

        bearer = {"security.protocol": "SASL_SSL", "sasl.mechanism": "OAUTHBEARER", "sasl.jaas.config": f"{BEARER_MODULE};", **trust, **token_login,
                  "sasl.oauthbearer.client.credentials.client.id": "admin", "sasl.oauthbearer.client.credentials.client.secret": "admin-secret"}
        seen = doctor(write_properties(self.directory / "bearer", bearer))
        self.assertNotIn("admin API", seen.stdout)
        self.assertIn("status", json.loads(seen.stdout))
        self.assertIn(seen.returncode, (0, 1), seen.stdout)
        self.assertIn("invalid credentials", doctor(wrong).stdout)

        # No quorum is left, so each controller must find the others' credentials in its own log.
        self.cluster("kill")
        self.cluster("start")
        produce(self, "replicated", [b"two"], *login)
        self.assertEqual(sorted(consume(self, "replicated", *login)), [b"one", b"two"])
        self.assertNotIn("-secret", self.output())

    def output(self):
        return self.cluster("logs", "-n", 1000)


class ZooKeeperMode(unittest.TestCase):
    def test_both_kinds_of_controller_log_in_to_brokers(self):
        directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        ca, ensemble = Identity(directory), OurServer(directory / "zookeeper")
        self.addCleanup(ensemble.kill)
        ensemble.start()
        controller, *brokers = (self.enterContext(Node(directory / str(number), node_id=number)) for number in (101, 1, 2))
        shared = {"zookeeper.connect": ensemble.address, "zookeeper.metadata.migration.enable": "true", **ca.issue("CN=node").properties(),
                  "controller.quorum.voters": f"101@{controller.controller_address}", "default.replication.factor": 2, "min.insync.replicas": 2,
                  "listener.security.protocol.map": "SECURE:SASL_SSL,CONTROLLER:SSL", "inter.broker.listener.name": "SECURE",
                  "sasl.enabled.mechanisms": "PLAIN", "sasl.mechanism.inter.broker.protocol": "PLAIN",
                  "listener.name.secure.plain.sasl.jaas.config": f'{PLAIN_MODULE} username="alice" password="{PASSWORD}" user_alice="{PASSWORD}";'}
        for broker in brokers:
            broker.properties |= {**shared, "process.roles": None, "listeners": f"SECURE://{broker.address}"}
            broker.start_squall()
        login = [*kcat_login("PLAIN", PASSWORD, protocol="SASL_SSL"), "-X", f"ssl.ca.location={ca.trust_store}"]
        produce(brokers[0], "before", [b"one"], *login)

        controller.properties |= {**shared, "process.roles": "controller", "listeners": f"CONTROLLER://{controller.controller_address}"}
        cluster_id = (brokers[0].data / "meta.properties").read_text().partition("cluster.id=")[2].split()[0]
        controller.format_squall(cluster_id=cluster_id)
        controller.start_squall()
        self.assertTrue(until(lambda: "mirrored" in controller.output(), 120, 0.05), controller.output())
        produce(brokers[0], "after", [b"two"], *login)
        self.assertEqual([consume(brokers[1], topic, *login) for topic in ("before", "after")], [[b"one"], [b"two"]])


if __name__ == "__main__":
    unittest.main()
