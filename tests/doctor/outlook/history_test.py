#!/usr/bin/python3
"""`squall doctor --history`, `--watch` and `--journal`."""

import contextlib
import json
import signal
import sqlite3
import subprocess
import sys
import time
import unittest

from generated_cluster import DAY, MONDAY, PROGRAM, TOP, DoctorCase, GeneratedCluster

sys.path.append(str(TOP / "tests" / "clients"))
from harness import Broker
from ports import free_port

ODD = "it's \"odd\"; \x1b[2J\n--"


def cluster_at(seconds, **options):
    cluster = GeneratedCluster(range(MONDAY + seconds - 300, MONDAY + seconds + 1, 30), **options)
    cluster.topic("orders")
    cluster.count("topic_produced_bytes_total", 1, lambda _: 1000, topic="orders")
    return cluster


class History(DoctorCase):
    def setUp(self):
        super().setUp()
        self.history = self.directory / "history.db"

    def sql(self, statement):
        with contextlib.closing(sqlite3.connect(self.history, timeout=60)) as connection, connection:
            return connection.execute(statement).fetchall()

    def record(self, cluster):
        """Returns the new journal entries."""
        report = self.report(cluster, "--history", self.history)
        return [(one["kind"], one["subject"], one["name"], one["old"], one["new"]) for one in report["changes"]]

    def assert_rejected(self, cluster, message):
        before = {path: path.read_bytes() for path in self.directory.glob("history.db*")}
        self.assertIn(message, self.doctor(cluster, "--history", self.history, "--watch", codes=[2]).stderr)
        self.assertEqual({path: path.read_bytes() for path in self.directory.glob("history.db*")}, before)

    def test_the_journal_has_changes_restarts_and_incidents(self):
        self.assertEqual(self.record(cluster_at(0)), [])
        changed = cluster_at(600)
        changed.set("topic_setting", 1, 1, topic="orders", name="min.insync.replicas")
        changed.set("topic_setting", 1, 1, topic="orders", name="unclean.leader.election.enable")
        changed.set("node_start_time_seconds", 2, MONDAY + 100)
        changed.topic(ODD)
        entries = self.record(changed)
        self.assertEqual(entries[0], ("restart", "broker:2", "", "", ""))
        self.assertIn(("config-changed", "topic:orders", "min.insync.replicas", "2", "1"), entries)
        self.assertIn(("topic-created", f"topic:{ODD}", "", "", "3"), entries)
        self.assertIn(("incident-started", "topic:orders", "risky-durability"), [entry[:3] for entry in entries])
        self.assertEqual(self.record(changed), [])
        self.assertEqual(self.record(cluster_at(300)), [], "an older file changes nothing")

        blind = cluster_at(1200)
        blind.down.add(1)
        self.assertEqual({entry[0] for entry in self.record(blind)}, {"incident-started"})
        ended = [entry[:3] for entry in self.record(cluster_at(1800))]
        self.assertIn(("incident-ended", "topic:orders", "risky-durability"), ended)
        self.assertIn(("topic-deleted", f"topic:{ODD}", ""), ended)

        text = self.squall("doctor", "--history", self.history, "--journal", codes=[0]).stdout
        journal = json.loads(self.squall("doctor", "--history", self.history, "--journal", "--json", codes=[0]).stdout)["journal"]
        self.assertEqual(len(text.splitlines()), len(journal))
        self.assertNotIn("\x1b", text)
        self.assertRegex(text, r"^2024-01-01T00:01:40Z  restart +broker:2\n")
        self.assertRegex(text, r"2024-01-01T00:10:00Z  config-changed +topic:orders min.insync.replicas: 2 -> 1\n")

    def test_an_incident_ends_once_the_outage_has_left_the_end_of_the_window(self):
        def changes(seconds, gap):
            """Broker 2 is away from 570 s to 600 s, and its counters then start again."""
            cluster = cluster_at(seconds)
            cluster.set("topic_setting", 1, 2 if seconds else 1, topic="orders", name="min.insync.replicas")
            cluster.set("network_sent_bytes_total", 2, lambda time: (time - MONDAY - 630) % 10_000)
            for broker in (1, 3):
                cluster.count("network_sent_bytes_total", broker, lambda _: 1)
            lines = []
            for line in cluster.write(self.metrics).read_text().splitlines(keepends=True):
                if 'instance="b2"' not in line or int(line.split()[-1]) - MONDAY not in (570, 600):
                    lines.append(line)
                elif line.startswith("up{") and not gap:
                    lines.append(line.replace("} 1 ", "} 0 "))
            self.metrics.write_text("".join(lines))
            report = json.loads(self.squall("doctor", "--metrics", self.metrics, "--history", self.history, "--json").stdout)
            self.assertEqual(bool(report["blind_spots"]), seconds > 0)
            return [one["kind"] for one in report["changes"] if one["name"] == "risky-durability"]

        for gap in (False, True):
            self.history.unlink(missing_ok=True)
            self.assertEqual([changes(seconds, gap) for seconds in (0, 600, 630, 660)], [["incident-started"], [], [], ["incident-ended"]])

    def test_a_short_observation_does_not_end_a_forecasts_incident(self):
        def filling(times):
            cluster = GeneratedCluster(times)
            cluster.set("disk_size_bytes", 1, 10**10, dir="/data")
            cluster.set("disk_free_bytes", 1, lambda time: 8 * 10**9 - 10**6 * (time - MONDAY), dir="/data")
            return [entry[0] for entry in self.record(cluster) if entry[2] == "disk-filling"]

        self.assertEqual(filling(range(MONDAY, MONDAY + 301, 30)), ["incident-started"])
        self.assertEqual(filling(range(MONDAY + 600, MONDAY + 661, 10)), [])

    def test_a_watch_survives_signals_and_an_unreadable_source(self):
        for number, stop in enumerate([signal.SIGINT, signal.SIGTERM, signal.SIGKILL]):
            cluster_at(1000 * number).write(self.metrics)
            command = ["env", "--default-signal=INT", PROGRAM, "doctor", "--metrics", self.metrics, "--history", self.history, "--json",
                       "--watch", "--watch-interval", "50ms", "--rounds", "1000"]
            with subprocess.Popen(command, stdout=subprocess.PIPE) as watch:
                try:
                    reports = map(json.loads, watch.stdout)
                    self.assertEqual(next(reports)["cluster"]["id"], "first")
                    self.metrics.unlink()
                    self.assertEqual(next(one for one in reports if one["blind_spots"])["status"], "partial")
                    cluster_at(1000 * number + 500).write(self.metrics)
                    next(one for one in reports if not one["blind_spots"])
                    watch.send_signal(stop)
                    self.assertEqual(watch.wait(60), -stop)
                finally:
                    watch.kill()
        self.assertEqual(self.sql("PRAGMA integrity_check"), [("ok",)])
        self.assertEqual(self.sql("SELECT time_ms / 1000 FROM round WHERE time_ms % 1000 = 0"), [(MONDAY + 500 * n,) for n in range(6)])
        self.assertEqual(self.sql("SELECT kind FROM journal WHERE name = 'partial-result'"), [("incident-started",), ("incident-ended",)] * 3)

    def test_a_watch_sees_a_real_broker_restart_with_another_setting(self):
        port = free_port()
        broker = Broker(self.directory, squall_metrics_port=port)
        self.addCleanup(broker.kill)
        broker.start()
        command = [PROGRAM, "doctor", "--bootstrap-server", broker.address, "--metrics-endpoint", f"http://127.0.0.1:{port}/metrics", "--json",
                   "--history", self.history, "--watch", "--watch-interval", "1s", "--interval", "250ms", "--rounds", "90"]
        with subprocess.Popen(command, stdout=subprocess.PIPE) as watch:
            try:
                reports = map(json.loads, watch.stdout)
                next(reports)
                next(reports)
                broker.stop()
                broker.properties["replica.lag.time.max.ms"] = "20000"
                broker.start()
                next(one for one in reports if {"restart", "config-changed"} <= {entry["kind"] for entry in one["journal"]})
            finally:
                watch.terminate()
        self.assertEqual(self.sql("SELECT kind, subject, name, old, new FROM journal WHERE kind NOT LIKE 'incident%' ORDER BY time_ms"),
                         [("restart", "broker:1", "", "", ""), ("config-changed", "broker:1", "replica.lag.time.max.ms", "30000", "20000")])

    def test_rounds_end_a_watch(self):
        output = self.doctor(cluster_at(0), "--history", self.history, "--watch", "--watch-interval", "10ms", "--rounds", "3").stdout
        self.assertEqual(output.count("\n2024-01-01T00:00:00Z"), 2)

    def test_a_watch_notices_that_no_new_samples_arrive(self):
        cluster = GeneratedCluster([MONDAY, MONDAY + 0.25, MONDAY + 0.5])
        output = self.doctor(cluster, "--history", self.history, "--watch", "--watch-interval", "600ms", "--rounds", "2", "--json").stdout
        self.assertEqual(["no new sample" in line for line in output.splitlines()], [False, True])

    def test_old_and_surplus_rows_are_deleted(self):
        self.record(cluster_at(0))
        numbers = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {})"
        self.sql(f"{numbers.format(100_100)} INSERT INTO journal SELECT NULL, i, 'restart', 'broker:1', '', '', '' FROM n")
        self.sql(f"{numbers.format(100_100)} INSERT INTO round SELECT i, 'healthy', 100, 0 FROM n")
        self.sql(f"{numbers.format(1100)} INSERT INTO signal SELECT NULL, 'produced_bytes', i, {1000 * (MONDAY + 30 * DAY)} FROM n")
        self.record(cluster_at(40 * DAY))
        self.assertEqual([self.sql(f"SELECT COUNT(*) FROM {table}")[0][0] for table in ("journal", "round", "signal")], [100_000, 100_000, 1000])
        self.assertEqual(self.sql("SELECT subject, time_ms / 1000, mean FROM sample JOIN signal USING (signal) ORDER BY 1"),
                         [("cluster", MONDAY + 40 * DAY, 1000), ("topic:orders", MONDAY + 40 * DAY, 1000)])

    def test_another_clusters_history_is_left_alone(self):
        self.record(cluster_at(0))
        self.assert_rejected(cluster_at(600, cluster_id="second"), "has the history of cluster first, but this is cluster second")
        self.assert_rejected(cluster_at(600, cluster_id=""), "id was not seen")
        self.assert_rejected(cluster_at(int(time.time()) - MONDAY + 3 * DAY), "in the future")

    def test_foreign_and_damaged_files_are_left_alone(self):
        self.history.write_text("notes\n")
        self.assert_rejected(cluster_at(0), "is not a history")
        self.history.unlink()
        self.sql("PRAGMA journal_mode = WAL")
        self.sql("CREATE TABLE journal (text)")
        self.assert_rejected(cluster_at(0), "is not a history")
        self.history.unlink()
        self.record(cluster_at(0))
        whole = self.history.read_bytes()
        self.sql("PRAGMA user_version = 2")
        self.assert_rejected(cluster_at(600), "has schema version 2")
        self.sql("PRAGMA user_version = 1")
        self.sql("DROP TABLE state")
        self.assert_rejected(cluster_at(600), "no such table: state")
        self.history.write_bytes(whole[:len(whole) // 2])
        self.assert_rejected(cluster_at(600), "malformed")

    def test_bad_usage(self):
        self.assertIn("--history", self.doctor(cluster_at(0), "--watch", codes=[2]).stderr)
        self.assertIn("standard input", self.squall("doctor", "--metrics", "-", "--watch", "--history", self.history, codes=[2]).stderr)
        self.assertIn("No such file", self.squall("doctor", "--history", self.history, "--journal", codes=[2]).stderr)
        self.squall("doctor", "--metrics", "missing.txt", "--history", self.history, codes=[2])
        self.assertFalse(self.history.exists())


if __name__ == "__main__":
    unittest.main()
