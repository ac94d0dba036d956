"""The rows of the ACL matrix: at least one request for each API. None changes what a later one sees.

Most requests name three topics: `orders`, which the principal `tenant` may use, `payroll`, which it may not, and one that does not exist.
"""

import dataclasses
import struct
from collections.abc import Callable

from acl_cluster import acl, acl_filter
from wire_batches import TRANSACTIONAL, batch
from wire_codec import NO_ID, Codec

TOPICS = ("orders", "payroll", "unknown")
OTHER_CLUSTER = "b3RoZXItY2x1c3Rlci1pZA"
SOME_ID = b"0123456789abcdef"
LISTENER = {"name": "CONTROLLER", "host": "127.0.0.1", "port": 1}
METADATA_LOG = [{"topic_name": "__cluster_metadata", "partitions": [{}]}]
STRANGER = {"producer_id": 4242, "producer_epoch": 0}


@dataclasses.dataclass
class Row:
    api: str
    variant: str = ""
    request: dict | Callable = dataclasses.field(default_factory=dict)  # a function is given the Matrix and the version
    shows: Callable | None = None  # what the response discloses, as a list
    since: int = 0
    until: int = 99
    listener: str | None = None  # by default, each that serves the API
    exact: bool = True  # False: errors other than denials are not compared


def each_topic(key, entries, name="name", ids=None):
    return [{name: topic, key: entries, **({"topic_id": ids.get(topic, SOME_ID)} if ids else {})} for topic in TOPICS]


def share_session(epoch):
    """A request that closes a session needs one, which the administrator opens."""
    def request(matrix, _version):
        member = {"group_id": "billing-jobs", "member_id": "worker"}
        if epoch != 0:
            matrix.admin("ShareFetch", 1, **member)
        return {**member, "share_session_epoch": epoch, "topics": [{"topic_id": one, "partitions": [{}]} for one in matrix.ids.values()]}
    return request


def produce(records, **fields):
    return lambda m, _: {"acks": 1, "timeout_ms": 30_000, "topic_data": each_topic("partition_data", [{"records": records}], ids=m.ids), **fields}


def fetch(replica):
    def request(m, version):
        who = {"replica_state": {"replica_id": replica}} if version >= 15 else {"replica_id": replica}
        return {"topics": each_topic("partitions", [{"partition": 1, "partition_max_bytes": 1}], "topic", m.ids), **who}
    return request


def commit(**fields):
    return lambda m, _: {"group_id": "billing", "topics": each_topic("partitions", [{"committed_offset": 1}], ids=m.ids), **fields}


def offset_fetch(named):
    def request(m, _):
        plain, with_ids = (each_topic("partition_indexes", [0], ids=ids) if named else None for ids in (None, m.ids))
        return {"group_id": "billing", "topics": plain, "groups": [{"group_id": "billing", "topics": with_ids}]}
    return request


def fetched_offsets(response):
    groups = response.get("groups", [response])
    return [one["committed_offset"] for group in groups for topic in group["topics"] for one in topic["partitions"]]


def add_partitions(_, version):
    topics = each_topic("partitions", [0])
    if version >= 4:
        return {"transactions": [{"transactional_id": "ledger", "verify_only": True, "topics": topics[:2], **STRANGER}]}
    return {"v3_and_below_transactional_id": "ledger", "v3_and_below_producer_id": 4242, "v3_and_below_topics": topics}


def delete_topics(by_id):
    def request(m, _):
        doomed = m.doomed_topic()
        topics = [{"name": None, "topic_id": one} for one in (doomed, SOME_ID)] if by_id else [{"name": one} for one in ("doomed", "unknown")]
        return {"topics": topics, "topic_names": ["doomed", "unknown"], "timeout_ms": 30_000}
    return request


def configs(**fields):
    named = [(2, "orders"), (2, "payroll"), (4, ""), (32, "billing")]
    return [{"resource_type": kind, "resource_name": name, **fields} for kind, name in named]


NEW_TOPICS = {"topics": [{"name": name, "num_partitions": 1, "replication_factor": 1} for name in ("orders-new", "payroll-new", "payroll")],
              "validate_only": True, "timeout_ms": 30_000}


