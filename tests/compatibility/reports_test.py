"""Replay bundles, metrics files and doctor histories of earlier releases keep working. The first release had none."""

import json
import shutil
import tempfile
import unittest
from pathlib import Path

from interfaces import FIXTURES, RELEASES, key_paths, query, run_json, table_queries


class Reports(unittest.TestCase):
    def unpack(self, archive):
        directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.unpack_archive(archive, directory)
        return directory, json.loads((directory / "expected.json").read_text())

    def test_bundles_replay_with_the_same_verdict(self):
        for release in RELEASES[1:]:
            directory, expected = self.unpack(release / "reports.tar.xz")
            self.assertEqual({json.loads((directory / name).read_text())["format_version"] for name in expected["bundles"]}, {1, 2})
            for name, (old_code, old) in expected["bundles"].items():
                with self.subTest(release=release.name, bundle=name):
                    code, new = run_json(directory, "replay", name)
                    self.assertEqual((code, new["id"], new["verdict"]), (old_code, old["id"], old["verdict"]))
                    self.assertEqual(key_paths(old) - key_paths(new), set())
                    self.assertEqual(new["impact"]["records_acked"], old["impact"]["records_acked"])

    def test_bundles_of_server_programs_fail_the_same_check(self):
        paths = sorted(FIXTURES.rglob("server_bundle.json"))
        self.assertTrue(paths)
        for path in paths:
            old = json.loads(path.read_text())
            self.assertEqual(old["format_version"], 3)
            code, new = run_json(self.enterContext(tempfile.TemporaryDirectory()), "replay", path)
            self.assertEqual((code, new["id"], new["findings"][0]["check"]), (1, old["id"], old["programs"]["check"]))
            self.assertEqual(new["server_programs"]["programs"], ["squall"])
            self.assertLessEqual(set(old["servers"]["platform"]), set(new["server_programs"]["platform"]))

    def test_a_corpus_is_read_whole(self):
        for release in RELEASES[2:]:
            directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
            stored = (release / "corpus.jsonl").read_text().splitlines()
            shutil.copy(release / "corpus.jsonl", directory)
            # This search ends after one new seed, and writes the stored runs again.
            code, _ = run_json(directory, "fuzz", "--budget", "1h", "--seeds", "20", "--jobs", "1", "--no-components",
                               "--corpus", "corpus.jsonl", "--save-corpus", "corpus.jsonl")
            self.assertEqual(code, 0)
            self.assertGreater(len(stored), 1)
            self.assertEqual((directory / "corpus.jsonl").read_text().splitlines()[1:], stored)

    def test_bundles_in_a_results_database_replay(self):
        for release in RELEASES[1:]:
            directory, _ = self.unpack(release / "simulator.tar.xz")
            shutil.rmtree(directory / "own")
            bundles = query(directory / "results.db", "SELECT verdict, bundle FROM failure_bundle")
            self.assertEqual({verdict for verdict, _ in bundles}, {"failed", "did-nothing"})
            for verdict, bundle in bundles:
                (directory / "bundle.json").write_text(bundle)
                self.assertEqual(run_json(directory, "replay", "bundle.json")[1]["verdict"], verdict)

    def test_doctor_continues_a_history(self):
        for release in RELEASES[1:]:
            directory, expected = self.unpack(release / "reports.tar.xz")
            history = directory / "history.db"
            queries = table_queries(history)
            before = {table: query(history, sql) for table, sql in queries.items()}
            self.assertTrue(all(before.values()), "the fixture has an empty table")
            self.assertEqual(run_json(directory, "doctor", "--history", history, "--journal")[1]["journal"], expected["journal"])
            _, report = run_json(directory, "doctor", "--metrics", "metrics.txt", "--history", history)
            self.assertIn(("partitions-changed", "2", "3"), [(one["kind"], one["old"], one["new"]) for one in report["changes"]])
            for table, rows in before.items():
                # A round updates the values in these tables, so only their keys are compared.
                width = 2 if table in ("signal", "sample", "state") else None
                self.assertLessEqual({row[:width] for row in rows}, {row[:width] for row in query(history, queries[table])}, table)


if __name__ == "__main__":
    unittest.main()
