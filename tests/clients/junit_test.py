#!/usr/bin/python3
"""Builds squall-junit, and uses it in Maven projects outside the checkout. junit_test.py Plain|Spring

Maven runs offline, with a local repository that `tools/test --full` fills by fetch_maven_example.sh.
SQUALL_ARCHIVE names an archive to use in place of a new one.
"""

import json
import os
import pathlib
import re
import select
import shlex
import shutil
import subprocess
import sys
import tempfile
import unittest
import zipfile
from xml.etree import ElementTree as ET

import built_archive
from harness import BUILD, needs_download

ROOT = pathlib.Path(__file__).resolve().parents[2]
BUILD_JAR = ROOT / "tools/packaging/build-jar"
QUICK_JVM = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"]


class Project(unittest.TestCase):
    """Runs `mvn test` once, in a copy of an example with more tests."""

    @classmethod
    def execute(cls, *command, code=0):
        run = subprocess.run(command, cwd=cls.project, env=cls.environment, input="", capture_output=True, text=True, timeout=800, check=False)
        if run.returncode != code:
            raise AssertionError(f"{command} exited with {run.returncode}\n{run.stdout[-6000:]}{run.stderr[-3000:]}")
        return run

    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.project = shutil.copytree(ROOT / "examples" / cls.example, cls.folder / "my project", ignore=shutil.ignore_patterns("target"))
        shutil.copytree(ROOT / "tests/clients/junit" / cls.__name__.lower(), cls.project / "src/test/java", dirs_exist_ok=True)
        repository = shutil.copytree(BUILD / cls.download / "maven/repository", cls.folder / "repository")
        cls.temporary = cls.folder / "tmp"
        cls.temporary.mkdir()
        cls.environment = {**os.environ, "XDG_CACHE_HOME": str(cls.folder / "my cache"), "SQUALL": str(BUILD / "tools/squall"),
                           "MAVEN_OPTS": " ".join([*QUICK_JVM, f"-Dmaven.repo.local={repository}"])}
        cls.archive = built_archive.archive_of(BUILD, cls.folder)
        cls.jar = cls.execute(BUILD_JAR, cls.archive, "--out", cls.folder, "--install", "--offline").stdout.strip()
        cls.jvm_options = [*QUICK_JVM, f"-Djava.io.tmpdir={cls.temporary}"]
        cls.output = cls.execute("mvn", "-B", "--offline", "test", f"-DargLine={' '.join(cls.jvm_options)}", code=1).stdout
        reports = [ET.parse(path) for path in cls.project.glob("target/surefire-reports/TEST-*.xml")]
        if not reports:
            raise AssertionError(cls.output)
        cls.class_path = reports[0].find(".//property[@name='surefire.test.class.path']").get("value")
        cases = {f"{case.get('classname')}.{case.get('name')}": case for report in reports for case in report.iter("testcase")}
        cls.failures = {name: one.get("message") for name, case in cases.items() for one in case if one.tag in {"failure", "error"}}
        cls.passed = [name for name, case in cases.items() if name not in cls.failures and case.find("skipped") is None]

    def assert_results(self, passed, first_lines):
        self.assertCountEqual(self.failures, first_lines, self.output[-8000:])
        for name, pattern in first_lines.items():
            self.assertRegex(self.failures[name].splitlines()[0], pattern)
        self.assertEqual(len(self.passed), passed, self.passed)


