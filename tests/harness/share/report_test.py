#!/usr/bin/python3
"""report_test.py SQUALL: the report of a share group names its harm and the cause."""

import json
import pathlib
import subprocess
import sys
import tempfile
import unittest

SQUALL = pathlib.Path(sys.argv.pop(1)).resolve()
SCENARIO = """title = "workers"
topic = [{{ name = "jobs" }}]
run = {{ duration = "20s" }}
workload = [{{ produce = "jobs", rate = "20/s" }}, {{ consume = "jobs", group = "workers", protocol = "share", clients = 3, {members} }}]

[cluster.config]
"offsets.topic.num.partitions" = 1
"group.share.heartbeat.interval.ms" = 500
"group.share.record.lock.duration.ms" = 2000
"group.share.delivery.count.limit" = 2
"""


class Report(unittest.TestCase):
    def run_squall(self, members, *options, code=0):
        with tempfile.TemporaryDirectory() as folder:
            pathlib.Path(folder, "s.toml").write_text(SCENARIO.format(members=members))
            done = subprocess.run([SQUALL, "run", "s.toml", *options], cwd=folder, capture_output=True, text=True, timeout=120, check=False)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout + done.stderr * (code == 2)

    def test_given_up_records_are_skipped_and_can_be_bounded(self):
        impact = json.loads(self.run_squall('release = "50%"', "--json"))["impact"]
        self.assertGreater(impact["share_groups"][0]["given_up"], 50)
        self.assertEqual(impact["records_skipped"], impact["share_groups"][0]["given_up"])
        self.assertIn("FAILED: skipped_max", self.run_squall('release = "50%"', "--set", "expect.skipped_max=0", code=1))

    def test_dead_letters_are_not_skipped(self):
        impact = json.loads(self.run_squall('release = "50%", dead_letters = "dlq.jobs"', "--json", "--set", "expect.skipped_max=0"))["impact"]
        self.assertGreater(impact["share_groups"][0]["given_up"], 50)
        self.assertEqual(impact["share_groups"][0]["dead_letters"], impact["share_groups"][0]["given_up"])

    def test_expired_locks_are_named_unless_they_are_renewed(self):
        self.assertIn("take longer than their locks last", self.run_squall('work = "300ms"'))
        self.assertIn("the consumer's own work on each record", self.run_squall('work = "300ms", renew = true'))

    def test_settings_that_cannot_work_are_rejected(self):
        self.assertIn('must start with "dlq."', self.run_squall('dead_letters = "failed"', code=2))
        self.assertIn("group.share.max.size is 2", self.run_squall('work = "1ms"', "--set", "group.share.max.size=2", code=2))
        self.assertIn("has nothing to measure", self.run_squall('work = "1ms"', "--set", "expect.commit_gap_max=< 1ms", code=2))


if __name__ == "__main__":
    unittest.main()
