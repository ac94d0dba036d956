"""The differential test's requests for transactions, and a session that puts a new transactional id into each state.

A state's protocol is "old" (transaction.version 0 and 1) or "new" (version 2, KIP-890). A client selects it by its request versions.
Every request is sent in the states of both protocols, because a client can be upgraded between two transactions.
"""

import differential
from differential import wait_for
from request_cases import Cases
from wire_batches import TRANSACTIONAL, batch, record

COORDINATOR_NOT_READY = (14, 15, 16)
TIMEOUT_MS = 900_000  # the default of transaction.max.timeout.ms
STATES = ("empty", "old open", "old committed", "old aborted", "new open", "new committed", "new aborted")
OPEN_OR_NOT = ("empty", "old open", "new open")
IDS = ["$id", "unknown", ""]
PRODUCERS = ["$producer", 1 << 40, -1]
EPOCHS = ["$epoch", "$epoch - 1", "$epoch - 2", "$epoch + 1", -1]
TOPICS = ["$topic", "missing"]
PARTITIONS = [0, 1, 7]
PRODUCER = {"transactional_id": IDS, "producer_id": PRODUCERS, "producer_epoch": EPOCHS}
BATCHES = ["$batch", "$batch of epoch - 1", "$batch of epoch + 1", "$batch of another producer", "$batch after a gap", "$batch without a key",
           "$batch outside the transaction"]

# Each API is sent at the versions on both sides of every change in its behaviour.
ALL = [
    (Cases("InitProducerId", {"transactional_id": ["$id", "$new id"], "producer_id": PRODUCERS, "producer_epoch": EPOCHS,
                              "transaction_timeout_ms": [60_000, TIMEOUT_MS, TIMEOUT_MS + 1, 0, -1]}, STATES), (2, 3, 5)),
    (Cases("AddPartitionsToTxn", {**{"v3_and_below_" + name: values for name, values in PRODUCER.items()}, **PRODUCER,
                                  "name": TOPICS, "partitions": PARTITIONS},
           STATES, fixed=("transactions",), required=("transactions",)), (1, 3, 5)),  # Kafka never responds to the others
    (Cases("AddOffsetsToTxn", PRODUCER, STATES), (1, 4)),
    (Cases("EndTxn", PRODUCER, STATES), (1, 4, 5)),
    (Cases("EndTxn", {**PRODUCER, "committed": [True]}, STATES), (4, 5)),
    (Cases("TxnOffsetCommit", {**PRODUCER, "generation_id_or_member_epoch": [-1, 3], "member_id": ["", "stranger"], "name": TOPICS,
                               "partition_index": PARTITIONS, "committed_offset": [9], "committed_metadata": ["note", "x" * 4097]},
           (*OPEN_OR_NOT, "new committed")), (2, 3, 4, 5, 6)),
    (Cases("Produce", {"acks": [-1], "transactional_id": ["$id", "unknown", None], "name": ["$topic"], "topic_id": ["$topic_id"],
                       "index": [0, 1], "records": BATCHES}, STATES, ("partition_data", "topic_data")), (10, 11, 12)),
    (Cases("WriteTxnMarkers", {"producer_id": ["$producer"], "producer_epoch": EPOCHS[:4], "name": TOPICS, "partition_indexes": PARTITIONS,
                               "coordinator_epoch": [0, -1], "transaction_version": [0, 2]},
           ("old open", "new open", "old committed"), ("markers", "topics", "partition_indexes")), (1, 2)),
    (Cases("DescribeTransactions", {"transactional_ids": IDS}, STATES), (0,)),
    (Cases("ListTransactions", {"state_filters": ["Ongoing", "CompleteCommit", "Empty", "ongoing", "other"], "producer_id_filters": ["$producer"],
                                "duration_filter": [-1, TIMEOUT_MS], "transactional_id_pattern": [None, "", "$id", "other.*", "("]},
           ("empty", "old open", "new committed")), (0, 2)),
    (Cases("OffsetFetch", {"member_id": [None], "member_epoch": [-1], "name": ["$topic"], "partition_indexes": [0, 1], "group_id": ["$group"]},
           ("old open", "new committed", "new aborted"), ("groups", "topics", "partition_indexes")), (7, 9)),
    (Cases("FindCoordinator", {"key": IDS, "coordinator_keys": IDS, "key_type": [1]}, ("empty",)), (1, 3, 6)),
]


