#!/usr/bin/python3
"""Tiered storage on nodes with TLS, SASL and an authorizer. Brokers log in with SCRAM as a user that has only the documented ACLs."""

import pathlib
import tempfile
import unittest

from sasl_peers import IdentityProvider, SigningKey
from secured_cluster import SHA_512, Credentials, SecuredCluster, run

# isort: split
from acl_cluster import TOPIC_DENIED, acl, acl_filter
from cluster_harness import until
from wire_batches import batch, record

METADATA_TOPIC = "__remote_log_metadata"
EARLIEST_LOCAL = -4
VALUES = [b"%03d" % number + b"." * 220 for number in range(20)]  # a segment holds six
TOPIC_SETTINGS = {"remote.storage.enable": "true", "segment.bytes": "2000", "local.retention.bytes": "1", "retention.ms": "-1"}
SETTINGS = {
    "remote.log.storage.system.enable": "true", "remote.log.manager.task.interval.ms": 50, "log.retention.check.interval.ms": 50,
    "remote.log.manager.task.retry.backoff.ms": 20, "remote.log.manager.task.retry.backoff.max.ms": 100,
    "rlmm.config.remote.log.metadata.topic.num.partitions": 3, "broker.session.timeout.ms": 9000,
}


class SecuredTiering(unittest.TestCase):
    def setUp(self):
        directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.credentials = Credentials(directory, self.enterContext(IdentityProvider([SigningKey("key", "RSA")])))
        self.credentials.format_options += ["--add-scram", f"{SHA_512}=[name=scram512,password={self.credentials.passwords['scram512']}]"]
        self.cluster = SecuredCluster(self.credentials)
        self.addCleanup(self.cluster.kill)
        (directory / "store").mkdir()
        self.cluster.config |= {**SETTINGS, "rsm.config.storage.root": directory / "store"}
        for node in self.cluster.nodes:
            node.properties["listener.name.client.scram-sha-512.sasl.jaas.config"] = self.credentials.jaas("scram512")
        self.cluster.start()

    def wait_for(self, condition):
        self.assertTrue(until(condition, 60, 0.05), self.cluster.last_words(3000))

    def grant(self, *acls):
        results = self.cluster.admin("CreateAcls", 3, creations=list(acls))["results"]
        self.assertEqual([result["error_code"] for result in results], [0] * len(acls))
        for node in self.cluster.nodes:
            self.wait_for(lambda node=node: any(
                entry["operation"] == acls[-1]["operation"] and entry["principal"] == acls[-1]["principal"]
                for resource in self.cluster.admin("DescribeAcls", 3, node=node, **acl_filter())["resources"] for entry in resource["acls"]))

    def produce(self, user, topic, values):
        """Returns the error codes."""
        with self.credentials.connect(self.cluster.node(1), user) as client:
            return {client.call("Produce", 9, transactional_id=None, acks=-1, timeout_ms=30_000,
                                topic_data=[{"name": topic, "partition_data": [{"index": 0, "records": batch([record(0, value)])}]}],
                                )["responses"][0]["partition_responses"][0]["error_code"] for value in values}

    def local_start(self, node):
        topics = [{"name": "orders", "partitions": [{"partition_index": 0, "timestamp": EARLIEST_LOCAL}]}]
        return self.cluster.admin("ListOffsets", 11, node=node, replica_id=-2, topics=topics)["topics"][0]["partitions"][0]["offset"]

    def wait_for_advice(self, operation):
        advice = f"grant it {operation} on {METADATA_TOPIC}"
        self.wait_for(lambda: any("remote-storage-failed" in line and advice in line for line in self.cluster.node(1).output().splitlines()))
        self.assertEqual([self.local_start(node) for node in self.cluster.nodes], [0, 0, 0])

    def test_uploads_name_each_missing_acl_and_start_once_it_is_granted(self):
        self.grant(acl("scram512", "ClusterAction", "Cluster"))
        topic = {"name": "orders", "num_partitions": -1, "replication_factor": -1, "assignments": [{"partition_index": 0, "broker_ids": [1, 2, 3]}],
                 "configs": [{"name": name, "value": value} for name, value in TOPIC_SETTINGS.items()]}
        self.assertEqual(self.cluster.admin("CreateTopics", 7, topics=[topic], timeout_ms=60_000)["topics"][0]["error_code"], 0)
        self.cluster.wait_whole(60, "orders", 1)
        self.assertEqual(self.produce("admin", "orders", VALUES), {0})

        self.wait_for_advice("Read")
        self.grant(acl("scram512", "Read", "Topic", METADATA_TOPIC))
        self.wait_for_advice("Write")
        self.grant(acl("scram512", "Write", "Topic", METADATA_TOPIC))
        self.wait_for(lambda: all(self.local_start(node) >= 18 for node in self.cluster.nodes))

        self.grant(acl("plain", "All", "Topic", "orders"))
        self.assertEqual(self.produce("plain", METADATA_TOPIC, [b"not a segment"]), {TOPIC_DENIED})
        login = {"security.protocol": "SASL_SSL", "sasl.mechanism": "PLAIN", "ssl.ca.location": self.credentials.ca.trust_store,
                 "sasl.username": "plain", "sasl.password": self.credentials.passwords["plain"]}
        read = run("kcat", *(f"-X{key}={value}" for key, value in login.items()), "-b", self.cluster.bootstrap_of("plain"), "-C", "-q", "-e", "-t", "orders")
        self.assertEqual(read.stdout.encode().splitlines(), VALUES)


if __name__ == "__main__":
    unittest.main()
