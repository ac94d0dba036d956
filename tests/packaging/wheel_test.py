#!/usr/bin/python3
"""Builds the wheel, and uses it from a new virtual environment outside the checkout. wheel_test.py BUILD_DIR|ARCHIVE"""

import json
import pathlib
import shutil
import subprocess
import sys
import tarfile
import tempfile
import unittest
import venv

TOP = pathlib.Path(__file__).resolve().parents[2]
BUILD_WHEEL = TOP / "tools/packaging/build-wheel"
sys.path.insert(0, str(TOP / "tests/clients"))

import built_archive  # noqa: E402


class Wheel(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="squall wheel ")))

    def call(self, *command, code=0):
        environment = {"PATH": f"{self.folder}/venv/bin:/usr/bin:/bin", "HOME": str(self.folder)}
        run = subprocess.run(command, cwd=self.folder, env=environment, capture_output=True, text=True, timeout=500)
        self.assertEqual(run.returncode, code, run.stdout[-6000:] + run.stderr[-3000:])
        return run.stderr if code == 2 else run.stdout.strip()

    def test_an_installed_wheel_runs_fault_tests_and_replays_the_failure(self):
        archive = built_archive.archive_of(SOURCE, self.folder) if SOURCE.is_dir() else SOURCE
        wheel = self.call(BUILD_WHEEL, archive, "--out", "dist")
        # pip, pytest and the client come from the system, so that the test needs no network.
        venv.create(self.folder / "venv", system_site_packages=True, symlinks=True)
        self.call("python", "-m", "pip", "install", "--no-index", wheel)
        (share,) = self.folder.glob("venv/lib/*/site-packages/squall_kafka/native/share")
        platform = json.loads((share / "squall/platform.json").read_text())
        self.assertTrue(wheel.endswith(f"-manylinux_{platform['glibc'].replace('.', '_')}_{platform['architecture']}.whl"), wheel)
        self.assertTrue(list((share / "licenses").iterdir()))
        self.assertIn(platform["version"], self.call("squall-broker", "--version"))
        self.assertIn("usage: squall-cluster", self.call("squall-cluster", "--help"))
        self.assertIn("incidents/", self.call("squall", "list", "scenarios"))

        shutil.copy(TOP / "tests/clients/pytest_plugin_cases.py", self.folder / "test_cases.py")
        output = self.call("python", "-m", "pytest", "test_cases.py", "-k", "test_plain or test_idempotent or test_duplicate", code=1)
        self.assertRegex(output, r"= 1 failed, 2 passed, \d+ deselected in")
        self.assertRegex(output, r"test_duplicate _+\nretry_duplicates: ")
        replay = output.partition("\nreplay: ")[2].splitlines()[0]
        self.assertEqual(json.loads(self.call("sh", "-c", replay + " --json", code=1))["replay"]["trace"], "matches")

    def test_other_files_are_rejected(self):
        (self.folder / "text").write_text("no archive")
        with tarfile.open(self.folder / "other.tar.gz", "w:gz") as archive:
            archive.add(self.folder / "text", "top/text")
        for name, cause in (("absent", "No such file"), ("text", "not a gzip file"), ("other.tar.gz", "platform.json is missing")):
            self.assertRegex(self.call(BUILD_WHEEL, name, code=2), f"{name}: .*{cause}.*build-archive")


if __name__ == "__main__":
    SOURCE = pathlib.Path(sys.argv.pop(1)).resolve()
    unittest.main()
