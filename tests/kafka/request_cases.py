"""Generates the requests of the differential test from Kafka's message schemas.

Each field has a list of values. The first values make up a valid request. Every other request differs from it in one place:
a field has another value, or an array is empty, null or has its element twice.
A string that starts with "$" is a placeholder, which differential.Session resolves for each server.
"""

import copy
import dataclasses

from wire_batches import CONTROL, GZIP, LOG_APPEND_TIME, LZ4, TIMESTAMP, TRANSACTIONAL, batch, lz4_frame, record
from wire_codec import NO_ID

UNKNOWN_ID = b"no-such-topic-id"
TOPICS = ["$topic", "missing", "", "bad name!"]
PARTITIONS = [0, 1, 7, -1]
EPOCHS = [-1, 0, 1, -2]
GROUPS = ["$group", ""]
CURSORS = [("$topic", 1), ("$topic", 7), ("$topic", -1), ("missing", 0)]
SUBSCRIPTION = b"\0\0\0\0\0\1\0\6orders\xff\xff\xff\xff"
TWO_RECORDS = record(0) + record(1)
# Null is left out: Kafka never responds to it.
BATCHES = {
    "valid": batch(), "no bytes": b"", "half a header": batch()[:40], "cut short": batch()[:-1], "two batches": batch() * 2,
    "wrong CRC": batch(crc=1), "magic 1": batch(magic=1), "magic 3": batch(magic=3), "base offset 5": batch(base_offset=5),
    "no records": batch([]), "count too high": batch(count=3), "count too low": batch(count=1, last_delta=0),
    "wrong last delta": batch(last_delta=4), "unordered offsets": batch([record(1), record(0)]),
    "gzip": batch(attributes=GZIP), "gzip with equal offsets": batch([record(0), record(0)], attributes=GZIP),
    "corrupt gzip": batch(attributes=GZIP, payload=b"not gzip"), "LZ4": batch(attributes=LZ4),
    "linked LZ4": batch(attributes=LZ4, payload=lz4_frame(TWO_RECORDS, linked=True)),
    "two LZ4 frames": batch(attributes=LZ4, payload=lz4_frame(record(0)) + lz4_frame(record(1))),
    "unknown codec": batch(attributes=6), "control": batch(attributes=CONTROL), "LogAppendTime": batch(attributes=LOG_APPEND_TIME),
    "transactional": batch(attributes=TRANSACTIONAL, producer=(5, 0, 0)), "no timestamp": batch(timestamp=-1),
    "before 1970": batch(timestamp=-5000), "far future": batch(timestamp=TIMESTAMP * 4), "no sequence": batch(producer=(6, 0, -1)),
    "too large": batch([record(0, bytes(3000))]), "no key": batch([record(0, key=None)]),
}
COMMON = {
    **dict.fromkeys(["name", "topic", "topic_name", "topic_names"], TOPICS),
    **dict.fromkeys(["partition", "partitions", "partition_index", "partition_indexes", "index"], PARTITIONS),
    **dict.fromkeys(["group_id", "group_ids", "groups", "groups_names"], GROUPS),
    **dict.fromkeys(["generation_id", "generation_id_or_member_epoch", "member_epoch"], ("$generation", -1, 0, 99)),
    "topic_id": ["$topic_id", UNKNOWN_ID, NO_ID], "current_leader_epoch": EPOCHS, "timeout_ms": [30_000],
    "member_id": ["$member", "", "stranger"], "group_instance_id": [None, "instance"],
}
ACL = {"resource_type": [2], "resource_name": ["orders"], "principal": ["User:a"], "host": ["*"], "operation": [3], "permission_type": [3],
       "resource_type_filter": [1]}
GROUP_STATES = ("no group", "empty group", "classic group", "consumer group")


@dataclasses.dataclass
class Cases:
    """The requests for one API. Session prepares each of `states` again for every request."""
    api: str
    values: dict = dataclasses.field(default_factory=dict)
    states: tuple = ("shared topic",)
    fixed: tuple = ()  # arrays whose element is not repeated
    required: tuple = ()  # arrays that are never empty


