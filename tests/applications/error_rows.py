"""error_rows.py ROWS_JSON: for each row of `squall list errors`, prepares the state, prints the row's trigger, and sends the request.
It then checks the error code, and reads the effect back from the broker."""

import json
import os
import socket
import sys
import time

from wire_batches import batch
from wire_codec import Client, squall_messages

MESSAGES = squall_messages()
CLIENT = Client(0, MESSAGES)
CONCURRENT_TRANSACTIONS = 51
VERSIONS = {"Produce": 9, "Fetch": 12, "OffsetCommit": 8, "OffsetFetch": 7, "JoinGroup": 3, "LeaveGroup": 2, "FindCoordinator": 3,
            "InitProducerId": 4, "AddPartitionsToTxn": 3, "EndTxn": 3, "TxnOffsetCommit": 3, "DeleteTopics": 5, "ApiVersions": 2}


def codes(value):
    """The error codes in a response, without the zeros."""
    if isinstance(value, list):
        return [code for one in value for code in codes(one)]
    if not isinstance(value, dict):
        return []
    return [one for key, one in value.items() if key.endswith("error_code") and one] + codes(list(value.values()))


def fill(fields, values, index=0):
    """A message with `values` at any depth, and two partitions."""
    message = {}
    for field in fields:
        if field.name in ("index", "partition", "partition_index"):
            message[field.name] = index
        elif field.name in values:
            message[field.name] = values[field.name]
        elif field.name in ("partitions", "partition_data", "partition_indexes"):
            message[field.name] = [fill(field.fields, values, one) if field.fields else one for one in range(2)]
        elif field.name in ("topics", "topic_data", "v3_and_below_topics", "protocols", "resources"):
            message[field.name] = [fill(field.fields, values)]
    return message


def send(api, values, low=0, high=99):
    if not CLIENT.socket:
        host, port = os.environ["BOOTSTRAP_SERVERS"].split(":")
        CLIENT.socket = socket.create_connection((host, int(port)))
        CLIENT.stream = CLIENT.socket.makefile("rb")
    request = MESSAGES[api + "Request"]
    return CLIENT.call(api, min(max(VERSIONS.get(api, request.versions[-1]), low), high), **fill(request.fields, values))


def succeed(api, values):
    for _ in range(100):
        if not codes(response := send(api, values)):
            return response
        time.sleep(0.1)
    raise AssertionError((api, response))


def prepare(api, name, limits, error):
    """Returns the values of a request that would succeed."""
    values = {**COMMON, "group_id": name, "group_ids": [name], "groups_names": [name], "key": name}
    if error == "STALE_MEMBER_EPOCH":
        values.update(member_id=name.ljust(22, "A"), subscribed_topic_names=["in"], topic_partitions=[])
        epoch = succeed("ConsumerGroupHeartbeat", values)["member_epoch"]
        group = {"group_id": name, "member_id": values["member_id"], "member_epoch": epoch, "topics": None}
        return {**values, "generation_id_or_member_epoch": epoch} if api == "OffsetCommit" else {"groups": [group]}
    if api in ("JoinGroup", "SyncGroup", "Heartbeat", "LeaveGroup", "OffsetCommit", "TxnOffsetCommit"):
        values.update(member_id=succeed("JoinGroup", values)["member_id"], generation_id=1, generation_id_or_member_epoch=1)
        succeed("SyncGroup", values)
    if api.startswith("Share") or api == "ConsumerGroupHeartbeat":
        values.update(member_id=name.ljust(22, "A"), subscribed_topic_names=["in"], topic_partitions=[])
        values["member_epoch"] = succeed("ShareGroupHeartbeat" if api.startswith("Share") else api, values)["member_epoch"]
    if "Txn" in api or api == "InitProducerId":
        values["transactional_id"] = name
    if "Txn" in api:
        values.update(succeed("InitProducerId", values))
        values.update({"v3_and_below_" + key: values[key] for key in ("transactional_id", "producer_id", "producer_epoch")})
        succeed("AddOffsetsToTxn", values)
    if "in a session" in limits:
        opened = send("Fetch" if api == "Fetch" else "ShareFetch", values)
        values.update(session_id=opened.get("session_id"), session_epoch=1, share_session_epoch=1)
    if api in ("CreateTopics", "DeleteTopics", "CreatePartitions"):
        values.update(name=name, topic_names=[name])
        if api != "CreateTopics":
            succeed("CreateTopics", values)
    return {**values, **{"DescribeGroups": {"groups": [name]}, "CreatePartitions": {"assignments": None}}.get(api, {})}


