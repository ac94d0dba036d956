#!/usr/bin/python3
"""`squall calibrate`: prices of real code, and a file of them that `squall compare` goes by. calibrate_test.py PROGRAM"""

import json
import os
import pathlib
import subprocess
import sys
import tempfile
import unittest

PROGRAM = os.path.abspath(sys.argv.pop(1))


class CalibrateTest(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)

    def squall(self, *arguments):
        return subprocess.run([PROGRAM, *arguments], cwd=self.folder, capture_output=True, text=True, timeout=500)

    def test_compare_goes_by_what_was_measured(self):
        measured = self.squall("calibrate", "--dir", str(self.folder), "--write", "here.toml")
        self.assertEqual(measured.returncode, 0, measured.stdout + measured.stderr)
        for cost in ("request", "metadata_record", "opened_log", "znode_answer", "disk_sync", "network_hop"):
            self.assertIn(f"\n{cost} ", measured.stdout)
        written = (self.folder / "here.toml").read_text()
        self.assertIn("\ncosts.request = ", written)
        for cost in ("replica_role", "opened_log"):  # what is left of a time beside other prices: on a busy machine perhaps nothing
            self.assertNotEqual(f"\ncosts.{cost} = " in written, cost in measured.stderr, measured.stderr)
        compared = self.squall("compare", "--profile", "here.toml", "--planes", "kraft", "--faults", "broker-loss", "--partitions", "6",
                               "--seeds", "1..1", "--json")
        self.assertEqual(compared.returncode, 0, compared.stdout + compared.stderr)
        self.assertEqual(json.loads(compared.stdout)["verdict"], "held")

    def test_a_place_that_cannot_be_written_to_is_named(self):
        refused = self.squall("calibrate", "--dir", "/proc/nowhere")
        self.assertNotEqual(refused.returncode, 0)
        self.assertIn("/proc/nowhere", refused.stderr)


if __name__ == "__main__":
    unittest.main()
