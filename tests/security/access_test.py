#!/usr/bin/python3
"""Restrictions that Kafka gets from the JVM, revocation lists, and OAuth during an outage of the provider, on real processes."""

import datetime
import functools
import http.server
import json
import socket
import ssl
import subprocess
import threading
import unittest

from certificates import PEM, Identity
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from sasl_peers import BEARER_MODULE, PLAIN_MODULE, TOKEN_LOGIN, IdentityProvider, SaslClient, SigningKey, validator_properties
from tls_cases import is_served

# isort: split
from apache_kafka import PROGRAM, Node
from cluster_harness import until
from harness import BrokerTest
from ports import free_port

REVOCATION = "-Dcom.sun.net.ssl.checkRevocation=true -Dcom.sun.security.enableCRLDP=true"


def run(*arguments, env=None):
    return subprocess.run([PROGRAM, *map(str, arguments)], capture_output=True, text=True, timeout=60, check=False, env=env or {})


class AccessTest(BrokerTest):
    def write(self, name, text):
        (self.directory / name).write_text(text)
        return self.directory / name

    def node(self, protocol, settings):
        """Its `port` has the protocol. Brokers would use another listener."""
        broker = self.make(squall_log_reserve_bytes=0, connection_failed_authentication_delay_ms=0)
        broker.properties |= {"listeners": f"{protocol}://{broker.address},PLAINTEXT://127.0.0.1:{free_port()}", **settings}
        return broker

    def assert_verdict(self, broker, env, error):
        """An error of None means that the configuration is accepted."""
        result = run("--config", broker.write_properties(), "--check-config", env=env)
        self.assertEqual(result.returncode, 2 if error else 0, (env, error, result.stderr))
        if error:
            self.assertIn(error, result.stderr.splitlines()[-1])

    def security_file(self, text):
        return f"-Djava.security.properties={self.write('java.security', text)}"


class Jaas(AccessTest):
    def plain(self, settings=None):
        return self.node("SASL_PLAINTEXT", {"sasl.enabled.mechanisms": "PLAIN", **(settings or {})})

    def jaas(self, options, section="KafkaServer"):
        return "-Djava.security.auth.login.config=" + str(self.write(section, f"{section} {{ {PLAIN_MODULE} {options}; }};"))

    def admits(self, broker, user, password):
        with SaslClient(broker.port) as client:
            return client.plain(user, password)["error_code"] == 0

    def test_a_file_is_expanded_as_in_java(self):
        passwords = {"${p}": "s3=cret", "a${p}${/}${empty}${p}": "as3=cret/s3=cret", "${{p}}${p}": "${{p}}s3=cret", "${p}${p": "s3=cret${p",
                     "${nested}": "${p}", "${tool}": "a b", "${quoted}": '"a\\"', "${last}": "2", "${file}": "x\ty z", "$${file.separator}": "$/"}
        self.jaas(" ".join(f'user_u{number}="{text}"' for number, text in enumerate(passwords)) + ' "user_${p}"="key"')
        arguments = self.write("arguments", '"-Dfile=x\\ty \\\n   z" # -Dfile=comment\n')
        env = {"JAVA_TOOL_OPTIONS": "-Dp=early -Dtool='a b'", "_JAVA_OPTIONS": "-Dlast=2",
               "KAFKA_OPTS": f'-Dp=first -Dp=s3=cret -Dempty -Dnested=${{p}} -Dquoted="a\\" -Dlast=1 @{arguments} -Dconf={self.directory}',
               "EXTRA_ARGS": "-Djava.security.auth.login.config==file:${conf}/KafkaServer"}
        broker = self.plain().start(env=env)
        for number, (text, password) in enumerate(passwords.items()):
            self.assertEqual([self.admits(broker, f"u{number}", one) for one in (password, text)], [True, False], text)
        self.assertTrue(self.admits(broker, "${p}", "key"))
        client = self.write("client", "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n")
        for command, user, text in ((["login"], "u4", "${nested}"), (["check-cluster", "--bootstrap-server"], "u6", "${quoted}")):
            env["EXTRA_ARGS"] = self.jaas(f'username={user} password="{text}"', "KafkaClient")
            result = run(*command, broker.address, "--command-config", client, env=env)
            self.assertEqual(result.returncode, 0, result)

    def test_sasl_jaas_config_is_literal_and_needs_no_valid_file(self):
        broker = self.plain({"listener.name.sasl_plaintext.plain.sasl.jaas.config": PLAIN_MODULE + ' user_a="${p}";'})
        broker.start(env={"KAFKA_OPTS": "-Dp=secret " + self.jaas('user_a="${unset}"')})
        self.assertEqual([self.admits(broker, "a", one) for one in ("${p}", "secret")], [True, False])

    def test_quotes_around_the_whole_variable_hide_no_option(self):
        jaas = self.jaas('user_a="${p}"')
        for options in (f'"{jaas} -Dp=1"', f"'-Dp=1 {jaas}'"):
            self.assert_verdict(self.plain(), {"KAFKA_OPTS": options}, None)

    def test_what_kafka_would_not_serve_stops_the_start(self):
        jaas = self.jaas('user_a="${p}"')
        for options, security, error in [
                ("", "", "line 1: the system property 'p' is not set"), ("-Dp=", "", "${p} expands to an empty value"),
                ("-Dpolicy.expandProperties=false", "", "'p' is not set"), ("", "policy.expandProperties=false", None),
                ("-Dp=1", "jdk.sasl.disabledMechanisms=PLAIN", "jdk.sasl.disabledMechanisms"), ("-Dp=1", "jdk.sasl.disabledMechanisms=NTLM", None),
                ("-Dp=1 -Dorg.apache.kafka.allowed.login.modules=a.B", "", "allowed.login.modules"),
                ("-Dp=1 -Dorg.apache.kafka.disallowed.login.modules=a.B", "", None)]:
            self.assert_verdict(self.plain(), {"KAFKA_OPTS": f"{jaas} {options} {self.security_file(security)}"}, error)
        self.assert_verdict(self.plain({"sasl.enabled.mechanisms": "PLAIN,OAUTHBEARER"}), {"KAFKA_OPTS": f"{jaas} -Dp=1"}, "OAuthBearerLoginModule")


