#!/usr/bin/python3
"""The metrics and health endpoints of real squall-broker processes."""

import concurrent.futures
import contextlib
import http.client
import os
import pathlib
import re
import shutil
import signal
import subprocess
import threading
import time
import unittest

from cluster_harness import Cluster
from harness import PROGRAM, BrokerTest, connect, frame, read_frame, request
from ports import free_port
from prometheus_client.parser import text_string_to_metric_families
from wire_batches import batch, record
from wire_codec import Client, squall_messages
from zookeeper_servers import OurServer

TOP = pathlib.Path(__file__).resolve().parents[2]
MESSAGES = squall_messages()
BATCH = batch([record(delta) for delta in range(5)])


def documented_labels():
    tables = subprocess.run([PROGRAM, "--print-metrics-reference"], capture_output=True, text=True, check=True).stdout
    return {name: set(labels.replace(",", " ").split()) for name, labels in re.findall(r"(?m)^\| `(\w+)` \| \w+ \| ([^|]*)\|", tables)}


class Endpoint:
    def __init__(self):
        self.port = free_port()

    def get(self, path, method="GET"):
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.port, timeout=30)) as connection:
            try:
                connection.request(method, path)
            except ConnectionRefusedError:
                return None, ""
            response = connection.getresponse()
            return response.status, response.read().decode()

    def samples(self):
        return [sample for family in text_string_to_metric_families(self.get("/metrics")[1]) for sample in family.samples]

    def values(self, name, /, **labels):
        """The values of the series that have these labels."""
        lines = "".join(line for line in self.get("/metrics")[1].splitlines(True) if line.startswith("squall_" + name))
        return [sample.value for family in text_string_to_metric_families(lines) for sample in family.samples
                if sample.name == "squall_" + name and labels.items() <= sample.labels.items()]


