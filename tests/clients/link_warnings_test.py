"""A link names what its mirrors lack, and copies a stale mirror again. Two real single-node clusters."""

import time
import unittest

import link_test
from harness import consume
from link_support import TOPIC, Links, eventually
from link_test import FAST, acl, apache_kafka, login, secured_node
from wire_batches import TRANSACTIONAL, batch, record

NODE = {"transaction.partition.verification.enable": "false", "log.cleaner.backoff.ms": 20}
COMPACTED = {"cleanup.policy": "compact", "segment.ms": "1", "min.cleanable.dirty.ratio": "0"}


def table_of(node, topic="t"):
    lines = consume(node, topic, "-X", "isolation.level=read_committed", "-X", "fetch.wait.max.ms=10", "-f", "%k=%s\n")
    return dict(line.decode().split("=") for line in lines)


class Linked(link_test.TwoClusters):
    def start_both(self, tiered=False):
        def start(name):
            store = self.directory / f"{name}-store"
            store.mkdir()
            tiering = {"remote.log.storage.system.enable": "true", "rsm.config.storage.root": store,
                       "rlmm.config.remote.log.metadata.topic.num.partitions": 1}
            return self.start(apache_kafka.Node(self.directory / name, {**NODE, **tiering} if tiered else NODE))

        self.east, self.west = start("east"), start("west")
        self.source, self.mirror = self.requests(self.east), self.requests(self.west)
        self.links = Links(self.west.address)

    def link(self, *options, name="dr"):
        done = self.links.run("create", name, "--source", self.east.address, *FAST, "--set", "fetch.max.wait.ms=20", *options)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stderr

    def write(self, topic, key=b"key", value=b"value", transaction=None):
        records = batch([record(0, value, key)], timestamp=int(time.time() * 1000), attributes=TRANSACTIONAL if transaction else 0,
                        producer=(transaction, 0, 0) if transaction else (-1, -1, -1))
        response = self.source.call("Produce", 9, acks=-1, timeout_ms=30_000, transactional_id="x" if transaction else None,
                                    topic_data=[{"name": topic, "partition_data": [{"index": 0, "records": records}]}])
        self.assertEqual(response["responses"][0]["partition_responses"][0]["error_code"], 0)

    def end_transaction(self, producer, topics, commit):
        self.source.call("WriteTxnMarkers", 1, markers=[{"producer_id": producer, "producer_epoch": 0, "transaction_result": commit,
                                                         "topics": [{"name": topic, "partition_indexes": [0]} for topic in topics]}])

    def delete_before(self, topic, offset):
        self.source.call("DeleteRecords", 2, timeout_ms=30_000, topics=[{"name": topic, "partitions": [{"partition_index": 0, "offset": offset}]}])

    def catch_up(self, *topics):
        eventually(lambda: [self.mirror.ends(topic) for topic in topics], [self.source.ends(topic) for topic in topics])

    def restart_destination(self):
        self.assertEqual(self.west.stop(), 0)
        self.mirror.close()
        self.west.start_squall()

    def warnings(self, topic="t", link="dr"):
        return [(one["kind"], one["from_offset"], one["to_offset"]) for one in self.links.mirrors(link, "warnings")[topic]]

    def kinds(self):
        return [kind for kind, _, _ in self.warnings()]


