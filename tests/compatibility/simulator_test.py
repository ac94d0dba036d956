"""Scenario files, replay ids, options, JSON output and results databases of earlier releases keep working."""

import json
import shutil
import tempfile
import unittest
from collections import Counter
from pathlib import Path
from typing import ClassVar

from interfaces import RELEASES, key_paths, options, query, run, run_json, table_queries

# Timing is per commit, but must not change by accident. These are the intended differences from each release to the next: shifts in
# microseconds, and counts. A node now has one core and four threads for blocking calls, as on Linux, and a ZooKeeper-mode broker
# reads its dynamic settings before it serves, and syncs with ZooKeeper before it reads the config of a new topic.
# ApiVersions responses list more APIs, and a new KRaft cluster writes a record for transaction.version.
# A KRaft node reads the file flushed-offset at startup, and a voter with peers syncs it after each metadata flush.
# The file quorum-state has one more key, and a new log is soon listed in the recovery point checkpoint.
# Produce requests are pipelined, and large jobs run on a thread pool. A partition's state znode has one more key.
# A segment's transaction index is written before its other indexes, and is not read again after startup if it is empty.
CHANGES = {}
CHANGES["a6a95d1"] = {
    "own/failed.toml@1#b2371be9": {"end": 22, "findings": -18},
    "own/inconclusive.toml@1#e4917a86": {"end": 149},
    "own/passed.toml@1#9f9316cf": {"end": 149},
    "dense/dedicated_controllers@1#e66d50ae": {"end": 2250, "counts": {"batches_acked": 152}},
    "dense/ensemble@1#427c6240": {"end": 4},
    "dense/group@1#c38e2994": {"end": 1342},
    "dense/one_node@1#3feb40c5": {"end": 84},
    "dense/three_nodes@1#3d686361": {"end": 1301},
    "dense/zookeeper_mode@1#d69d0073": {"end": 663, "faults": 505},
}
# Consumers look up their positions together, and round-robin producers start at different partitions.
# A start begins with a dry run, and a shutdown writes the manifests. A quorum leader checks the epochs that it sends.
# A partition wakes its waiters when it starts or stops accepting acks=all writes. Registrations list two more features, and ApiVersions more APIs.
CHANGES["da94dfc6"] = {
    "own/failed.toml@1#b2371be9": {"end": -13, "findings": 41},
    "own/inconclusive.toml@1#e4917a86": {"end": 603},
    "own/passed.toml@1#9f9316cf": {"end": 603},
    "dense/dedicated_controllers@1#e66d50ae": {"end": 1656},
    "dense/group@1#c38e2994": {"end": 2881},
    "dense/one_node@1#3feb40c5": {"end": 776},
    "dense/three_nodes@1#3d686361": {"end": 2816},
    "dense/zookeeper_mode@1#d69d0073": {"end": 441, "faults": -49},
}
# Opening a log ends with a commit, a start looks for old message formats, and registrations list one more feature.
# A large write passes both NICs at once, and waits for TCP's window.
CHANGES["6e7312b2"] = {
    "own/failed.toml@1#b2371be9": {"end": -57, "findings": -55, "counts": {"records_read": 50}},
    "own/inconclusive.toml@1#e4917a86": {"end": 108},
    "own/passed.toml@1#9f9316cf": {"end": 108},
    "dense/dedicated_controllers@1#e66d50ae": {"end": -14},
    "dense/group@1#c38e2994": {"end": -11},
    "dense/one_node@1#3feb40c5": {"end": 97},
    "dense/three_nodes@1#3d686361": {"end": 2},
    "dense/zookeeper_mode@1#d69d0073": {"end": 191, "faults": -86},
}
# A start reads two checkpoints and a marker more, and creates that marker. ApiVersions lists the APIs of share groups.
CHANGES["4cb5b4b3"] = {
    "own/failed.toml@1#b2371be9": {"end": 70, "findings": 14, "counts": {"records_read": 55}},
    "own/inconclusive.toml@1#e4917a86": {"end": 29},
    "own/passed.toml@1#9f9316cf": {"end": 29},
    "dense/dedicated_controllers@1#e66d50ae": {"end": 32},
    "dense/group@1#c38e2994": {"end": 69},
    "dense/one_node@1#3feb40c5": {"end": 14},
    "dense/three_nodes@1#3d686361": {"end": 225},
    "dense/zookeeper_mode@1#d69d0073": {"end": 124, "faults": -14},
}


def changes_since(release, run_id):
    steps = [CHANGES[later.name].get(run_id, {}) for later in RELEASES[RELEASES.index(release):]]
    return {"counts": {key: count for step in steps for key, count in step.get("counts", {}).items()},
            **{key: sum(step.get(key, 0) for step in steps) for key in ("end", "findings", "faults")}}


