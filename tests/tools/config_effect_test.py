#!/usr/bin/env python3
"""Every broker key is read by the server or marked as having no effect, and --check-config names the settings without effect.

Usage: config_effect_test.py BROKER
"""

import os
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

TOP = pathlib.Path(__file__).resolve().parents[2]
BROKER = pathlib.Path(sys.argv.pop(1)).resolve()

# These files declare, validate, translate or display keys. A key that only they mention has no effect.
NOT_READERS = re.compile(r"broker/config/(\w+_keys|kafka_behavior|config_(advice|value|page)|key_effect|local_checks|image\w*)\.(cc|h)"
                         r"|broker/monitoring/.*|broker/handlers/32_describe_configs\.cc")
# Keys whose names the server builds: the keys, the file, and the text that reads them.
COMPOSED = [
    (r"group\.consumer\.(?:min|max)\.(?:session\.timeout|heartbeat\.interval)\.ms", "broker/config/config_schema.cc", '"group.{{}}.{{}}{{}}"'),
    (r"group\.share\.(?:min|max)\.(?:(?:session\.timeout|heartbeat\.interval|record\.lock\.duration)\.ms|delivery\.count\.limit"
     r"|partition\.max\.record\.locks)", "broker/config/config_schema.cc", '"group.{{}}.{{}}{{}}"'),
    (r"group\.share\.(.*)", "broker/share/share_node.cc", 'number("{0}")'),
    (r"share\.coordinator\.state\.topic\.(.*)", "broker/share/state_coordinator.cc", 'setting("{0}")'),
    (r"(quota|controller\.quota)\.window\.(num|size\.seconds)", "broker/quotas/client_quotas.cc", 'quota_window(config, "{0}")'),
    (r"remote\.log\.manager\.(?:copy|fetch)\.(max\.bytes\.per\.second)", "broker/config/tiered_settings.cc", 'prefix + "{0}"'),
    (r"remote\.log\.manager\.fetch\.(quota\.window\.(?:num|size\.seconds))", "broker/config/tiered_settings.cc", 'prefix + "{0}"'),
    (r"rlmm\.config\.remote\.log\.metadata\.topic\.(.*)", "broker/tiered/metadata/metadata_topic.cc", 'prefix + "{0}"'),
    (r"sasl\.oauthbearer\.allow\.unverified\.(audience|issuer)", "broker/config/sasl_settings.cc", '"sasl.oauthbearer.allow.unverified.{{}}"'),
    (r"ssl\.(?:key|trust)store(\.type|\.location|\.password)", "core/client/tls_properties.cc", '"{0}"'),
    (r"(squall\.metrics\.(?:port|host))", "broker/monitoring/node_monitor.cc", '"{0}"'),
]

QUORUM = {"controller.quorum.voters": "1@127.0.0.1:9093"}
CONTROLLER = QUORUM | {"process.roles": "controller", "listeners": "CONTROLLER://127.0.0.1:9093"}
KRAFT_BROKER = QUORUM | {"process.roles": "broker", "node.id": 2}
ZOOKEEPER = {"zookeeper.connect": "127.0.0.1:2181"}
MIGRATING = ZOOKEEPER | QUORUM | {"zookeeper.metadata.migration.enable": "true", "node.id": 2}
AUTHORIZER = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer"}
PROVIDER = {"config.providers": "env", "config.providers.env.class": "org.apache.kafka.common.config.provider.EnvVarConfigProvider"}
JAAS = 'org.apache.kafka.common.security.plain.PlainLoginModule required username="a" password="b" user_a="b";'
SASL = {"listeners": "PLAINTEXT://127.0.0.1:9092,SASL_PLAINTEXT://127.0.0.1:9094", "sasl.enabled.mechanisms": "PLAIN",
        "listener.name.sasl_plaintext.plain.sasl.jaas.config": JAAS}
UNSIGNED = {"listeners": SASL["listeners"], "sasl.enabled.mechanisms": "OAUTHBEARER",
            "listener.name.sasl_plaintext.oauthbearer.sasl.jaas.config": "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required;"}

