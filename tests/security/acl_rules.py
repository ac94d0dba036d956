"""Tests of ACLs that Squall and Apache Kafka must both pass. The test class provides `clients`, for a node that knows USERS."""

from acl_cluster import ALLOW, CLUSTER_DENIED, DENY, GROUP_DENIED, MATCH, PREFIXED, TOPIC_DENIED, acl, acl_filter, wait_for
from acl_matrix import fields_of
from wire_batches import TRANSACTIONAL, batch

USERS = ("intruder", "reader", "writer", "creator", "subscriber", "anyone")
UNSUPPORTED_VERSION, INVALID_REQUEST = 35, 42


def errors(response):
    return [code for code in fields_of(response, "error_code") if code]


def produce(call, topic, records=None, **fields):
    data = [{"name": topic, "partition_data": [{"records": records or batch()}]}]
    return errors(call("Produce", 12, acks=-1, timeout_ms=30_000, topic_data=data, **fields))


class Rules:
    def user(self, name):
        return self.clients.of(name).call

    def topic_with_records(self, name):
        topic_id = self.clients.create_topic(name)
        wait_for(lambda: not produce(self.clients.admin, name))
        return topic_id

    def test_denied_requests_change_nothing(self):
        admin, intruder = self.clients.admin, self.user("intruder")
        self.topic_with_records("kept")
        self.clients.grant(acl("intruder", "Describe", "Topic", "kept"), acl("intruder", "Describe", "Group", "kept"))
        self.assertEqual(errors(admin("OffsetCommit", 9, group_id="kept", topics=[{"name": "kept", "partitions": [{"committed_offset": 1}]}])), [])

        def state():
            ends = [admin("ListOffsets", 1, replica_id=-1, topics=[{"name": "kept", "partitions": [{"timestamp": time}]}]) for time in (-1, -2)]
            return (ends, self.clients.topics(), admin("Metadata", 12, topics=[{"name": "kept"}]), self.clients.acls(),
                    admin("DescribeConfigs", 4, resources=[{"resource_type": 2, "resource_name": "kept", "configuration_keys": None}]),
                    admin("OffsetFetch", 7, group_id="kept", topics=None))
        before = state()
        setting = {"resource_type": 2, "resource_name": "kept", "configs": [{"name": "retention.ms", "value": "1"}]}
        self.assertEqual(produce(intruder, "kept"), [TOPIC_DENIED])
        for api, version, request, denial in (
                ("DeleteRecords", 2, {"topics": [{"name": "kept", "partitions": [{"offset": -1}]}]}, TOPIC_DENIED),
                ("CreateTopics", 7, {"topics": [{"name": "new", "num_partitions": 1, "replication_factor": 1}]}, TOPIC_DENIED),
                ("CreatePartitions", 3, {"topics": [{"name": "kept", "count": 2, "assignments": None}], "timeout_ms": 30_000}, TOPIC_DENIED),
                ("DeleteTopics", 5, {"topic_names": ["kept"], "timeout_ms": 30_000}, TOPIC_DENIED),
                ("AlterConfigs", 2, {"resources": [setting]}, TOPIC_DENIED),
                ("IncrementalAlterConfigs", 1, {"resources": [setting]}, TOPIC_DENIED),
                ("OffsetCommit", 9, {"group_id": "kept", "topics": [{"name": "kept", "partitions": [{}]}]}, GROUP_DENIED),
                ("OffsetDelete", 0, {"group_id": "kept", "topics": [{"name": "kept", "partitions": [{}]}]}, GROUP_DENIED),
                ("DeleteGroups", 2, {"groups_names": ["kept"]}, GROUP_DENIED),
                ("CreateAcls", 3, {"creations": [acl("intruder", "All", "Topic")]}, CLUSTER_DENIED),
                ("DeleteAcls", 3, {"filters": [acl_filter()]}, CLUSTER_DENIED)):
            self.assertEqual(errors(intruder(api, version, **request)), [denial], api)
        # The broker has applied all earlier changes when it shows this one.
        self.clients.grant(acl("intruder", "Describe", "Group", "marker"))
        self.clients.revoke(resource_name_filter="marker")
        self.assertEqual(state(), before)

    def test_a_revocation_reaches_an_idle_partition_of_a_fetch_session(self):
        topic_id = self.topic_with_records("watched")
        reader = self.user("reader")
        self.clients.grant(acl("reader", "Read", "Topic", "watched"))
        wanted = [{"topic_id": topic_id, "partitions": [{"fetch_offset": 2, "partition_max_bytes": 1000}]}]
        opened = reader("Fetch", 16, session_epoch=0, topics=wanted)
        self.assertEqual(errors(opened), [])
        self.assertEqual(reader("Fetch", 16, session_id=opened["session_id"], session_epoch=1)["responses"], [])
        self.clients.revoke(principal_filter="User:reader")
        self.assertEqual(errors(reader("Fetch", 16, session_id=opened["session_id"], session_epoch=2)), [TOPIC_DENIED])
        produce(self.clients.admin, "watched")
        denied = reader("Fetch", 16, session_id=opened["session_id"], session_epoch=3)
        self.assertEqual((errors(denied), any(fields_of(denied, "records"))), ([TOPIC_DENIED], False))
        self.clients.grant(acl("reader", "Read", "Topic", "watched"))
        self.assertTrue(any(fields_of(reader("Fetch", 16, session_id=opened["session_id"], session_epoch=4), "records")))

    def test_a_grant_to_one_connection_covers_no_other_topic_operation_or_user(self):
        writer = self.user("writer")
        for name in ("one-same", "two-same"):
            self.topic_with_records(name)
        self.clients.grant(acl("writer", "Write", "Topic", "one-same"))
        self.assertEqual([produce(writer, name) for name in ("one-same", "one-same", "two-same")], [[], [], [TOPIC_DENIED]])
        self.assertEqual(errors(writer("Fetch", 12, topics=[{"topic": "one-same", "partitions": [{}]}])), [TOPIC_DENIED])
        self.assertEqual(produce(self.user("anyone"), "one-same"), [TOPIC_DENIED])
        self.clients.revoke(resource_name_filter="one-same")
        self.assertEqual(produce(writer, "one-same"), [TOPIC_DENIED])

    def test_a_denied_topic_is_not_added_to_the_transaction(self):
        writer = self.user("writer")
        for name in ("journal", "vault"):
            self.topic_with_records(name)
        self.clients.grant(acl("writer", "Write", "TransactionalId", "books"), acl("writer", "Write", "Topic", "journal"))
        producer = wait_for(lambda: (one := writer("InitProducerId", 5, transactional_id="books", transaction_timeout_ms=600_000))["error_code"] == 0 and one)
        records = batch(attributes=TRANSACTIONAL, producer=(producer["producer_id"], producer["producer_epoch"], 0))
        self.assertEqual(produce(writer, "vault", records, transactional_id="books"), [TOPIC_DENIED])
        self.assertEqual(produce(writer, "journal", records, transactional_id="books"), [])
        self.assertEqual(fields_of(self.clients.admin("DescribeTransactions", 0, transactional_ids=["books"]), "topic"), ["journal"])

    def test_automatic_creation_needs_create(self):
        def metadata():
            return errors(self.user("creator")("Metadata", 12, topics=[{"name": "auto-1"}], allow_auto_topic_creation=True))
        self.clients.grant(acl("creator", "Describe", "Topic", "auto-", pattern=PREFIXED))
        self.assertEqual(metadata(), [TOPIC_DENIED])
        self.assertNotIn("auto-1", self.clients.topics())
        self.clients.grant(acl("creator", "Create", "Topic", "auto-", pattern=PREFIXED))
        wait_for(lambda: not metadata())
        self.assertIn("auto-1", self.clients.topics())

    def join_by_regex(self):
        """Returns the ids of the assigned topics."""
        response = self.user("subscriber")("ConsumerGroupHeartbeat", 1, group_id="feeds", member_id="member", rebalance_timeout_ms=60_000,
                                           subscribed_topic_regex="feed-.*", topic_partitions=[])
        self.assertEqual(response["error_code"], 0)
        return set(fields_of(response, "topic_id"))

    def test_a_regular_expression_matches_only_describable_topics(self):
        public, _ = (self.clients.create_topic(name) for name in ("feed-public", "feed-private"))
        self.clients.grant(acl("subscriber", "Read", "Group", "feeds"), acl("subscriber", "Read", "Topic", "feed-public"))
        self.assertEqual(wait_for(self.join_by_regex), {public})

    def test_the_wildcard_principal_matches_every_user_and_a_deny_rule_wins(self):
        self.topic_with_records("open")
        self.clients.grant(acl("*", "Write", "Topic", "open"), acl("intruder", "Write", "Topic", "op", pattern=PREFIXED, permission=DENY))
        self.assertEqual([produce(self.user(name), "open") for name in ("anyone", "intruder")], [[], [TOPIC_DENIED]])
        self.clients.grant(acl("*", "All", "Topic", "open", permission=DENY))
        self.assertEqual([produce(self.user(name), "open") for name in ("anyone", "admin")], [[TOPIC_DENIED], []])
        self.clients.revoke(principal_filter="User:*")

    def test_filters_select_by_each_field(self):
        literal, prefixed, wildcard, other = acls = [
            acl("listed", "Read", "Group", "sales-eu"), acl("listed", "Delete", "Group", "sales-", pattern=PREFIXED, permission=DENY),
            acl("listed", "Describe", "Group", host="192.0.2.1"), acl("listed", "Read", "Topic", "sales-eu")]
        self.clients.grant(*acls, literal)
        self.clients.grant(literal)
        for fields, expected in (({}, acls), ({"resource_name_filter": "sales-eu"}, [literal, other]), ({"resource_name_filter": "*"}, [wildcard]),
                                 ({"resource_name_filter": "sales-eu", "pattern_type_filter": MATCH, "resource_type_filter": 3}, acls[:3]),
                                 ({"resource_name_filter": "sales", "pattern_type_filter": MATCH}, [wildcard]),
                                 ({"pattern_type_filter": PREFIXED}, [prefixed]), ({"host_filter": "*", "permission_type": ALLOW}, [literal, other]),
                                 ({"operation": 8}, [wildcard])):
            self.assertCountEqual(self.clients.acls(principal_filter="User:listed", **fields), expected, fields)
        overlapping = [acl_filter(principal_filter="User:listed", **fields) for fields in ({"resource_type_filter": 3}, {"operation": 3})]
        results = self.clients.admin("DeleteAcls", 3, filters=overlapping)["filter_results"]
        self.assertEqual([len(result["matching_acls"]) for result in results], [3, 2])
        wait_for(lambda: not self.clients.acls(principal_filter="User:listed"))

    def test_an_invalid_acl_is_rejected_and_the_others_are_created(self):
        valid = acl("checked", "Read", "Topic", "checked")
        invalid = [{"resource_name": ""}, {"resource_type": 4}, {"principal": "checked"}, {"host": ""}, {"host": "10.0.0.0/33"}, {"host": "name/8"}]
        results = self.clients.admin("CreateAcls", 3, creations=[*(valid | fields for fields in invalid), valid])["results"]
        self.assertEqual([result["error_code"] for result in results], [INVALID_REQUEST] * len(invalid) + [0])
        self.assertEqual(wait_for(lambda: self.clients.acls(principal_filter="User:checked")), [valid])
