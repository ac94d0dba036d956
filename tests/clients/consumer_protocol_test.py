#!/usr/bin/python3
"""The consumer protocol (KIP-848) as librdkafka 2 speaks it: members come, leave and are killed, and the others take over what they had."""

import os
import pathlib
import signal
import subprocess
import sys
import threading
import time
import unittest

from harness import BUILD, BrokerTest, kcat, needs_download

PACKAGES = BUILD / "confluent"
MEMBER = pathlib.Path(__file__).with_name("confluent_member.py")
PARTITIONS = 12


class Member:
    def __init__(self, broker):
        self.own, self.read = [], []
        self.process = subprocess.Popen([sys.executable, str(MEMBER), broker.address, "billing", "orders"], stdout=subprocess.PIPE, text=True,
                                        env={**os.environ, "PYTHONPATH": str(PACKAGES)})
        self.reader = threading.Thread(target=self.listen, daemon=True)
        self.reader.start()

    def listen(self):
        for line in self.process.stdout:
            word, *rest = line.split()
            if word == "has":
                self.own = [int(partition) for partition in rest]
            elif word == "read" and line.endswith("\n"):
                self.read.append(rest[0])

    def end(self, how):
        if self.process.poll() is None:
            self.process.send_signal(how)
        self.process.wait(timeout=30)
        self.reader.join(timeout=30)
        self.process.stdout.close()


class ConsumerProtocol(BrokerTest):
    def setUp(self):
        super().setUp()
        self.members = []
        self.broker_ = self.broker(num_partitions=PARTITIONS, group_consumer_heartbeat_interval_ms=500, group_consumer_session_timeout_ms=6000)
        self.sent = 0

    def tearDown(self):
        for member in self.members:
            member.end(signal.SIGKILL)
        super().tearDown()

    def produce(self, count):
        kcat(self.broker_, "-P", "-t", "orders", given="".join(f"{number}\n" for number in range(self.sent, self.sent + count)).encode())
        self.sent += count

    def join(self):
        self.members.append(Member(self.broker_))
        return self.members[-1]

    def wait_until_shared(self, *members):
        """Until these have all partitions among them, each as many."""
        deadline = time.monotonic() + 60
        while sorted(sum((member.own for member in members), [])) != list(range(PARTITIONS)) or len({len(member.own) for member in members}) > 1:
            self.assertLess(time.monotonic(), deadline, f"{[member.own for member in members]}\n{self.broker_.output()[-3000:]}")
            time.sleep(0.05)

    def test_members_come_and_leave_and_are_killed(self):
        self.produce(5000)
        first, second = self.join(), self.join()
        self.wait_until_shared(first, second)
        third = self.join()
        self.wait_until_shared(first, second, third)
        self.produce(5000)
        second.end(signal.SIGTERM)
        self.wait_until_shared(first, third)
        third.end(signal.SIGKILL)
        self.wait_until_shared(first)
        self.produce(5000)
        deadline = time.monotonic() + 60
        while len({value for member in self.members for value in member.read}) < self.sent:
            self.assertLess(time.monotonic(), deadline, "records are missing")
            time.sleep(0.05)


if __name__ == "__main__":
    needs_download("confluent", (PACKAGES / "confluent_kafka").exists())
    unittest.main()
