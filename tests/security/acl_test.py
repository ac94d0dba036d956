#!/usr/bin/python3
"""ACLs on squall-broker processes: Apache Kafka's recorded answers, forwarding, start-up, the audit log and a real client."""

import subprocess
import tempfile
import unittest
import urllib.request

import acl_matrix
import acl_rules
from acl_cluster import AUTHORIZER, CLUSTER_DENIED, DENY, PASSWORD, TOPIC_DENIED, Clients, acl, acl_filter, apache_kafka, secured_node, wait_for
from acl_rules import errors, produce
from ports import free_port
from wire_codec import squall_messages

MESSAGES = squall_messages()


def run_broker(node, *arguments):
    command = [apache_kafka.PROGRAM, *arguments, "--config", node.write_properties()]
    return subprocess.run(command, capture_output=True, text=True, timeout=60, check=False)


def format_directory(node):
    done = run_broker(node, "format", "--cluster-id", apache_kafka.CLUSTER_ID)
    assert done.returncode == 0, done.stderr
    return node


class OneNode(unittest.TestCase):
    @classmethod
    def start(cls, make_node):
        cls.node = cls.enterClassContext(make_node(cls.enterClassContext(tempfile.TemporaryDirectory())))
        cls.clients = Clients(format_directory(cls.node).start_squall(), MESSAGES)
        cls.addClassCleanup(cls.clients.close)


class MatrixTest(OneNode):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        cls.start(acl_matrix.matrix_node)
        cls.served = {listener: cls.clients.served(listener) for listener in acl_matrix.LISTENERS}

    def test_every_served_version_has_a_row(self):
        uncovered = [f"{listener} {api} v{version}" for listener, apis in self.served.items() for api, versions in apis.items() for version in versions
                     if not any(row.since <= version <= row.until for row in acl_matrix.rows_of(api, listener))]
        self.assertCountEqual(uncovered, [
            "broker SaslHandshake v0", "controller SaslHandshake v0",  # needs no permission, and is followed by unframed tokens
            *(f"controller DescribeDelegationToken v{version}" for version in (1, 2, 3)),  # Kafka advertises it but fails
            "controller DescribeCluster v0",  # cannot ask for controllers
            "controller DescribeUserScramCredentials v0"])  # Kafka advertises it but fails; it is compared with the broker's below

    def test_every_principal_gets_the_answers_of_kafka(self):
        expected = acl_matrix.sections(acl_matrix.EXPECTED.read_text())
        matrix = acl_matrix.Matrix(self.clients)
        found = acl_matrix.sections(matrix.run(self.served))
        self.assertEqual(list(found), list(expected), "record Kafka's answers again: tests/kafka/acl_test.py --record")
        for heading, answers in expected.items():
            with self.subTest(heading):
                self.assertEqual(found[heading], answers)
        on_controller = matrix.section(*acl_matrix.rows_of("DescribeUserScramCredentials", "broker"), "controller", [0])
        self.assertEqual(on_controller.partition("\n")[2], expected["broker DescribeUserScramCredentials v0"])


