#!/usr/bin/python3
"""A real broker under a low limit of open files."""

import os
import resource
import socket
import struct
import unittest
import urllib.request

from harness import BrokerTest, connect, consume, frame, kcat, read_frame, request
from ports import free_port


def open_files(limit):
    return {"preexec_fn": lambda: resource.setrlimit(resource.RLIMIT_NOFILE, (limit, limit))}


class OpenFiles(BrokerTest):
    def write_and_read_back(self, partitions, limit):
        broker = self.make(num_partitions=partitions // 2).start(**open_files(limit))
        values = [b"%d" % i for i in range(8 * partitions)]  # leaves one partition in ten million empty
        topics = ("left", "right")  # one request may create at most 10,000 partitions
        for topic in topics:
            kcat(broker, "-P", "-K:", "-t", topic, "-X", "message.timeout.ms=600000", "-X", "request.timeout.ms=600000",
                 "-X", "socket.timeout.ms=300000", given=b"".join(b"%s:%s\n" % (value, value) for value in values), seconds=600)
        self.assertGreater(len(list(broker.log_dir.glob("*/*.log"))), 0.99 * partitions)
        broker.kill()
        broker.start(seconds=300, **open_files(limit))
        for topic in topics:
            self.assertEqual(sorted(consume(broker, topic), key=int), values)
        self.assertEqual(broker.stop(seconds=300), 0, broker.output()[-2000:])
        self.assertNotIn("level=error", broker.output())

    def test_more_partitions_than_descriptors(self):
        self.write_and_read_back(partitions=200, limit=100)

    @unittest.skipUnless("SQUALL_TEST_FULL" in os.environ, "runs with tools/test --full")
    def test_twenty_thousand_partitions_under_the_usual_limit(self):
        self.write_and_read_back(partitions=20_000, limit=1024)

    def test_clients_leave_descriptors_for_peers_and_metrics(self):
        peers, metrics = free_port(), free_port()
        broker = self.make(listener_security_protocol_map="PLAINTEXT:PLAINTEXT,PEERS:PLAINTEXT", inter_broker_listener_name="PEERS",
                           squall_metrics_port=metrics, squall_metrics_host="127.0.0.1")
        broker.properties["listeners"] += f",PEERS://127.0.0.1:{peers}"
        broker.start(**open_files(256))
        for _ in range(256):
            self.addCleanup(connect(broker).close)
        for _ in range(1000):
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://127.0.0.1:{metrics}/metrics", timeout=20) as page:
                if b"squall_accept_shortages_total" in page.read():
                    break
        else:
            self.fail("the clients never reached the limit")
        with socket.create_connection(("127.0.0.1", peers), timeout=20) as peer:
            peer.sendall(frame(request(18, 0, 7)))
            self.assertEqual(read_frame(peer)[:6], struct.pack(">ih", 7, 0))


if __name__ == "__main__":
    unittest.main()