class LossTest(Linked):
    def test_skipped_offsets_are_named_after_a_restart_and_by_the_promotion(self):
        self.start_both()
        for topic, count in (("t", 1), ("empty", 0), ("old", 3)):
            self.assertEqual(self.source.create(topic), 0)
            for _ in range(count):
                self.write(topic)
        self.delete_before("old", 2)
        self.link("--pattern", ".*")
        self.catch_up("t", "empty", "old")
        self.links("pause", "dr")
        for topic in ("t", "empty"):
            for _ in range(4):
                self.write(topic)
            self.delete_before(topic, 3)
        self.links("resume", "dr")
        self.catch_up("t", "empty")
        self.restart_destination()
        self.assertEqual([self.warnings(topic) for topic in ("t", "empty", "old")], [[("gap", 1, 3)], [("gap", 0, 3)], []])
        text = "topic 't', partition 0: gap: the mirror skipped 2 offsets from 1 up to 3"
        self.assertIn(text, self.links.run("list").stdout)
        self.assert_fails(self.links.run("promote", "dr"), 0, text)

    def test_delete_records_at_the_source_is_named_or_not_followed(self):
        self.start_both()
        self.assertEqual([self.source.create(topic) for topic in ("t", "kept", "expired")], [0] * 3)
        self.write("t")
        self.write("kept")
        self.assertEqual(self.source.produce("expired", batch([record(0)])), 0)
        self.link("--topic", "t", "--topic", "expired")
        self.link("--topic", "kept", "--set", "follow.log.start=false", name="backup")
        self.catch_up("t", "kept", "expired")
        for topic in ("expired", "kept", "t"):
            self.delete_before(topic, 1)
            self.write(topic, b"later")
            self.catch_up(topic)
        eventually(self.warnings, [("source_deleted", None, 1)])
        self.assertEqual(self.warnings("expired"), [])
        self.links("pause", "backup")
        self.write("kept", b"missed")
        self.delete_before("kept", 3)
        self.links("resume", "backup")
        eventually(lambda: self.links.mirrors("backup"), {"kept": "failed"})
        self.assertEqual((list(table_of(self.west)), list(table_of(self.west, "kept"))), (["later"], ["key", "later"]))

    def test_a_failover_names_a_torn_transaction_and_the_lost_tail(self):
        self.start_both()
        for topic in ("debit", "credit"):
            self.assertEqual(self.source.create(topic), 0)
            self.write(topic, transaction=7)
        self.link("--pattern", ".*")
        self.catch_up("debit", "credit")
        self.links("pause", "dr", "--topic", "credit")
        self.end_transaction(7, ["debit", "credit"], commit=True)
        self.catch_up("debit")
        self.east.kill()
        self.assert_fails(self.links.run("failover", "dr"), 0, "'credit', partition 0: the open transaction of producer 7", "visible in debit-0")
        self.restart_destination()
        self.assertEqual(self.warnings("credit"), [("lost_tail", 1, None), ("aborted_transaction", 0, None)])
        self.assertEqual(self.warnings("debit"), [("lost_tail", 2, None)])

    def test_new_producer_ids_avoid_the_sources_and_earlier_ones_are_named(self):
        def new_id():
            return self.mirror.call("InitProducerId", 2, transactional_id=None)["producer_id"]

        self.start_both()
        for topic, producer in (("t", new_id()), ("apart", 1000), ("chained", (1 << 40) + 1000)):
            self.assertEqual((self.source.create(topic), self.source.produce(topic, batch(producer=(producer, 0, 0)))), (0, 0))
        self.link("--pattern", ".*")
        self.links("promote", "dr")
        self.assertEqual((self.kinds(), self.warnings("apart"), self.warnings("chained")), (["shared_producer_ids"], [], []))
        self.restart_destination()
        eventually(new_id, (2 << 40) + 1000)


