#!/usr/bin/python3
"""Real clients on `squall serve`: addresses, faults, selectors, checks, and the replay of each session."""

import contextlib
import random
import socket
import struct
import subprocess
import time
import unittest

from confluent_kafka import Consumer, Producer
from confluent_kafka.admin import AdminClient, NewTopic
from harness import frame
from serve_session import CLUSTER, ORDERS, ServeCase, api_versions, is_answered
from wire_batches import batch
from wire_codec import Client, squall_messages

WORKLOADS = '[[workload]]\nproduce = "orders"\nrate = "50/s"\n[[workload]]\nconsume = "orders"\ngroup = "simulated"\n'


def fault(action, trigger='at = "0s"'):
    return f"[[fault]]\n{trigger}\n{action}\n"


def on_append(topic, count):
    return f'on = {{ event = "records-appended", where = {{ partition = "{topic}-0" }}, count = {count} }}'


class ServeTest(ServeCase):
    def settings(self, client_id, **more):
        return {"bootstrap.servers": self.bootstrap, "client.id": client_id, "log_level": 0,
                **{name.replace("_", "."): value for name, value in more.items()}}

    def produce(self, topic, values):
        producer = Producer(self.settings("writer", enable_idempotence=True, linger_ms=0))
        errors = []
        for value in values:
            producer.produce(topic, value, partition=0, on_delivery=lambda error, _: errors.append(error))
            self.assertEqual(producer.flush(120), 0)
        self.assertEqual(errors, [None] * len(values))

    def consume(self, topic, count, wanted=lambda _: True):
        values, deadline = [], time.monotonic() + 120
        with contextlib.closing(Consumer(self.settings("reader", group_id="billing", auto_offset_reset="earliest"))) as consumer:
            consumer.subscribe([topic])
            while len(values) < count and time.monotonic() < deadline:
                message = consumer.poll(1)
                if message is not None and not message.error() and wanted(message.value()):
                    values.append(message.value())
        return values

    def test_kcat_writes_and_reads_a_topic_that_the_scenario_does_not_declare(self):
        script = 'seq 100 | kcat -b "$BOOTSTRAP_SERVERS" -P -t new && kcat -b "$BOOTSTRAP_SERVERS" -C -t new -c 100 -q > read.txt'
        run = self.serve(0, CLUSTER, "--bundle", "b.json", "--", "sh", "-c", script)
        self.assertEqual((self.folder / "read.txt").read_text().split(), [str(number) for number in range(1, 101)])
        self.assertRegex(run.stdout, r"client\(rdkafka\): \d+ connections")
        self.assertIn("trace hash matches the bundle", self.squall(0, "replay", "b.json", "--verify").stdout)

    def test_every_response_with_an_address_names_the_loopback_port(self):
        self.start(CLUSTER + '[[topic]]\nname = "orders"\npartitions = 1\nreplication = 1\n')
        messages = squall_messages()
        clients = {broker: self.enterContext(contextlib.closing(Client(port, messages))) for broker, port in self.ports.items()}

        def check(nodes, key, count):
            self.assertEqual(len(nodes), count)
            for node in nodes:
                self.assertEqual((node["host"], node["port"]), ("127.0.0.1", self.ports[node[key]]))

        for version in (0, 8, 12):
            metadata = clients[1].call("Metadata", version, topics=[{"name": "orders"}])
            check(metadata["brokers"], "node_id", 3)
        check(clients[1].call("DescribeCluster", 0)["brokers"], "broker_id", 3)
        deadline = time.monotonic() + 60
        while (found := clients[1].call("FindCoordinator", 1, key="g"))["error_code"] != 0 and time.monotonic() < deadline:
            pass
        check([found], "node_id", 1)
        check(clients[1].call("FindCoordinator", 4, coordinator_keys=["g", "h"])["coordinators"], "node_id", 2)
        topic = metadata["topics"][0]
        other = clients[topic["partitions"][0]["leader_id"] % 3 + 1]
        data = [{"name": "orders", "partition_data": [{"index": 0, "records": batch()}]}]
        check(other.call("Produce", 11, acks=1, timeout_ms=1000, topic_data=data)["node_endpoints"], "node_id", 1)
        wanted = [{"topic_id": topic["topic_id"], "partitions": [{"partition": 0, "partition_max_bytes": 100}]}]
        check(other.call("Fetch", 16, topics=wanted)["node_endpoints"], "node_id", 1)
        self.stop_and_replay()

    def test_an_application_survives_leader_faults_beside_simulated_workloads(self):
        # The faults name a client.id and a topic that the scenario does not declare.
        self.start(CLUSTER + ORDERS + WORKLOADS + fault('crash = { node = "leader(events/0)", for = "300ms" }', on_append("events", 9)) +
                   fault('disk_stall = { node = "leader(events/0)", for = "200ms" }', on_append("events", 3)) +
                   fault('reset = { from = "client(writer)", to = "all.brokers" }', on_append("events", 6)))
        admin = AdminClient(self.settings("admin"))
        admin.create_topics([NewTopic("events", 1, 3)])["events"].result(60)
        values = [b"%d" % number for number in range(20)]
        self.produce("events", values)
        self.assertEqual(self.consume("events", 20), values)
        result = self.stop_and_replay()
        self.assertLessEqual({"crash", "reset"}, {one["kind"] for one in result["faults"] if one["effects"] > 0})
        self.assertLessEqual({"client(admin)", "client(reader)", "client(writer)"}, {one["node"] for one in result["outside_clients"]})

    def test_outside_transactions_in_the_topic_of_a_workload_are_no_violation(self):
        self.start(CLUSTER + ORDERS + WORKLOADS)
        producer = Producer(self.settings("writer", transactional_id="t"))
        producer.init_transactions(120)
        for value, end in ((b"aborted", producer.abort_transaction), (b"committed", producer.commit_transaction)):
            producer.begin_transaction()
            producer.produce("orders", value)
            producer.flush(120)
            end(120)
        self.assertEqual(self.consume("orders", 1, lambda value: value in (b"aborted", b"committed")), [b"committed"])
        checks = {check["name"]: check["compared"] for check in self.stop_and_replay()["checks"]}
        for name in ("acknowledged_survive", "replicas_equal", "log_matching"):
            self.assertGreater(checks[name], 0, name)

    def test_an_application_may_truncate_and_delete_a_declared_topic_in_zookeeper_mode(self):
        self.start('title = "served"\n[cluster]\nbrokers = 3\nensemble = 1\n' + ORDERS)
        self.produce("orders", [b"one", b"two"])
        messages, errors = squall_messages(), []
        for port in self.ports.values():
            with contextlib.closing(Client(port, messages)) as client:
                wanted = [{"name": "orders", "partitions": [{"partition_index": 0, "offset": 1}]}]
                errors.append(client.call("DeleteRecords", 2, topics=wanted, timeout_ms=30_000)["topics"][0]["partitions"][0]["error_code"])
        self.assertIn(0, errors)
        admin = AdminClient(self.settings("admin"))
        admin.delete_topics(["orders"])["orders"].result(60)
        self.stop_and_replay()

    def test_a_dead_broker_refuses_connections_and_one_without_power_is_silent(self):
        self.start(CLUSTER + fault('crash = { node = "broker.1", for = "1h" }') + fault('power_cut = { node = "broker.2", for = "1h" }'))
        with self.assertRaises(ConnectionRefusedError):
            self.connect(1)
        silent = self.connect(2, api_versions(b"app"))
        self.assertTrue(is_answered(self.connect(3, api_versions(b"app")), 60))
        self.assertFalse(is_answered(silent, 0.3))
        self.stop_and_replay()

    def test_a_restarted_broker_listens_on_the_same_port(self):
        self.start(CLUSTER + fault('crash = { node = "broker.1", for = "100ms" }'))
        answered, deadline = False, time.monotonic() + 120
        while not answered and time.monotonic() < deadline:
            with contextlib.suppress(ConnectionError), socket.create_connection(("127.0.0.1", self.ports[1])) as connection:
                connection.sendall(api_versions(b"app"))
                answered = is_answered(connection, 60)
        self.assertTrue(answered)
        self.stop()

    def test_a_partition_silences_only_the_clients_that_it_names_even_if_they_connect_later(self):
        self.start(CLUSTER + fault('partition = { from = "client(app)", to = "broker.1", for = "1h" }') +
                   fault('partition = { from = "clients(stream-*)", to = "broker.2", for = "1h" }') +
                   fault('partition = { from = "broker.3", to = "all.clients", for = "1h" }') +
                   fault('partition = { from = "client(misspelt)", to = "broker.1", for = "1h" }'))
        silent = [self.connect(broker, api_versions(name)) for broker, name in ((1, b"app"), (2, b"stream-7"), (3, b"app"), (3, b"x"))]
        for broker, name in ((1, b"stream-7"), (1, b"app2"), (2, b"app"), (2, b"stream")):
            self.assertTrue(is_answered(self.connect(broker, api_versions(name)), 60), (broker, name))
        self.assertEqual([is_answered(connection, 0.1) for connection in silent], [False] * 4)
        self.stop()
        report = self.squall(0, "replay", "b.json", "--brief").stdout
        self.assertIn("a fault names client(misspelt), but no client used that client.id", report)
        self.assertIn("clients(*)", report)

    def test_a_request_is_answered_when_an_inherited_partition_ends(self):
        self.start(CLUSTER + fault('partition = { from = "all.clients", to = "broker.1", for = "1s" }') + "[expect]\nfaults_min = 0\n")
        self.assertTrue(is_answered(self.connect(1, api_versions(b"app")), 60))
        self.stop_and_replay()

    def test_latency_delays_a_named_client(self):
        self.start(CLUSTER + fault('latency = { from = "client(far)", to = "all.brokers", add = "150ms", for = "1h" }'))
        begun = time.monotonic()
        self.assertTrue(is_answered(self.connect(1, api_versions(b"far")), 60))
        result = self.stop()
        self.assertGreater(time.monotonic() - begun + result["serve"]["lag_max_s"], 0.6)  # two round trips, with the handshake

    def test_killing_a_client_resets_its_connections(self):
        self.start(CLUSTER + ORDERS + fault('kill_client = { node = "client(victim)", for = "1h" }', on_append("orders", 1)))
        victim = self.connect(1, api_versions(b"victim"))
        self.assertTrue(is_answered(victim, 60))
        self.produce("orders", [b"trigger"])
        self.assertEqual(victim.recv(100), b"")
        self.assertEqual(self.connect(1, api_versions(b"victim")).recv(100), b"")
        self.stop_and_replay()

    def test_records_without_acks_reach_a_compacted_topic_although_the_client_closes_at_once(self):
        self.start(CLUSTER + ORDERS.replace("min.insync.replicas = 2", 'cleanup.policy = "compact"'))
        subprocess.run(["kcat", "-b", self.bootstrap, "-P", "-t", "orders", "-K:", "-X", "acks=0"], input=b"1:a\n2:b\n", check=True, timeout=120)
        self.assertEqual(self.consume("orders", 2), [b"a", b"b"])
        self.stop()

    def test_the_end_of_serving_loses_no_records_without_acks(self):
        # The connection is still open at the end, and most records wait for the slow link.
        self.start('title = "served"\n[[topic]]\nname = "orders"\n' + fault('bandwidth = { node = "broker.1", limit = "1MB", for = "1h" }'))
        producer = Producer(self.settings("writer", acks=0))
        for number in range(8):
            producer.produce("orders", bytes([number]) * 100_000)
            self.assertEqual(producer.flush(120), 0)
        impact = self.stop_and_replay()["impact"]
        self.assertEqual((impact["records_acked"], impact["records_lost"]), (8, 0))

    def test_more_data_than_the_buffers_hold_arrives_whole_and_is_replayed(self):
        self.start('title = "served"\n[cluster]\nconfig = { offsets.topic.num.partitions = 1, group.initial.rebalance.delay.ms = 0 }\n')
        source = random.Random(1)
        values = [source.randbytes(900_000) for _ in range(15)]
        producer = Producer(self.settings("writer", enable_idempotence=True))
        for value in values:
            producer.produce("large", value)
        self.assertEqual(producer.flush(120), 0)
        self.assertTrue(self.consume("large", len(values)) == values)
        self.stop_and_replay()
        self.assertGreater((self.folder / "b.json").stat().st_size, 16 << 20)  # the limit of other bundles

    def test_a_client_is_slowed_down_while_its_requests_cannot_leave(self):
        self.start(CLUSTER + fault('partition = { from = "client(flood)", to = "broker.1", for = "1h" }') + "[expect]\nfaults_min = 0\n")
        connection = self.connect(1)
        connection.settimeout(0.5)
        request = frame(api_versions(b"flood")[4:] + bytes(1 << 18))
        with self.assertRaises(TimeoutError):
            for _ in range(400):
                connection.sendall(request)
        self.assertLess(sum(client["request_bytes"] for client in self.stop()["outside_clients"]), 2 << 20)

    def test_bad_requests_close_only_their_own_connection(self):
        self.start(CLUSTER)
        unknown_api = frame(struct.pack(">hhih", 999, 0, 7, -1))
        cut_header = frame(struct.pack(">hhih", 3, 9, 7, 500))
        for bad in (b"GET / HTTP/1.1\r\n\r\n", b"\x16\x03\x01\x02\x00", b"\xff" * 8, frame(b""), unknown_api, cut_header):
            with contextlib.suppress(ConnectionResetError):
                self.assertEqual(self.connect(1, bad).recv(100), b"", bad)
        self.connect(1, api_versions(b"half")[:9]).close()
        request = api_versions(b"odd\n\x1b\xff name")
        connection = self.connect(1, request[:3])
        self.assertFalse(is_answered(connection, 0.05))
        connection.sendall(request[3:])
        self.assertTrue(is_answered(connection, 60))
        result = self.stop_and_replay()
        self.assertIn("security.protocol=PLAINTEXT", self.errors)
        self.assertIn(r"client(odd\n\x1b\xff name)", [client["node"] for client in result["outside_clients"]])


if __name__ == "__main__":
    unittest.main()
