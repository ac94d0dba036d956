#!/usr/bin/python3
"""`squall sweep --vary`."""

import json
import os
import re
import unittest
from xml.etree import ElementTree

from sweep_case import LOSSY, SweepCase


class VaryTest(SweepCase):
    def test_variants_are_compared_in_every_output(self):
        arguments = ("sweep", "lossy.toml", "--seeds", "1", "--vary", "acks=1,all", "--vary", "min.insync.replicas=2,1", "--results", "r.db")
        text = self.squall(*arguments, "--junit", "r.xml")
        result = self.json(*arguments)
        rows = result["impact_by_scenario"]
        self.assertEqual(result["known"], 4)
        self.assertEqual([(*row["variant"].values(), row["records_lost"] > 0) for row in rows],
                         [("1", "2", True), ("1", "1", True), ("all", "2", False), ("all", "1", False)])
        report = self.squall("report", "r.db")
        cases = {case.get("name"): {one.get("name"): one.get("value") for one in case.iter("property")}
                 for case in ElementTree.parse(self.folder / "r.xml").iter("testcase")}
        for row in rows:
            acks, min_isr = row["variant"].values()
            for output in (text, report):
                self.assertRegex(output, rf"acks={acks} min.insync.replicas={min_isr} +1/1 +{row['records_acked']} +{row['records_lost']} ")
            case = cases[row["scenario"]]
            self.assertEqual((case["vary.acks"], int(case["impact.records_lost"])), (acks, row["records_lost"]))
        self.assertEqual(self.query("SELECT settings ->> 'acks', records_lost FROM variant JOIN scenario_impact USING (scenario) ORDER BY nth"),
                         [(row["variant"]["acks"], row["records_lost"]) for row in rows])

    def test_a_failing_variant_does_not_stop_the_others_and_can_be_replayed(self):
        self.write("strict.toml", LOSSY + "[expect]\nlost_max = 0\n")
        arguments = ("sweep", "strict.toml", "--vary", "acks=1,all", "--jobs", "1", "--results", "r.db")
        limited = self.json(*arguments, "--failures", "1", code=1)["impact_by_scenario"]
        self.assertEqual([(row["runs_passed"], row["runs"]) for row in limited], [(0, 1), (2, 2)])
        for bundle in (self.folder / "squall-bundles").iterdir():
            bundle.unlink()
        text = self.squall(*arguments, code=1)
        self.assertRegex(text, r"acks=1 +0/2 +(>=)?\d+ +(>=)?[1-9].*\n +acks=all +2/2 +\d+ +0 ")
        (self.folder / "strict.toml").unlink()
        replay = json.loads(self.execute(["sh", "-c", re.search(r"  replay: (.*)", text)[1] + " --json"], 1))
        self.assertEqual(replay["findings"][0]["check"], "lost_max")
        self.assertIn((replay["id"], replay["trace"]), self.query("SELECT id, trace FROM run"))

    def test_bundles_go_to_a_temporary_folder_if_theirs_cannot_be_created(self):
        self.write("squall-bundles", "a file")
        text = self.squall("sweep", "failing.toml", "--vary", "rate=10/s", code=1, env={**os.environ, "TMPDIR": str(self.folder)})
        self.assertIn("stays_available", self.execute(["sh", "-c", re.search(r"  replay: (.*)", text)[1]], 1))

    def test_merged_shards_equal_the_whole_sweep(self):
        arguments = ("sweep", "quiet.toml", "--vary", "rate=uniform(10/s, 20/s),100/s")
        whole = self.json(*arguments)["impact_by_scenario"]
        self.assertEqual([row["variant"]["rate"] for row in whole], ["uniform(10/s, 20/s)", "100/s"])
        self.assertLess(whole[0]["records_acked"], whole[1]["records_acked"])
        for shard in "1234":
            self.squall(*arguments, "--shard", f"{shard}/4", "--results", f"{shard}.db")
        self.assertRegex(self.squall("report", "4.db"), r"0/0 +not run")
        self.assertIn("4 of 4 shards finished", self.squall("report", "4.db", "3.db", "2.db", "1.db"))
        for key in ("variant", "runs", "records_acked", "produce_p99_s"):
            self.assertEqual([row[key] for row in self.page_data()["impact"]], [row[key] for row in whole])

    def test_bad_variants_are_rejected_before_any_run(self):
        many = ",".join(f"{rate}/s" for rate in range(1, 34))
        for flags, words in ((["acks"], "KEY=a,b,c"), (["=1"], "KEY=a,b,c"), (["acks=1,"], "empty value"), (["acks=1,1"], "the same scenario"),
                             (["acks=1", "acks=all"], "repeats a key"), (["rate=uniform(1/s,2/s"], "unbalanced"), (["ackz=1"], "ackz"),
                             (["acks=1,so\nme"], r"acks=so\nme"), (["min.insync.replicas=1,many"], "min.insync.replicas=many"),
                             (["acks=1,all", f"rate={many}"], "66 combinations, and the limit is 64")):
            with self.subTest(flags):
                error = self.squall("sweep", "quiet.toml", "--results", "r.db", *(f"--vary={flag}" for flag in flags), code=2)
                self.assertIn(words, error)
                self.assertEqual(error.count("\n"), 1)
                self.assertFalse((self.folder / "r.db").exists())


if __name__ == "__main__":
    unittest.main()
