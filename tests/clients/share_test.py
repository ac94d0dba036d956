#!/usr/bin/python3
"""Java's KafkaShareConsumer and the kafka-share-groups tool of Apache Kafka 4.4 against one Squall node."""

import json
import pathlib
import subprocess
import sys
import tempfile
import unittest

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "kafka"))

from apache_kafka import LATEST, Node, java_command  # noqa: E402
from cluster_harness import admin, wait_for  # noqa: E402
from harness import BUILD, consume, needs_download, produce  # noqa: E402

# Short intervals, so that a member gets its partitions soon. The values are valid for Apache Kafka too.
PROPERTIES = {
    "share.coordinator.state.topic.replication.factor": 1, "share.coordinator.state.topic.min.isr": 1,
    "share.coordinator.state.topic.num.partitions": 1, "group.share.heartbeat.interval.ms": 100, "group.share.min.heartbeat.interval.ms": 100,
    "group.share.min.record.lock.duration.ms": 1000, "group.share.assignment.interval.ms": 0,
}
EARLIEST = {"share.auto.offset.reset": "earliest"}
# No lock expires during a test.
LONG_LOCKS = {"group.share.max.record.lock.duration.ms": 600_000, "group.share.record.lock.duration.ms": 600_000}


def pairs(settings):
    return [f"{key}={value}" for key, value in settings.items()]


class Driver(subprocess.Popen):
    """ShareDriver.java. As a context manager it ends the JVM on exit."""

    def __init__(self, bootstrap):
        command = java_command(str(pathlib.Path(__file__).with_name("ShareDriver.java")), log_level="error")
        super().__init__(["setpriv", "--pdeathsig", "KILL", *command], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.bootstrap, self.opened = bootstrap, 0

    def call(self, *words):
        print(*words, sep="\t", file=self.stdin, flush=True)
        response = json.loads(self.stdout.readline())
        assert "error" not in response, f"{words}: {response['error']}"
        return response["result"]

    def configure(self, group, settings):
        self.call("configure", self.bootstrap, group, *pairs(settings))

    def tool(self, *arguments):
        return self.call("tool", self.bootstrap, *arguments)

    def table(self, *arguments):
        """The rows that the tool prints, each by column name."""
        lines = [line.split() for line in self.tool(*arguments).splitlines()]
        header = next((line for line in lines if line[:1] == ["GROUP"]), None)
        return [dict(zip(header, line, strict=False)) for line in lines[lines.index(header) + 1:] if line] if header else []

    def progress(self, group):
        """The start offset and the lag of each partition. A value that the tool does not know is None."""
        return {int(row["PARTITION"]): tuple(None if row[name] == "-" else int(row[name]) for name in ("START-OFFSET", "LAG"))
                for row in self.table("--describe", "--offsets", "--group", group)}


class Member:
    """A KafkaShareConsumer in the driver. The value of each record must be its offset."""

    def __init__(self, driver, group, topic, mode="explicit", settings=None):
        driver.opened += 1
        self.driver, self.name = driver, f"member-{driver.opened}"
        config = {"bootstrap.servers": driver.bootstrap, "group.id": group, "share.acknowledgement.mode": mode, "fetch.max.wait.ms": 50}
        driver.call("open", self.name, topic, *pairs(config | (settings or {})))

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.driver.call("close", self.name)

    def poll(self):
        """The delivery count of each offset."""
        records = self.driver.call("poll", self.name)
        assert all(value == str(offset) for _, offset, value, _ in records), records
        counts = {offset: count for _, offset, _, count in records}
        assert len(counts) == len(records), records
        return counts

    def receive(self):
        return wait_for("records", self.poll, step=0)

    def acknowledge(self, **offsets_by_type):
        """Acknowledges offsets of partition 0 and commits. Returns "ok" or the name of the exception."""
        for kind, offsets in offsets_by_type.items():
            self.driver.call("acknowledge", self.name, kind.upper(), *(f"0:{offset}" for offset in offsets))
        (result,) = self.driver.call("commit", self.name)
        return result


def append(node, topic, offsets):
    """Writes one batch to partition 0."""
    produce(node, topic, [b"%d" % offset for offset in offsets], "-p", "0", "-X", f"batch.num.messages={len(offsets)}", "-X", "linger.ms=60000")


def delivered(offsets, count=1):
    return dict.fromkeys(offsets, count)


class OneNode(unittest.TestCase):
    """Each test has a group and a topic of its own, with the same name. The topic starts with six records."""

    format_options = ()

    @classmethod
    def setUpClass(cls):
        cls.node = cls.enterClassContext(Node(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="squall-test-")), PROPERTIES | LONG_LOCKS))
        cls.driver = cls.enterClassContext(Driver(cls.node.address))
        cls.node.format_squall(*cls.format_options)
        cls.node.start_squall()

    def setUp(self):
        self.name = self._testMethodName
        admin.create_topic(self.node.broker_listener, admin.Topic(self.name, partitions=1))
        self.append(range(6))

    def append(self, offsets):
        append(self.node, self.name, offsets)

    def member(self, mode="explicit", settings=None):
        return Member(self.driver, self.name, self.name, mode, settings)

    def configure(self, settings=None):
        self.driver.configure(self.name, EARLIEST | (settings or {}))

    def tool(self, *arguments):
        return self.driver.tool("--group", self.name, *arguments)

    def table(self, *arguments):
        return self.driver.table("--group", self.name, *arguments)

    def assert_progress(self, start, lag):
        self.assertEqual(self.driver.progress(self.name), {0: (start, lag)})

    def consume_all(self):
        self.configure()
        with self.member() as member:
            self.assertEqual(member.receive(), delivered(range(6)))
            self.assertEqual(member.acknowledge(accept=range(6)), "ok")


