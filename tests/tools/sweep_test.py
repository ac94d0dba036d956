#!/usr/bin/python3
"""`squall sweep`: verdicts, results that survive SIGKILL, shards, reports. sweep_test.py PROGRAM"""

import json
import os
import pathlib
import signal
import sqlite3
import subprocess
import sys
import time
import unittest
import xml.etree.ElementTree

import command_case

PROGRAM = os.path.abspath(sys.argv.pop(1)) if __name__ == "__main__" else ""

QUIET = command_case.QUIET + 'seeds = "1..4"\n'
FAILING = QUIET.replace("[run]", '[expect]\nproduce_latency_max = "< 1us"\n[run]')

# One run in many kills the broker while it writes.
STORM = QUIET.replace("[run]", '[[fault]]\nat = "uniform(500ms, 1500ms)"\nchance = "3%"\npower_cut = { for = "100ms" }\n[expect]\nfaults_min = 0\n[run]')


class SweepTest(command_case.CommandCase):
    program = PROGRAM

    def setUp(self):
        super().setUp()
        self.write("good/quiet.toml", QUIET)
        self.write("good/deep/other.toml", QUIET.replace('"quiet"', '"other"'))
        self.write("bad/failing.toml", FAILING)

    def command(self, *arguments):
        return [PROGRAM, "sweep", *arguments]

    def sweep(self, *arguments, environment=None):
        return self.squall("sweep", *arguments, env={**os.environ, **(environment or {})})

    def said(self, *arguments, **options):
        return json.loads(self.sweep(*arguments, "--json", **options).stdout)

    def test_every_scenario_below_a_folder_runs_with_its_own_seeds(self):
        run = self.sweep("good")
        self.assertEqual((run.returncode, run.stderr), (0, ""), run.stdout)
        self.assertIn("passed: 8 of 8 runs of 2 scenarios", run.stdout)

    def test_a_failure_ends_it_and_says_how_to_replay(self):
        run = self.sweep("good", "bad", "--jobs", "1")
        self.assertEqual(run.returncode, 1)
        self.assertIn("not run", run.stdout)
        replay = next(line for line in run.stdout.splitlines() if "replay:" in line).split("replay: ")[1]
        again = subprocess.run(replay, shell=True, cwd=self.folder, capture_output=True, text=True)
        self.assertEqual(again.returncode, 1, again.stdout + again.stderr)
        self.assertIn("stays_available", again.stdout)

    def test_it_can_go_on_after_failures_and_tells_a_ci_server(self):
        run = self.sweep("good", "bad", "--failures", "0", "--junit", "out.xml", environment={"GITHUB_ACTIONS": "true"})
        self.assertEqual(run.returncode, 1)
        self.assertEqual(run.stdout.count("::error "), 4)
        suite = xml.etree.ElementTree.parse(self.folder / "out.xml").getroot()
        self.assertEqual((suite.get("tests"), suite.get("failures")), ("6", "4"))
        self.assertIn("replay", suite.find("testcase/failure").text)

    def test_runs_can_be_made_twice(self):
        self.assertEqual(self.sweep("good", "--verify", "100%").returncode, 0)

    def test_runs_branch_off_where_few_have_been(self):
        self.write("storm.toml", STORM)
        said = self.said("storm.toml", "--seeds", "1..150", "--explore", "--results", "e.db")
        self.assertEqual(said["verdict"], "held", said["failures"])
        self.assertGreater(said["branches"], 0)
        self.assertEqual(said["runs"], 150 + said["branches"])
        with sqlite3.connect(self.folder / "e.db") as results:
            identity, trace = results.execute("SELECT id, trace FROM run WHERE id LIKE '%/%:%' ORDER BY id").fetchone()
        again = subprocess.run([PROGRAM, "replay", identity, "--json"], cwd=self.folder, capture_output=True, text=True)
        self.assertEqual(json.loads(again.stdout)["trace"], trace, "a branch is replayed without a fork")
        self.assertEqual(self.said("storm.toml", "--seeds", "1..150", "--results", "e.db")["runs"], said["runs"], "they are known")

    def test_a_branch_is_verified_like_any_run(self):
        self.write("storm.toml", STORM)
        said = self.said("storm.toml", "--seeds", "1..120", "--explore", "--verify", "100%")
        self.assertEqual((said["verdict"], said["verified"]), ("held", 120), said["failures"])

    def test_a_run_is_the_same_whatever_its_process_ran_before(self):
        self.write("storm.toml", STORM)
        self.assertEqual(self.sweep("storm.toml", "--seeds", "1..6", "--jobs", "1", "--results", "s.db").returncode, 0)
        with sqlite3.connect(self.folder / "s.db") as results:
            runs = results.execute("SELECT id, trace FROM run").fetchall()
        self.assertEqual(len(runs), 6)
        for identity, trace in runs:
            alone = subprocess.run([PROGRAM, "replay", identity, "--json"], cwd=self.folder, capture_output=True, text=True)
            self.assertEqual(json.loads(alone.stdout)["trace"], trace, identity)

    def test_who_is_killed_is_run_again(self):
        self.write("long.toml", QUIET.replace('"2s"', '"600s"').replace("1..4", "1..1"))
        sweep = subprocess.Popen(self.command("long.toml", "--results", "k.db"), cwd=self.folder, stdout=subprocess.PIPE, text=True)
        deadline = time.monotonic() + 60
        while not (children := subprocess.run(["pgrep", "-P", str(sweep.pid)], capture_output=True, text=True).stdout.split()):
            self.assertLess(time.monotonic(), deadline)
        os.kill(int(children[0]), signal.SIGKILL)
        out, _ = sweep.communicate(timeout=120)
        self.assertEqual(sweep.returncode, 3, "a scheduler is to begin it again")
        self.assertIn("was killed externally", out)
        self.assertEqual(self.runs_in("k.db"), 0, "that says nothing about the run")

    def test_a_scenario_runs_once_however_it_is_asked_for(self):
        shipped = str(pathlib.Path(__file__).resolve().parents[2] / "scenarios" / "broker" / "first_run.toml")
        self.assertEqual(self.said("broker/first_run", shipped, "--seeds", "1..2")["runs"], 2)

    def test_an_output_that_cannot_be_written_is_told_before_anything_runs(self):
        (self.folder / "x.xml.part").mkdir()
        run = self.sweep("bad", "--junit", "x.xml")
        self.assertEqual((run.returncode, run.stdout, run.stderr), (2, "", "x.xml cannot be written\n"))

    def test_a_link_to_standard_output_stays_one(self):
        (self.folder / "out").symlink_to("/proc/self/fd/1")
        with open(self.folder / "said", "w", encoding="utf-8") as said:
            subprocess.run(self.command("good", "--seeds", "1", "--junit", "out"), cwd=self.folder, stdout=said, check=True)
        self.assertTrue((self.folder / "out").is_symlink(), "as /dev/stdout is")

    def test_what_is_known_to_fail_counts(self):
        known = [self.sweep("bad", "--results", "f.db").stdout for _ in range(2)]
        self.assertIn("replay:", known[1])
        self.assertEqual(self.runs_in("f.db"), int(known[0].split()[0]), "no other run was begun")

    def test_a_sweep_that_does_not_get_about_fails(self):
        run = self.sweep("good", "--reach", "100%")
        self.assertEqual(run.returncode, 1)
        self.assertIn("--reach requires 100 %", run.stdout)
        self.assertIn("no run reached these probes:\n", run.stdout)
        said = self.said("good", "--reach", "0%")
        self.assertGreater(said["points"], len(said["never_reached"]))

    def test_a_fault_that_never_changes_anything_is_named(self):
        faults = "".join(f'[[fault]]\nat = "{at}"\n{fault}\n' for at, fault in
                         (("500ms", 'clog = { for = "300ms" }'), ("1s", 'disk_capacity = { bytes = "900GB" }')))
        self.write("faults.toml", QUIET.replace("[run]", faults + "[run]"))
        run = self.sweep("faults.toml", "--faults")
        self.assertEqual(run.returncode, 0, run.stdout)
        self.assertIn("1 of 2 kinds of faults never had an effect: disk_capacity\n", run.stdout)
        self.assertRegex(run.stdout, r"clog +broker-client +4 +[1-4] +\d+\n")
        self.assertNotIn("never had an effect", self.sweep("good").stdout)
        said = self.said("faults.toml")
        self.assertEqual(said["never_effective"], ["disk_capacity"])
        self.assertEqual({one["kind"] for one in said["faults"]}, {"clog", "disk_capacity"})

    def test_shards_are_everything_once(self):
        ids = []
        for part in ("1/3", "2/3", "3/3"):
            self.assertEqual(self.sweep("good", "--shard", part, "--results", f"{part[0]}.db").returncode, 0)
            with sqlite3.connect(self.folder / f"{part[0]}.db") as results:
                ids += [row[0] for row in results.execute("SELECT id FROM run")]
        self.assertEqual((len(ids), len(set(ids))), (8, 8))

    def test_each_shard_has_runs_of_every_scenario(self):
        for part in ("1/2", "2/2"):
            self.assertEqual(self.sweep("good", "--shard", part, "--results", f"{part[0]}.db").returncode, 0)
            with sqlite3.connect(self.folder / f"{part[0]}.db") as results:
                self.assertEqual(results.execute("SELECT COUNT(*) FROM run GROUP BY scenario").fetchall(), [(2,), (2,)])

    def test_a_scheduler_can_choose_the_shard(self):
        slurm = self.said("good", "--shard", "auto/4", environment={"SLURM_ARRAY_TASK_ID": "2"})
        kubernetes = self.said("good", "--shard", "auto/4", environment={"JOB_COMPLETION_INDEX": "1"})
        self.assertEqual((slurm["runs"], slurm["verdict"]), (2, "held"))
        self.assertEqual(kubernetes["runs"], 2)
        self.assertEqual(self.sweep("good", "--shard", "auto/4").returncode, 2)

    def test_killed_in_the_middle_it_goes_on_where_it_was(self):
        arguments = ["good", "--seeds", "1..400", "--results", "r.db"]
        first = subprocess.Popen(self.command(*arguments), cwd=self.folder, stdout=subprocess.DEVNULL, start_new_session=True)
        self.wait_for_runs("r.db", 10)
        os.killpg(first.pid, signal.SIGKILL)
        first.wait()
        before = self.runs_in("r.db")
        self.assertGreaterEqual(before, 10)
        said = self.said("good", "--seeds", f"1..{before}", "--results", "r.db")
        self.assertEqual((said["verdict"], said["runs"]), ("held", 2 * before))
        self.assertGreaterEqual(said["known"], before)
        self.assertLess(said["known"], 2 * before, "there was something left to do")

    def runs_in(self, name):
        try:
            with sqlite3.connect(self.folder / name) as results:
                return results.execute("SELECT COUNT(*) FROM run").fetchone()[0]
        except sqlite3.OperationalError:
            return 0

    def wait_for_runs(self, name, count):
        deadline = time.monotonic() + 120
        while self.runs_in(name) < count:
            self.assertLess(time.monotonic(), deadline, "the sweep does not get on")
            time.sleep(0.1)

    def test_two_sweeps_may_write_to_one_database(self):
        sweeps = [subprocess.Popen(self.command("good", "--seeds", "1..30", "--results", "two.db"), cwd=self.folder, stdout=subprocess.DEVNULL,
                                   stderr=subprocess.PIPE, text=True) for _ in range(2)]
        said = [sweep.communicate(timeout=300)[1] for sweep in sweeps]
        self.assertEqual([(sweep.returncode, words) for sweep, words in zip(sweeps, said)], [(0, "")] * 2)
        self.assertEqual(self.runs_in("two.db"), 60)

    def test_an_interrupt_ends_it_cleanly(self):
        sweep = subprocess.Popen(self.command("good", "--seeds", "1..100000", "--results", "i.db"), cwd=self.folder,
                                 stdout=subprocess.PIPE, text=True)
        self.wait_for_runs("i.db", 1)
        sweep.send_signal(signal.SIGINT)
        out, _ = sweep.communicate(timeout=60)
        self.assertEqual(sweep.returncode, 130)
        self.assertRegex(out, r"(?m)^interrupted: no failure in \d+ runs? of ")
        self.assertNotRegex(out, r"(?m)^passed")

    def test_a_budget_ends_it(self):
        run = self.sweep("good", "--seeds", "1..100000", "--budget", "1s")
        self.assertEqual(run.returncode, 0, run.stdout)
        self.assertIn("not run", run.stdout)

    def test_junit_lists_a_scenario_without_a_run_as_skipped(self):
        run = self.sweep("bad", "good", "--jobs", "1", "--failures", "1", "--junit", "out.xml")
        self.assertIn("2 of 3 scenarios had no run", run.stdout)
        suite = xml.etree.ElementTree.parse(self.folder / "out.xml").getroot()
        self.assertEqual([suite.get(key) for key in ("tests", "failures", "skipped")], ["3", "1", "2"])
        self.assertEqual([case.get("name")[:4] for case in suite.findall("testcase[skipped]")], ["good", "good"])

    def test_a_shard_does_not_skip_the_scenarios_of_other_shards(self):
        run = self.sweep("bad", "good", "--seeds", "1..1", "--shard", "1/2", "--jobs", "1", "--failures", "1", "--junit", "out.xml")
        self.assertIn("1 of 3 scenarios had no run", run.stdout)
        self.assertEqual(xml.etree.ElementTree.parse(self.folder / "out.xml").getroot().get("skipped"), "1")

    def test_a_sweep_without_a_run_fails_for_who_reads_junit_too(self):
        run = self.sweep("good", "--budget", "1ns", "--junit", "none.xml")
        self.assertEqual(run.returncode, 1)
        self.assertIn("inconclusive: no runs\n", run.stdout)
        self.assertEqual(xml.etree.ElementTree.parse(self.folder / "none.xml").getroot().get("failures"), "1")

    def test_what_is_wrong_is_one_line_and_exits_with_2(self):
        self.write("broken/x.toml", "title = 3")
        (self.folder / "empty").mkdir()
        (self.folder / "letter.db").write_text("dear reader, " * 20)
        for arguments, words in (
                (["broken"], "broken/x.toml"), (["nowhere"], "nowhere"), (["empty"], "no scenario found in empty"),
                (["good", "--seeds", "9..2"], "--seeds"), (["good", "--shard", "9/3"], "numbered 1 to 3"), (["good", "--shard", "x"], "such as 2/8"),
                (["good", "--budget", "soon"], "--budget"), (["good", "--verify", "maybe"], "--verify"),
                (["good", "--results", "no/such.db"], "no/such.db"), (["good", "--results", "letter.db"], "not a database"),
                (["good", "--results", "same", "--junit", "same"], "the same file"),
                (["good", "--results", "x.part", "--junit", "x"], "the same file"),
                (["good", "--seeds", "1", "--results", "/dev/full"], "/dev/full"), (["good", "--seeds", "1", "--junit", "/dev/full"], "/dev/full")):
            with self.subTest(arguments):
                run = self.sweep(*arguments)
                self.assertEqual(run.returncode, 2, run.stdout + run.stderr)
                self.assertIn(words, run.stderr)
                self.assertEqual(run.stderr.count("\n"), 1, run.stderr)


if __name__ == "__main__":
    unittest.main()