class Plain(Project):
    example, download = "junit", "java"

    def launcher(self, *options):
        return ["java", *self.jvm_options, *options, "-cp", self.class_path, "squall.junit.StartAndWait"]

    def test_only_flawed_tests_fail_and_the_cause_comes_first(self):
        self.assert_results(12, {
            "PerTestTest.duplicate": '^retry_duplicates: client "orders"',
            "PerTestTest.noClient": "^inconclusive: ",
            "PerTestTest.badFault": "there is no broker.7",
            "PerClassTest.aTypo": '^the fault .* no outside client used the client.id "ordres"',
            "PerClassTest.badCommit": '^commit_past_fetched: client "billing"',
            "PerClassTest.": r"^retry_duplicates: .*first in duplicate\(\)"})
        self.assertNotRegex(self.failures["PerClassTest."], "commit_past_fetched|no effect")

    def test_only_failures_keep_a_bundle_and_it_replays(self):
        kept = [path.parent.name.split("-")[0] for path in self.project.glob("target/squall/*/bundle.json")]
        self.assertCountEqual(kept, ["PerTestTest.duplicate", "PerTestTest.noClient", "PerTestTest.badFault", "PerClassTest"])
        command = shlex.split(re.search(r"replay: (.*)", self.failures["PerTestTest.duplicate"])[1])
        result = json.loads(self.execute(*command, "--json", code=1).stdout)
        self.assertEqual((result["replay"]["trace"], result["findings"][0]["check"]), ("matches", "retry_duplicates"))

    def test_two_jvms_repair_the_cache_and_leave_nothing_when_killed(self):
        cache = self.folder / "my cache/squall-junit"
        next(cache.glob("*/bin/squall-broker")).unlink()
        jvms = [self.enterContext(subprocess.Popen(self.launcher(), env=self.environment, stdin=subprocess.PIPE, stdout=subprocess.PIPE))
                for _ in range(2)]
        children = [os.pidfd_open(pid) for jvm in jvms for pid in json.loads(jvm.stdout.readline())]
        self.assertGreaterEqual(len(children), 8)
        for jvm in jvms:
            jvm.kill()
        for child in children:
            self.assertTrue(select.select([child], [], [], 60)[0], "a process outlived its JVM")
            os.close(child)
        self.assertEqual(list(self.temporary.glob("squall*")), [])
        self.assertEqual(sum(path.is_dir() for path in cache.iterdir()), 1)
        self.assertEqual(cache.stat().st_mode & 0o777, 0o700)

    def test_an_unsupported_platform_and_an_open_cache_are_explained(self):
        cache = self.folder / "open"
        cache.mkdir()
        cache.chmod(0o777)
        for option, message in [("-Dos.name=Mac OS X", "only on Linux, and this is Mac OS X"), ("-Dos.arch=riscv64", "but not for riscv64"),
                                (f"-Dsquall.cache={cache}", "other users can write to it")]:
            self.assertIn(message, self.execute(*self.launcher(option), code=1).stderr)

    def test_the_jar_has_the_notices_and_no_foreign_package(self):
        with zipfile.ZipFile(self.jar) as jar:
            names = jar.namelist()
        self.assertEqual([name for name in names if name.endswith(".class") and not name.startswith("squall/junit/")], [])
        self.assertIn("squall/junit/shaded/jackson/LICENSE", names)
        self.assertTrue(any("/share/licenses/" in name for name in names))

    def test_bad_archives_are_rejected(self):
        for archives, message in [(["missing"], "cannot read missing"), (["pom.xml"], "cannot read pom.xml"),
                                  ([self.archive] * 2, "the same architecture")]:
            self.assertIn(message, self.execute(BUILD_JAR, *archives, "--out", self.folder, code=2).stderr)


class Spring(Project):
    example, download = "spring-boot", "frameworks"

    def test_each_context_gets_its_servers_and_closes_before_them(self):
        self.assert_results(8, {"example.InstanceFieldTest.": "InstanceFieldTest.kafka must be static"})
        self.assertEqual(len(re.findall(r"Started \w+Test in", self.output)), 5)
        for part in self.output.split("[INFO] Running "):
            if not part.startswith("example.ShopFaultsTest"):
                self.assertNotIn("could not be established", part)


if __name__ == "__main__":
    download = "frameworks" if "Spring" in sys.argv else "java"
    needs_download(download, (BUILD / download / "maven/complete").exists() and shutil.which("mvn"))
    unittest.main(defaultTest="Plain")
