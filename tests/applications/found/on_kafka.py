"""Runs a row of bugs.toml without Squall: in real time, on one Apache Kafka node behind proxy.py, with one partition per topic."""

import contextlib
import functools
import json
import math
import os
import pathlib
import re
import subprocess
import tempfile
import threading
import time
import tomllib
import uuid

import apache_kafka
import published_test
from proxy import MESSAGES, Proxy, seconds
from server_process import wait_for
from wire_batches import batch, record
from wire_codec import Client

ID = r"[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}"
TOPICS = ["in", "out", "orders", "receipts", "counter-counts-changelog", "counter-__assignor-__leader"]
STALL_SECONDS = 60


@contextlib.contextmanager
def runner():
    with (tempfile.TemporaryDirectory() as folder, apache_kafka.Node(pathlib.Path(folder)) as node,
          Proxy(node.port) as proxy, Client(node.port, MESSAGES) as client):
        threading.Thread(target=proxy.serve_forever, daemon=True).start()
        node.properties["advertised.listeners"] = f"PLAINTEXT://127.0.0.1:{proxy.server_address[1]}"
        node.format()
        node.start_kafka()
        yield functools.partial(run, proxy, client)
        proxy.shutdown()


def fetch(client, topic):
    asked = [{"topic": topic, "partitions": [{"partition": 0, "partition_max_bytes": 1 << 24}]}]
    return client.call("Fetch", 11, replica_id=-1, isolation_level=1, topics=asked)["responses"][0]["partitions"][0]


def reset(client):
    """Removes the previous run's members, records and offsets."""
    for group in client.call("DescribeGroups", 4, groups=["app", "relay", "counter"])["groups"]:
        client.call("LeaveGroup", 3, group_id=group["group_id"], members=[{"member_id": one["member_id"]} for one in group["members"]])
    client.call("InitProducerId", 1, transactional_id="app", transaction_timeout_ms=1000)
    client.call("DeleteTopics", 4, topic_names=TOPICS, timeout_ms=30000)
    wait_for("deleted topics", lambda: all(fetch(client, name)["error_code"] for name in TOPICS))
    client.call("CreateTopics", 4, topics=[{"name": name, "num_partitions": 1, "replication_factor": 1} for name in TOPICS], timeout_ms=30000)
    wait_for("new topics", lambda: not any(fetch(client, name)["error_code"] for name in TOPICS))


def feed(client, topic):
    value = json.dumps({"id": str(uuid.uuid4()), "key": "key"}).encode()
    records = batch([record(0, value)], timestamp=int(time.time() * 1000))
    client.call("Produce", 8, acks=1, timeout_ms=30000, topic_data=[{"name": topic, "partition_data": [{"index": 0, "records": records}]}])


def is_running(process):
    with contextlib.suppress(OSError):  # a thread may exit
        return any(") R " in path.read_text() for path in pathlib.Path(f"/proc/{process.pid}/task").glob("*/stat"))
    return False


def watch(proxy, client, bug, process, log):
    """Feeds the program until it has a new result after the scenario's end, and returns the harm, if any."""
    def ids(source):
        if source == "output":
            return re.findall(rf"(?m)^(?:got|sent) ({ID})", log.read_text())
        found = fetch(client, source.removeprefix("topic:"))
        assert not found["aborted_transactions"], "aborted records would count as results"
        return re.findall(ID, (found["records"] or b"").decode("latin-1"))

    (source, _), (sink, _) = published_test.OUTCOMES[bug["mode"]]
    duration = seconds(tomllib.loads(bug["scenario"])["run"]["duration"])
    count, last_result, due, states = 0, time.monotonic(), None, ""
    while process.poll() is None:
        if source != "output":
            feed(client, source.removeprefix("topic:"))
        time.sleep(0.3)
        states += "R" if count and is_running(process) else "S"
        inputs, results, now = ids(source), ids(sink), time.monotonic()
        if len(results) > count:
            count, last_result, proxy.origin = len(results), now, min(proxy.origin, now)
        if now > last_result + STALL_SECONDS:
            return "stalls"
        if due is None and now > proxy.origin + duration:
            due = len(inputs)
        if due is not None and set(inputs[due:]) & set(results):
            lost, repeated = len(set(inputs[inputs.index(results[0]):due]) - set(results)), count - len(set(results))
            print(f"       {due} inputs, {lost} lost, {repeated} repeated")
            return "loses" if lost else "repeats" if repeated else "spins" if "R" * 20 in states else None
    return "exits"


def run(proxy, client, bug, folder):
    command, variables = published_test.program(bug, "current")
    reset(client)
    proxy.faults, proxy.origin = tomllib.loads(bug["scenario"]).get("fault", []), math.inf
    log = folder / "on-kafka.txt"
    with log.open("w") as output, tempfile.TemporaryDirectory() as scratch:
        variables |= {"BOOTSTRAP_SERVERS": f"127.0.0.1:{proxy.server_address[1]}", "SQUALL_SCRATCH": scratch, "SQUALL_REPLICA": "1", "PYTHONUNBUFFERED": "1"}
        with subprocess.Popen(command, env=os.environ | variables, stdout=output, stderr=output) as process:
            try:
                harm = watch(proxy, client, bug, process, log)
            finally:
                process.kill()
    if not all("hits" in fault for fault in proxy.faults if "restart" not in fault):
        return "a fault was not injected"
    return "found" if harm == bug["harm"] and re.search(bug.get("prints", ""), log.read_text()) else harm or "passed"
