#!/usr/bin/python3
"""Sends the same generated requests to Apache Kafka and to Squall, at every version that both serve, and compares the responses."""

import re
import shutil
import tempfile
import unittest

import apache_kafka
import differential
import request_cases
import share_cases
import transaction_cases
from wire_codec import kafka_messages

# Patterns for the request's label and for the field's path. docs/reference/protocol.md gives the reasons.
KNOWN_DIFFERENCES = {
    "missing features": [("^ApiVersions", "api_keys$"), ("^CreateTopics", "configs$"),
                         ("^Produce.*=transactional$", "error_code")],
    "stricter batch checks": [("^Produce.*=(unordered offsets|LogAppendTime)$", "")],
    "accepted in more versions": [(r"^Metadata v1[01],.*topic_id=", ""), (r"^Metadata v1\d,.*name=None", ""),
                                  ("^SyncGroup v5,.*protocol_(type|name)=None", "error_code")],
    "repeated entries": [("^(Fetch|DeleteRecords|DescribeProducers|DescribeQuorum|ElectLeaders|AlterPartitionReassignments|UpdateFeatures) "
                          ".* is repeated$", "^response")],
    "invalid topic names": [(r"AlterConfigs.*resource_name='(|bad name!)'$", "error_code")],
    "empty groups": [("^JoinGroup.*no group|^OffsetDelete.*empty group", "after.state")],
    "descriptions": [("Describe", "client_host|subscribed_topic_regex"), ("^DescribeQuorum", "replica_directory_id|nodes$"),
                     ("^CreateTopics.*validate_only", "topic_id")],
    "sizes of internal logs": [("^DescribeQuorum", "high_watermark|log_end_offset"), ("^DescribeLogDirs.*is null", "partition_size")],
}
KNOWN_TRANSACTION_DIFFERENCES = {
    "stale producers": [(r"^InitProducerId v[35], \w+ open, producer_epoch='", "")],
    "repeated transactional ids": [("^DescribeTransactions .*transactional_ids is repeated$", "^response.transaction_states$")],
    "empty markers": [("^WriteTxnMarkers.*(topics|partition_indexes) is empty$", "^response.markers$")],
}
KNOWN_SHARE_DIFFERENCES = {
    "descriptions": [("^ShareGroupDescribe", "client_host")],
    "empty groups": [("^AlterShareGroupOffsets.*no group, topics( is empty|.topic_name='missing')$", "after.state")],
    "share start offsets": [("^Share(Fetch|Acknowledge).*share holder", "^after.start_offsets")],
    "released records": [("^ShareFetch.*acknowledge_types=(release|one each)$", "records$|for another member")],
    "unknown share partitions": [("^Share(Fetch|Acknowledge).*group_id='other'$", "error_code"),
                                 ("^DescribeShareGroupOffsets.*partitions( is empty|=7)$", "")],
}
UNKNOWN_SERVER_ERROR = -1
# These change the quorum, which a single node cannot do.
NOT_GENERATED = {"AddRaftVoter", "RemoveRaftVoter"}


def explanation(known, label, path, kafka, squall):
    if path.endswith("error_code") and kafka == UNKNOWN_SERVER_ERROR and squall > 0:
        return "specific errors"
    return next((name for name, patterns in known.items()
                 if any(re.search(request, label) and re.search(field, path) for request, field in patterns)), None)


class TwoServers(unittest.TestCase):
    session = differential.Session

    @classmethod
    def setUpClass(cls):
        directory = cls.enterClassContext(tempfile.TemporaryDirectory())
        kafka, squall = (cls.enterClassContext(apache_kafka.Node(f"{directory}/{name}", differential.PROPERTIES)) for name in ("kafka", "squall"))
        kafka.format()
        shutil.copytree(kafka.data, squall.data)
        messages = kafka_messages(apache_kafka.BUILD / "kafka" / apache_kafka.LATEST / f"kafka-clients-{apache_kafka.LATEST}.jar")
        cls.kafka = cls.session(kafka.start_kafka(), messages)
        cls.addClassCleanup(cls.kafka.client.close)
        cls.squall = cls.session(squall.start_squall(), messages)
        cls.addClassCleanup(cls.squall.client.close)

    def compare(self, runs, known):
        """`runs` yields (cases, version). Returns the number of requests and the names of the differences that occurred."""
        unexplained, explained, count = [], set(), 0
        for cases, version in runs:
            for (label, kafka), (_, squall) in zip(self.kafka.run(cases, version), self.squall.run(cases, version), strict=True):
                count += 1
                for path, left, right in differential.differences(kafka, squall):
                    reason = explanation(known, label, path, left, right)
                    if reason:
                        explained.add(reason)
                    else:
                        unexplained.append(f"{label}: {path} is {left!r:.300} in Kafka and {right!r:.300} in Squall")
        print(f"{count} requests compared")
        self.assertFalse(len(unexplained), "\n" + "\n".join(unexplained[:100]))
        self.assertEqual(known.keys() - explained, set(), "remove the entries that no longer apply")
        page = (apache_kafka.TOP / "docs" / "reference" / "protocol.md").read_text().lower()
        self.assertEqual([name for name in explained if f"| {name} |" not in page], [])
        return count, explained


class Differential(TwoServers):
    def test_every_api_of_squall_has_kafkas_versions_and_generated_requests(self):
        kafka, squall = self.kafka.served(), self.squall.served()
        self.assertEqual(squall, {api: kafka.get(api) for api in squall})
        generated = {cases.api for cases in request_cases.ALL + share_cases.ALL} | {cases.api for cases, _ in transaction_cases.ALL}
        self.assertEqual(squall.keys() - NOT_GENERATED, generated)

    def test_responses_differ_only_as_documented(self):
        served = self.squall.served()
        count, explained = self.compare(((cases, version) for cases in request_cases.ALL for version in served[cases.api]), KNOWN_DIFFERENCES)
        self.assertGreater(count, 4000)
        self.assertIn("specific errors", explained)


class Transactions(TwoServers):
    session = transaction_cases.Session

    def test_responses_and_resulting_states_differ_only_as_documented(self):
        runs = ((cases, version) for cases, versions in transaction_cases.ALL for version in versions)
        count, _ = self.compare(runs, KNOWN_TRANSACTION_DIFFERENCES)
        self.assertGreater(count, 1800)


class ShareGroups(TwoServers):
    session = share_cases.Session

    def test_responses_and_resulting_states_differ_only_as_documented(self):
        served = self.squall.served()
        count, _ = self.compare(((cases, version) for cases in share_cases.ALL for version in served[cases.api]), KNOWN_SHARE_DIFFERENCES)
        self.assertGreater(count, 450)


if __name__ == "__main__":
    unittest.main()