def microseconds(seconds):
    return round(seconds * 1e6)


class Release(unittest.TestCase):
    fixture = None
    loaded_scenarios: ClassVar = set()  # most files are the same in every release

    def setUp(self):
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.unpack_archive(self.fixture / "simulator.tar.xz", self.directory)
        self.expected = json.loads((self.directory / "expected.json").read_text())
        self.database = self.directory / "results.db"

    def assert_subset(self, old, new):
        self.assertTrue(old)
        self.assertEqual(set(old) - set(new), set())

    def test_commands_keep_their_options(self):
        self.assert_subset(self.expected["options"], options(self.directory))

    def test_commands_keep_their_exit_codes_json_keys_and_listed_names(self):
        for command, old_code, old in self.expected["commands"]:
            with self.subTest(command=command):
                code, new = run_json(self.directory, *command)
                self.assertEqual((code, new.get("verdict")), (old_code, old.get("verdict")))
                self.assert_subset(key_paths(old), key_paths(new))
                if command[0] == "list":
                    for section, entries in old.items():
                        self.assert_subset([entry["name"] for entry in entries], [entry["name"] for entry in new[section]])

    def test_replay_ids_give_the_same_results(self):
        for old_code, old in self.expected["runs"]:
            with self.subTest(id=old["id"]):
                code, new = run_json(self.directory, "replay", old["id"])
                self.assertEqual(code, old_code, new.get("error"))
                self.assert_subset(key_paths(old), key_paths(new))
                for key in ("id", "verdict", "scenario", "title", "seed"):
                    self.assertEqual(new[key], old[key], key)
                changes = changes_since(self.fixture, old["id"])
                self.assertEqual({key: new["counts"][key] for key in old["counts"]}, old["counts"] | changes.get("counts", {}))
                self.assertEqual(microseconds(new["virtual_s"]), microseconds(old["virtual_s"]) + changes.get("end", 0))
                for key, name in (("findings", "check"), ("faults", "kind")):
                    self.assertEqual([(entry[name], microseconds(entry["at_s"])) for entry in new[key]],
                                     [(entry[name], microseconds(entry["at_s"]) + changes.get(key, 0)) for entry in old[key]])

    def test_every_scenario_file_loads(self):
        paths = sorted(self.directory.glob("shipped/*/*.toml"))
        self.assertGreater(len(paths), 200)
        for path in paths:
            if path.read_bytes() in self.loaded_scenarios:
                continue
            self.loaded_scenarios.add(path.read_bytes())
            result = run(self.directory, "run", path, "--until", "1ms")
            self.assertEqual(result.returncode, 0, f"{path.name}: {result.stderr}")

    def test_report_shows_the_stored_runs_and_leaves_the_database_unchanged(self):
        verdicts = dict(query(self.database, "SELECT id, verdict FROM run"))
        self.assertEqual(Counter(verdicts.values()), {"held": 2, "failed": 2, "did-nothing": 2})
        before = self.database.read_bytes()
        result = run(self.directory, "report", "results.db", "-o", "report.html")
        self.assertIn("6 runs", result.stdout, result.stderr)
        page = (self.directory / "report.html").read_text()
        for run_id, verdict in verdicts.items():
            self.assertTrue(verdict == "held" or run_id in page, run_id)
            self.assertEqual(run_json(self.directory, "replay", run_id)[1]["verdict"], verdict)
        self.assertTrue(self.database.read_bytes() == before)

    def test_sweep_appends_to_the_database_and_keeps_every_row_and_column(self):
        queries = table_queries(self.database)
        had_rows = {name: bool(query(self.database, sql)) for name, sql in queries.items()}
        tables = query(self.database, "SELECT name FROM sqlite_master WHERE type = 'table'")
        old_rows = {table: query(self.database, queries[table]) for (table,) in tables}
        result = run(self.directory, "sweep", "own/passed.toml", "--seeds", "3..3", "--results", "results.db")
        self.assertEqual(result.returncode, 0, result.stdout + result.stderr)
        self.assertEqual(query(self.database, "SELECT COUNT(*) FROM run"), [(7,)])
        self.assertEqual(query(self.database, "PRAGMA integrity_check"), [("ok",)])
        for name, sql in queries.items():
            with self.subTest(table=name):
                rows = query(self.database, sql)
                self.assertTrue(rows or not had_rows[name])
                if old_rows.get(name):
                    self.assert_subset(old_rows[name], rows)


def load_tests(loader, _tests, _pattern):
    """Runs the tests once per release."""
    releases = [type(path.name, (Release,), {"fixture": path}) for path in RELEASES]
    assert releases
    return unittest.TestSuite(map(loader.loadTestsFromTestCase, releases))


if __name__ == "__main__":
    unittest.main()