ALL = [
    Cases("ApiVersions", {"client_software_name": ["test", "", "a b"], "client_software_version": ["1.0", "-1"],
                          "cluster_id": ["$cluster", "other", None], "node_id": [1, 2, -1]}),
    Cases("Metadata", {"name": [*TOPICS, "__consumer_offsets", None], "topic_id": [NO_ID, "$topic_id", UNKNOWN_ID],
                       "allow_auto_topic_creation": [False]}),
    Cases("DescribeTopicPartitions", {"name": [*TOPICS, "__consumer_offsets"], "response_partition_limit": [100, 1, 2, 0, -1],
                                      "cursor": [None, *({"topic_name": name, "partition_index": index} for name, index in CURSORS)]}),
    Cases("DescribeCluster", {"endpoint_type": [1, 2, 0]}),
    Cases("DescribeLogDirs"),
    Cases("AlterReplicaLogDirs", {"path": ["$log_dir", "/nowhere", "relative", ""]}),
    Cases("DescribeProducers"),
    Cases("ListConfigResources", {"resource_types": [2, 4, 8, 16, 32, 0, 3]}),
    Cases("Fetch", {"replica_id": [-1, -2, -3, 5], "max_bytes": [1 << 20, 1, 0], "partition_max_bytes": [1 << 20, 1, 0],
                    "isolation_level": [0, 1], "session_id": [0, 12345], "session_epoch": [-1, 3], "fetch_offset": [0, 3, 4, 5, -1],
                    "last_fetched_epoch": [-1, 0, 3], "forgotten_topics_data": [[]], "replica_state": [{}]}),
    Cases("ListOffsets", {"replica_id": [-1, -2, 5], "isolation_level": [0, 1],
                          "timestamp": [-1, -2, -3, -4, -5, -6, -7, 0, TIMESTAMP + 1, TIMESTAMP * 2]}),
    Cases("OffsetForLeaderEpoch", {"replica_id": [-1, -2], "leader_epoch": [0, 1, -1]}),
    Cases("FindCoordinator", {"key": ["billing", ""], "coordinator_keys": ["billing", ""], "key_type": [0, 9]}),
    Cases("InitProducerId", {"transactional_id": [None, ""], "producer_id": [-1, 5], "producer_epoch": [-1, 0]}),
    Cases("SaslHandshake", {"mechanism": ["PLAIN", ""]}),
    Cases("SaslAuthenticate"),
    Cases("CreateDelegationToken"),
    Cases("RenewDelegationToken"),
    Cases("ExpireDelegationToken"),
    Cases("DescribeDelegationToken"),
    Cases("DescribeUserScramCredentials", {"name": ["nobody", ""]}),
    Cases("AlterUserScramCredentials", {"name": ["somebody", ""], "mechanism": [1, 2, 0, 3], "iterations": [4096, 4095, 16385], "salt": [b"salt", b""],
                                        "salted_password": [b"salted"]}),
    Cases("DescribeAcls", ACL),
    Cases("CreateAcls", ACL),
    Cases("DeleteAcls", ACL),
    Cases("ListGroups", {"states_filter": ["Stable", "empty", "other"], "types_filter": ["classic", "Consumer", "other"]}),
    Cases("ListPartitionReassignments", {"timeout_ms": [30_000, 0, -1]}),
    Cases("AlterPartitionReassignments", {"replicas": [1, 2, -1], "allow_replication_factor_change": [True, False]}),
    Cases("ElectLeaders", {"election_type": [0, 1]}),
    Cases("DescribeQuorum", {"topic_name": ["__cluster_metadata", "$topic"]}),
    Cases("UnregisterBroker", {"broker_id": [9, -1]}),
    Cases("UnregisterController", {"controller_id": [9, -1, 1]}),
    Cases("UpdateFeatures", {"feature": ["group.version", "other", ""], "max_version_level": [1, 99, -1], "upgrade_type": [1, 2, 9],
                             "timeout_ms": [30_000, 0]}),
    Cases("Produce", {"acks": [-1, 1, 2], "transactional_id": [None], "records": BATCHES,
                      "name": [*TOPICS, "__consumer_offsets", "__transaction_state", "compacted"]},
          ("written topic",), ("partition_data", "topic_data")),
    Cases("DeleteRecords", {"offset": [0, 1, -1, -2, 99], "name": [*TOPICS, "__consumer_offsets", "compacted"]}, ("new topic",)),
    Cases("CreateTopics", {"topics.name": ["$topic", "orders", "", "..", "x" * 250, "__cluster_metadata"], "num_partitions": [1, -1, 0, -2],
                           "replication_factor": [1, -1, 0, 2], "assignments": [[], [{"partition_index": 0, "broker_ids": [1]}]],
                           "configs.name": ["retention.ms", "other"], "value": ["86400000", "soon", None]}, ("no topic",)),
    Cases("CreatePartitions", {"count": [3, 2, 1, -1], "broker_ids": [1, 2]}, ("new topic",)),
    Cases("DeleteTopics", {"topic_id": [NO_ID, "$topic_id", UNKNOWN_ID], "name": [*TOPICS, None]}, ("new topic",)),
    Cases("DescribeConfigs", {"resource_type": [2], "resource_name": TOPICS, "configuration_keys": ["cleanup.policy", "other"],
                              "include_documentation": [False]}),
    Cases("IncrementalAlterConfigs", {"resource_type": [2], "resource_name": TOPICS, "name": ["segment.jitter.ms", "other"],
                                      "config_operation": [0, 1, 2, 3], "value": ["1", "-1", "soon", None]}, ("written topic",)),
    Cases("AlterConfigs", {"resource_type": [2], "resource_name": TOPICS, "name": ["segment.jitter.ms", "other"],
                           "value": ["1", "-1", "soon", None]},
          ("written topic",), ("resources",)),  # Kafka never responds if a resource is repeated
    Cases("AlterClientQuotas", {"entity_type": ["user", "client-id", "group"], "entity_name": ["$group", "", "a/b c"],
                                "key": ["producer_byte_rate", "request_percentage", "connection_creation_rate", "other"],
                                "value": [1e9, 0.0, -1.0, 1.5, 1e19]}, ("no group",)),
    Cases("DescribeClientQuotas", {"entity_type": ["ip", "group", ""], "match_type": [0, 1, 2, 3], "match": ["10.0.0.1", None]},
          required=("components",)),
    Cases("JoinGroup", {"session_timeout_ms": [600_000, 1, 1 << 30], "rebalance_timeout_ms": [60_000], "member_id": ["$member", "stranger"],
                        "protocol_type": ["consumer", "", "other"], "name": ["range", "other"], "metadata": [SUBSCRIPTION]},
          GROUP_STATES[:3], ("protocols",)),  # Kafka never responds if a protocol is repeated
    Cases("SyncGroup", {"protocol_type": ["consumer", "other", None], "protocol_name": ["range", "other", None], "assignment": [b"mine"]},
          GROUP_STATES),
    Cases("Heartbeat", states=GROUP_STATES),
    Cases("LeaveGroup", states=GROUP_STATES),
    Cases("OffsetCommit", {"retention_time_ms": [-1, 86_400_000], "committed_offset": [3, -1], "committed_leader_epoch": [-1, 0],
                           "committed_metadata": ["note", None, "x" * 4097]}, GROUP_STATES),
    Cases("OffsetFetch", {"member_id": ["$member", None, "stranger"]}, GROUP_STATES),
    Cases("OffsetDelete", states=GROUP_STATES),
    Cases("DescribeGroups", states=GROUP_STATES),
    Cases("DeleteGroups", states=GROUP_STATES),
    Cases("ConsumerGroupDescribe", states=GROUP_STATES),
    Cases("ConsumerGroupHeartbeat", {"member_id": ["member", "", "stranger"], "member_epoch": ["$epoch", -1, -2, -3, 99],
                                     "instance_id": [None, ""], "rack_id": [None, ""], "rebalance_timeout_ms": [60_000, -1],
                                     "subscribed_topic_names": TOPICS[:2], "subscribed_topic_regex": [None, "("],
                                     "server_assignor": [None, "range", "other"], "topic_partitions": [[]]},
          ("no group", "empty group", "consumer group")),
]