class Shares(OneNode):
    def test_new_group_starts_at_the_log_end(self):
        with self.member() as member:
            def has_started():
                self.assertEqual(member.poll(), {})
                return self.driver.progress(self.name).get(0, [None])[0] == 6
            wait_for("the start offset", has_started)
            self.append([6])
            self.assertEqual(member.receive(), {6: 1})

    def test_implicit_mode_accepts_on_poll_and_on_commit(self):
        self.configure()
        with self.member("implicit") as member:
            self.assertEqual(member.receive(), delivered(range(6)))
            self.append([6, 7])
            self.assertEqual(member.receive(), delivered([6, 7]))
            self.assert_progress(6, 2)
            self.assertEqual(member.acknowledge(), "ok")
            self.assert_progress(8, 0)

    def test_only_released_records_are_delivered_again(self):
        self.configure()
        with self.member() as member:
            self.assertEqual(member.receive(), delivered(range(6)))
            self.assertEqual(member.acknowledge(accept=[0, 3], reject=[1, 5], release=[2, 4]), "ok")
            self.assert_progress(2, 2)
            self.assertEqual(member.receive(), delivered([2, 4], 2))
            self.assertEqual(member.acknowledge(accept=[2], reject=[4]), "ok")
            self.assert_progress(6, 0)

    def test_record_is_archived_at_the_delivery_limit(self):
        self.configure({"share.delivery.count.limit": 2})
        with self.member() as member:
            self.assertEqual(member.receive(), delivered(range(6)))
            self.assertEqual(member.acknowledge(accept=range(1, 6), release=[0]), "ok")
            self.assertEqual(member.receive(), {0: 2})
            self.assertEqual(member.acknowledge(release=[0]), "ok")
            self.append([6])
            self.assertEqual(member.receive(), {6: 1})
            self.assert_progress(6, 1)

    def test_renewed_record_stays_with_its_member(self):
        self.configure()
        with self.member() as member, self.member() as other:
            self.assertEqual(member.receive(), delivered(range(6)))
            self.assertEqual(member.acknowledge(accept=range(1, 6), renew=[0]), "ok")
            self.assert_progress(0, 1)
            self.assertEqual(member.receive(), {0: 1})  # the client returns a renewed record again
            self.append([6])
            self.assertEqual(other.receive(), {6: 1})
            self.assertEqual(member.acknowledge(accept=[0]), "ok")
            self.assert_progress(6, 1)

    def test_group_can_forbid_renewal(self):
        self.configure({"share.renew.acknowledge.enable": "false"})
        with self.member() as member:
            self.assertEqual(member.acknowledge(renew=member.receive()), "InvalidRecordStateException")

    def test_expired_lock_passes_records_to_another_member(self):
        self.configure({"share.record.lock.duration.ms": 1000})
        with self.member() as slow, self.member() as other:
            first = slow.receive()
            second = other.receive()
            self.assertEqual((list(first), list(second)), (list(range(6)), list(range(6))))
            self.assertGreater(second[0], first[0])
            self.assertEqual(slow.acknowledge(accept=first), "InvalidRecordStateException")

    def test_close_releases_unacknowledged_records(self):
        self.configure()
        with self.member() as member:
            self.assertEqual(member.receive(), delivered(range(6)))
            self.assertEqual(member.acknowledge(accept=[0, 1, 4]), "ok")
        with self.member() as member:
            self.assertEqual(member.receive(), delivered([2, 3, 5], 2))

    def test_record_limit_mode_splits_a_batch(self):
        self.configure()
        limit = {"share.acquire.mode": "record_limit", "max.poll.records": 4}
        with self.member(settings=limit) as member, self.member(settings=limit) as other:
            self.assertEqual(member.receive(), delivered(range(4)))
            self.assertEqual(other.receive(), delivered([4, 5]))

    def test_tool_lists_and_describes(self):
        def state():
            (listed,) = (row["STATE"] for row in self.driver.table("--list", "--state") if row["GROUP"] == self.name)
            (described,) = (line.split() for line in self.tool("--describe", "--state").splitlines() if line.startswith(self.name))
            self.assertEqual(described[1:4], [self.node.address, "(1)", listed])
            return listed, int(described[4])

        self.configure()
        with self.member() as member:
            member.receive()
            self.assertIn(self.name, self.driver.tool("--list").split())
            self.assertEqual(state(), ("Stable", 1))
            (row,) = self.table("--describe", "--members")
            # Kafka puts a slash before the host. tests/kafka/differential_test.py lists that as a known difference.
            self.assertEqual((row["HOST"], row["CLIENT-ID"], row["ASSIGNMENT"]), ("127.0.0.1", member.name, f"{self.name}:0"))
        self.assertEqual(state(), ("Empty", 0))
        self.assertEqual(self.table("--describe", "--members"), [])

    def test_tool_resets_offsets(self):
        self.consume_all()
        reset = ("--reset-offsets", "--topic", self.name)
        self.assertEqual([row["NEW-OFFSET"] for row in self.table(*reset, "--to-earliest", "--dry-run")], ["0"])
        self.assert_progress(6, 0)
        self.tool(*reset, "--to-earliest", "--execute")
        self.assert_progress(0, 6)
        with self.member() as member:
            self.assertEqual(member.receive(), delivered(range(6)))
        self.tool(*reset, "--to-latest", "--execute")
        self.append([6])
        with self.member() as member:
            self.assertEqual(member.receive(), {6: 1})

    def test_tool_deletes_offsets(self):
        self.consume_all()
        self.assertIn("Successful", self.tool("--delete-offsets", "--topic", self.name))
        self.assertEqual(self.driver.progress(self.name), {})
        self.assertIn(self.name, self.driver.tool("--list").split())
        self.consume_all()

    def test_tool_deletes_a_group(self):
        self.consume_all()
        self.assertIn("was successful", self.tool("--delete"))
        self.assertNotIn(self.name, self.driver.tool("--list").split())
        self.consume_all()

    def test_tool_changes_nothing_in_a_group_with_members(self):
        self.configure()
        with self.member() as member:
            self.assertEqual(member.acknowledge(accept=member.receive()), "ok")
            self.assertIn("not empty", self.tool("--reset-offsets", "--topic", self.name, "--to-earliest", "--execute").lower())
            self.assertIn("not empty", self.tool("--delete-offsets", "--topic", self.name).lower())
            self.assertIn("not empty", self.tool("--delete").lower())
            self.assert_progress(6, 0)


