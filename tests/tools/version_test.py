#!/usr/bin/python3
"""`--version`, and the build stamp of each kind of source tree: version_test.py SQUALL SQUALL_BROKER"""

import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

SQUALL, BROKER = sys.argv.pop(1), sys.argv.pop(1)
SOURCE = pathlib.Path(__file__).resolve().parents[2] / "tools/version"
UNKNOWN = '"", SourceState::unverified'


class VersionTest(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.tree = self.folder / "squall"
        self.output = self.folder / "stamp.cc"
        shutil.copytree(SOURCE, self.tree / "tools/version")
        (self.tree / "tools/version/archive_commit.txt").write_text("$Format:%H$\n")  # this test may itself run from an archive

    def git(self, tree, *arguments):
        return subprocess.check_output(["git", "-c", "user.name=test", "-c", "user.email=test@example.invalid", *arguments], cwd=tree,
                                       env={"PATH": os.environ["PATH"], "GIT_CONFIG_NOSYSTEM": "1"}, text=True).strip()

    def commit(self, tree):
        for command in ("init -q -b main", "add .", "commit -q -m test"):
            self.git(tree, *command.split())
        return self.git(tree, "rev-parse", "HEAD")

    def stamp(self, tree=None, **environment):
        subprocess.run([sys.executable, (tree or self.tree) / "tools/version/stamp.py", "1.2.3", self.output], env=os.environ | environment, check=True)
        return self.output.read_text()

    def test_both_programs_print_version_and_commit(self):
        commit = r"\(commit (unknown|[0-9a-f]{12}(, dirty|, unverified)?)\)\nbuild: (quick|optimised|sanitizers) \((clang|gcc) [\d.]+\)\n$"
        self.assertRegex(subprocess.check_output([SQUALL, "--version"], text=True), rf"^squall [\d.]+ {commit}")
        self.assertRegex(subprocess.check_output([BROKER, "--version"], text=True), rf"^squall-broker [\d.]+ \(Kafka protocol [\d.]+\) {commit}")

    def test_only_tracked_changes_make_a_checkout_dirty(self):
        commit = self.commit(self.tree)
        (self.tree / "my-scenario.toml").touch()
        self.assertIn(f'"1.2.3", "{commit}", SourceState::clean', self.stamp())
        (self.tree / "tools/version/meson.build").write_text("")
        self.assertIn(f'"{commit}", SourceState::dirty', self.stamp())

    def test_an_unchanged_stamp_is_not_rewritten(self):
        self.stamp()
        os.utime(self.output, (1, 1))
        self.stamp()
        self.assertEqual(self.output.stat().st_mtime, 1)

    def test_an_unrelated_repository_is_ignored(self):
        self.assertIn(UNKNOWN, self.stamp())
        self.commit(self.folder)
        self.assertIn(UNKNOWN, self.stamp())
        self.assertIn(UNKNOWN, self.stamp(GIT_DIR=str(self.folder / ".git")))

    def test_without_git_only_an_archive_knows_its_commit(self):
        commit = self.commit(self.tree)
        self.git(self.tree, "archive", "-o", "../squall.tar", "HEAD")
        shutil.unpack_archive(self.folder / "squall.tar", self.folder / "unpacked")
        self.assertIn(f'"{commit}", SourceState::unverified', self.stamp(self.folder / "unpacked", PATH=str(self.folder)))
        self.assertIn(UNKNOWN, self.stamp(PATH=str(self.folder)))


if __name__ == "__main__":
    unittest.main()