def variants(fields, version, cases, parent=""):
    """Yields (label, struct): first the valid one, and then those that differ from it in one place."""
    choices = {field.name: list(_field_variants(field, version, cases, parent)) for field in fields if version in field.versions}
    base = {name: found[0][1] for name, found in choices.items()}
    yield "valid", base
    for name, found in choices.items():
        for label, value in found[1:]:
            yield name + label, {**copy.deepcopy(base), name: value}


def _field_variants(field, version, cases, parent):
    given = cases.values.get(f"{parent}.{field.name}", cases.values.get(field.name))
    if field.fields is not None and given is None:
        elements = [("." + label, one) for label, one in variants(field.fields, version, cases, field.name)]
    else:
        values = given or COMMON.get(field.name) or ([False, True] if field.type == "bool" else [field.default(version)])
        named = values.items() if isinstance(values, dict) else [(f"{value!r:.50}", value) for value in values]
        elements = [("=" + label, value) for label, value in named if value is not None or version in field.nullable]
        if field.fields is not None or (field.is_array and isinstance(elements[0][1], list | None)):
            yield from elements
            return
    if not field.is_array:
        yield from elements
    else:
        yield from ((label, [one]) for label, one in elements)
        if field.name not in cases.required:
            yield " is empty", []
        if field.name not in cases.fixed:
            yield " is repeated", [elements[0][1]] * 2
    if version in field.nullable and (field.is_array or field.fields is not None):
        yield " is null", None
