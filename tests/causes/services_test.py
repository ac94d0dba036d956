"""A missing or repeated result names the service that is at fault: services_test.py SQUALL"""

import json
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

from generated_runs import toml_text

SQUALL = os.path.abspath(sys.argv.pop(1))
PROGRAM = pathlib.Path(__file__).resolve().with_name("services.py")
CLIENT = pathlib.Path(SQUALL).parents[1] / "confluent"


class Services(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def report(self, flaws, promise="at-least-once", names=("front", "relay", "worker"), relays=1, **keys):
        """A flaw of the store adds that service."""
        roles = ("front", "relay", "worker", "store")
        applications = [{"name": name, "command": [sys.executable, str(PROGRAM), role, flaws.get(role, "")], "env": {"PYTHONPATH": str(CLIENT)}}
                        for role, name in zip(roles, (*names, "store"), strict=True) if role != "store" or role in flaws]
        applications[0]["port"] = 32001
        applications[1]["replicas"] = relays
        applications[2]["after"] = ["front"]
        if "store" in flaws:
            applications[3]["port"] = 32002
            applications[2]["after"].append("store")
        (self.folder / "s.toml").write_text(toml_text({
            "title": "Three services",
            "topic": [{"name": "orders"}, {"name": "paid"}, {"name": "unread"}],
            "application": applications,
            "workload": [{"http": "front", "body": '{"id": "{uuid}"}', "rate": "2/s"}],
            "outcome": [{"inputs": {"requests": "front", "id": "json:id"}, "promise": promise,
                         "results": {"file": "${SQUALL_SHARED}/done.txt", "id": "json:id"}}],
            "run": {"time": "virtual", "duration": "15s"},
            **keys,
        }))
        done = subprocess.run([SQUALL, "run", "s.toml", "--json"], cwd=self.folder, capture_output=True, text=True, timeout=300, check=False)
        self.assertIn(done.returncode, (0, 1), done.stdout + done.stderr)
        return json.loads(done.stdout)

    def diagnosis(self, *arguments, **keys):
        return self.report(*arguments, **keys)["applications"]["diagnosis"]

    def lines(self, flaws, **keys):
        return {line["label"]: line["text"] for line in self.report(flaws, **keys)["answer"]["lines"]}

    def test_an_ignored_status_is_blamed_on_the_caller(self):
        self.assertRegex(self.diagnosis({"store": "rejects"})["cause"], "; worker-1 called store-1 with it at .* and got status 503; no later call")

    def test_a_success_without_a_result_is_blamed_on_the_callee(self):
        self.assertRegex(self.diagnosis({"store": "drops"})["cause"], "; store-1 responded to worker-1 with status 200, but no result was stored")

    def test_a_call_that_is_repeated_after_a_timeout_is_named(self):
        cause = self.diagnosis({"store": "slow", "worker": "retries"}, "exactly-once")["cause"]
        self.assertRegex(cause, "^worker sent the first such input 2 times to store; worker-1 closed the connection after 1s without a response")

    def test_a_delay_names_the_service_that_held_the_input(self):
        self.assertRegex(self.lines({"relay": "stalls"})["delay"], r"it reached orders/0 offset \d+ .*: relay-1 fetched it at .*passed on no other input")
        self.assertNotIn("delay", self.lines({}))

    def test_a_breached_lag_bound_names_the_slow_callee(self):
        lines = self.lines({"store": "hangs"}, expect={"lag_max": "12s"})
        self.assertIn('"worker" lagged', lines["harm"])
        self.assertRegex(lines["likely cause"], "reached the service store in an HTTP call .* stayed for 20s")
        self.assertIn("timeout", lines["usual fix"])

    def test_a_delay_names_the_backoff_after_refused_connections(self):
        lines = self.lines({"store": ""}, fault=[{"at": "8s", "crash": {"node": "application(store)", "for": "6s"}}])
        self.assertRegex(lines["delay"], r"worker-1 retried store: 3 of \d+ calls failed, and it waited up to 16s")

    def test_a_killed_member_is_awaited_until_its_eviction(self):
        report = self.report({}, promise="at-most-once", fault=[{"at": "8s", "crash": {"node": "application(relay)", "for": "1s"}}])
        [part, *_] = next(wait["parts"] for wait in report["answer"]["waits"] if wait["partition"] == "orders/0")
        self.assertEqual((part["awaited"], part["fault"]), ("silent-member", "crash#1"))

    def test_a_member_that_leaves_is_not_evicted(self):
        report = self.report({"relay": "leaves"}, promise="at-most-once", fault=[{"at": "8s", "restart": {"node": "application(relay)", "for": "3s"}}])
        parts = next(wait["parts"] for wait in report["answer"]["waits"] if wait["partition"] == "orders/0")
        self.assertEqual([part["awaited"] for part in parts], ["client", "rebalance"])

    def test_an_offset_reset_is_blamed_on_its_consumer(self):
        diagnosis = self.diagnosis({"relay": "latest"})
        self.assertRegex(diagnosis["cause"], r"^the first such input reached orders/0 offset 0 .*relay-1 was at offset \d+, as after an offset reset")
        self.assertIn("auto.offset.reset=earliest", diagnosis["fix"])

    def test_a_dropped_record_names_the_last_service_that_had_it(self):
        self.assertRegex(self.diagnosis({"relay": "drops"})["cause"], "^the first such input reached orders/0 offset 2 .*; relay-1 ")
        diagnosis = self.diagnosis({"worker": "drops"})
        self.assertRegex(diagnosis["cause"], "^the first such input reached paid/0 offset 2 .*; worker-1 ")
        self.assertFalse(diagnosis["virtual_time"])

    def test_a_duplicate_names_the_first_topic_that_has_it_twice(self):
        self.assertRegex(self.diagnosis({"relay": "repeats"}, "exactly-once")["cause"], "^relay wrote the first such input 2 times to topic paid; ")

    def test_a_cause_with_alternatives_is_not_called_measured(self):
        self.assertTrue(self.report({"relay": "drops"})["answer"]["cause"]["measured"])
        outcome = {"inputs": {"topic": "orders", "id": "json:id"}, "results": {"topic": "paid", "id": "json:id"}, "promise": ["ordered-per-key"]}
        answer = self.report({"relay": "swaps"}, outcome=[outcome])["answer"]
        self.assertIn("may have changed the order", str(answer["lines"]))
        self.assertFalse(answer["cause"]["measured"])

    def test_calls_that_cannot_be_followed_are_reported(self):
        self.assertIn("invalid response", str(self.report({"store": "garbles"})["applications"]["notes"]))

    def test_a_record_in_the_wrong_topic_names_its_writer(self):
        self.assertRegex(self.diagnosis({"relay": "misroutes"})["cause"], "; relay wrote it to unread/0 offset 0 .*, which no service read$")

    def test_replicas_in_different_groups_are_not_a_rebalance(self):
        cause = self.diagnosis({"relay": "own-group"}, "exactly-once", relays=2)["cause"]
        self.assertRegex(cause, r'relay-\d fetched it in group ".+", and relay-\d in group')

    def test_the_names_of_applications_change_only_the_names(self):
        usual = self.diagnosis({"worker": "drops"})["cause"]
        renamed = self.diagnosis({"worker": "drops"}, names=("front", "crash", "paused"))["cause"]
        # The name is in each program's environment, which moves its times by microseconds.
        self.assertEqual(*(re.sub(r"\d{4} s", " s", text) for text in (usual.replace("worker", "paused"), renamed)))

    def test_the_end_of_a_long_last_line_is_kept(self):
        (self.folder / "line").write_text('{"caller": "' + "0" * 3000 + '", "message": "THE_REASON"}\n')
        done = subprocess.run([SQUALL, "test", "--time", "virtual", "--runs", "1", "--", "sh", "-c", "cat line >&2; exit 1"],
                              cwd=self.folder, capture_output=True, text=True, timeout=300, check=False)
        self.assertIn("THE_REASON", done.stdout + done.stderr)


if __name__ == "__main__":
    unittest.main()