# A setting, the nodes on which it has no effect, and the nodes on which it has one.
CASES = [
    ("offsets.topic.compression.codec=4", [CONTROLLER], [{}, KRAFT_BROKER, ZOOKEEPER]),
    ("metadata.max.retention.ms=1000", [ZOOKEEPER], [{}, KRAFT_BROKER, CONTROLLER, MIGRATING]),
    ("broker.heartbeat.interval.ms=1000", [ZOOKEEPER, CONTROLLER], [{}, KRAFT_BROKER, MIGRATING]),
    ("unclean.leader.election.interval.ms=1000", [ZOOKEEPER, KRAFT_BROKER, MIGRATING], [{}, CONTROLLER]),
    ("auto.leader.rebalance.enable=false", [KRAFT_BROKER], [{}, CONTROLLER, ZOOKEEPER]),
    ("controller.quorum.request.timeout.ms=1000", [], [{}, ZOOKEEPER]),
    ("zookeeper.session.timeout.ms=20000", [{}, CONTROLLER], [ZOOKEEPER, MIGRATING]),
    ("inter.broker.listener.name=PLAINTEXT", [CONTROLLER], [{}]),
    ("log.dirs=a", [CONTROLLER | {"metadata.log.dir": "b"}], [CONTROLLER, {"metadata.log.dir": "b"}]),
    ("log.dir=a", [{"log.dirs": "b"}], [{}]),
    ("log.retention.hours=1", [{"log.retention.ms": 1000}, {"log.retention.minutes": 1}], [{}]),
    ("log.retention.minutes=1", [{"log.retention.ms": 1000}], [{"log.retention.hours": 1}]),
    ("log.cleaner.backoff.ms=1", [CONTROLLER, {"log.cleaner.enable": "false"}, {"log.cleaner.threads": 0}], [{}]),
    ("log.cleaner.io.buffer.size=1000", [{"log.cleaner.threads": 0}], [{}]),
    ("log.cleaner.threads=0", [{"log.cleaner.enable": "false"}], [{}]),
    ("leader.imbalance.check.interval.seconds=30", [KRAFT_BROKER, {"auto.leader.rebalance.enable": "false"}], [{}, ZOOKEEPER]),
    ("log.flush.scheduler.interval.ms=1000", [{"log.flush.interval.ms": 1000}], [{}]),
    ("config.providers=env", [{}], [PROVIDER]),
    ("config.providers.env.class=a.B", [{}, {"config.providers": "file"}], [PROVIDER]),
    ("config.providers.env.param.allowlist.pattern=X", [{}, {"config.providers": "env"}], [PROVIDER]),
    ("config.providers.env.allowlist.pattern=X", [PROVIDER], []),
    ("squall.metrics.host=127.0.0.1", [{}], [{"squall.metrics.port": 9404}]),
    ("super.users=User:a", [{}], [AUTHORIZER]),
    ("principal.builder.class=", [{}], [AUTHORIZER, SASL]),
    ("squall.ssl.kernel.enable=true", [{}, SASL], []),
    ("ssl.client.auth=required", [SASL], []),
    ("squall.sasl.authentication.timeout.ms=1000", [{}], [SASL]),
    ("listener.name.plaintext.connections.max.reauth.ms=1000", [SASL], []),
    ("listener.name.sasl_plaintext.connections.max.reauth.ms=1000", [], [SASL]),
    ("listener.name.sasl_plaintext.max.connections=10", [{}], [SASL]),
    (f"sasl.jaas.config={JAAS}", [SASL], []),
    (f"listener.name.sasl_plaintext.plain.sasl.jaas.config={JAAS}", [UNSIGNED], [SASL]),
    ("sasl.mechanism.inter.broker.protocol=PLAIN", [SASL], [SASL | {"inter.broker.listener.name": "SASL_PLAINTEXT"}]),
    ("sasl.mechanism.controller.protocol=PLAIN", [SASL], []),
    ("sasl.login.read.timeout.ms=1000", [SASL], [UNSIGNED]),
    ("sasl.oauthbearer.expected.issuer=a", [SASL, UNSIGNED], []),
    ("rsm.config.chunk.size=1", [CONTROLLER | {"remote.log.storage.system.enable": "true"}], []),
]