class DeadLetters(OneNode):
    format_options = ("--release-version", "4.4", "--feature", "share.version=2")

    def test_rejected_and_exhausted_records_are_copied(self):
        admin.create_topic(self.node.broker_listener, admin.Topic("dlq.orders", partitions=1, config={"errors.deadletterqueue.group.enable": "true"}))
        self.configure({"errors.deadletterqueue.topic.name": "dlq.orders", "errors.deadletterqueue.copy.record.enable": "true",
                        "share.delivery.count.limit": 2})
        with self.member() as member:
            self.assertEqual(member.receive(), delivered(range(6)))
            self.assertEqual(member.acknowledge(accept=[0, 2, 3, 5], reject=[1], release=[4]), "ok")
            self.assertEqual(member.receive(), {4: 2})
            self.assertEqual(member.acknowledge(release=[4]), "ok")
            wait_for("a lag of 0", lambda: self.driver.progress(self.name)[0][1] == 0)
        letters = sorted(consume(self.node, "dlq.orders", "-f", "%s %h\n"))
        for letter, (offset, count) in zip(letters, [(1, 1), (4, 2)], strict=True):
            value, headers = letter.decode().split(" ", 1)
            self.assertEqual(value, str(offset))
            origin = {"topic": self.name, "partition": 0, "offset": offset, "group": self.name, "delivery.count": count}
            self.assertLessEqual({f"__dlq.errors.{pair}" for pair in pairs(origin)}, set(headers.split(",")))


if __name__ == "__main__":
    needs_download("java", (BUILD / "kafka" / LATEST / "complete").exists())
    unittest.main()
