#!/usr/bin/python3
"""request_error, response_delay and response_drop: on the wire under `squall serve`, and in scenarios."""

import json
import pathlib
import re
import time
import unittest

from control_session import ControlCase
from serve_session import ServeCase
from wire_batches import batch
from wire_codec import Client, squall_messages

MESSAGES = squall_messages()
API_LIST = pathlib.Path(__file__).resolve().parents[2] / "sim/scenario/language/client_apis.h"
SINGLE = 'title = "one node"\ntopic = [{ name = "orders" }]\n'
POLICY_VIOLATION = 44
# The APIs whose clients read the error from the top level. Those of the others read it from each partition, topic, group or resource.
TOP_LEVEL = {"JoinGroup", "Heartbeat", "LeaveGroup", "SyncGroup", "ListGroups", "ApiVersions", "InitProducerId", "AddOffsetsToTxn", "EndTxn",
             "OffsetDelete", "DescribeCluster", "ListTransactions", "ConsumerGroupHeartbeat", "ListConfigResources", "DescribeQuorum",
             "UpdateFeatures", "UnregisterBroker", "AlterPartitionReassignments", "ListPartitionReassignments", "ShareGroupHeartbeat",
             "ShareFetch", "ShareAcknowledge"}
TOP_LEVEL_VERSIONS = {"OffsetFetch": range(2, 8), "FindCoordinator": range(4), "AddPartitionsToTxn": range(4, 9),
                      "DescribeLogDirs": range(3, 9), "ElectLeaders": range(1, 9)}


def sample(fields, version):
    """A request with one element in each list."""
    def value(field):
        one = sample(field.fields, version) if field.fields is not None else {"string": "orders", "int32": 0}.get(field.type, 1)
        return [one] if field.is_array else one
    return {field.name: value(field) for field in fields
            if version in field.versions and field.tag is None and (field.is_array or field.type == "string" or field.name == "acks")}


def innermost_errors(value):
    """The error codes of the deepest objects that have one."""
    children = value.values() if isinstance(value, dict) else value if isinstance(value, list) else []
    inner = [code for child in children for code in innermost_errors(child)]
    return inner or ([code for key, code in value.items() if key in ("error_code", "partition_error_code")] if isinstance(value, dict) else [])


class OnTheWire(ControlCase):
    def setUp(self):
        super().setUp()
        self.start(SINGLE)
        self.client = Client(self.ports[1], MESSAGES)
        self.addCleanup(self.client.close)

    def produce(self):
        """Returns the error code, or None if the connection was closed."""
        data = [{"name": "orders", "partition_data": [{"index": 0, "records": batch(timestamp=int(time.time() * 1000))}]}]
        response = self.client.call("Produce", 9, acks=1, timeout_ms=1000, topic_data=data)
        return response and innermost_errors(response)[0]

    def log_end(self):
        topics = [{"name": "orders", "partitions": [{"partition_index": 0, "timestamp": -1}]}]
        return self.client.call("ListOffsets", 1, replica_id=-1, topics=topics)["topics"][0]["partitions"][0]["offset"]

    def test_every_version_of_every_api_carries_the_error(self):
        keys = {one["api_key"]: one for one in self.client.call("ApiVersions", 0)["api_keys"]}
        apis = re.findall(r'"([A-Z]\w+)"', API_LIST.read_text())
        self.assertGreater(len(apis), 40)
        self.inject(request_error={"api": "any", "error": "POLICY_VIOLATION", "count": 0})
        for api in apis:
            request = MESSAGES[api + "Request"]
            for version in range(request.versions[0], keys[request.key]["max_version"] + 1):
                with self.subTest(api=api, version=version):
                    response = self.client.call(api, version, **sample(request.fields, version))
                    at_top = api in TOP_LEVEL or version in TOP_LEVEL_VERSIONS.get(api, ())
                    codes = [response.pop("error_code")] if at_top else innermost_errors({**response, "error_code": 0})
                    self.assertEqual(codes, [POLICY_VIOLATION], response)
                    self.assertEqual(response.get("error_code", 0), 0)
        self.stop()

    def test_only_the_chosen_requests_fail_and_they_are_not_applied(self):
        self.assertEqual(self.produce(), 0)
        records = self.log_end()
        self.inject(request_error={"client_id": "other*", "count": 0})
        self.inject(request_error={"from": "clients(x*)", "count": 0})
        self.inject(name="chosen", request_error={"from": "clients(te*)", "client_id": "t*t", "nth": 2, "count": 2})
        self.assertEqual([self.produce() for _ in range(4)], [0, 6, 6, 0])
        self.assertEqual(self.log_end(), 3 * records)
        self.assertNotIn("chosen", [one["name"] for one in self.get("/state")["faults"]])
        self.assertEqual([one["effects"] for one in self.stop_and_replay()["faults"]], [0, 0, 2])

    def test_a_request_is_applied_although_its_response_is_late_or_dropped(self):
        self.inject(response_delay={"by": "300ms"})
        before = self.get("/state")["at_s"]
        self.assertEqual(self.produce(), 0)
        self.assertGreaterEqual(self.get("/state")["at_s"] - before, 0.3)
        records = self.log_end()
        self.inject(response_drop={})
        self.assertIsNone(self.produce())
        self.assertEqual(self.log_end(), 2 * records)

    def test_a_request_without_a_place_for_the_error_does_not_use_it_up(self):
        topics = [{"topic": "orders", "partitions": [{"partition": 0, "partition_max_bytes": 1000}]}]
        session = self.client.call("Fetch", 11, session_epoch=0, topics=topics)["session_id"]
        self.inject(request_error={"api": "Fetch", "error": "offset_out_of_range"})
        self.assertEqual(self.client.call("Fetch", 11, session_id=session, session_epoch=1)["error_code"], 70)
        self.assertEqual(innermost_errors(self.client.call("Fetch", 11, session_epoch=0, topics=topics)), [1])
        self.inject(request_error={"api": "Metadata"})
        self.assertEqual(self.client.call("Metadata", 4, topics=[])["topics"], [])
        response = self.client.call("Metadata", 1, topics=[{"name": "new"}])
        self.assertEqual((innermost_errors(response), response["brokers"][0]["port"]), ([5], self.ports[1]))
        self.assertEqual([one["topic"] for one in self.get("/state")["partitions"]], ["orders"])


