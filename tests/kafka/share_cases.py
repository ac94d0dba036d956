"""The differential test's requests for share groups, and a session that puts a new group into each state."""

import differential
from differential import wait_for
from request_cases import UNKNOWN_ID, Cases

ACCEPT, RELEASE, REJECT, RENEW = 1, 2, 3, 4
GROUPS = ("no group", "consumer group", "empty share group", "share member")
TOPICS = ["$topic", "missing"]
PARTITIONS = [0, 1, 7]
SESSION = {"group_id": ["$group", "other", None], "member_id": ["member", "stranger", "", None], "topic_id": ["$topic_id", UNKNOWN_ID],
           "partition_index": PARTITIONS, "share_session_epoch": [1, 0, -1, 2], "first_offset": [0, 1, 2, 9], "last_offset": [1, 0, 3, 9],
           "acknowledge_types": {"accept": [ACCEPT], "release": [RELEASE], "reject": [REJECT], "gap": [0], "renew": [RENEW], "unknown": [5],
                                 "none": [], "one each": [RELEASE, ACCEPT], "too many": [ACCEPT] * 3}}
LIMITS = {"max_wait_ms": [100], "min_bytes": [1], "max_bytes": [10_000, 1], "max_records": [10, 1, 3], "batch_size": [10, 1],
          "forgotten_topics_data": [[]]}
ONCE = ("topics", "partitions")
STATE = {"group_id": ["$group", "other"], "topic_id": ["$topic_id", UNKNOWN_ID], "partition": [0, 7, -1], "state_epoch": [99, 0],
         "leader_epoch": [0, 5], "start_offset": [2, 0], "first_offset": [2], "last_offset": [3], "delivery_state": [0, 2], "delivery_count": [1]}

ALL = [
    Cases("ShareGroupHeartbeat", {"member_id": ["member", "", "stranger"], "member_epoch": ["$epoch", -1, -2, 99], "rack_id": [None, ""],
                                  "subscribed_topic_names": ["$topic"]}, GROUPS),
    Cases("ShareGroupDescribe", states=GROUPS),
    Cases("ShareFetch", {**SESSION, **LIMITS}, ("share holder",), ONCE),
    Cases("ShareFetch", {**SESSION, **LIMITS, "share_session_epoch": [0], "acknowledgement_batches": [[]]}, ("share member",), ONCE),
    Cases("ShareFetch", {**SESSION, **LIMITS, "share_session_epoch": [0], "acknowledgement_batches": [[]], "share_acquire_mode": [1],
                         "max_records": [3, 1]}, ("share member",), ONCE),
    Cases("ShareAcknowledge", SESSION, ("share holder",), ONCE),
    Cases("ShareAcknowledge", {**SESSION, "is_renew_ack": [True]}, ("share holder",), ONCE),
    Cases("DescribeShareGroupOffsets", {"topic_name": TOPICS, "partitions": PARTITIONS}, ("no group", "empty share group", "share holder"), ONCE),
    Cases("AlterShareGroupOffsets", {"topic_name": TOPICS, "partition_index": PARTITIONS, "start_offset": [3, 0]}, GROUPS, ONCE),
    Cases("DeleteShareGroupOffsets", {"topic_name": TOPICS}, GROUPS, ONCE),
    Cases("DeleteGroups", states=GROUPS[2:], fixed=("groups_names",)),
    *(Cases(api, STATE, ("read share group",), (*ONCE, "state_batches"), ONCE)
      for api in ("InitializeShareGroupState", "ReadShareGroupState", "WriteShareGroupState", "DeleteShareGroupState", "ReadShareGroupStateSummary")),
]


class Session(differential.Session):
    """Partition 0 has two batches of two records. A holder has acquired the first batch, and its session expects epoch 1."""

    def __init__(self, node, messages):
        super().__init__(node, messages)
        self.runs = 0
        self.prepare("no group")
        key = "any:AAAAAAAAAAAAAAAAAAAAAg:0"
        wait_for(lambda: self.call("FindCoordinator", 6, key_type=2, coordinator_keys=[key])["coordinators"][0]["error_code"] == 0)

    def run(self, cases, version):
        self.runs += 1
        return super().run(cases, version)

    def prepare(self, state):
        super().prepare(state)
        if "share" not in state:
            return
        group = self.bound["$group"] = f"{self.bound['$group']}-{self.runs}"
        starts = [{"topic_name": "orders", "partitions": [{"partition_index": index, "start_offset": 0} for index in (0, 1)]}]
        wait_for(lambda: self.call("AlterShareGroupOffsets", 0, group_id=group, topics=starts)["error_code"] == 0)
        wait_for(lambda: [one["start_offset"] for one in self.offsets()] == [0, 0])
        if state == "read share group":
            self.call("ReadShareGroupState", 0, group_id=group, topics=[{"topic_id": self.bound["$topic_id"], "partitions": [{}]}])
        if state.endswith("share group"):
            return
        joined = self.call("ShareGroupHeartbeat", 1, group_id=group, member_id="member", subscribed_topic_names=["orders"])
        assert joined["assignment"]["topic_partitions"], joined
        self.bound["$epoch"] = joined["member_epoch"]
        if state == "share holder":
            assert self.acquire("member", 2) == [(0, 1, 1)]

    def acquire(self, member, records):
        topics = [{"topic_id": self.bound["$topic_id"], "partitions": [{}]}]
        response = self.call("ShareFetch", 2, group_id=self.bound["$group"], member_id=member, max_wait_ms=100, min_bytes=1, max_records=records,
                             batch_size=records, topics=topics)
        return [(one["first_offset"], one["last_offset"], one["delivery_count"])
                for one in response["responses"][0]["partitions"][0]["acquired_records"]]

    def offsets(self):
        described = self.call("DescribeShareGroupOffsets", 1, groups=[{"group_id": self.bound["$group"], "topics": None}])
        return [one for topic in described["groups"][0]["topics"] for one in topic["partitions"]]

    def observe(self, state):
        group = self.call("ShareGroupDescribe", 1, group_ids=[self.bound["$group"]])["groups"][0]
        after = {"state": group["group_state"], "members": len(group["members"]),
                 "start_offsets": {str(one["partition_index"]): one["start_offset"] for one in self.offsets()}}
        if state == "share holder":
            after["for another member"] = [(offset, count) for first, last, count in self.acquire("observer", 10) for offset in range(first, last + 1)]
        return after

    def normalise(self, value, name=""):
        return "$state epoch" if name == "state_epoch" and value > 0 else super().normalise(value, name)
