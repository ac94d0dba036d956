#!/usr/bin/python3
"""A broker starts with two diverged copies of a log, and repairs its replica. The argument is the `squall` program."""

import json
import pathlib
import subprocess
import sys
import unittest

SQUALL = sys.argv.pop(1)
SCENARIO = pathlib.Path(__file__).with_name("diverged_copies.toml")


def verdict(seed):
    run = subprocess.run([SQUALL, "run", SCENARIO, "--seed", str(seed), "--json"], capture_output=True, text=True, check=False)
    return json.loads(run.stdout)["verdict"]


class DivergedCopies(unittest.TestCase):
    def test_no_seed_fails_and_some_reach_the_repair(self):
        # The seed chooses the disk of each fault. Runs in which the copies do not diverge are inconclusive.
        verdicts = {seed: verdict(seed) for seed in range(1, 21)}
        self.assertEqual(set(verdicts.values()) - {"did-nothing"}, {"held"}, verdicts)


if __name__ == "__main__":
    unittest.main()