class QuietFiles(http.server.SimpleHTTPRequestHandler):
    def log_message(self, *_):
        pass


def revocation_list(authority, revoked=(), days=1, encoding=PEM):
    now, day = datetime.datetime.now(datetime.UTC), datetime.timedelta(days=1)
    builder = x509.CertificateRevocationListBuilder().issuer_name(authority.certificate.subject).last_update(now - 2 * day).next_update(now + days * day)
    for one in revoked:
        builder = builder.add_revoked_certificate(x509.RevokedCertificateBuilder().serial_number(one.certificate.serial_number).revocation_date(now - day).build())
    return builder.sign(authority.key, hashes.SHA256()).public_bytes(encoding)


class Tls(AccessTest):
    def setUp(self):
        super().setUp()
        self.ca = Identity(self.directory)
        self.server = self.ca.issue("CN=broker")

    def secured(self, settings=None):
        return self.node("SSL", {"ssl.client.auth": "required", **self.server.properties(), **(settings or {})})

    def serves(self, broker, identity, version=ssl.TLSVersion.TLSv1_3, suites="DEFAULT"):
        context = self.ca.client_context(identity)
        context.maximum_version = version
        context.set_ciphers(suites)
        return is_served(broker.port, context)

    def test_only_a_current_signed_list_at_the_distribution_point_admits_a_client(self):
        files = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), functools.partial(QuietFiles, directory=self.directory)))
        threading.Thread(target=files.serve_forever, args=(0.05,), daemon=True).start()
        self.addCleanup(files.shutdown)

        def issue(name, *lists, issuer=self.ca, **options):
            return issuer.issue(f"CN={name}", crl_urls=[f"http://127.0.0.1:{files.server_port}/{one}" for one in lists], **options)

        revoked, bad_ca, good_ca = issue("revoked", "root"), issue("bad-ca", "root", authority=True), issue("good-ca", "root", authority=True)
        for name, content in {"root": revocation_list(self.ca, [revoked, bad_ca], encoding=serialization.Encoding.DER), "empty": b"",
                              "bad-ca": revocation_list(bad_ca), "good-ca": revocation_list(good_ca), "expired": revocation_list(self.ca, days=-1),
                              "recent": revocation_list(self.ca, days=-0.001), "forged": revocation_list(Identity(self.directory))}.items():
            (self.directory / name).write_bytes(content)
        orphan = issue("orphan", "bad-ca", issuer=bad_ca)
        admitted = [issue("good", "root"), issue("second", "absent", "root"), issue("deep", "good-ca", issuer=good_ca), issue("skew", "recent")]
        rejected = [revoked, orphan, issue("none"), *(issue(name, name) for name in ("absent", "empty", "expired", "forged", "good-ca"))]
        broker = self.secured().start(env={"KAFKA_OPTS": REVOCATION})
        for version in (ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3):
            for one in admitted + rejected:
                self.assertEqual(self.serves(broker, one, version), one in admitted, (one.certificate.subject, broker.output()))
        self.assertEqual(broker.stop(), 0)
        self.assertIn("'CN=revoked' is on a revocation list", broker.output())
        broker.start(env={"KAFKA_OPTS": f"{REVOCATION} {self.security_file('com.sun.security.onlyCheckRevocationOfEECert=true')}"})
        self.assertEqual([self.serves(broker, one) for one in (orphan, revoked)], [True, False])

    def test_a_list_in_a_file_is_reloaded_and_applies_to_servers_too(self):
        user, path = self.ca.issue("CN=user"), self.directory / "lists"
        broker = self.secured({"ssl.crl.location": path, "ssl.client.auth": "requested", "squall.ssl.reload.interval.ms": 1})
        lists = revocation_list(Identity(self.directory, "CN=other")) + revocation_list(self.ca)
        path.write_bytes(lists[:-60])
        self.assert_verdict(broker, {}, "not a complete revocation list")
        path.write_bytes(lists)
        self.assertTrue(self.serves(broker.start(), user))
        path.write_bytes(revocation_list(self.ca, [user, self.server]))
        self.assertTrue(until(lambda: not self.serves(broker, user), 60, 0.05))
        self.assertTrue(self.serves(broker, None))
        client = self.write("client", f"security.protocol=SSL\nssl.truststore.location={self.ca.trust_store}\nssl.crl.location={path}\n")
        self.assertIn("'CN=broker' is on a revocation list", run("login", broker.address, "--command-config", client).stderr)

    def test_the_trust_store_and_disabled_algorithms_of_the_jvm_apply(self):
        public, user, store = Identity(self.directory, "CN=public"), self.ca.issue("CN=user"), self.directory / "trust.p12"
        subprocess.run(["openssl", "pkcs12", "-export", "-nokeys", "-in", self.ca.chain_file, "-out", store, "-passout", "pass:x"], check=True, timeout=60)
        options = f"-Djavax.net.ssl.trustStore={store} -Djavax.net.ssl.trustStorePassword=x " + self.security_file("jdk.tls.disabledAlgorithms=AES_128_GCM")
        broker = self.secured({"ssl.truststore.location": ""}).start(env={"KAFKA_OPTS": options, "SSL_CERT_FILE": str(public.trust_store)})
        self.assertEqual([self.serves(broker, one) for one in (user, public.issue("CN=user"))], [True, False])
        self.assertEqual([self.serves(broker, user, ssl.TLSVersion.TLSv1_2, suites) for suites in ("AES256", "AES128")], [True, False])
        broker.stop()
        self.security_file("jdk.tls.disabledAlgorithms=SSLv3, TLSv1.2")
        broker.start(env={"KAFKA_OPTS": options})
        self.assertEqual([self.serves(broker, user), self.serves(broker, user, ssl.TLSVersion.TLSv1_2)], [True, False])

    def test_the_image_variable_of_a_listener_overrides_the_general_one(self):
        for own, error in (("none", None), ("", "KAFKA_TLS_CLIENT_AUTH"), ("required", "KAFKA_TLS_SSL_CLIENT_AUTH")):
            env = {"SQUALL_KAFKA_ENV": "true", "KAFKA_TLS_CLIENT_AUTH": "required", "KAFKA_TLS_SSL_CLIENT_AUTH": own}
            self.assert_verdict(self.secured({"ssl.client.auth": "none"}), env, error)
            self.assert_verdict(self.secured({"ssl.client.auth": "requested"}), env, error)
            self.assert_verdict(self.secured({"ssl.client.auth": "required"}), env, None)

    def test_a_restriction_stops_only_a_node_that_it_would_protect(self):
        defaults = ("jdk.tls.disabledAlgorithms=SSLv3, TLSv1, TLSv1.1, DTLSv1.0, RC4, DES, MD5withRSA, DH keySize < 1024, EC keySize < 224, "
                    "3DES_EDE_CBC, anon, NULL, ECDH, TLS_RSA_*, ecdsa_sha1 usage HandshakeSignature\nsecurity.provider.1=SUN\n"
                    "jdk.certpath.disabledAlgorithms=MD2, MD5, SHA1 jdkCA & usage TLSServer, RSA keySize < 2048")
        for options, security, settings, error in [
                ("-Xmx1g -javaagent:a.jar -Djdk.tls.ephemeralDHKeySize=2048 -Docsp.enable=true", defaults, {"ssl.trustmanager.algorithm": "PKIX"}, None),
                ("-Dcom.sun.net.ssl.checkRevocation=TRUE", "", {}, "checkRevocation"), (REVOCATION, "ocsp.enable=true", {}, "ocsp.enable"),
                ("-Dcom.sun.net.ssl.checkRevocation=true", "", {"ssl.client.auth": "none"}, None),
                (REVOCATION, "", {"listener.name.ssl.ssl.crl.fetch.enable": "false"}, "checkRevocation"),
                ("", "jdk.certpath.disabledAlgorithms=RSA keySize <= 2048", {}, "RSA keySize <= 2048"),
                ("", "jdk.tls.disabledAlgorithms=secp256r1", {}, "secp256r1"), ("-Djdk.tls.namedGroups=x448", "", {}, "namedGroups"),
                (f"@{self.directory}/absent", "", {}, "absent"), ("", "", {"listener.name.ssl.ssl.trustmanager.algorithm": "Spiffe"}, "trustmanager"),
                ("", "", {"security.providers": "a.B"}, "security.providers"),
                ("", "", {"ssl.truststore.location": "", "ssl.truststore.filename": "a"}, "ssl.truststore.filename")]:
            env = {"KAFKA_OPTS": f"{options} {self.security_file(security)}"}
            self.assert_verdict(self.secured(settings), env, error)
            self.assert_verdict(self.make(**settings), env, None)

    def test_an_unread_variable_stops_the_start_if_it_adds_a_protection(self):
        env = {"KAFKA_SSL_CLIENT_AUTH": "required"}
        self.assert_verdict(self.secured({"ssl.client.auth": "none"}), env, "KAFKA_SSL_CLIENT_AUTH")
        self.assert_verdict(self.secured({"ssl.client.auth": "none"}), {**env, "SQUALL_KAFKA_ENV": "false"}, None)
        self.assert_verdict(self.secured(), env, None)
        self.assert_verdict(self.make(), env, None)
        for variable, value in (("KAFKA_AUTHORIZER_CLASS_NAME", "a.B"), ("KAFKA_LISTENER_SECURITY_PROTOCOL_MAP", "PLAINTEXT:SSL")):
            self.assert_verdict(self.make(), {variable: value}, variable)


