#!/usr/bin/python3
"""The data path of mirror topics between two real clusters, observed with raw requests."""

import contextlib
import http.client
import shutil
import time
import unittest

from cluster_harness import STEADY, Cluster
from harness import Broker, BrokerTest, consume, copy_while_frozen
from ports import free_port
from wire_batches import TRANSACTIONAL, batch, record
from wire_codec import call

LINK_RESOURCE = 64
POLICY_VIOLATION = 44


def produce(port, topic, values, producer=(-1, -1, -1), attributes=0):
    """The error code and the base offset."""
    records = batch([record(delta, value) for delta, value in enumerate(values)], producer=producer, attributes=attributes,
                    timestamp=int(time.time() * 1000))
    response = call(port, "Produce", 9, acks=-1, timeout_ms=30_000, transactional_id="writer" if attributes else None,
                    topic_data=[{"name": topic, "partition_data": [{"index": 0, "records": records}]}])
    result = response["responses"][0]["partition_responses"][0]
    return result["error_code"], result["base_offset"]


def fetch(port, topic, offset=0):
    partition = {"partition": 0, "fetch_offset": offset, "partition_max_bytes": 1 << 20}
    result = call(port, "Fetch", 12, max_bytes=1 << 20, topics=[{"topic": topic, "partitions": [partition]}])["responses"][0]["partitions"][0]
    return {key: result[key] for key in ("error_code", "log_start_offset", "last_stable_offset", "high_watermark", "records")}


def delete_records(port, topic, offset):
    wanted = [{"name": topic, "partitions": [{"partition_index": 0, "offset": offset}]}]
    return call(port, "DeleteRecords", 2, topics=wanted, timeout_ms=30_000)["topics"][0]["partitions"][0]["error_code"]


def abort(port, topic, producer_id):
    marker = {"producer_id": producer_id, "producer_epoch": 0, "coordinator_epoch": 5, "topics": [{"name": topic, "partition_indexes": [0]}]}
    return call(port, "WriteTxnMarkers", 1, markers=[marker])["markers"][0]["topics"][0]["partitions"][0]["error_code"]


def create(port, topic, **settings):
    configs = [{"name": name, "value": value} for name, value in settings.items()]
    wanted = [{"name": topic, "num_partitions": 1, "replication_factor": 1, "configs": configs}]
    return call(port, "CreateTopics", 7, topics=wanted, timeout_ms=30_000)["topics"][0]["error_code"]


def partition_metrics(port):
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=30)) as connection:
        connection.request("GET", "/metrics")
        lines = connection.getresponse().read().decode().splitlines()
    return {line.partition("{")[0]: float(line.split()[-1]) for line in lines
            if line.startswith(("squall_mirror_partition_", 'squall_metrics_omitted{kind="mirror_partitions"}'))}