class InScenarios(ServeCase):
    def run_scenario(self, workloads, fault, *arguments):
        (self.folder / "s.toml").write_text(f"""title = "request faults"
cluster = {{ config = {{ offsets.topic.num.partitions = 1, transaction.state.log.num.partitions = 1, group.initial.rebalance.delay.ms = 0 }} }}
topic = [{{ name = "in", partitions = 2 }}, {{ name = "out" }}, {{ name = "table", config = {{ cleanup.policy = "{"compact" if "table" in workloads else "delete"}" }} }}]
workload = [{workloads}]
fault = [{fault}]
run = {{ duration = "3s" }}
""")
        return json.loads(self.squall(0, "run", "s.toml", "--json", *arguments).stdout)

    def test_an_injected_error_is_no_violation(self):
        producer = '{ produce = "in", rate = "30/s" }'
        consumer, pipeline = producer + ', { consume = "in" }', producer + ', { transactions = "out", input = "in" }'
        for workloads, api, error in [
            (consumer, "Produce", "OUT_OF_ORDER_SEQUENCE_NUMBER"),
            (consumer, "Produce", "UNKNOWN_SERVER_ERROR"),
            (consumer, "Fetch", "OFFSET_OUT_OF_RANGE"),
            (consumer, "Fetch", "CORRUPT_MESSAGE"),
            (pipeline, "Fetch", "OFFSET_OUT_OF_RANGE"),
            (pipeline, "EndTxn", "PRODUCER_FENCED"),
            ('{ table = "table", rate = "30/s" }', "Produce", "OUT_OF_ORDER_SEQUENCE_NUMBER"),
        ]:
            with self.subTest(workloads=workloads, api=api, error=error):
                result = self.run_scenario(workloads, f'{{ at = "1s", request_error = {{ api = "{api}", error = "{error}" }} }}')
                self.assertEqual([(one["kind"], one["effects"]) for one in result["faults"]], [("request_error", 1)])

    def test_a_dropped_response_duplicates_records_only_without_idempotence(self):
        for idempotence, duplicates in (("false", 1), ("true", 0)):
            workload = f'{{ produce = "out", rate = "5/s", idempotence = {idempotence} }}'
            result = self.run_scenario(workload, '{ at = "1s", response_drop = { nth = 2 } }', "--verify")
            self.assertEqual(result["impact"]["records_duplicated"], duplicates)
            self.assertEqual(sum("response dropped (response_drop#1)" in one["text"] for one in result["timeline"]), 1)

    def test_request_delay_takes_any_client_api(self):
        fault = '{ at = "0s", request_delay = { node = "client.2", api = "ConsumerGroupHeartbeat", rate = 1, by = "100ms" } }'
        result = self.run_scenario('{ produce = "in", rate = "5/s" }, { consume = "in", group = "g", protocol = "consumer" }', fault)
        self.assertGreater(result["faults"][0]["effects"], 0)


if __name__ == "__main__":
    unittest.main()