class Connections(AccessTest):
    def test_an_address_is_blocked_in_any_spelling(self):
        self.assert_verdict(self.make(max_connections_per_ip_overrides="localhost:0"), {}, "'localhost' could connect")
        with SaslClient(self.broker(max_connections_per_ip_overrides="[::FFFF:7f00:1]:0").port) as client:
            self.assertIsNone(client.call("ApiVersions", 0))

    def test_zookeeper_does_not_ignore_required_authentication(self):
        config = self.write("zoo.cfg", f"dataDir={self.directory}\nclientPort={free_port()}\n")
        for value, code in (("true", 2), ("false", 0)):
            result = run("zookeeper", "--config", config, "--check-config", env={"SERVER_JVMFLAGS": f"-Dzookeeper.sessionRequireClientSASLAuth={value}"})
            self.assertEqual(result.returncode, code, result.stderr)

    def test_check_cluster_does_not_pass_what_it_could_not_read(self):
        denying = self.broker(authorizer_class_name="org.apache.kafka.metadata.authorizer.StandardAuthorizer")
        closed = self.enterContext(socket.socket())
        closed.bind(("127.0.0.1", 0))
        for port, reason in ((denying.port, "Describe permission"), (closed.getsockname()[1], "cannot connect")):
            result = run("check-cluster", "--bootstrap-server", f"127.0.0.1:{port}", "--json")
            self.assertEqual((result.returncode, json.loads(result.stdout)["ready"], reason in result.stdout), (1, False, True), result)