class RulesTest(acl_rules.Rules, OneNode):
    @classmethod
    def setUpClass(cls):
        cls.metrics_port = free_port()
        cls.start(lambda directory: secured_node(directory, [*acl_rules.USERS, "noisy", "quiet", "kcat"],
                                                 {"squall.metrics.port": cls.metrics_port}))
        cls.clients.start_coordinators()
        cls.clients.admin("UpdateFeatures", 2, feature_updates=[{"feature": "metadata.version", "max_version_level": 33}])

    def metric(self, name):
        with urllib.request.urlopen(f"http://127.0.0.1:{self.metrics_port}/metrics", timeout=30) as page:
            return next(int(line.split()[1]) for line in page.read().decode().splitlines() if line.startswith(name + " "))

    def test_a_regular_expression_matches_only_describable_topics(self):
        """Unlike Kafka, Squall also resolves it again as soon as the ACLs change."""
        super().test_a_regular_expression_matches_only_describable_topics()
        self.clients.grant(acl("subscriber", "Describe", "Topic", "feed-private"))
        self.assertEqual(len(self.join_by_regex()), 2)

    def test_the_audit_log_escapes_names_and_limits_each_principal(self):
        def logged(user):
            return [line for line in self.node.output().splitlines() if f"event=authorization-denied principal=User:{user} " in line]
        self.clients.grant(acl("quiet", "Read", "Group", "locked", permission=DENY))
        denied, suppressed = self.metric("squall_acl_denied_total"), self.metric("squall_acl_audit_suppressed_total")
        self.user("noisy")("DescribeGroups", 5, groups=['a"\nlevel=error event=forged', "x" * 30_000, *map(str, range(498))])
        self.user("quiet")("Heartbeat", 4, group_id="locked")
        self.assertRegex(wait_for(lambda: logged("quiet"))[0], r'host=127.0.0.1 api=Heartbeat operation=Read resource=Group:locked '
                                                                r'rule="Deny User:quiet Read from \* on LITERAL:locked" suppressed=\d{3}$')
        self.assertLessEqual(len(logged("noisy")), 100)  # a window may end during the request
        self.assertLess(max(map(len, logged("noisy"))), 600)
        self.assertNotRegex(self.node.output(), "(?m)^level=error")
        self.assertEqual(self.metric("squall_acl_denied_total"), denied + 501)
        self.assertEqual(self.metric("squall_acl_audit_suppressed_total"), suppressed + 500 - len(logged("noisy")))
        self.assertEqual(self.metric("squall_acls"), len(self.clients.acls()))

    def test_kcat_works_with_the_usual_grants_and_reports_a_missing_one(self):
        def kcat(*arguments, given=b""):
            login = ["security.protocol=SASL_PLAINTEXT", "sasl.mechanism=PLAIN", "sasl.username=kcat", f"sasl.password={PASSWORD}"]
            options = [word for option in login for word in ("-X", option)]
            return subprocess.run(["kcat", "-b", self.node.address, *options, *arguments], input=given, capture_output=True, timeout=60, check=False)
        self.clients.create_topic("lines")
        self.assertIn(b"Topic authorization failed", kcat("-P", "-t", "lines", given=b"early\n").stderr)
        self.clients.grant(acl("kcat", "Write", "Topic", "lines"), acl("kcat", "Read", "Topic", "lines"), acl("kcat", "Read", "Group", "liners"))
        self.assertEqual(kcat("-P", "-t", "lines", "-X", "enable.idempotence=true", given=b"granted\n").returncode, 0)
        self.assertEqual(kcat("-G", "liners", "-o", "beginning", "-c", "1", "lines").stdout, b"granted\n")


