"""Sends the generated requests to one server, and returns its responses in a form that can be compared with another server's."""


import apache_kafka
import request_cases
from server_process import until
from wire_batches import TIMESTAMP, batch
from wire_codec import NO_ID, Client

PROPERTIES = {"auto.create.topics.enable": "false", "message.max.bytes": 2000, "log.retention.ms": -1, "log.index.size.max.bytes": 4096,
              "group.consumer.session.timeout.ms": 900_000, "group.consumer.max.session.timeout.ms": 900_000,
              "group.consumer.assignment.interval.ms": 0, "group.consumer.assignor.offload.enable": "false",
              "group.coordinator.append.linger.ms": 0, "share.coordinator.append.linger.ms": 0, "group.share.assignment.interval.ms": 0,
              "group.share.assignor.offload.enable": "false", "share.coordinator.state.topic.num.partitions": 1,
              "share.coordinator.state.topic.replication.factor": 1, "share.coordinator.state.topic.min.isr": 1}
# Free text, and values that depend on the machine, the time or the server's history.
NOT_COMPARED = {"error_message", "batch_index_error_message", "acknowledge_error_message", "throttle_time_ms", "total_bytes", "usable_bytes",
                "finalized_features_epoch", "last_fetch_timestamp", "last_caught_up_timestamp"}
IDENTIFIERS = ("api_key", "name", "topic", "topic_name", "group_id", "partition_index", "index")
CHANGES_METADATA = {"CreateTopics", "CreatePartitions", "DeleteTopics"}


def wait_for(condition):
    assert until(condition, 60, 0.002), "the server did not reach the expected state"