class MirrorTest(BrokerTest):
    def setUp(self):
        super().setUp()
        self.cluster = None
        (self.directory / "source").mkdir()
        self.source = Broker(self.directory / "source", transaction_partition_verification_enable="false", auto_create_topics_enable="false",
                             log_cleaner_backoff_ms=20)
        self.brokers.append(self.source)
        self.source.start()

    def start_destination(self, nodes, topics, **properties):
        self.cluster = Cluster(self.directory / "destination", combined=nodes, default_replication_factor=nodes, min_insync_replicas=1,
                               **STEADY, **properties)
        self.cluster.address = self.cluster.bootstrap
        self.addCleanup(self.cluster.kill)
        self.cluster.start()
        self.act("create", **{"bootstrap.servers": self.source.address, "topics": topics, "replication.factor": str(nodes),
                              "sync.interval.ms": "100", "fetch.max.wait.ms": "100"})

    def eventually(self, observe, expected):
        deadline = time.monotonic() + 60
        seen = None
        while time.monotonic() < deadline:
            with contextlib.suppress(ConnectionError, LookupError):  # a node starts, or the topic has no leader
                if (seen := observe()) == expected:
                    return
            time.sleep(0.05)
        self.assertEqual(seen, expected, self.cluster and self.cluster.last_words(3000))

    def any_port(self):
        return next(node for node in self.cluster.nodes if node.alive).broker_port

    def act(self, action, **settings):
        configs = [{"name": name, "value": value} for name, value in {"action": action, **settings}.items()]
        resources = [{"resource_type": LINK_RESOURCE, "resource_name": "dr", "configs": configs}]
        self.eventually(lambda: call(self.any_port(), "IncrementalAlterConfigs", 1, resources=resources)["responses"][0]["error_code"], 0)

    def described(self, key):
        resources = [{"resource_type": LINK_RESOURCE, "resource_name": "dr", "configuration_keys": None}]
        configs = call(self.any_port(), "DescribeConfigs", 4, resources=resources)["results"][0]["configs"]
        return {entry["name"]: entry["value"] for entry in configs}[key]

    def partition(self, topic):
        return call(self.any_port(), "Metadata", 12, topics=[{"name": topic}], allow_auto_topic_creation=False)["topics"][0]["partitions"][0]

    def leader(self, topic):
        return {node.id: node for node in self.cluster.nodes}[self.partition(topic)["leader_id"]]

    def assert_mirrored(self, topic, offset=0):
        expected = fetch(self.source.port, topic, offset)
        self.assertEqual(expected["error_code"], 0)
        self.eventually(lambda: fetch(self.leader(topic).broker_port, topic, offset), expected)
        return expected

    def write(self, port, topic, *arguments):
        """Returns the base offset. A new topic or leader may need a moment."""
        self.eventually(lambda: fetch(port, topic)["error_code"] in (0, 1), True)
        error, offset = produce(port, topic, *arguments)
        self.assertEqual(error, 0)
        return offset

    def test_a_mirror_is_identical_through_leader_changes_and_loses_no_local_write_after_a_failover(self):
        source = self.source.port
        self.assertEqual(create(source, "orders"), 0)
        self.write(source, "orders", [b"deleted", b"first"], (7, 0, 0))
        self.assertEqual(delete_records(source, "orders", 1), 0)
        self.start_destination(3, "orders", broker_session_timeout_ms=6000)  # killed nodes wait this long to register again
        self.assert_mirrored("orders", 1)

        self.source.stop()
        self.source.start()
        self.write(source, "orders", [b"aborted"], (8, 0, 0), TRANSACTIONAL)
        self.assertEqual(abort(source, "orders", 8), 0)
        self.assert_mirrored("orders", 1)
        self.cluster.wait_whole(topic="orders", partitions=1)
        first = self.leader("orders")
        self.assertEqual((produce(first.broker_port, "orders", [b"local"])[0], delete_records(first.broker_port, "orders", 2),
                          abort(first.broker_port, "orders", 8)), (POLICY_VIOLATION,) * 3)
        added = call(first.broker_port, "AddPartitionsToTxn", 3, v3_and_below_transactional_id="writer",
                     v3_and_below_topics=[{"name": "orders", "partitions": [0]}])
        self.assertEqual(added["results_by_topic_v3_and_below"][0]["results_by_partition"][0]["partition_error_code"], POLICY_VIOLATION)

        first.stop()
        self.write(source, "orders", [b"second"], (9, 3, 0))
        self.write(source, "orders", [b"open"], (10, 0, 0), TRANSACTIONAL)
        mirrored = self.assert_mirrored("orders", 1)
        self.assertEqual((mirrored["last_stable_offset"], mirrored["high_watermark"]), (5, 6))

        self.source.kill()
        self.act("failover")
        self.eventually(lambda: self.described("mirror.state.orders"), "failed_over")
        # Offset 6 is the abort marker, and 7 the producer reset. Without it, this batch would be a duplicate of the first.
        second = self.leader("orders")
        self.eventually(lambda: produce(second.broker_port, "orders", [b"third", b"fourth"], (7, 0, 0)), (0, 8))
        # An empty replica that skipped ahead with the source must not join the ISR without the local records.
        for start, diverges_at in ((9, 1), (50, 1), (1, -1)):
            wanted = [{"topic": "orders", "partitions": [{"partition": 0, "fetch_offset": start, "log_start_offset": start}]}]
            result = call(second.broker_port, "Fetch", 12, replica_id=first.id, topics=wanted)["responses"][0]["partitions"][0]
            self.assertEqual((result["error_code"], result["diverging_epoch"]["end_offset"]), (0, diverges_at))

        first.start()
        self.cluster.wait_whole(topic="orders", partitions=1)
        for node in self.cluster.nodes:
            node.kill()
        for node in self.cluster.nodes:
            node.start()
        # The source's producer 9 had a higher epoch. The reset is replayed, and is not written again.
        self.eventually(lambda: produce(self.leader("orders").broker_port, "orders", [b"fifth"], (9, 0, 0)), (0, 10))
        self.assertEqual(consume(self.cluster, "orders", "-X", "isolation.level=read_committed", "-f", "%o %s\n"),
                         [b"1 first", b"4 second", b"8 third", b"9 fourth", b"10 fifth"])

    def test_changes_at_the_source_are_noticed_after_a_restart_of_the_destination(self):
        source = self.source.port
        topics = ["overtaken", "recreated", "truncated"]
        for topic in topics:
            self.assertEqual(create(source, topic), 0)
            self.write(source, topic, [b"kept"])
        copy_while_frozen(self.source.process, self.source.log_dir, self.directory / "backup")
        self.write(source, "truncated", [b"lost at the source"])
        self.start_destination(1, ",".join(topics))
        before = {topic: self.assert_mirrored(topic) for topic in topics}
        node = self.cluster.nodes[0]

        self.source.kill()
        self.eventually(lambda: "mirror-fetch-failed" in node.output(), True)
        self.assertEqual(node.stop(), 0)
        shutil.rmtree(self.source.log_dir)
        shutil.move(self.directory / "backup", self.source.log_dir)
        self.source.start()
        self.assertEqual(call(source, "DeleteTopics", 5, topic_names=["recreated"], timeout_ms=30_000)["responses"][0]["error_code"], 0)
        self.assertEqual(create(source, "recreated"), 0)
        for topic in topics:
            for value in (b"a", b"b", b"c"):
                self.write(source, topic, [value])
        self.assertEqual(delete_records(source, "overtaken", 3), 0)

        node.start()
        self.assert_mirrored("overtaken", 3)
        self.assertIn("mirror-skipped", node.output())
        for topic, reason in (("recreated", "re-created"), ("truncated", "the source was truncated")):
            self.eventually(lambda topic=topic: self.described(f"mirror.state.{topic}"), "failed")
            self.assertIn(reason, self.described(f"mirror.reason.{topic}"))
            self.assertEqual(fetch(node.broker_port, topic), before[topic])
            self.assertEqual(produce(node.broker_port, topic, [b"local"])[0], POLICY_VIOLATION)

        self.act("pause", **{"action.topics": "overtaken"})
        self.eventually(lambda: self.described("mirror.state.overtaken"), "paused")
        self.write(source, "overtaken", [b"while paused"])
        self.act("promote", **{"action.topics": "overtaken"})
        self.eventually(lambda: self.described("mirror.state.overtaken"), "promoted")
        self.assertEqual(produce(node.broker_port, "overtaken", [b"local"]), (0, 6))
        self.assertEqual(node.stop(), 0)

    def test_a_compacted_mirror_keeps_the_gaps_of_its_source_and_the_producer_reset(self):
        def compacts(server, port, offset):
            """Overwrites the only key until the record at `offset` is gone."""
            self.write(port, "table", [b"new"])
            return str(offset).encode() not in consume(server, "table", "-X", "fetch.wait.max.ms=10", "-f", "%o\n")

        settings = {"cleanup.policy": "compact", "segment.ms": "1", "delete.retention.ms": "0", "min.cleanable.dirty.ratio": "0.01"}
        self.assertEqual(create(self.source.port, "table", **settings), 0)
        offsets = [self.write(self.source.port, "table", [b"old"]) for _ in range(5)]
        self.eventually(lambda: compacts(self.source, self.source.port, offsets[-1]), True)
        end = self.write(self.source.port, "table", [b"last"]) + 1
        metrics_port = free_port()
        self.start_destination(1, "table", log_cleaner_backoff_ms=20, squall_metrics_port=metrics_port)
        node = self.cluster.nodes[0]
        self.assert_mirrored("table", end - 1)
        self.assertNotIn(b"old", consume(self.cluster, "table"))
        self.assertEqual(partition_metrics(metrics_port)["squall_mirror_partition_lag"], 0)
        self.assertEqual(partition_metrics(metrics_port)["squall_metrics_omitted"], 0)

        self.source.kill()
        self.eventually(lambda: partition_metrics(metrics_port)["squall_mirror_partition_last_fetch_age_seconds"] > 0.5, True)
        self.act("failover")
        self.eventually(lambda: self.described("mirror.state.table"), "failed_over")
        self.assertEqual(partition_metrics(metrics_port), {})
        for _ in range(3):  # the cleaner needs two passes to remove an expired marker
            offset = self.write(node.broker_port, "table", [b"local"])
            self.eventually(lambda offset=offset: compacts(self.cluster, node.broker_port, offset), True)
        self.assertIn(b"\x00\x00SQ", fetch(node.broker_port, "table", end)["records"])


if __name__ == "__main__":
    unittest.main()