class Session(differential.Session):
    """In an open transaction, partition 0 of a compacted topic has two records, and the group has a pending offset for it."""

    def __init__(self, node, messages):
        super().__init__(node, messages)
        self.runs = 0
        self.wait_for_coordinators()

    def wait_for_coordinators(self):
        wait_for(lambda: self.call("InitProducerId", 0, transactional_id=None)["producer_id"] > 77)  # create_topic writes as producer 77
        wait_for(lambda: self.call("FindCoordinator", 1, key="any", key_type=1)["error_code"] == 0)
        wait_for(lambda: self.describe_transaction("any")["error_code"] not in COORDINATOR_NOT_READY)
        wait_for(lambda: self.call("DescribeGroups", 0, groups=["any"])["groups"][0]["error_code"] == 0)

    def use_new_topic(self, name):
        self.create_topic(name, [{"name": "cleanup.policy", "value": "compact"}])
        self.bound |= {"$topic": name, "$topic_id": self.describe_topic(name)["topic_id"]}

    def run(self, cases, version):
        self.runs += 1
        self.use_new_topic(f"transactions-{self.runs}")
        return super().run(cases, version)

    def prepare(self, state):
        if state not in STATES:
            super().prepare(state)
            return
        self.count += 1
        name = f"{self.runs}-{self.count}"
        self.bound |= {"$id": name, "$new id": name + "-new", "$group": name, "$member": ""}
        for _ in range(3):  # leaves two older epochs
            self.bind(self.succeed("InitProducerId", 4, transactional_id=name, transaction_timeout_ms=TIMEOUT_MS), sequence=0)
        protocol, _, outcome = state.partition(" ")
        if outcome:
            self.begin(protocol)
        if outcome in ("committed", "aborted"):
            ended = self.succeed("EndTxn", 5 if protocol == "new" else 4, **self.producer(), committed=outcome == "committed")
            if protocol == "new":
                self.bind(ended, sequence=0)
            self.stable_state()
        self.bound["$ends"] = self.end_offsets()

    def producer(self):
        return self.resolve({"transactional_id": "$id", "producer_id": "$producer", "producer_epoch": "$epoch"})

    def bind(self, response, sequence):
        producer, epoch = response["producer_id"], response["producer_epoch"]
        self.bound |= {"$producer": producer, "$epoch": epoch, "$epoch - 1": epoch - 1, "$epoch - 2": epoch - 2, "$epoch + 1": epoch + 1,
                       "$sequence": sequence}

    def begin(self, protocol):
        topic, group = self.bound["$topic"], self.bound["$group"]
        if protocol == "old":
            producer = {"v3_and_below_" + name: value for name, value in self.producer().items()}
            self.succeed("AddPartitionsToTxn", 3, **producer, v3_and_below_topics=[{"name": topic, "partitions": [0]}])
            self.succeed("AddOffsetsToTxn", 3, **self.producer(), group_id=group)
        self.produce(protocol)
        self.succeed("TxnOffsetCommit", 5 if protocol == "new" else 4, **self.producer(), group_id=group,
                     topics=[{"name": topic, "partitions": [{"committed_offset": 5}]}])

    def produce(self, protocol):
        self.succeed("Produce", 12 if protocol == "new" else 11, transactional_id=self.bound["$id"], acks=-1, timeout_ms=30_000,
                     topic_data=[{"name": self.bound["$topic"], "partition_data": [{"records": self.resolve("$batch")}]}])
        self.bound["$sequence"] += 2

    def succeed(self, api, version, **request):
        response = self.call(api, version, **request)
        assert response and not any(error_codes(response)), f"{api} v{version} {request}: {response}"
        return response

    def resolve(self, value):
        if value not in BATCHES:
            return super().resolve(value)
        producer, epoch, sequence = (self.bound[name] for name in ("$producer", "$epoch", "$sequence"))
        changed = {"$batch of epoch - 1": (producer, epoch - 1, sequence), "$batch of epoch + 1": (producer, epoch + 1, 0),
                   "$batch of another producer": (1 << 40, epoch, 0), "$batch after a gap": (producer, epoch, sequence + 5)}
        return batch([record(0), record(1, key=None if value == "$batch without a key" else b"key")],
                     attributes=0 if value == "$batch outside the transaction" else TRANSACTIONAL,
                     producer=changed.get(value, (producer, epoch, sequence)))

    def describe_transaction(self, name):
        return self.call("DescribeTransactions", 0, transactional_ids=[name])["transaction_states"][0]

    def stable_state(self):
        """Waits until the markers are written."""
        described = {}

        def is_stable():
            described.update(self.describe_transaction(self.bound["$id"]))
            return not described["transaction_state"].startswith("Prepare")
        wait_for(is_stable)
        return described

    def end_offsets(self):
        wanted = {"name": self.bound["$topic"], "partitions": [{"partition_index": index, "timestamp": -1} for index in (0, 1)]}
        found = self.call("ListOffsets", 1, replica_id=-1, topics=[wanted])["topics"][0]["partitions"]
        return [one["offset"] for one in sorted(found, key=lambda one: one["partition_index"])]

    def observe(self, state):
        transaction = self.stable_state()
        wanted = [{"name": self.bound["$topic"], "partition_indexes": [0]}]
        offset = self.call("OffsetFetch", 7, group_id=self.bound["$group"], topics=wanted, require_stable=True)["topics"][0]["partitions"][0]
        return {"transaction": transaction, "offset": [offset["error_code"], offset["committed_offset"]],
                "appended": tuple(end - start for start, end in zip(self.bound["$ends"], self.end_offsets(), strict=True))}

    def normalise(self, value, name=""):
        if name == "transaction_states" and isinstance(value, list):  # ListTransactions also lists the ids of earlier cases
            value = [one for one in value if "error_code" in one or one["transactional_id"] == self.bound["$id"]]
        if name == "offset":
            return tuple(value)
        if name == "producer_id" and value >= 0:
            return "$producer" if value == self.bound["$producer"] else "$other producer"
        if name in ("transaction_start_time_ms", "base_offset") and value > 0:
            return "$positive"
        return super().normalise(value, name)


def error_codes(value):
    """Yields every error code in a response."""
    if isinstance(value, dict):
        for name, one in value.items():
            yield from [one] if name.endswith("error_code") else error_codes(one)
    elif isinstance(value, list):
        for one in value:
            yield from error_codes(one)