class Session:
    def __init__(self, node, messages):
        self.client = Client(node.port, messages)
        self.call = self.client.call
        self.messages = messages
        self.prefix, self.count = "setup", 0
        self.topic_names = {}  # by id
        self.bound = {"$log_dir": str(node.data), "$cluster": apache_kafka.CLUSTER_ID}
        self.aliases = {("port", node.port): "$port", ("port", node.controller_port): "$controller_port",
                        ("log_dir", str(node.data)): "$log_dir"}
        wait_for(lambda: self.call("FindCoordinator", 0, key="any")["error_code"] == 0)
        wait_for(lambda: self.call("DescribeGroups", 0, groups=["any"])["groups"][0]["error_code"] == 0)
        wait_for(lambda: self.call("InitProducerId", 0, transactional_id=None)["error_code"] == 0)
        self.describe_topic("__consumer_offsets")
        self.create_topic("orders")
        self.create_topic("written")
        self.create_topic("compacted", [{"name": "cleanup.policy", "value": "compact"}])
        for state in request_cases.GROUP_STATES:
            self.prepare(state)

    def served(self):
        """{API name: versions}. Produce is advertised from version 0, but has no schema below 3."""
        requests = {one.key: (name.removesuffix("Request"), one) for name, one in self.messages.items() if name.endswith("Request")}
        served = {}
        for api in self.call("ApiVersions", 0)["api_keys"]:
            name, request = requests[api["api_key"]]
            served[name] = [version for version in request.versions if api["min_version"] <= version <= api["max_version"]]
        return served

    def run(self, cases, version):
        """Yields (label, result). A result has the response and, where the request can change it, the state afterwards."""
        self.prefix, self.count = f"{cases.api}-{version}", 0  # the same names on both servers, whichever APIs they serve
        for state in cases.states:
            for label, request in request_cases.variants(self.messages[cases.api + "Request"].fields, version, cases):
                self.prepare(state)
                result = {"response": self.call(cases.api, version, **self.resolve(request)) or "connection closed"}
                if cases.api in CHANGES_METADATA:
                    self.wait_for_metadata()
                if state != "shared topic":
                    result["after"] = self.observe(state)
                yield f"{cases.api} v{version}, {state}, {label}", self.normalise(result)

    # ---- states ----

    def prepare(self, state):
        self.count += 1
        group = f"{self.prefix}-{self.count}"
        topic = {"written topic": "written", "new topic": group, "no topic": group}.get(state, "orders")
        if state == "new topic":
            self.create_topic(topic)
        if state == "written topic":
            self.bound["$start"] = self.offset(topic, -1)["offset"]
        topic_id = next((key for key, name in self.topic_names.items() if name == topic), NO_ID)
        self.bound |= {"$topic": topic, "$topic_id": topic_id, "$group": group, "$member": "", "$generation": -1, "$epoch": 0}
        if state in request_cases.GROUP_STATES[1:]:
            self.call("OffsetCommit", 9, group_id=group, topics=[{"name": topic, "partitions": [{"committed_offset": 1}]}])
        if state == "classic group":
            joined = self.call("JoinGroup", 3, group_id=group, session_timeout_ms=600_000, rebalance_timeout_ms=100, protocol_type="consumer",
                               protocols=[{"name": "range", "metadata": request_cases.SUBSCRIPTION}])
            member = {"member_id": joined["member_id"], "generation_id": joined["generation_id"]}
            assert self.call("SyncGroup", 3, group_id=group, **member)["error_code"] == 0
            self.bound |= {"$member": joined["member_id"], "$generation": joined["generation_id"]}
        if state == "consumer group":
            joined = self.call("ConsumerGroupHeartbeat", 1, group_id=group, member_id="member", rebalance_timeout_ms=60_000,
                               subscribed_topic_names=[topic], topic_partitions=[])
            assert joined["error_code"] == 0
            self.bound |= {"$member": "member", "$generation": joined["member_epoch"], "$epoch": joined["member_epoch"]}

    def create_topic(self, name, configs=()):
        topic = {"name": name, "num_partitions": 2, "replication_factor": 1, "configs": list(configs)}
        created = self.call("CreateTopics", 7, topics=[topic], timeout_ms=30_000)["topics"][0]
        assert created["error_code"] == 0, created
        self.topic_names[created["topic_id"]] = name
        wait_for(lambda: self.offset(name, -1)["error_code"] == self.offset(name, -1, partition=1)["error_code"] == 0)
        for records in (batch(), batch(timestamp=TIMESTAMP + 1, producer=(77, 3, 0))):
            self.call("Produce", 9, acks=-1, timeout_ms=30_000, topic_data=[{"name": name, "partition_data": [{"records": records}]}])

    def wait_for_metadata(self):
        """Kafka's controller responds before the broker has applied the change."""
        quorum = self.call("DescribeQuorum", 0, topics=[{"topic_name": "__cluster_metadata", "partitions": [{}]}])
        committed = quorum["topics"][0]["partitions"][0]["high_watermark"]
        wait_for(lambda: self.call("ApiVersions", 3, client_software_name="a", client_software_version="1")["finalized_features_epoch"] >= committed - 1)

    def offset(self, topic, timestamp, partition=0):
        wanted = {"name": topic, "partitions": [{"partition_index": partition, "timestamp": timestamp}]}
        return self.call("ListOffsets", 1, replica_id=-1, topics=[wanted])["topics"][0]["partitions"][0]

    def describe_topic(self, name):
        topic = self.call("Metadata", 12, topics=[{"name": name}], allow_auto_topic_creation=False)["topics"][0]
        if topic["error_code"] == 0:
            self.topic_names[topic["topic_id"]] = name
        return topic

    def observe(self, state):
        topic, group = self.bound["$topic"], self.bound["$group"]
        if state == "written topic":
            return {"appended": self.offset(topic, -1)["offset"] - self.bound["$start"]}
        if state in ("new topic", "no topic"):
            described = self.describe_topic(topic)
            has_log = state == "new topic" and described["error_code"] == 0
            return {"partitions": len(described["partitions"]), "log_start": self.offset(topic, -2)["offset"] if has_log else None}
        offsets = self.call("OffsetFetch", 7, group_id=group, topics=None)["topics"]
        classic = self.call("DescribeGroups", 5, groups=[group])["groups"][0]
        consumer = self.call("ConsumerGroupDescribe", 1, group_ids=[group])["groups"][0]
        return {"offsets": offsets, "state": consumer["group_state"] or classic["group_state"],
                "members": len(classic["members"]) + len(consumer["members"])}

    # ---- values that differ between servers ----

    def resolve(self, value):
        if isinstance(value, dict):
            return {name: self.resolve(one) for name, one in value.items()}
        if isinstance(value, list):
            return [self.resolve(one) for one in value]
        return self.bound[value] if isinstance(value, str) and value.startswith("$") else value

    def normalise(self, value, name=""):
        """Replaces ids that the server chose. Sorts arrays, because the protocol leaves their order open."""
        if isinstance(value, dict):
            return {key: self.normalise(one, key) for key, one in value.items() if key not in NOT_COMPARED}
        if isinstance(value, list):
            return sorted((self.normalise(one, name) for one in value if not is_topic_without_results(one)), key=sort_key)
        if name in ("member_epoch", "group_epoch", "assignment_epoch") and value > 0:
            return "$epoch" if value == self.bound["$epoch"] else "$new epoch"
        if name.endswith("_id") and isinstance(value, bytes) and value not in (NO_ID, request_cases.UNKNOWN_ID):
            return "$id of " + self.topic_names.get(value, "something new")
        if name in ("member_id", "leader") and value not in (None, "", "member", "stranger"):
            return "$member" if value == self.bound["$member"] else "$new member"
        if name == "base_offset" and value >= 0 and self.bound["$topic"] == "written":
            return "$start" if value == self.bound["$start"] else "$other offset"
        if name == "producer_id" and value not in (-1, 77):
            return "$producer"
        return self.aliases.get((name, value), value)


def is_topic_without_results(value):
    """A server may or may not list a topic for which it has nothing to say."""
    lists = ("partitions", "partition_responses", "partition_result")
    return isinstance(value, dict) and "error_code" not in value and any(value.get(name) == [] for name in lists)


def sort_key(value):
    return (repr([value.get(name) for name in IDENTIFIERS]) if isinstance(value, dict) else "", repr(value))


def differences(kafka, squall, path=""):
    """Yields (path, Kafka's value, Squall's value). Next to an error code, only the fields that say what failed are compared."""
    if isinstance(kafka, dict) and isinstance(squall, dict):
        failed = kafka.get("error_code") or squall.get("error_code")
        for name in (name for name in kafka if not failed or name in ("error_code", *IDENTIFIERS)):
            yield from differences(kafka[name], squall[name], f"{path}.{name}".lstrip("."))
    elif isinstance(kafka, list) and isinstance(squall, list) and len(kafka) == len(squall):
        for left, right in zip(kafka, squall, strict=True):
            yield from differences(left, right, path)
    elif kafka != squall:
        yield path, kafka, squall
