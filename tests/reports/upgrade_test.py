#!/usr/bin/python3
"""Version 3 results databases: `sweep` upgrades them, and `report` reads them unchanged."""

import contextlib
import os
import pathlib
import shutil
import sqlite3
import subprocess
import unittest

from sweep_case import SweepCase


class UpgradeTest(SweepCase):
    def setUp(self):
        super().setUp()
        with contextlib.closing(sqlite3.connect(self.folder / "r.db")) as results:
            results.executescript(pathlib.Path(__file__).with_name("results_v3.sql").read_text())

    def contents(self):
        names = [name for name, in self.query("SELECT name FROM sqlite_schema WHERE type IN ('table', 'view')")]
        return {name: set(self.query(f"SELECT * FROM {name}")) for name in names}

    def test_the_upgrade_keeps_every_table_and_view(self):
        before = self.contents()
        self.assertTrue(all(before.values()), "the old file has rows everywhere")
        self.squall("sweep", "quiet.toml", "--budget", "1ns", "--results", "r.db", code=1)
        after = self.contents()
        self.assertLess(before.pop("program"), after["program"])
        self.assertEqual({name: after[name] for name in before}, before)
        self.assertEqual(self.query("SELECT * FROM pragma_user_version, pragma_integrity_check"), [(4, "ok")])
        self.squall("sweep", "quiet.toml", "--results", "r.db")
        self.assertEqual(self.query("SELECT records_lost FROM run_impact ORDER BY run"), [(None,)] * 3 + [(0,)] * 3)

    def test_a_failed_upgrade_changes_nothing(self):
        self.query("CREATE TABLE failure_bundle (mine)")  # the name of the last object that the upgrade creates
        before = self.contents()
        self.assertIn("cannot be upgraded", self.squall("sweep", "quiet.toml", "--results", "r.db", code=2))
        self.assertEqual((self.query("PRAGMA user_version"), self.contents()), ([(3,)], before))

    def test_several_sweeps_can_upgrade_at_once(self):
        sweeps = [subprocess.Popen([self.program, "sweep", "quiet.toml", "--shard", f"{shard}/3", "--results", "r.db"], cwd=self.folder,
                                   stdout=subprocess.DEVNULL) for shard in "123"]
        self.assertEqual([sweep.wait(timeout=200) for sweep in sweeps], [0, 0, 0])
        self.assertEqual(self.query("SELECT COUNT(*) FROM run"), [(6,)])

    def test_a_newer_version_is_rejected(self):
        self.query("PRAGMA user_version = 5")
        for arguments in (("sweep", "quiet.toml", "--results"), ("report",)):
            self.assertIn("has schema version 5", self.squall(*arguments, "r.db", code=2))

    def test_report_leaves_an_old_file_unchanged(self):
        before = (self.folder / "r.db").read_bytes()
        self.assertIn("impact: not measured\n", self.squall("report", "r.db"))
        self.assertEqual((self.folder / "r.db").read_bytes(), before)

    def test_report_leaves_no_journal_files(self):
        self.squall("sweep", "quiet.toml", "--results", "new.db")
        before = (self.folder / "new.db").read_bytes()
        self.squall("report", "new.db")
        self.assertEqual({path.name: path.read_bytes() for path in self.folder.glob("new.db*")}, {"new.db": before})

    def test_report_merges_old_and_new_files_from_a_read_only_folder(self):
        self.squall("sweep", "quiet.toml", "--results", "new.db")
        archive = self.folder / "archive"
        archive.mkdir()
        for name in ("r.db", "new.db"):
            (self.folder / name).rename(archive / name).chmod(0o444)
        archive.chmod(0o555)
        before = {path: path.read_bytes() for path in archive.iterdir()}
        options = {}
        if os.geteuid() == 0:  # root ignores file permissions
            self.program = shutil.copy(self.program, self.folder)
            shutil.chown(self.folder, "nobody")
            options = {"user": "nobody"}
        text = self.squall("report", "archive/r.db", "archive/new.db", **options)
        self.assertIn("6 runs, 1 failed, 1 inconclusive", text)
        self.assertIn("not measured in 3 other runs", text)
        self.assertEqual({(row["build"] == "a6a95d1", row["records_lost"]) for row in self.page_data()["impact"]}, {(True, None), (False, 0)})
        self.assertEqual({path: path.read_bytes() for path in archive.iterdir()}, before)


if __name__ == "__main__":
    unittest.main()
