#!/usr/bin/python3
"""Tests how squall finds and reads scenario files, and their limits: files_test.py SQUALL"""

import json
import os
import pathlib
import resource
import shutil
import subprocess
import sys
import tempfile
import unittest

SQUALL = pathlib.Path(sys.argv.pop(1)).resolve()
LIBRARY = pathlib.Path(__file__).resolve().parents[3] / "scenarios"
TOPIC = '[[topic]]\nname="k"\n'
PRODUCER = '[[workload]]\nproduce="k"\n'
FAULT = "[[fault]]\npause={}\n"
TINY = TOPIC + PRODUCER + 'rate="10/s"\n[[workload]]\nconsume="k"\n[run]\nduration="1s"\n'


def numbered(template, count):
    return "".join(template.replace("@", str(number)) for number in range(count))


def cap_resources():
    if not os.environ.get("SQUALL_TEST_ASAN"):  # AddressSanitizer reserves terabytes of address space
        resource.setrlimit(resource.RLIMIT_AS, (1 << 30, 1 << 30))
    resource.setrlimit(resource.RLIMIT_CPU, (10, 10))
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))


class ScenarioFiles(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def write(self, name, text):
        path = self.folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        return path

    def scenario(self, text, name="s.toml"):
        self.write(name, 'title="t"\n' + text)
        return name

    def squall(self, *arguments, program=SQUALL, code=0, **options):
        run = subprocess.run([program, *arguments], cwd=self.folder, capture_output=True, text=True, timeout=120, check=False, **options)
        self.assertEqual(run.returncode, code, run.stderr[:2000])
        return run

    def assert_rejected(self, name, message):
        error = self.squall("run", name, code=2, preexec_fn=cap_resources).stderr
        self.assertLess(len(error), 1400)
        self.assertTrue(error.removesuffix("\n").isprintable(), error)
        self.assertIn(message, error)

    def test_each_limit_gives_one_line(self):
        cases = [
            ("16 levels", "[" + "a." * 200000 + "a]"),
            ("16 levels", '"a" . ' * 200000 + "a=1"),
            ("16 levels", "a=" + "[" * 200000),
            ("16 levels", "a=" + "{a=" * 200000),
            ("16 levels", 'a={b="""x"""", c=\'\\\', ' + "a." * 200000 + "a=1}"),
            ("64KiB", 'a="' + "x" * 70000 + '"'),
            ("500000 values", "a=[" + "1," * 600000 + "]"),
            ("20000 table headers", numbered("a@.b=1\n", 30000)),
            ("1000 keys", "[cluster.config]\n" + numbered("a@=1\n", 1001)),
            ("1000 values", TOPIC + 'partitions="choice(' + "1," * 1000 + '1)"'),
            ("nested", TOPIC + PRODUCER + 'acks="' + "choice(" * 7000 + "1" + ")" * 7000 + '"'),
            ("100000 topics", numbered('[[topic]]\nname="t@"\n', 100001)),
            ("2,000,000 partitions", numbered('[[topic]]\nname="t@"\npartitions=10000\n', 201)),
            ("6,000,000 replicas", numbered('[[topic]]\nname="t@"\npartitions=10000\nreplication=64\n', 10)),
            ("1000 workloads", TOPIC + PRODUCER * 1001),
            ("20,000 clients", TOPIC + (PRODUCER + "clients=10000\n") * 3),
            ("10000 faults", (FAULT + 'at="1s"\n') * 10001),
            ("500 faults", (FAULT + 'after="x"\n') * 501),
            ("at most 10000", '[swarm]\ncount="1M"\nbetween="0s"\nfaults=["pause"]'),
            ("at least 1ms", FAULT + 'every="1ns"'),
            ("injections", FAULT + 'every="exponential(20us)"'),
            ("10000000/s", TOPIC + PRODUCER + 'rate="1G/s"'),
            ("records", TOPIC + PRODUCER + 'rate="1M/s"\n[run]\nduration="1h"'),
            ("records", TOPIC + PRODUCER + 'rate="1/s"\nrate_changes=[{at="1s",to="9M/s"}]'),
            ("bytes produced", TOPIC + PRODUCER + 'rate="1TB/s"\nrecord_size="1MB"'),
            ("bytes produced", TOPIC + PRODUCER + 'rate="10k/s"\nrecord_size="1MB"'),
            ("buffers", TOPIC + PRODUCER + 'clients=10000\nrecord_size="16MiB"'),
            ("365 days", '[run]\nduration="2562047h"'),
            ("100 years", FAULT + 'at="1s"\ndelay="2562047h"'),
            ("1PB", '[cluster]\ndisk_size="8000PB"'),
            ("no such key", '"' + "é\\n\\u001b" * 5000 + '"=1'),
            ("is not a time", '[run]\nduration="' + "é\\n" * 9000 + '"'),
            ("there is no [[topic]]", numbered('[[topic]]\nname="t@"\n', 5000) + PRODUCER * 1000),
            ("1000000000", '[[fault]]\nat="1s"\nclock_drift={ppm=9e15}'),
            ("2147483647ms", TOPIC + '[[workload]]\nconsume="k"\ngroup="g"\nsession_timeout="30d"'),
            ("no-break space", "run =\u00a0{}"),
            ("Markdown", "```"),
            ("need quotes", "[run]\nduration=30s"),
            ("close the inline table", 'run = { duration = "3s"\n'),
            ("separate keys with commas", 'run = { duration = "3s" heal = "3s" }'),
        ]
        for message, text in cases:
            with self.subTest(message=message, text=text[:40]):
                self.assert_rejected(self.scenario(text), message)

    def test_strings_and_comments_do_not_count_as_nesting(self):
        noise = "[{." * 50
        self.squall("run", self.write("s.toml", f'# it\'s {noise}\ntitle="""\\"""\n{noise}"""\n{TINY}'))

    def test_huge_files_devices_and_pipes(self):
        os.mkfifo(self.folder / "pipe")
        os.truncate(self.write("huge", ""), 4 << 30)
        for name, message in (("pipe", "regular file"), ("/dev/zero", "regular file"), ("huge", "MiB"), ("absent", "absent")):
            with self.subTest(name):
                self.assert_rejected(name, message)
                self.assert_rejected(self.scenario(f'cluster.properties="{name}"'), message)
        self.assert_rejected("a\n" * 9000, "no scenario file")

    def test_properties_are_relative_to_the_scenario_and_reach_the_brokers(self):
        self.write("team/server.properties", "log.segment.bytes=500\nssl.key.password=hunter2\n")
        run = self.squall("run", self.scenario('cluster.properties="server.properties"\n' + TINY, "team/s.toml"), "--json")
        self.assertEqual(run.stderr, "note: team/server.properties: using 1 of 2 settings; left out: ssl.key.password (security)\n")
        same = self.squall("run", self.scenario('cluster.config={"log.segment.bytes"=500}\n' + TINY), "--json")
        default = self.squall("run", self.scenario(TINY), "--json")
        self.assertEqual(json.loads(run.stdout)["trace"], json.loads(same.stdout)["trace"])
        self.assertNotEqual(json.loads(run.stdout)["trace"], json.loads(default.stdout)["trace"])

    def test_installed_program_finds_its_library_despite_an_unrelated_folder(self):
        (self.folder / "usr/bin").mkdir(parents=True)
        program = shutil.copy(SQUALL, self.folder / "usr/bin")
        shutil.copytree(LIBRARY, self.folder / "usr/share/squall/scenarios")
        self.scenario(TINY, "usr/share/squall/scenarios/broker/tiny.toml")
        self.write("scenarios/broker/stocks.toml", "fee=1\n")
        listed = self.squall("list", "scenarios", program=program)
        self.assertIn("broker/gc_pause", listed.stdout)
        self.assertNotIn("stocks", listed.stdout)
        self.assertNotIn(".toml:", listed.stdout, "a shipped scenario does not load")
        self.assertEqual(listed.stderr, "")
        for name in ("broker/tiny", "scenarios/broker/tiny.toml"):
            self.assertEqual(json.loads(self.squall("run", name, "--json", program=program).stdout)["scenario"], "broker/tiny")


if __name__ == "__main__":
    unittest.main()