def envelope(user, host):
    def request(m, _):
        message = m.messages["CreateTopicsRequest"]
        inner = struct.pack(">hhih", message.key, 4, 1, 0) + Codec(message, 4).encode(message.fields, NEW_TOPICS)
        principal = b"\0\0\5User" + bytes([len(user) + 1]) + user.encode() + b"\0\0"
        return {"request_data": inner, "request_principal": principal, "client_host_address": bytes(host)}
    return request


def names(key, name):
    return lambda response: [one[name] for one in response[key] if one[name] in (*TOPICS, "doomed", "billing", "readers", "ledger")]


def sizes(key):
    return lambda response: ["some" if response[key] else "none"]


def topic_ids(response):
    return ["id" for topic in response["topics"] if topic.get("topic_id", NO_ID) != NO_ID] + names("topics", "name")(response)


WITH_OPERATIONS = {"include_topic_authorized_operations": True, "include_cluster_authorized_operations": True, "allow_auto_topic_creation": False}
MEMBER = {"group_id": "billing", "member_id": "stranger"}

ROWS = [
    Row("ApiVersions", request={"client_software_name": "test", "client_software_version": "1"}),
    Row("SaslHandshake", request={"mechanism": "PLAIN"}, since=1, exact=False),
    Row("SaslAuthenticate", exact=False),
    # ---- records ----
    Row("Produce", request=produce(batch(), transactional_id=None)),
    Row("Produce", "in a transaction", produce(batch(attributes=TRANSACTIONAL, producer=(4242, 0, 0)), transactional_id="ledger"), exact=False),
    Row("Fetch", "as a consumer", fetch(-1), listener="broker"),
    Row("Fetch", "as a follower", fetch(7), listener="broker", exact=False),
    Row("ListOffsets", request={"replica_id": -1, "topics": each_topic("partitions", [{"timestamp": -1}])}),
    Row("OffsetForLeaderEpoch", request={"replica_id": -1, "topics": each_topic("partitions", [{}], "topic")}),
    Row("DeleteRecords", request={"topics": each_topic("partitions", [{"offset": 0}]), "timeout_ms": 30_000}),
    Row("DescribeProducers", request={"topics": each_topic("partition_indexes", [0])}),
    # ---- metadata ----
    Row("Metadata", "by name", {"topics": [{"name": name} for name in TOPICS], **WITH_OPERATIONS}, topic_ids, since=4),
    Row("Metadata", "by id", lambda m, _: {"topics": [{"name": None, "topic_id": m.ids.get(name, SOME_ID)} for name in TOPICS], **WITH_OPERATIONS},
        topic_ids, since=12),
    Row("Metadata", "of all topics", lambda _, version: {"topics": None if version else []}, names("topics", "name")),
    Row("Metadata", "with automatic creation", {"topics": [{"name": "orders-new"}, {"name": "payroll-new"}]}, exact=False),
    Row("DescribeTopicPartitions", "by name", {"topics": [{"name": name} for name in TOPICS]}, topic_ids),
    Row("DescribeTopicPartitions", "of all topics", {"cursor": {"topic_name": "o"}}, names("topics", "name")),
    Row("DescribeCluster", request={"include_cluster_authorized_operations": True}, shows=sizes("brokers"), listener="broker"),
    Row("DescribeCluster", request={"include_cluster_authorized_operations": True, "endpoint_type": 2}, shows=sizes("brokers"), since=1,
        listener="controller"),
    # ---- groups ----
    Row("FindCoordinator", "of a group", {"key": "billing", "coordinator_keys": ["billing", "other"]}),
    Row("FindCoordinator", "of a transaction", {"key": "ledger", "coordinator_keys": ["ledger", "other"], "key_type": 1}, since=1),
    Row("JoinGroup", request={**MEMBER, "session_timeout_ms": 1, "protocol_type": "consumer", "protocols": [{"name": "range"}]}),
    Row("SyncGroup", request={**MEMBER, "protocol_type": "consumer", "protocol_name": "range"}),
    Row("Heartbeat", request=MEMBER),
    Row("LeaveGroup", request={**MEMBER, "members": [{"member_id": "stranger"}]}),
    Row("OffsetCommit", request=commit()),
    Row("OffsetFetch", "of named topics", offset_fetch(named=True), fetched_offsets),
    Row("OffsetFetch", "of all topics", offset_fetch(named=False), fetched_offsets, since=2),
    Row("OffsetDelete", request={"group_id": "billing", "topics": each_topic("partitions", [{"partition_index": 1}])}),
    Row("DescribeGroups", request={"groups": ["billing", "other"], "include_authorized_operations": True}),
    Row("ListGroups", shows=names("groups", "group_id")),
    Row("DeleteGroups", request={"groups_names": ["billing-old", "other"]}),
    Row("ConsumerGroupHeartbeat", request={"group_id": "readers", "member_id": "stranger", "member_epoch": 5, "subscribed_topic_names": ["payroll"]}),
    Row("ConsumerGroupDescribe", request={"group_ids": ["readers", "other"], "include_authorized_operations": True},
        shows=lambda response: [member["member_id"] for group in response["groups"] for member in group["members"]]),
    # ---- share groups ----
    Row("ShareGroupHeartbeat", request={"group_id": "billing-jobs", "member_id": "stranger", "member_epoch": 5, "subscribed_topic_names": ["payroll"]},
        exact=False),
    Row("ShareGroupDescribe", request={"group_ids": ["billing-jobs", "other"], "include_authorized_operations": True}),
    Row("ShareFetch", request=share_session(0), exact=False),
    Row("ShareAcknowledge", request=share_session(-1), exact=False),
    Row("DescribeShareGroupOffsets", request={"groups": [{"group_id": "billing-jobs", "topics": each_topic("partitions", [0], "topic_name")}]}),
    Row("AlterShareGroupOffsets", request={"group_id": "billing-reset", "topics": each_topic("partitions", [{}], "topic_name")}, exact=False),
    Row("DeleteShareGroupOffsets", request={"group_id": "billing-reset", "topics": [{"topic_name": name} for name in TOPICS]}, exact=False),
    *(Row(api, request={"group_id": "other", "topics": [{"topic_id": SOME_ID, "partitions": [{}]}]}, exact=False)
      for api in ("InitializeShareGroupState", "ReadShareGroupState", "WriteShareGroupState", "DeleteShareGroupState", "ReadShareGroupStateSummary")),
    # ---- transactions ----
    Row("InitProducerId", "for idempotence", {"transactional_id": None}),
    Row("InitProducerId", "for transactions", {"transactional_id": "ledger", "transaction_timeout_ms": -1}),
    Row("AddPartitionsToTxn", "from a producer", add_partitions, until=3),
    Row("AddPartitionsToTxn", "from a broker", add_partitions, since=4),
    Row("AddOffsetsToTxn", request={"transactional_id": "ledger", "group_id": "billing", **STRANGER}),
    Row("EndTxn", request={"transactional_id": "ledger", **STRANGER}),
    Row("TxnOffsetCommit", request=commit(transactional_id="ledger", **STRANGER)),
    Row("WriteTxnMarkers", request={"markers": [{"topics": [{"name": "unknown", "partition_indexes": [0]}], **STRANGER}]}),
    Row("DescribeTransactions", request={"transactional_ids": ["ledger", "other"]},
        shows=lambda response: [topic["topic"] for state in response["transaction_states"] for topic in state["topics"]]),
    Row("ListTransactions", shows=names("transaction_states", "transactional_id")),
    # ---- administration ----
    Row("DescribeConfigs", request={"resources": configs(configuration_keys=["retention.ms"])}, listener="broker"),
    Row("DescribeConfigs", request={"resources": configs(configuration_keys=["retention.ms"])}, listener="controller", exact=False),
    Row("AlterConfigs", request={"resources": configs(), "validate_only": True}),
    Row("IncrementalAlterConfigs", request={"resources": configs(), "validate_only": True}),
    Row("DescribeConfigs", "of loggers", {"resources": [{"resource_type": 8, "resource_name": "1"}]}),
    Row("DescribeConfigs", "of client metrics", {"resources": [{"resource_type": 16, "resource_name": "all"}]}),
    Row("IncrementalAlterConfigs", "of loggers", {"resources": [{"resource_type": 8, "resource_name": "1"}], "validate_only": True}),
    Row("IncrementalAlterConfigs", "of client metrics", {"resources": [{"resource_type": 16, "resource_name": "all"}], "validate_only": True}),
    Row("CreateDelegationToken", "for itself"),
    Row("CreateDelegationToken", "for another user", {"owner_principal_type": "User", "owner_principal_name": "tenant"}, since=3),
    Row("CreateDelegationToken", "with an invalid renewer", {"renewers": [{"principal_type": "Group", "principal_name": "all"}]}),
    Row("RenewDelegationToken"),
    Row("ExpireDelegationToken"),
    Row("DescribeDelegationToken", listener="broker"),
    Row("ListConfigResources", request={"resource_types": [2]}, shows=names("config_resources", "resource_name")),
    Row("DescribeLogDirs", request={"topics": None}, shows=sizes("results")),
    Row("AlterReplicaLogDirs", request={"dirs": [{"path": "/nowhere", "topics": [{"name": "orders", "partitions": [0]}]}]}),
    Row("DescribeAcls", request=acl_filter(principal_filter="User:tenant"), shows=sizes("resources")),
    Row("CreateAcls", request={"creations": [acl("granted", "All", "Cluster")]}),
    Row("DeleteAcls", request={"filters": [acl_filter(principal_filter="User:nobody")]}),
    Row("DescribeClientQuotas"),
    Row("AlterClientQuotas", request={"entries": [{"entity": [{"entity_type": "user", "entity_name": "nobody"}],
                                                   "ops": [{"key": "producer_byte_rate", "value": 1e9}]}], "validate_only": True}),
    Row("DescribeUserScramCredentials", request={"users": [{"name": "nobody"}]}, listener="broker"),
    Row("AlterUserScramCredentials", request={"deletions": [{"name": "nobody", "mechanism": 1}]}),
    Row("CreateTopics", request=NEW_TOPICS, shows=lambda response: ["configs" for topic in response["topics"] if topic.get("configs")]),
    Row("CreatePartitions", request={"topics": [{"name": name, "count": 3, "assignments": None} for name in TOPICS], "validate_only": True,
                                     "timeout_ms": 30_000}),
    Row("ElectLeaders", request={"topic_partitions": [{"topic": "orders", "partitions": [0]}]}),
    Row("AlterPartitionReassignments", request={"topics": [{"name": "orders", "partitions": [{"replicas": None}]}]}),
    Row("ListPartitionReassignments"),
    Row("UpdateFeatures", request={"feature_updates": [{"feature": "other", "max_version_level": 1}]}, exact=False),
    Row("UnregisterBroker", request={"broker_id": 9}),
    Row("UnregisterController", request={"controller_id": 9}),
    Row("DescribeQuorum", request={"topics": METADATA_LOG}),
    Row("AddRaftVoter", request={"cluster_id": OTHER_CLUSTER, "timeout_ms": 30_000, "voter_id": 9, "listeners": [LISTENER]}),
    Row("RemoveRaftVoter", request={"cluster_id": OTHER_CLUSTER, "voter_id": 9}),
    # ---- between nodes ----
    Row("Envelope", "for tenant", envelope("tenant", (127, 0, 0, 1))),
    Row("Envelope", "from the granted host", envelope("other-host", (192, 0, 2, 1))),
    Row("Envelope", "from another host", envelope("this-host", (192, 0, 2, 1))),
    Row("Fetch", request={"cluster_id": OTHER_CLUSTER}, listener="controller"),
    Row("FetchSnapshot", request={"cluster_id": OTHER_CLUSTER}),
    Row("Vote", request={"cluster_id": OTHER_CLUSTER, "topics": METADATA_LOG}),
    Row("BeginQuorumEpoch", request={"cluster_id": OTHER_CLUSTER, "topics": METADATA_LOG}),
    Row("EndQuorumEpoch", request={"cluster_id": OTHER_CLUSTER, "topics": METADATA_LOG}),
    Row("UpdateRaftVoter", request={"cluster_id": OTHER_CLUSTER, "voter_id": 9, "listeners": [LISTENER]}),
    Row("BrokerRegistration", request={"broker_id": 9, "cluster_id": OTHER_CLUSTER}),
    Row("BrokerHeartbeat", request={"broker_id": 9}),
    Row("AlterPartition", request={"broker_id": 9, "topics": [{"topic_id": SOME_ID, "partitions": [{}]}]}),
    Row("AllocateProducerIds", request={"broker_id": 9}),
    Row("AssignReplicasToDirs", request={"broker_id": 9}),
    Row("ControllerRegistration", request={"controller_id": 8, "incarnation_id": SOME_ID, "listeners": [LISTENER]}, exact=False),
    # These come last, because the topic that they delete would show in listings.
    Row("DeleteTopics", "by name", delete_topics(by_id=False)),
    Row("DeleteTopics", "by id", delete_topics(by_id=True), names("responses", "name"), since=6),
]