class MetricsTest(BrokerTest):
    def wait_for(self, observe, expected):
        deadline = time.monotonic() + 60
        while (seen := observe()) != expected and time.monotonic() < deadline:
            time.sleep(0.05)
        self.assertEqual(seen, expected)

    def start(self):
        self.endpoint = Endpoint()
        self.node = self.broker(squall_metrics_port=self.endpoint.port, offsets_topic_num_partitions=1)
        self.wait_for(lambda: self.endpoint.get("/readyz"), (200, "ok\n"))
        self.call = self.client(self.node)
        return self.endpoint.values

    def client(self, node):
        return self.enterContext(contextlib.closing(Client(node.port, MESSAGES))).call

    def produce(self, call, topic, partition=0, records=BATCH):
        data = [{"name": topic, "partition_data": [{"index": partition, "records": records}]}]
        return call("Produce", 9, acks=-1, timeout_ms=30_000, topic_data=data)["responses"][0]["partition_responses"][0]["error_code"]

    def fetch(self, topic, partition=0):
        wanted = [{"topic": topic, "partitions": [{"partition": partition, "fetch_offset": 0, "partition_max_bytes": 1 << 20}]}]
        self.call("Fetch", 12, max_bytes=1 << 20, topics=wanted)

    def commit(self, group, topic, offset):
        self.wait_for(lambda: self.call("FindCoordinator", 3, key=group)["error_code"], 0)
        offsets = [{"name": topic, "partitions": [{"partition_index": 0, "committed_offset": offset}]}]
        self.wait_for(lambda: self.call("OffsetCommit", 8, group_id=group, topics=offsets)["topics"][0]["partitions"][0]["error_code"], 0)

    def create(self, name, partitions=1):
        topics = [{"name": name, "num_partitions": partitions, "replication_factor": 1, "configs": [{"name": "retention.ms", "value": "-1"}]}]
        self.assertEqual(self.call("CreateTopics", 7, topics=topics, timeout_ms=30_000)["topics"][0]["error_code"], 0)

    def assert_well_formed(self, endpoint):
        page = endpoint.get("/metrics")[1]
        lint = subprocess.run(["promtool", "check", "metrics"], input=page, capture_output=True, text=True, timeout=60)
        self.assertEqual((lint.returncode, lint.stdout + lint.stderr), (0, ""))
        documented, samples = documented_labels(), endpoint.samples()
        self.assertGreater(len(samples), 50)
        self.assertEqual(len({(sample.name, frozenset(sample.labels.items())) for sample in samples}), len(samples))
        for sample in samples:
            name = re.sub("_seconds_(bucket|sum|count)$", "_seconds", sample.name)
            if name != "squall_node_info":
                self.assertEqual(sample.labels.keys() - {"le"}, documented[name], name)

    def test_every_name_in_the_sources_is_documented_and_the_reverse(self):
        used = set()
        for folder in ("broker", "core/log", "raft", "core/runtime"):
            for path in (TOP / folder).rglob("*.[ch]*"):
                if path.name != "metric_catalogue.cc":
                    used |= set(re.findall(r'"(squall_\w*[a-z])["{]', path.read_text()))
        self.assertEqual(used, documented_labels().keys())

    def test_traffic_errors_and_lag_are_exact_and_end_with_their_topic(self):
        values = self.start()
        self.assertEqual(values("broker_isr_shrinks_total") + values("accept_shortages_total"), [0, 0])
        self.assertEqual(values("broker_request_seconds_count", api="Produce"), [0])
        self.create("orders", partitions=2)
        self.assertEqual([self.produce(self.call, "orders", partition) for partition in (0, 0, 1, 7)], [0, 0, 0, 3])
        self.fetch("orders")
        self.commit("billing", "orders", 8)
        self.commit("billing", "orders", 3)

        self.assertEqual(values("topic_produced_records_total", topic="orders"), [15])
        self.assertEqual(values("partition_produced_bytes_total", topic="orders"), [2 * len(BATCH), len(BATCH)])
        self.assertEqual(values("partition_fetched_bytes_total", topic="orders"), [2 * len(BATCH), 0])
        self.assertEqual(values("partition_high_watermark", topic="orders"), [10, 5])
        self.assertEqual(values("topic_size_bytes", topic="orders"), [3 * len(BATCH)])
        self.assertEqual(values("client_produced_batches_total", client="test", topic="orders"), [3])
        self.assertEqual(values("client_fetched_bytes_total", client="test", topic="orders"), [2 * len(BATCH)])
        self.assertEqual(values("client_acks", client="test"), [-1])
        self.assertEqual(values("client_errors_total", client="test", error="UNKNOWN_TOPIC_OR_PARTITION"), [1])
        self.assertEqual(values("broker_request_errors_total", api="Produce", error="UNKNOWN_TOPIC_OR_PARTITION"), [1])
        self.assertEqual(values("broker_request_phase_seconds_count", api="Produce"), [4] * 6)
        _receive, *phases = values("broker_request_phase_seconds_sum", api="Produce")
        self.assertAlmostEqual(sum(phases), values("broker_request_seconds_sum", api="Produce")[0], places=8)
        self.assertEqual(values("topic_setting", topic="orders", name="retention.ms"), [-1])
        self.assertEqual(values("group_lag_records", group="billing") + values("group_rewound_records_total"), [7, 5])
        self.assertEqual(values("controller_active") + values("controller_partitions"), [1, 3])
        self.wait_for(lambda: values("disk_size_bytes"), [shutil.disk_usage(self.directory).total])
        self.assertAlmostEqual(values("node_start_time_seconds")[0], time.time(), delta=600)
        self.assert_well_formed(self.endpoint)

        self.call("DeleteTopics", 5, topic_names=["orders"], timeout_ms=30_000)
        self.wait_for(lambda: '"orders"' in self.endpoint.get("/metrics")[1], False)
        self.call("DeleteGroups", 2, groups_names=["billing"])
        self.assertNotIn("billing", self.endpoint.get("/metrics")[1])
        self.create("orders")
        self.produce(self.call, "orders")
        self.assertEqual(values("client_produced_batches_total", topic="orders"), [1])

    def test_scrapes_during_topic_deletion_stop_and_recovery(self):
        def scrape():
            pages = 0
            while not done.wait(0.005):
                with contextlib.suppress(OSError, http.client.HTTPException):  # a stop closes open connections
                    pages += self.endpoint.get("/metrics")[0] == 200
            return pages

        self.start()
        done = threading.Event()
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            scraper = pool.submit(scrape)
            try:
                for name in ("first", "second"):
                    self.create(name, partitions=8)
                    self.wait_for(lambda topic=name: self.produce(self.call, topic), 0)
                    self.commit("billing", name, 1)
                self.call("DeleteTopics", 5, topic_names=["first"], timeout_ms=30_000)
                self.assertEqual(self.node.stop(), 0, self.node.output())
                self.node.start()
                self.wait_for(lambda: self.endpoint.values("group_lag_records", topic="second"), [4])
                self.assertEqual(self.node.stop(), 0, self.node.output())
            finally:
                done.set()
            self.assertGreater(scraper.result(), 0)

    def test_client_ids_are_escaped_and_bounded(self):
        values = self.start()
        odd = [b'quo"te\\', "größe".encode(), b"line\nbreak", b"\xff", b"\xfe", b"\0", b"x" * 30_000, b""]
        with connect(self.node) as stream:
            for client in odd + [b"%d" % number for number in range(600)]:
                stream.sendall(frame(request(18, 0, 7, client=client)))
                read_frame(stream)
        for client in ('quo"te\\', "größe", "(none)"):
            self.assertEqual(values("client_requests_total", client=client), [1])
        counts = values("client_requests_total", api="ApiVersions")
        self.assertEqual((len(counts), sum(counts)), (501, 608))
        self.assert_well_formed(self.endpoint)

    def test_paths_methods_and_a_port_in_use(self):
        self.start()
        self.assertIn("# HELP squall_broker_connections ", self.endpoint.get("/metrics?x=1")[1])
        self.assertEqual(self.endpoint.get("/metrics", "HEAD"), (200, ""))
        self.assertEqual([self.endpoint.get(path)[0] for path in ("/", "/healthz", "/metricsx")], [200, 200, 404])
        self.assertEqual(self.endpoint.get("/metrics", "DELETE")[0], 405)
        second = self.make(log_dir=self.directory / "second", squall_metrics_port=self.endpoint.port)
        second.launch()
        self.assertEqual(second.wait(), 2)
        self.assertIn("change squall.metrics.port", second.output())
        self.assertEqual(self.node.stop(), 0)

    def test_a_pause_is_a_stall_and_a_cold_read_names_its_client(self):
        values = self.start()
        self.create("orders")
        self.produce(self.call, "orders", records=batch([record(0, bytes(50_000))]))
        (stalled,) = values("event_loop_stall_seconds_sum")
        self.node.process.send_signal(signal.SIGSTOP)
        time.sleep(0.7)
        self.node.process.send_signal(signal.SIGCONT)
        self.wait_for(lambda: values("event_loop_stall_seconds_sum")[0] > stalled + 0.5, True)

        with next(self.node.log_dir.glob("orders-0/*.log")).open("rb") as segment:
            os.fsync(segment.fileno())
            os.posix_fadvise(segment.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
            resident = subprocess.run(["fincore", "-nbo", "RES", segment.name], capture_output=True, text=True, check=True).stdout
        self.fetch("orders")
        is_evicted = int(resident) == 0  # tmpfs keeps its pages
        self.assertEqual(values("client_cold_read_bytes_total", client="test")[0] > 0, is_evicted)

    def test_readiness_and_the_lag_of_a_partition_on_another_broker(self):
        cluster = Cluster(self.directory, combined=2)
        cluster.config = {"num.partitions": 1}
        cluster.node(2).roles = ["broker"]
        nodes, endpoints = cluster.nodes, [Endpoint(), Endpoint()]
        for node, endpoint in zip(nodes, endpoints, strict=True):
            node.properties["squall.metrics.port"] = endpoint.port
        cluster.format()
        self.brokers += nodes
        nodes[1].launch()
        self.wait_for(lambda: endpoints[1].get("/readyz"), (503, "starting\n"))
        self.assertEqual((endpoints[1].get("/healthz")[0], endpoints[1].values("node_ready")), (200, [0]))
        nodes[0].launch()
        self.wait_for(lambda: [endpoint.get("/readyz")[0] for endpoint in endpoints], [200, 200])

        self.call = self.client(nodes[0])
        self.call("CreateTopics", 7, timeout_ms=30_000, topics=[
            {"name": name, "num_partitions": -1, "replication_factor": -1, "assignments": [{"partition_index": 0, "broker_ids": [owner]}]}
            for name, owner in (("__consumer_offsets", 1), ("remote", 2))])
        to_leader = self.client(nodes[1])
        self.wait_for(lambda: self.produce(to_leader, "remote"), 0)
        self.commit("billing", "remote", 1)
        self.wait_for(lambda: endpoints[0].values("group_lag_records", group="billing", topic="remote"), [4])
        self.assertGreater(endpoints[0].values("group_lag_seconds")[0], 0)
        for node, endpoint in zip(nodes[::-1], endpoints[::-1], strict=True):
            self.assert_well_formed(endpoint)
            self.assertEqual(node.stop(), 0)

    def test_a_zookeeper_server_and_its_broker(self):
        ensemble, endpoint = Endpoint(), Endpoint()
        server = self.enterContext(OurServer(self.directory / "zookeeper"))
        server.config.write_text(f"dataDir={server.data}\nclientPort={server.port}\nclientPortAddress=127.0.0.1\nsquall.metrics.port={ensemble.port}\n")
        server.launch()
        self.wait_for(lambda: ensemble.get("/readyz")[0], 200)
        self.assertEqual(ensemble.values("zookeeper_is_leader") + ensemble.values("zookeeper_sessions"), [1, 0])
        node = self.make(zookeeper_connect=server.address, squall_metrics_port=endpoint.port)
        del node.properties["process.roles"]
        node.start()
        self.wait_for(lambda: endpoint.get("/readyz")[0], 200)
        self.assertEqual(endpoint.values("node_info", roles="broker", metadata_mode="zookeeper"), [1])
        self.assertEqual(endpoint.values("controller_active") + endpoint.values("controller_elections_total"), [1, 1])
        self.assertEqual(endpoint.values("controller_broker_fenced") + ensemble.values("zookeeper_sessions"), [0, 1])
        self.assert_well_formed(ensemble)
        self.assert_well_formed(endpoint)
        self.assertEqual(node.stop(), 0)
        self.assertEqual(server.stop(), 0)


if __name__ == "__main__":
    unittest.main()
