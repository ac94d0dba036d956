#!/usr/bin/python3
"""Replay bundles, and the safety of what `run`, `replay` and `shrink` print: bundle_test.py PROGRAM"""

import json
import os
import re
import resource
import subprocess
import sys
import unittest

from command_case import QUIET, CommandCase

PROGRAM = os.path.abspath(sys.argv.pop(1))
PASSING = QUIET.replace("quiet", "caf\u00e9").replace("100/s", "50/s").replace("2s", "1s")
NEEDLESS_TOPIC = '[[topic]]\nname = "unused"\n'  # gives shrink something to remove
FAILING = PASSING + NEEDLESS_TOPIC + '[expect]\nproduce_latency_max = "< 1us"\n'
CONTROLS = r"\nFAKE: \u001b[1m\u009b\u007f\u202e"
RAW_CONTROL = "[\x00-\x09\x0b-\x1f\x7f-\x9f\u202e]|\nFAKE"


def limit_resources():
    resource.setrlimit(resource.RLIMIT_CPU, (10, 10))
    if not os.environ.get("SQUALL_TEST_ASAN"):  # AddressSanitizer reserves terabytes of address space
        resource.setrlimit(resource.RLIMIT_AS, (1 << 30, 1 << 30))


class BundleTest(CommandCase):
    program = PROGRAM

    def setUp(self):
        super().setUp()
        self.scenario = self.folder / "s.toml"
        self.bundle = self.folder / "b.json"

    def squall(self, code, *arguments, **options):
        run = super().squall(*arguments, **options)
        self.assertEqual(run.returncode, code, run.stdout + run.stderr)
        return run

    def report(self, code, *arguments):
        return json.loads(self.squall(code, *arguments, "--json").stdout)

    def record(self, code, text, *arguments):
        """Writes b.json, removes the scenario file and returns the bundle."""
        self.scenario.write_text(text)
        self.squall(code, "run", "s.toml", "--bundle", "b.json", *arguments)
        self.scenario.unlink()
        return json.loads(self.bundle.read_text())

    def paste(self, output, label):
        command = re.search(f"^{label}: (.*)$", output, re.MULTILINE)[1]
        return json.loads(subprocess.run(["bash", "-c", command + " --json"], cwd=self.folder, capture_output=True, check=False).stdout)

    def test_a_bundle_replays_without_the_scenario_file(self):
        bundle = self.record(0, PASSING, "--seed", str(2**64 - 1))
        self.assertEqual((bundle["scenario"], bundle["seed"]), (PASSING, 2**64 - 1))
        self.assertLess(self.bundle.stat().st_size, 1000)
        again = self.report(0, "replay", "b.json")
        self.assertEqual((again["id"], again["trace"], again["replay"]["trace"]), (bundle["id"], bundle["trace"], "matches"))
        piped = self.squall(0, "replay", "/dev/stdin", "--verify", "--verbose", "--trace", "t.json", input=self.bundle.read_text())
        self.assertIn("trace hash matches", piped.stdout)

    def test_replay_of_an_id_keeps_its_branches_in_the_bundle(self):
        self.scenario.write_text(PASSING)
        plain = self.report(0, "run", "s.toml")
        branched = plain["id"].replace("#", "/200:7#")
        (self.folder / plain["id"]).write_text("a log named after the run")
        self.assertEqual(self.report(0, "replay", plain["id"])["trace"], plain["trace"])
        first = self.report(0, "replay", branched, "--bundle", "b.json")
        self.assertNotEqual(first["trace"], plain["trace"])
        self.assertEqual(self.report(0, "replay", first["bundle"])["trace"], first["trace"])

    def test_seeds_write_files_for_the_failing_seed_only(self):
        sometimes = PASSING + '[[fault]]\nat = "100ms"\npause = { for = "uniform(1ms, 800ms)" }\n[expect]\nproduce_latency_max = "< 700ms"\n'
        self.scenario.write_text(sometimes)
        passing = next(seed for seed in range(1, 100) if subprocess.run([PROGRAM, "run", self.scenario, f"--seed={seed}"], capture_output=True, check=False).returncode == 0)
        self.assertGreater(self.record(1, sometimes, "--seeds", f"{passing}..100")["seed"], passing)
        self.assertEqual(self.report(1, "replay", "b.json")["replay"]["trace"], "matches")
        self.scenario.write_text(PASSING)
        self.assertIn("no seed failed", self.squall(0, "run", "s.toml", "--seeds", "1..2", "--page", "p.html").stdout)
        self.assertFalse((self.folder / "p.html").exists())

    def test_a_run_that_was_stopped_early_is_not_compared(self):
        self.assertEqual(self.record(0, PASSING, "--until", "500ms")["trace"], "")
        self.assertIn("not compared", self.squall(0, "replay", "b.json").stdout)
        self.record(1, FAILING)
        self.assertIn("not compared", self.squall(0, "replay", "b.json", "--back", "1ms").stdout)

    def test_shrink_reads_and_writes_bundles(self):
        self.record(1, FAILING)
        self.assertRegex(self.squall(1, "replay", "b.json").stdout, r"shrink '?b\.json'?\n")
        shrunk = self.squall(0, "shrink", "b.json", "--bundle", "small.json", "--seconds", "20")
        self.assertEqual(json.loads((self.folder / "small.json").read_text())["scenario"], shrunk.stdout)
        again = self.paste(shrunk.stderr, "replay")
        self.assertEqual((again["verdict"], again["replay"]["trace"]), ("failed", "matches"))

    def test_a_different_build_is_named_with_its_commit(self):
        bundle = self.record(0, PASSING) | {"build": {"version": "0.0.9", "commit": "ab" * 20, "dirty": False}}
        for code, change, words in ((0, {}, "hash matches"), (0, {"trace": "0" * 32}, "differs from"), (2, {"scenario": "new_key = 1\n" + PASSING}, "new_key")):
            self.bundle.write_text(json.dumps(bundle | change))
            run = self.squall(code, "replay", "b.json")
            self.assertRegex(run.stderr, f"different build, squall 0.0.9 .* use commit {'ab' * 20}")
            self.assertIn(words, run.stdout + run.stderr)

    def test_a_bundle_survives_windows_and_reformatting(self):
        text = json.dumps(self.record(0, PASSING) | {"comment": "extra keys are ignored"}, indent=4, sort_keys=True)
        for encoding in ("utf-8-sig", "utf-16"):
            self.bundle.write_text(text, encoding=encoding, newline="\r\n")
            self.assertIn("trace hash matches", self.squall(0, "replay", "b.json").stdout)

    def test_bad_bundles_get_one_line_and_exit_2(self):
        good = self.record(0, PASSING)
        start = '{"format": "squall-bundle", "x": '
        cases = [("", "not a replay bundle"), (PASSING, "not a replay bundle"), (json.dumps(good)[:-9], "truncated"), (start + "?}", "at byte 34"),
                 (start + "[" * 10**6, "nested"), (start + "[" + "{}," * 10**6, "elements"), (start + "1e999}", "number"), (" " * (17 << 20), "too large")]
        cases += [(json.dumps(good | change), words) for change, words in (
            ({"format_version": 4}, "use a newer squall"), ({"seed": 2}, '"seed"'), ({"seed": -1}, '"seed"'), ({"branches": [1]}, '"step"'),
            ({"trace": "xyz"}, '"trace"'), ({"id": "x"}, '"id"'), ({"scenario": PASSING.replace("50", "51")}, "digest"),
            ({"scenario": "a." * 100_000 + "a = 1"}, "(scenario)"), ({"build": good["build"] | {"commit": "$(echo no)"}}, '"commit"'))]
        cases += [(json.dumps(good | {key: None}), f'"{key}"') for key in good if key != "format"]
        for text, words in cases:
            self.bundle.write_text(text)
            for command in ("replay", "shrink"):
                with self.subTest(words=words, command=command):
                    error = self.squall(2, command, "b.json", preexec_fn=limit_resources).stderr
                    self.assertRegex(error, rf"\Ab\.json.*{re.escape(words)}.*\n\Z")
        for path, words in ((".", "cannot be read"), ("absent.json", "no bundle file")):
            self.assertIn(words, self.report(2, "replay", path)["error"])

    def test_no_output_overwrites_an_input_or_another_output(self):
        self.record(1, FAILING)
        self.scenario.write_text(FAILING)
        (self.folder / "link").symlink_to("s.toml")
        (self.folder / "x.part").write_text(FAILING)
        before = {path: path.read_bytes() for path in self.folder.iterdir()}
        for command in ("run s --bundle ./s.toml", "run s.toml --page link", "run s.toml --trace s.toml", "run x.part --page x", "run s.toml --page y --bundle y",
                        "run s.toml --bundle no/dir", "run s.toml --page .", "run s.toml --page --brief", "replay b.json --bundle b.json",
                        "replay b.json --page b.json", "shrink b.json --out b.json", "shrink b.json --out y --bundle y"):
            self.assertEqual(self.squall(2, *command.split()).stdout, "")
        self.assertEqual({path: path.read_bytes() for path in self.folder.iterdir()}, before)

    def test_printed_commands_work_whatever_the_file_names_hold(self):
        for name in ("-dash", "it's $(echo a) b@1#2", "two\nFAKE\x1b[1m", os.fsdecode(b"latin\xe9")):
            with self.subTest(name=ascii(name)):
                (self.folder / f"{name}.toml").write_text(FAILING)
                by_id = self.squall(1, "run", "--", f"{name}.toml").stdout
                by_bundle = self.squall(1, "run", f"--bundle={name}.json", f"--page={name}.html", "--", f"{name}.toml").stdout
                shrunk = self.squall(0, "shrink", f"--out={name}.small", "--seconds", "20", "--", f"{name}.json").stderr
                for output, label in ((by_id, "replay"), (by_bundle, "replay"), (shrunk, "run")):
                    self.assertNotRegex(output, RAW_CONTROL)
                    self.assertEqual(self.paste(output, label)["verdict"], "failed")
                self.assertNotRegex(self.squall(2, "run", "--", f"{name}.absent").stderr, RAW_CONTROL)

    def test_control_characters_in_a_scenario_are_never_printed_raw(self):
        text = FAILING.replace("caf", CONTROLS).replace('produce = "t"', f'produce = "t"\nname = "{CONTROLS}"')
        self.scenario.write_text(text.replace('consume = "t"', f'consume = "t"\ngroup = "g{CONTROLS}"').replace("1us", "1s").replace('"1s"', '"5s"'))
        verbose = self.squall(0, "run", "s.toml", "--verbose").stdout
        self.assertIn("FAKE", verbose)
        self.record(1, text)
        shrunk = self.squall(0, "shrink", "b.json", "--seconds", "20")
        self.assertNotRegex(verbose + shrunk.stdout + shrunk.stderr + self.bundle.read_text(), RAW_CONTROL)


if __name__ == "__main__":
    unittest.main()
