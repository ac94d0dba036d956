"""What the tests of cluster linking share: the `squall-broker link` command, and plain requests to a single node."""

import json
import subprocess
import time

from harness import PROGRAM

TOPIC, LINK, LINK_REPORT = 2, 64, 65
SET, DELETE = 0, 1


def eventually(read, expected, seconds=60):
    deadline = time.monotonic() + seconds
    while (found := read()) != expected:
        assert time.monotonic() < deadline, f"expected {str(expected)[:500]}, found {str(found)[:500]}"
        time.sleep(0.05)


class Links:
    """Runs `squall-broker link` against a destination."""

    def __init__(self, address, *options, program=PROGRAM):
        self.command = [program, "link", "--bootstrap-server", address, *options]

    def run(self, *arguments):
        return subprocess.run([*self.command, *map(str, arguments)], capture_output=True, text=True, timeout=120, check=False)

    def __call__(self, *arguments):
        """The links that a successful command prints."""
        done = self.run(*arguments, "--json")
        assert done.returncode == 0, f"{arguments}: {done.stderr}"
        return json.loads(done.stdout)["links"]

    def mirrors(self, name, field="state"):
        return {mirror["topic"]: mirror[field] for mirror in self("list", name)[0]["mirrors"]}


class Requests:
    """Requests through a wire_codec.Client. Those that change something return their error code."""

    def __init__(self, client):
        self.call, self.close = client.call, client.close

    def create(self, topic, partitions=1, settings=None):
        configs = [{"name": key, "value": value} for key, value in (settings or {}).items()]
        created = self.call("CreateTopics", 7, timeout_ms=30_000,
                            topics=[{"name": topic, "num_partitions": partitions, "replication_factor": 1, "configs": configs}])
        if (code := created["topics"][0]["error_code"]) == 0:
            eventually(lambda: self.ends(topic), [0] * partitions)
        return code

    def delete(self, topic):
        return self.call("DeleteTopics", 5, topic_names=[topic], timeout_ms=30_000)["responses"][0]["error_code"]

    def grow(self, topic, count):
        grown = self.call("CreatePartitions", 3, topics=[{"name": topic, "count": count, "assignments": None}], timeout_ms=30_000)
        return grown["results"][0]["error_code"]

    def alter(self, kind, name, changes):
        """None deletes a key."""
        configs = [{"name": key, "config_operation": DELETE if value is None else SET, "value": value} for key, value in changes.items()]
        altered = self.call("IncrementalAlterConfigs", 1, resources=[{"resource_type": kind, "resource_name": name, "configs": configs}])
        return altered["responses"][0]["error_code"]

    def settings(self, kind, name):
        described = self.call("DescribeConfigs", 4, resources=[{"resource_type": kind, "resource_name": name, "configuration_keys": None}])
        return {entry["name"]: entry["value"] for entry in described["results"][0]["configs"]}

    def ends(self, topic):
        """The high watermark of each partition."""
        (known,) = self.call("Metadata", 9, topics=[{"name": topic}], allow_auto_topic_creation=False)["topics"]
        wanted = [{"partition_index": index, "timestamp": -1} for index in range(len(known["partitions"]))]
        if not wanted:
            return []
        listed = self.call("ListOffsets", 2, replica_id=-1, topics=[{"name": topic, "partitions": wanted}])
        return [one["offset"] for one in sorted(listed["topics"][0]["partitions"], key=lambda one: one["partition_index"])]

    def produce(self, topic, records, partition=0):
        data = [{"name": topic, "partition_data": [{"index": partition, "records": records}]}]
        return self.call("Produce", 9, acks=-1, timeout_ms=30_000, topic_data=data)["responses"][0]["partition_responses"][0]["error_code"]

    def batches(self, topic, partition=0):
        """The bytes of a small partition with one segment."""
        wanted = [{"topic": topic, "partitions": [{"partition": partition, "fetch_offset": 0, "partition_max_bytes": 1 << 26}]}]
        fetched = self.call("Fetch", 12, replica_id=-1, max_bytes=1 << 26, topics=wanted)
        return fetched["responses"][0]["partitions"][0]["records"] or b""

    def commit(self, group, topic, offset):
        topics = [{"name": topic, "partitions": [{"partition_index": 0, "committed_offset": offset}]}]

        def attempt():
            self.call("FindCoordinator", 3, key=group)
            return self.call("OffsetCommit", 8, group_id=group, topics=topics)["topics"][0]["partitions"][0]["error_code"]
        eventually(attempt, 0)

    def committed(self, group, topic):
        """{partition: offset}"""
        fetched = self.call("OffsetFetch", 7, group_id=group, topics=None)
        return {partition["partition_index"]: partition["committed_offset"]
                for one in fetched["topics"] if one["name"] == topic for partition in one["partitions"]}
