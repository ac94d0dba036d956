"""The build functions that tools/quickstart and tools/test share, on a one-file project, and the download scripts."""

import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

TOP = Path(__file__).resolve().parents[2]
PROGRAM = "project('small', 'cpp')\nexecutable('program', 'main.cc')\n"
TESTS = "if dependency('late', method: 'pkg-config', required: get_option('tests')).found()\n executable('check', 'main.cc')\nendif\n"
QUICKSTART = "configure build gcc; compile build program"
TEST = "configure_with_tests build gcc; compile build program check"


class Scripts(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="squall scripts ")))
        shutil.copytree(TOP / "tools/lib", self.root / "tools/lib")
        shutil.copytree(TOP / "tools/build", self.root / "tools/build")
        (self.root / "main.cc").write_text("int main() {}\n")
        self.write_project()

    def write_project(self):
        shutil.copy(TOP / "meson_options.txt", self.root)
        (self.root / "meson.build").write_text(PROGRAM + TESTS)

    def install_test_library(self):
        (self.root / "late.pc").write_text("Name: late\nDescription: a test library\nVersion: 1\n")

    def shell(self, commands, exit_code=0):
        run = subprocess.run(["bash", "-euo", "pipefail", "-c", f"source tools/lib/setup.sh; {commands}"], cwd=self.root,
                             env={**os.environ, "PKG_CONFIG_PATH": self.root}, capture_output=True, text=True)
        self.assertEqual(run.returncode, exit_code, run.stdout + run.stderr)
        return run.stdout + run.stderr

    def assert_no_recompile(self, *scripts):
        (compiled,) = self.root.glob("build/program.p/*.o")
        before = compiled.stat().st_mtime_ns
        for script in scripts:
            self.shell(script)
            self.assertEqual(compiled.stat().st_mtime_ns, before, script)

    def test_tests_are_added_after_quickstart(self):
        self.assertIn("compiling build/: 100%", self.shell(QUICKSTART))
        self.install_test_library()
        self.assert_no_recompile(TEST, QUICKSTART, TEST)

    def test_a_build_directory_from_before_the_tests_option_is_reused(self):
        (self.root / "meson_options.txt").write_text("")
        (self.root / "meson.build").write_text(PROGRAM)
        self.shell(QUICKSTART)
        self.write_project()
        self.install_test_library()
        self.assert_no_recompile(TEST, QUICKSTART)

    def test_failed_and_interrupted_setups_are_repaired(self):
        self.shell(QUICKSTART)
        self.assertIn('"late" not found', self.shell(TEST, exit_code=1))
        (self.root / "build/meson-private/coredata.dat").write_text("truncated")
        self.install_test_library()
        self.assert_no_recompile(QUICKSTART, TEST)

    def test_a_compile_error_is_shown_and_fails(self):
        (self.root / "main.cc").write_text("#error broken on purpose\n")
        self.assertIn("broken on purpose", self.shell(QUICKSTART, exit_code=1))

    def test_another_system_gets_a_list_of_packages_and_carries_on(self):
        (self.root / "tools/packages.txt").write_text("libabsent-dev build - parses nothing\nlibother-dev test - unused\n")
        output = self.shell("is_supported_system() { false; }; install_packages build; " + QUICKSTART)
        self.assertRegex(output, r"libabsent-dev +parses nothing\nContinuing")
        self.assertIn("compiling build/: 100%", output)

    def test_a_recorded_test_runs_again_until_it_has_passed(self):
        command = "SQUALL_TEST_RECORDS=. tools/lib/recorded sh -c 'echo run >>runs; cat fixed'"
        self.shell(command, exit_code=1)
        (self.root / "fixed").write_text("output\n")
        self.assertEqual([self.shell(command), self.shell(command)], ["output\n"] * 2)
        self.assertEqual((self.root / "runs").read_text(), "run\n" * 2)

    def test_a_failed_download_fails_and_is_not_marked_complete(self):
        for client in ("npm", "mvn"):
            (self.root / client).symlink_to("/bin/false")
        offline = {"PATH": f"{self.root}:/usr/bin:/bin", "PIP_NO_INDEX": "1", "PIP_CONFIG_FILE": os.devnull}
        for script in (*TOP.glob("tests/clients/fetch_*.sh"), TOP / "tools/checks/fetch_linters.sh"):
            run = subprocess.run(["bash", script, self.root / "downloads"], env=offline, capture_output=True)
            self.assertEqual(run.returncode, 1, script)
        self.assertEqual(list(self.root.rglob("complete*")), [])

    def test_a_missing_client_fails_its_test_unless_skipped(self):
        for skip, exit_code in (("", 2), ("java", 2), ("java,kafkajs", 77)):
            run = subprocess.run(["/usr/bin/python3", "-B", TOP / "tests/clients/kafkajs_test.py"], capture_output=True,
                                 env={"SQUALL_BUILD": self.root, "SQUALL_TEST_SKIP": skip})
            self.assertEqual(run.returncode, exit_code, run.stderr)


if __name__ == "__main__":
    unittest.main()