class OAuth(AccessTest):
    """Requests to the provider have no practical timeout, so a login that waited for one would fail the test."""

    def test_an_unsupported_check_of_the_key_endpoint_stops_the_start(self):
        provider = self.enterContext(IdentityProvider([SigningKey("key")]))
        url = provider.url.replace("http:", "https:") + "/keys"
        broker = self.node("SASL_PLAINTEXT", {"sasl.enabled.mechanisms": "OAUTHBEARER", **validator_properties("SASL_PLAINTEXT", url)})
        for options, error in ((REVOCATION, "checkRevocation"), (f"-Djavax.net.ssl.trustStore={self.directory}/absent", "trustStore")):
            self.assert_verdict(broker, {"KAFKA_OPTS": options}, error)

    def test_keys_are_refreshed_without_a_login_and_no_login_waits_for_them(self):
        kept, withdrawn = SigningKey("kept"), SigningKey("withdrawn")
        provider = self.enterContext(IdentityProvider([kept, withdrawn]))
        broker = self.node("SASL_PLAINTEXT", {
            "sasl.enabled.mechanisms": "OAUTHBEARER", **validator_properties("SASL_PLAINTEXT", provider.url + "/keys"),
            "sasl.oauthbearer.jwks.endpoint.refresh.ms": 100, "sasl.login.read.timeout.ms": 3600000}).start()

        def admits(key):
            with SaslClient(broker.port) as client:
                return client.bearer(key.token())["error_code"] == 0

        def publish(keys):
            provider.keys, before = keys, len(provider.requests)
            self.assertTrue(until(lambda: len(provider.requests) >= before + 3, 60, 0.02))

        self.assertTrue(admits(withdrawn))
        publish([])
        self.assertFalse(admits(kept))
        publish([kept])
        provider.responds.clear()
        self.assertTrue(provider.is_hanging.wait(60))
        self.assertEqual([admits(kept), admits(withdrawn)], [True, False])
        self.assertEqual(broker.stop(), 0)

    def test_a_node_renews_its_token_and_stops_while_the_provider_hangs(self):
        provider = self.enterContext(IdentityProvider([SigningKey("key")]))
        provider.secrets, provider.lifetime = {"node": "secret"}, 3
        settings = {"listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT", "sasl.enabled.mechanisms": "OAUTHBEARER",
                    "sasl.mechanism.controller.protocol": "OAUTHBEARER", **validator_properties("CONTROLLER", provider.url + "/keys"),
                    "listener.name.controller.oauthbearer.sasl.jaas.config": f'{BEARER_MODULE} clientId="node" clientSecret="secret";',
                    "sasl.login.callback.handler.class": TOKEN_LOGIN, "sasl.oauthbearer.token.endpoint.url": provider.url + "/token",
                    "sasl.login.read.timeout.ms": 3600000, "controlled.shutdown.enable": "false", "squall.log.reserve.bytes": 0}
        controller, broker = (self.enterContext(Node(self.directory / str(number), settings, node_id=number)) for number in (1, 2))
        broker.join([controller])
        for node in (controller, broker):
            node.format_squall()
            node.start_squall()
        controller.kill()  # so there are no more logins
        before = provider.requests.count("/token")
        self.assertTrue(until(lambda: provider.requests.count("/token") > before, 60, 0.02))
        provider.responds.clear()
        self.assertTrue(provider.is_hanging.wait(60))
        self.assertEqual(broker.stop(), 0)


if __name__ == "__main__":
    unittest.main()
