#!/usr/bin/python3
"""`squall serve` catches each flawed application in examples/applications, and passes its fixed version."""

import json
import pathlib
import unittest
from concurrent.futures import ThreadPoolExecutor

from serve_session import CLUSTER, ORDERS, ServeCase

EXAMPLES = pathlib.Path(__file__).resolve().parents[2] / "examples" / "applications"


class SampleApplications(ServeCase):
    def flawed_and_fixed(self, name, finding):
        """Returns the flawed version's finding and impact, and the fixed version's impact."""
        def serve(code, *flags):
            run = self.squall(code, "serve", EXAMPLES / f"{name}.toml", "--json", "--", EXAMPLES / f"{name}.py", *flags)
            return json.loads(run.stdout)

        with ThreadPoolExecutor() as pool:
            flawed, fixed = [job.result() for job in (pool.submit(serve, 1), pool.submit(serve, 0, "--fixed"))]
        self.assertEqual([one["check"] for one in flawed["findings"]], [finding])
        found = flawed["application"]["findings"][0]
        self.assertEqual((found["name"], found["client_id"], found["fails"]), (finding, name, True))
        self.assertEqual(fixed["application"]["findings"], [])
        self.assertTrue(fixed["impact"]["complete"])
        return found, flawed["impact"], fixed["impact"]

    def test_acks_1_loses_orders(self):
        found, flawed, fixed = self.flawed_and_fixed("orders", "acknowledged_records_lost")
        self.assertIn("acks=all", found["setting"])
        self.assertEqual(flawed["records_lost"], found["count"])
        self.assertEqual({loss["cause"] for loss in flawed["losses"]}, {"acks1-truncation"})
        self.assertEqual((fixed["records_acked"], fixed["records_lost"]), (300, 0))
        self.assertGreater(fixed["outage_s"], 1)

    def test_a_retry_duplicates_a_payment(self):
        found, flawed, fixed = self.flawed_and_fixed("payments", "retry_duplicates")
        self.assertIn("offset 4 was sent 2 times, and is at offset 5 too", found["evidence"][0])
        self.assertEqual((flawed["records_acked"], flawed["records_duplicated"]), (20, 1))
        self.assertEqual((fixed["records_acked"], fixed["records_duplicated"]), (20, 0))

    def test_a_long_batch_exceeds_the_poll_interval(self):
        found, _, _ = self.flawed_and_fixed("invoices", "poll_interval_exceeded")
        self.assertIn("max.poll.interval.ms", found["setting"])

    def test_expectations_choose_what_fails_and_a_replay_agrees(self):
        scenario = (EXAMPLES / "payments.toml").read_text() + "[expect]\n"
        command = ("--", EXAMPLES / "payments.py")
        allowed = self.serve(0, scenario + 'allow_findings = ["retry_duplicates"]', *command)
        self.assertIn('retry_duplicates, client "payments": 1 record written again', allowed.stdout)
        bounded = json.loads(self.serve(1, scenario + "duplicates_max = 0", "--json", "--bundle", "b.json", *command).stdout)
        self.assertEqual([one["check"] for one in bounded["findings"]], ["duplicates_max"])
        replayed = json.loads(self.squall(1, "replay", "b.json", "--json").stdout)
        self.assertEqual((replayed["application"], replayed["impact"]), (bounded["application"], bounded["impact"]))
        for lines, message in [('allow_findings = ["duplicates"]', "must be a list of these names: acknowledged_records_lost"),
                               ('forbid_findings = "offset_rewind"', "must be a list"),
                               ('allow_findings = ["offset_rewind"]\nforbid_findings = ["offset_rewind"]', "in allow_findings too")]:
            self.assertIn(message, self.serve(2, scenario + lines, *command).stderr)

    def test_a_producer_that_exits_after_acks_0_loses_nothing(self):
        command = ("--json", "--", "sh", "-c", 'seq 500 | kcat -P -b "$BOOTSTRAP_SERVERS" -t orders -X acks=0 -z snappy')
        result = json.loads(self.serve(1, CLUSTER + ORDERS + "[expect]\nacked_min = 501", *command).stdout)
        self.assertEqual((result["application"]["findings"], result["impact"]["complete"]), ([], True))
        self.assertEqual(result["gates"], ["only 500 of at least 501 records were acknowledged"])


if __name__ == "__main__":
    unittest.main()
