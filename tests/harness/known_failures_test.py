"""Known failures still fail their check (docs/internals/regressions.md). known_failures_test.py SQUALL [Squall|OnKafka] [-k NAME]"""

import os
import pathlib
import re
import sys
import unittest

from scenario_runs import add_file_tests, describe, note, run

PROGRAM = pathlib.Path(sys.argv.pop(1) if __name__ == "__main__" else "").resolve()
BUILD = pathlib.Path(os.environ.get("SQUALL_BUILD", PROGRAM.parent.parent))
FILES = list(pathlib.Path(__file__).resolve().parent.glob("known_failures/*.toml"))
OWN_FILES = [path for path in FILES if not path.name.startswith("kafka_")]


class KnownFailures(unittest.TestCase):
    def assert_fails(self, path, *options):
        expected = note(path, "Fails")
        self.assertIsNotNone(expected, "add the comment `# Fails: CHECK/CODE`")
        result = run(PROGRAM, path, *options)
        self.assertEqual(result["verdict"], "failed", f"{describe(result)}. If the bug is fixed, make the file a regression scenario. "
                         "If only the timing changed, find a seed on which it fails again")
        first = result["findings"][0]
        self.assertIn(expected, (first["check"], f"{first['check']}/{first['code']}"), describe(result))


class Squall(KnownFailures):
    def check_file(self, path):
        self.assert_fails(path)

    def test_the_manual_lists_the_same_files(self):
        page = (pathlib.Path(__file__).resolve().parents[2] / "docs/reference/fuzz.md").read_text()
        section = page.split("## Known failures")[1].split("\n## ")[0]
        self.assertCountEqual(re.findall(r"`(\w+\.toml)`", section), [path.name for path in OWN_FILES])


class OnKafka(KnownFailures):
    def check_file(self, path):
        self.assert_fails(path, "--target", f"kafka-sim:{BUILD / 'kafka/4.4.0'}")
        result = run(PROGRAM, path, "--target", "squall-sim")
        self.assertEqual(result["verdict"], "held", describe(result))


if OWN_FILES:
    add_file_tests(Squall, OWN_FILES)
add_file_tests(OnKafka, (path for path in FILES if path.name.startswith("kafka_")))

if __name__ == "__main__":
    unittest.main(defaultTest="Squall")
