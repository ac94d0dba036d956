"""How `squall test` chooses the input and the outcomes of several services."""

import json
import os
import pathlib
import subprocess
import sys
import tempfile
import tomllib
import unittest
from unittest import mock

from round_trips import BUILD

PROGRAMS = str(pathlib.Path(__file__).resolve().with_name("services_programs.py"))
ORDERS = ("--http-body", '{"order": "{uuid}"}', "--http-request")


class Services(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def search(self, code, programs, *options, faults="leader-crash"):
        text = 'title = "t"\n'
        for name, program in programs.items():
            text += f'[[application]]\nname = "{name}"\ncommand = {json.dumps([sys.executable, PROGRAMS, *program.split()])}\n'
            text += "port = 8000\n" if program.startswith("api") else ""
        (self.folder / "s.toml").write_text(text)
        done = subprocess.run([BUILD / "tools/squall", "test", "s.toml", "--json", "--jobs=1", "--budget=1h", "--shrink-budget=0s", "--rounds=1",
                               f"--faults={faults}", *options],
                              cwd=self.folder, capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, code, done.stdout[:3000] + done.stderr)
        return json.loads(done.stdout)

    def workloads(self):
        return tomllib.loads((self.folder / "squall-test/scenario.toml").read_text()).get("workload", [])

    def test_a_request_names_its_application(self):
        programs = {"shop": "api orders", "admin": "api orders", "worker": "worker orders", "source": "source heartbeats"}
        for request in ("POST /orders", "POST http://shpo/orders"):
            self.assertIn("'POST http://NAME/orders'; the names are shop, admin, worker, source", self.search(2, programs, *ORDERS, request)["error"])
        self.search(0, programs, *ORDERS, "POST http://admin/orders")
        self.assertEqual([(one["http"], one["rate"]) for one in self.workloads()], [("admin", "10/s")])

    def test_requests_slow_down_for_a_slow_consumer(self):
        self.search(0, {"shop": "api orders", "worker": "worker orders 0.5"}, *ORDERS, "POST /orders")
        self.assertRegex(self.workloads()[0]["rate"], r"^1(\.\d+)?/s$")

    def test_a_topic_stays_empty_if_its_default_records_do_harm(self):
        report = self.search(0, {"source": "source orders", "shop": "api refunds", "worker": "worker orders,refunds"})
        self.assertEqual(self.workloads(), [])
        self.assertRegex("\n".join(report["not_checked"]), "(?s)shop listens on port 8000.*records in refunds, which stays empty")

    def test_a_program_without_other_work_must_accept_the_default_records(self):
        self.assertIn("fails on Squall's default records", self.search(2, {"source": "source heartbeats", "worker": "worker orders"})["error"])

    def test_a_topic_of_a_late_producer_is_not_fed(self):
        self.search(0, {"source": "source orders 12", "worker": "worker orders 0 orders.dlq"})
        self.assertEqual(self.workloads(), [])

    def test_each_stage_of_a_pipeline_gets_an_outcome(self):
        programs = {"source": "source a", "first": "stage a b", "second": "stage b c"}
        checked = self.search(0, programs, faults="kill-after-commit")["checked"]
        self.assertIn("at-least-once, from topic b to one of the output topics except a", checked)
        failure = self.search(1, programs | {"first": "stage a b,audit", "second": "stage b FILE eager"}, faults="kill-after-commit")["failure"]
        self.assertEqual(failure["check"], "outcome_at_least_once")
        self.assertRegex(failure["what"], "^b: ")

    def test_an_ended_budget_blames_no_program_that_has_not_started(self):
        (self.folder / "s.toml").write_text('title = "t"\n[[application]]\nname = "db"\ncommand = ["sleep", "999"]\nready.output = "up"\n')
        done = subprocess.run([BUILD / "tools/squall", "test", "s.toml", "--budget=1ms", "--time=virtual"], cwd=self.folder, capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 2)
        self.assertIn("the budget ended during the runs without faults; raise --budget. No program had started yet", done.stderr)

    def test_requests_wait_for_a_consumer_that_starts_at_the_latest_offset(self):
        with mock.patch.dict(os.environ, OFFSET_RESET="latest"):
            report = self.search(0, {"shop": "api orders", "worker": "worker orders"}, *ORDERS, "POST /orders")
        self.assertIn("from topic orders to", "\n".join(report["checked"]))
        self.assertIn("before the first start of worker, which would skip them", "\n".join(report["not_checked"]))
        self.assertNotIn("records_skipped", report["warnings"])

    def test_the_only_topic_between_services_is_the_input_of_the_results(self):
        report = self.search(0, {"source": "source orders", "worker": "worker orders"}, "--results", "topic:done")
        self.assertIn("at-least-once, from topic orders to topic done", report["checked"])

    def test_a_service_that_cannot_start_is_named(self):
        error = self.search(2, {"broken": "misspelt", "worker": "worker orders"})["error"]
        self.assertRegex(error, "(?s)a service failed before its first Kafka request.*broken-1.*KeyError")

    def test_input_that_ends_as_dead_letters_is_reported(self):
        programs = {"worker": "worker orders.created,orders.retry 0 orders.dlq"}
        self.assertIn("the normal work of worker", "\n".join(self.search(0, programs)["not_checked"]))
        self.assertEqual([one["feed"] for one in self.workloads()], ["orders.created"])
        self.assertNotIn("the normal work", "\n".join(self.search(0, programs, "--value", ORDERS[1])["not_checked"]))


if __name__ == "__main__":
    unittest.main()