def state(api, values):
    """What the request changes, as a list; empty if that is not checked."""
    if api == "Produce":
        return succeed("ListOffsets", values)["topics"][0]["partitions"]
    if api == "OffsetCommit":
        return [succeed("OffsetFetch", values)]
    if api == "EndTxn":
        return [succeed("DescribeTransactions", {"transactional_ids": [values["key"]]})]
    if api in ("CreateTopics", "DeleteTopics", "CreatePartitions"):
        time.sleep(0.1)
        return [len(send("Metadata", {**values, "topic_id": bytes(16)})["topics"][0]["partitions"])]
    return []


def check(number, row):
    api, effect = row["api"], row["effect"]
    values = prepare(api, f"row{number}", row["limits"], row["error"])
    before = state(api, values)
    print(f"row {number}: {row}")
    started = time.time()
    response = send(api, values, *row["versions"])
    while effect == "fenced" and codes(response) == [CONCURRENT_TRANSACTIONS]:  # Kafka is still aborting
        response = send(api, values, *row["versions"])
    is_partial = "per partition" in row["limits"]
    if row["error"] == "NETWORK_EXCEPTION":
        assert response is None, response
    else:
        assert set(codes(response)) == {row["code"]} - {0} and (len(codes(response)) == 1 or not is_partial), response
    if (api, row["error"]) == ("Produce", "REQUEST_TIMED_OUT"):
        assert time.time() - started >= COMMON["timeout_ms"] / 1000
    changes = sum(old != new for old, new in zip(before, state(api, values), strict=True))
    assert changes == (int(is_partial and api == "Produce") if effect in ("rejected", "evicted") else len(before)), (before, changes)
    if effect in ("evicted", "session_lost", "fenced"):
        assert row["code"] in codes(send(api, values, *row["versions"])), "the broker returns it without the fault too"
    if effect == "throttled":
        assert response["throttle_time_ms"] > 0
    if effect == "truncated":
        assert len(response["responses"][0]["partitions"][0]["records"]) % len(COMMON["records"]) > 0


COMMON = {"name": "in", "topic": "in", "acks": -1, "timeout_ms": 300, "records": batch(timestamp=int(time.time() * 1000)), "replica_id": -1,
          "timestamp": -1, "current_leader_epoch": 0, "partition_max_bytes": 9999, "session_epoch": 0, "require_stable": True,
          "session_timeout_ms": 60000, "rebalance_timeout_ms": 60000, "transaction_timeout_ms": 60000, "transactional_id": None,
          "protocol_type": "test", "committed_offset": 1, "num_partitions": 1, "replication_factor": 1, "count": 2, "resource_type": 2,
          "resource_name": "out", "allow_auto_topic_creation": False, "max_records": 1, "batch_size": 1, "protocol_name": "in"}
COMMON["topic_id"] = succeed("Metadata", COMMON)["topics"][0]["topic_id"]
for key_type in range(2):
    succeed("FindCoordinator", {"key": "x", "key_type": key_type})
for entry in enumerate(json.loads(sys.argv[1])):
    check(*entry)
succeed("Metadata", COMMON)
print("going idle")
assert CLIENT.socket.recv(1) == b"", "an idle connection ends without a reset"