class CompactionTest(Linked):
    def miss_a_tombstone_and_a_marker(self, *options):
        """The source's delete.retention.ms is lowered only while the link is paused."""
        self.start_both()
        self.assertEqual(self.source.create("t", 1, COMPACTED), 0)
        self.write("t", b"deleted")
        self.write("t", b"aborted", transaction=7)
        self.source.commit("billing", "t", 1)
        self.link("--topic", "t", *options)
        self.catch_up("t")
        self.links("pause", "dr")
        self.assertEqual(self.source.alter(TOPIC, "t", {"delete.retention.ms": "0"}), 0)
        self.end_transaction(7, ["t"], commit=False)
        self.write("t", b"deleted", None)
        eventually(lambda: self.write("t") or table_of(self.east), {"key": "value"})

    def test_a_stale_mirror_is_copied_again_before_it_is_promoted(self):
        self.miss_a_tombstone_and_a_marker()
        self.assertEqual(self.mirror.alter(TOPIC, "t", {"unclean.leader.election.enable": "true"}), 0)
        self.restart_destination()
        self.assert_fails(self.links.run("promote", "dr"), 0, "the mirror was stale")
        self.assertEqual((table_of(self.west), self.kinds()), ({"key": "value"}, ["copied_again"]))
        self.assertEqual(self.mirror.settings(TOPIC, "t")["unclean.leader.election.enable"], "true")
        self.assertEqual(self.mirror.committed("billing", "t"), {0: 1})

    def test_a_replaced_mirror_keeps_its_group_offsets(self):
        self.miss_a_tombstone_and_a_marker()
        self.links("alter", "dr", "--set", "groups.exclude.pattern=billing")
        self.mirror.commit("billing", "t", 2)
        self.links("promote", "dr")
        self.assertEqual(self.kinds(), ["copied_again"])
        self.links("delete", "dr")
        self.assertEqual(self.mirror.committed("billing", "t"), {0: 2})

    def test_a_mirror_that_stays_stale_is_not_promoted_and_its_failover_says_so(self):
        self.miss_a_tombstone_and_a_marker("--set", "follow.log.start=false")
        self.links("resume", "dr")
        eventually(self.kinds, ["stale"])
        self.assert_fails(self.links.run("promote", "dr", "--timeout-ms", 2000), 1, "the mirror is stale")
        self.assert_fails(self.links.run("failover", "dr"), 0, "the mirror is stale")
        self.assertEqual(table_of(self.west), {"deleted": "value"})

    def test_the_remedy_for_a_kept_mirror_replaces_it_through_an_unlisted_copy(self):
        self.miss_a_tombstone_and_a_marker("--set", "follow.log.start=false")
        self.links("resume", "dr")
        eventually(lambda: "set follow.log.start=true" in self.links.run("list").stdout, True)
        listed = {}

        def list_topics():
            for response in (self.mirror.call("Metadata", 12, topics=None), self.mirror.call("DescribeTopicPartitions", 0, response_partition_limit=2000)):
                listed.update({topic["name"]: topic["topic_id"] for topic in response["topics"]})
            return listed["t"]

        stale_id = list_topics()
        self.links("alter", "dr", "--set", "follow.log.start=true")
        eventually(lambda: list_topics() != stale_id, True)
        self.assertEqual(set(listed) - {"__consumer_offsets"}, {"t"})

    def test_a_restart_within_the_retention_copies_nothing_again(self):
        self.start_both()
        self.assertEqual(self.source.create("t", 1, COMPACTED), 0)
        self.write("t", b"first")
        self.link("--topic", "t")
        eventually(lambda: any(b"sync=1,1," in path.read_bytes() for path in self.west.data.glob("__cluster_metadata-0/*.log")), True)
        self.links("pause", "dr")
        self.write("t", value=b"old")
        eventually(lambda: self.write("t") or b"old" in consume(self.east, "t", "-X", "fetch.wait.max.ms=10"), False)
        self.restart_destination()
        self.links("promote", "dr")
        self.assertEqual((table_of(self.west), self.kinds()), (table_of(self.east), ["unproven"]))


class SettingsTest(Linked):
    def test_create_warns_of_weaker_settings_unless_it_is_given_the_sources(self):
        self.start_both(tiered=True)
        strong = {"remote.storage.enable": "true", "min.insync.replicas": "2"}
        self.assertEqual([self.source.create("weak", 1, strong), self.source.create("t", 1, strong), self.source.create("table", 1, COMPACTED)], [0] * 3)
        warned = self.link("--topic", "weak", name="plain")
        self.assertIn("min.insync.replicas is 1, but 2 on the source", warned)
        self.assertIn("the source uses tiered storage", warned)
        self.assertEqual(self.mirror.alter(TOPIC, "weak", strong), 0)
        eventually(lambda: self.warnings("weak", "plain"), [])

        self.assertEqual(self.link("--topic", "t", "--topic", "table", *(f"--set=topic.config.{key}={value}" for key, value in strong.items())), "")
        self.assertEqual([self.mirror.settings(TOPIC, topic)[key] for topic in ("t", "table") for key in strong], ["true", "2", "false", "2"])
        self.assert_fails(self.links.run("alter", "dr", "--set", "topic.config.retention.ms=5"), 1, "topic.settings.exclude")
        self.assert_fails(self.links.run("alter", "dr", "--set", "topic.config.min.insync.replicas=0"), 2, "min.insync.replicas")
        self.assert_fails(self.links.run("alter", "dr", "--set", "topic.config.colour=red"), 2, "unknown link setting")

    def test_a_link_that_may_not_list_all_groups_says_so(self):
        self.east = self.start(secured_node(self.directory / "east", ["link"]))
        self.links = Links(self.start(apache_kafka.Node(self.directory / "west")).address)
        source = self.requests(self.east, "admin")
        self.assertEqual((source.create("t"), source.create("early")), (0, 0))
        source.call("CreateAcls", 3, creations=[acl("link", "DescribeConfigs", "Topic"), acl("link", "Read", "Topic")])
        self.assertIn("hides the groups", self.link("--pattern", ".*", *(f"--set={key}={value}" for key, value in login("link").items())))
        self.assert_fails(self.links.run("promote", "dr", "--topic", "early"), 0, "hides the groups")
        self.assertEqual(self.kinds(), ["hidden_groups"])
        source.call("CreateAcls", 3, creations=[acl("link", "Describe", "Cluster")])
        eventually(self.kinds, [])


if __name__ == "__main__":
    unittest.main()
