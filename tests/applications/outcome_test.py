"""Feeds a real consumer in virtual time, and checks the verdicts on its correct and buggy modes."""

import json
import os
import pathlib
import subprocess
import sys
import tempfile
import unittest

from round_trips import BUILD

PROGRAM = pathlib.Path(__file__).resolve().with_name("outcome_consumer.py")
FILE = '{ file = "${SQUALL_SCRATCH}/*.txt", id = "csv:1" }'
IN_ORDER = ["at-least-once", "ordered-per-key"]


def kill_on(trigger):
    return f'[[fault]]\non = {{ {trigger} }}\ncrash = {{ node = "event.node" }}\n'


def run(modes, results=FILE, promise="at-least-once", feed="count = 60", more="", replicas=1, brokers=3):
    with tempfile.TemporaryDirectory() as folder:
        pathlib.Path(folder, "in.csv").write_text("id;user\r\n" + "".join(f"pay-{n};u{n % 7}\r\n" for n in range(60)), "utf-16")
        scenario = pathlib.Path(folder, "x.toml")
        scenario.write_text(f"""title = "x"
cluster = {{ brokers = {brokers}{", controllers = 3, combined = true" if brokers > 1 else ""} }}
run = {{ time = "virtual", duration = "10s" }}
topic = [{{ name = "in", partitions = 2, replication = {brokers} }}, {{ name = "out", partitions = 2, replication = {brokers} }}]
[[application]]
name = "app"
replicas = {replicas}
command = {json.dumps([sys.executable, str(PROGRAM), *modes.split()])}
env = {{ PYTHONPATH = {json.dumps(str(BUILD / "confluent"))} }}
[[workload]]
feed = "in"
{feed}
[[outcome]]
inputs = {{ topic = "in" }}
results = {results}
promise = {json.dumps(promise)}
{more}""")
        done = subprocess.run([BUILD / "tools" / "squall", "run", scenario, "--json"],
                              capture_output=True, text=True, timeout=120, check=False)
    assert done.stdout, done.stderr
    return json.loads(done.stdout)


class Case(unittest.TestCase):
    def passes(self, report):
        self.assertEqual((report["findings"], report["gates"]), ([], []))
        return report["applications"]["outcomes"][0]

    def fails(self, report, check, text):
        self.assertEqual([one["check"] for one in report["findings"] if one["check"].startswith("outcome_")], [check])
        self.assertRegex(report["findings"][0]["what"], text)


class Quick(Case):
    def test_a_commit_before_the_write_loses_an_input(self):
        report = run("early", feed='file = "in.csv"', more=kill_on('response = "OffsetCommit", count = 5'))
        self.fails(report, "outcome_at_least_once", r"1 input without a result: `pay-\d+` .* committed offset \d+ .* was killed")

    def test_a_torn_line_is_neither_missing_nor_repeated(self):
        report = run("", promise="exactly-once", more=kill_on('write = "paid.txt", count = 9'), brokers=1)
        self.assertEqual(self.passes(report)["inputs"], 60)
        self.assertEqual(report["impact"]["records_acked"], 60)


class Long(Case):
    def test_a_redelivery_breaks_only_exactly_once(self):
        kill = kill_on('request = "OffsetCommit", count = 5')
        self.assertEqual(self.passes(run("topic", '{ topic = "out" }', IN_ORDER, more=kill, replicas=2))["repeated"], 1)
        self.fails(run("print", '{ output = "app" }', "exactly-once", more=kill), "outcome_at_most_once", "killed.*fetched it again")

    def test_a_loss_without_a_fault_suggests_a_filter(self):
        self.assertIn("`where` or `unless`", json.dumps(run("filters")["applications"]["diagnosis"]))

    def test_a_command_prints_the_results(self):
        query = "import sqlite3; [print(*row) for row in sqlite3.connect('${SQUALL_SHARED}/db').execute('select * from paid')]"
        report = run("sqlite", f"{{ command = {json.dumps([sys.executable, '-c', query])} }}", "exactly-once",
                     more=kill_on('request = "OffsetCommit", count = 5'))
        self.assertEqual(self.passes(report)["results"], 60)

    def test_rows_that_a_restart_has_dropped_are_no_results(self):
        files, kill = '{ file = "${SQUALL_SHARED}/db*", id = "contains" }', kill_on('request = "OffsetCommit", count = 5')
        self.assertEqual(self.passes(run("sqlite drops", files))["missing"], 0)
        self.assertEqual(self.passes(run("sqlite", files, more=kill))["missing"], 0)
        self.fails(run("sqlite drops", files, more=kill), "outcome_at_least_once", "the restart removed")

    def test_aborted_inputs_must_have_no_result(self):
        feed = 'count = 60\ntransaction_size = 3\nabort = "30%"'
        self.assertLess(self.passes(run("", feed=feed))["inputs"], 60)
        self.fails(run("dirty", feed=feed), "outcome_expected", "read_committed")

    def test_a_feed_survives_a_crash_and_follows_added_partitions(self):
        faults = ('[[fault]]\nat = "1s"\nadd_partitions = { topic = "in", count = 4 }\n'
                  '[[fault]]\nat = "4s"\ncrash = { node = "leader(in/0)", for = "4s" }\n')
        for size in (0, 4):
            report = run("", promise=IN_ORDER, feed=f"count = 160\npreload = 10\ntransaction_size = {size}", more=faults)
            outcome = self.passes(report)
            self.assertEqual((outcome["inputs"], report["impact"]["records_acked"]), (160, 160))
            self.assertNotIn("earlier input", str(outcome["notes"]))
            self.assertIn("in/3", [one["partition"] for one in report["impact"]["partitions"]])

    def test_records_that_the_cluster_loses_are_not_the_fault_of_the_program(self):
        cut = '[[fault]]\nat = "6s"\npower_cut = { node = "broker.1" }\n'
        report = run("topic", '{ topic = "out" }', IN_ORDER, feed="count = 180", more=cut, brokers=1)
        self.assertIn("the cluster lost them", str(self.passes(report)["notes"]))
        self.assertGreater(report["impact"]["records_lost"], 0)

    def test_a_program_may_end_before_later_inputs(self):
        self.assertEqual(self.passes(run("short"))["missing"], 45)

    def test_a_slow_program_is_awaited_for_ten_minutes(self):
        self.assertEqual(self.passes(run("slow", feed="count = 40"))["missing"], 0)
        self.assertIn("results still arrived 10 minutes after the last input", " ".join(run("slow", feed="count = 70")["gates"]))
        self.fails(run("slow stalls", feed="count = 40"), "outcome_at_least_once", "15 inputs without a result")

    def test_a_wrong_declaration_is_not_a_pass(self):
        for results, text in (('{ file = "none" }', "the file none does not exist"), ('{ command = ["false"] }', "code 1"),
                              (FILE.replace("csv:1", "csv:2"), 'id = "csv:1" in `results`')):
            self.assertIn(text, run("", results)["gates"][0])


if __name__ == "__main__":
    if "confluent" in os.environ.get("SQUALL_TEST_SKIP", "").split(","):
        print("SKIPPED on request: confluent")
        sys.exit(77)
    unittest.main()