class ClusterTest(unittest.TestCase):
    def setUp(self):
        self.directory = self.enterContext(tempfile.TemporaryDirectory())

    def node(self, node_id=1, properties=None, **options):
        return self.enterContext(secured_node(f"{self.directory}/{node_id}", ["alice", "bob", "broker"], properties, node_id, **options))

    def clients_of(self, node):
        clients = Clients(node, MESSAGES)
        self.addCleanup(clients.close)
        return clients

    def test_acls_survive_a_restart_and_the_default_rule_covers_only_resources_without_any(self):
        node = format_directory(self.node(properties={"allow.everyone.if.no.acl.found": "true", "metadata.log.max.record.bytes.between.snapshots": 1}))
        clients = self.clients_of(node.start_squall())
        for name in ("free", "guarded"):
            clients.create_topic(name)
        clients.grant(acl("alice", "Write", "Topic", "guarded"), acl("bob", "Write", "Topic", "guarded"))
        clients.revoke(principal_filter="User:bob")
        self.assertEqual(errors(clients.admin("CreateAcls", 3, creations=[acl("bob", "All", "Topic", host="10.0.0.0/8")])), [acl_rules.UNSUPPORTED_VERSION])
        node.kill()
        clients = self.clients_of(node.start_squall())
        self.assertEqual(produce(clients.of("bob").call, "guarded"), [TOPIC_DENIED])
        wait_for(lambda: not produce(clients.of("bob").call, "free") and not produce(clients.of("alice").call, "guarded"))

    def test_a_broker_with_only_cluster_action_replicates_and_forwards_for_its_clients(self):
        first = format_directory(self.node()).start_squall()
        controller = self.clients_of(first)
        second = self.node(2, node_user="broker")
        second.join([first])
        second.properties["listeners"] = f"CLIENT://{second.address}"
        format_directory(second).start_squall(wait=False)
        wait_for(lambda: "principal=User:broker" in first.output())
        self.assertNotIn("node-started", second.output())
        controller.grant(acl("broker", "ClusterAction", "Cluster"))
        broker = self.clients_of(second.wait_until_ready())

        broker.grant(acl("alice", "All", "Topic", host="127.0.0.1"), acl("bob", "All", "Topic", host="192.0.2.1"))
        topics = [{"name": "forwarded", "num_partitions": -1, "replication_factor": -1, "assignments": [{"broker_ids": [1, 2]}]}]
        self.assertEqual(errors(broker.of("bob").call("CreateTopics", 7, topics=topics)), [TOPIC_DENIED])
        self.assertEqual(errors(broker.of("alice").call("CreateTopics", 7, topics=topics)), [])
        self.assertEqual(errors(broker.of("alice").call("DeleteAcls", 3, filters=[acl_filter()])), [CLUSTER_DENIED])
        wait_for(lambda: "principal=User:bob host=127.0.0.1 api=CreateTopics" in first.output())
        wait_for(lambda: not errors(broker.of("alice").call("Metadata", 12, topics=[{"name": "automatic"}], allow_auto_topic_creation=True)))
        wait_for(lambda: not produce(controller.of("alice").call, "forwarded"))
        self.assertEqual(acl_matrix.fields_of(controller.admin("Metadata", 12, topics=[{"name": "forwarded"}]), "isr_nodes"), [[1, 2]])

    def test_a_controller_serves_only_super_users_until_it_has_loaded_the_acls(self):
        nodes = [self.node(one, {"allow.everyone.if.no.acl.found": "true"}) for one in (1, 2)]
        nodes[1].properties["early.start.listeners"] = "CLIENT"
        for node in nodes:
            node.join(nodes)
            format_directory(node)

        def answers_without_a_quorum(node):
            node.start_squall(wait=False)
            wait_for(lambda: "listener-opened" in node.output())
            clients = self.clients_of(node)
            answered = [clients.of(user, "controller").call("DescribeAcls", 3, **acl_filter()) is not None for user in ("admin", "alice")]
            wait_for(lambda: "the ACLs are not loaded yet" in node.output())
            node.kill()
            return answered
        self.assertEqual([answers_without_a_quorum(node) for node in nodes], [[True, False], [False, False]])
        del nodes[1].properties["early.start.listeners"]
        for node in nodes:
            node.start_squall(wait=False)
        clients = self.clients_of(nodes[0].wait_until_ready())
        self.assertEqual(errors(clients.of("alice", "controller").call("DescribeAcls", 3, **acl_filter())), [])

    def test_settings_that_cannot_be_enforced_are_rejected(self):
        zookeeper = {"zookeeper.connect": "127.0.0.1:1", "process.roles": None, "controller.quorum.voters": None, "controller.listener.names": None}
        for properties, message in ((zookeeper, "ACLs are not supported in ZooKeeper mode"),
                                    ({"zookeeper.metadata.migration.enable": "true"}, "ACLs cannot be enforced during a migration"),
                                    ({"authorizer.class.name": "com.example.Own"}, f"'com.example.Own' is not supported; use {AUTHORIZER}"),
                                    ({"super.users": "User:admin; root"}, "'root' needs a type"),
                                    ({"early.start.listeners": "other"}, "'OTHER' is in neither listeners")):
            done = run_broker(self.node(properties=properties), "--check-config")
            self.assertEqual(done.returncode, 2)
            self.assertIn(message, done.stderr)


if __name__ == "__main__":
    unittest.main()
