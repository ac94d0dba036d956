#!/usr/bin/python3
"""Apache Kafka gives the answers that tests/security/acl_test.py expects of Squall, and each honours the ACLs that the other stored.

With --record, this writes Kafka's answers to tests/security/acl_matrix.txt.
"""

import sys
import tempfile
import unittest

import apache_kafka

sys.path.append(str(apache_kafka.TOP / "tests" / "security"))

import acl_matrix
import acl_rules
from acl_cluster import DENY, PREFIXED, TOPIC_DENIED, Clients, acl, secured_node, wait_for
from wire_codec import squall_messages

MESSAGES = squall_messages()


def answers_of_kafka():
    """For the APIs and versions that Squall serves."""
    with tempfile.TemporaryDirectory() as directory, acl_matrix.matrix_node(directory) as node:
        node.format()
        clients = Clients(node.start_squall(), MESSAGES)
        served = {listener: clients.served(listener) for listener in acl_matrix.LISTENERS}
        clients.close()
        node.stop()
        node.start_kafka()
        try:
            return acl_matrix.Matrix(clients).run(served)
        finally:
            clients.close()


class MatrixTest(unittest.TestCase):
    maxDiff = None

    def test_the_recorded_answers_are_those_of_kafka(self):
        self.assertEqual(answers_of_kafka(), acl_matrix.EXPECTED.read_text())


class RulesTest(acl_rules.Rules, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.node = cls.enterClassContext(secured_node(cls.enterClassContext(tempfile.TemporaryDirectory()), acl_rules.USERS))
        cls.node.format()
        cls.clients = Clients(cls.node.start_kafka(), MESSAGES)
        cls.addClassCleanup(cls.clients.close)
        cls.clients.start_coordinators()

    def test_squall_and_kafka_enforce_what_the_other_stored(self):
        def restart(start):
            stored = self.clients.acls()
            self.clients.close()
            self.node.stop()
            start()
            self.assertCountEqual(self.clients.acls(), stored)
        writer = self.user("writer")
        self.topic_with_records("shared")
        self.clients.grant(acl("writer", "Write", "Topic", "sha", pattern=PREFIXED, host="127.0.0.0/8"), acl("gone", "Read", "Group"))
        restart(self.node.start_squall)
        wait_for(lambda: not acl_rules.produce(writer, "shared"))
        self.clients.revoke(principal_filter="User:gone")
        self.clients.grant(acl("writer", "Write", "Topic", "shared", permission=DENY))
        restart(self.node.start_kafka)
        self.assertEqual(acl_rules.produce(writer, "shared"), [TOPIC_DENIED])
        self.clients.start_coordinators()


if __name__ == "__main__":
    if sys.argv[1:] == ["--record"]:
        acl_matrix.EXPECTED.write_text(answers_of_kafka())
    else:
        unittest.main()