def table(title):
    """The rows of one table of the configuration reference, by key."""
    page = subprocess.run([BROKER, "--print-config-reference"], capture_output=True, text=True, check=True).stdout
    header, _, *rows = ([cell.strip() for cell in line.split("|")[1:-1]] for line in page.split(f"\n## {title}\n")[1].split("\n## ")[0].splitlines()
                        if line.startswith("|"))
    return {row[0].strip("`"): dict(zip(header, row, strict=True)) for row in rows}


class KeysAreRead(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        files = [path for folder in ("broker", "raft", "core/client") for path in (TOP / folder).rglob("*") if path.suffix in (".cc", ".h")]
        cls.code = "".join(re.sub(r"(?m)^\s*//.*", "", path.read_text()) for path in files if not NOT_READERS.fullmatch(str(path.relative_to(TOP))))
        cls.topics = table("Topics")

    def is_read(self, key):
        if f'"{key}"' in self.code:
            return True
        if any(f"`{key}`" in row["Broker keys"] and f'"{name}"' in self.code for name, row in self.topics.items()):
            return True
        return any((match := re.fullmatch(keys, key)) and text.format(*match.groups()) in (TOP / file).read_text() for keys, file, text in COMPOSED)

    def test_every_key_is_read_or_marked(self):
        keys = table("server.properties")
        self.assertGreater(len(keys), 200)
        unread = [key for key, row in keys.items() if row["Applies"] != "nowhere" and not self.is_read(key)]
        self.assertEqual(unread, [], "read these keys, or mark their rows with no_effect")

    def test_key_that_is_only_declared_or_validated_does_not_count_as_read(self):
        for key in ("background.threads", "transaction.state.log.load.buffer.size", "remote.log.manager.copy.quota.window.num"):
            self.assertFalse(self.is_read(key), key)

    def test_descriptions_agree_with_the_marks(self):
        for key, row in table("server.properties").items():
            self.assertEqual("no effect" in row["Meaning"], row["Applies"] == "nowhere", key)


class CheckConfig(unittest.TestCase):
    def named(self, settings):
        """The keys that --check-config reports as having no effect."""
        with tempfile.TemporaryDirectory() as folder:
            pathlib.Path(folder, "server.properties").write_text("".join(f"{key}={value}\n" for key, value in settings.items()))
            done = subprocess.run([BROKER, "--check-config", "--config", "server.properties"], cwd=folder, env={"PATH": os.environ["PATH"]},
                                  capture_output=True, text=True, timeout=60, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        return re.findall(r"server\.properties:\d+: (\S+): .*no effect", done.stderr)

    def test_every_marked_key_is_named(self):
        marked = {key: row["Default"].strip("`") for key, row in table("server.properties").items() if row["Applies"] == "nowhere"}
        self.assertIn("background.threads", marked)
        self.assertCountEqual(self.named(marked | {"remote.log.storage.system.enable": "true", "log.dirs": "data"}), marked)

    def test_setting_is_named_only_where_it_has_no_effect(self):
        for line, without_effect, with_effect in CASES:
            key, value = line.split("=", 1)
            for node in without_effect + with_effect:
                with self.subTest(key=key, node=node):
                    self.assertEqual(self.named(node | {key: value}).count(key), int(node in without_effect))

    def test_ordinary_nodes_get_no_warning(self):
        for node in ({}, CONTROLLER, KRAFT_BROKER, ZOOKEEPER, MIGRATING, AUTHORIZER, SASL):
            self.assertEqual(self.named(node), [], node)


if __name__ == "__main__":
    unittest.main()
