"""The verdicts of `squall test` on programs that go silent, keep state or drop a topic, and on their correct twins."""

import json
import pathlib
import resource
import shlex
import subprocess
import sys
import tempfile
import unittest
from xml.etree import ElementTree

from round_trips import BUILD

PROGRAMS = str(pathlib.Path(__file__).resolve().with_name("verdict_programs.py"))
# The program, further options, the exit code, and a pattern for the report.
VERDICTS = [
    ("source hangs", "", 1, r"writes to out stopped.*in hang\n.*FAILED: no_progress, in run 1"),
    ("source quits", "", 1, "exited with code 0.*FAILED: no_progress"),
    ("source drops-partition", "", 1, r"writes to out \(partition \d\) stopped"),
    ("source replica-2-hangs", "--replicas 2 --faults write-outage", 1, r"\(app-2, .*app-2, Python thread"),
    ("source backs-off", "", 0, "app resumes its writes to out"),
    ("source standby", "--replicas 2", 0, r"app resumes its writes to out\n"),
    ("source finite", "--faults long-write-outage", 0, "passed"),
    ("source finite idles", "--faults long-write-outage", 0, "also stops without faults.*hangs NOT checked"),
    ("source finite hangs", "", 1, "did not complete.*in hang"),
    ("source", "--require-results", 1, "INCONCLUSIVE: --require-results"),
    ("counter mutes", "--rate 2/s", 1, "writes to out stopped"),
    ("counter", "--replicas 4", 0, "resumes its commits of in, reads of in, writes to out\n"),
    ("paused_state", "", 0, "own state in state,"),
    ("paused_state pauses", "", 1, r'group "shop", in/\d'),
    ("restored_state", "", 0, "own state in state,"),
    ("restored_state creates", "", 0, "own state in shop-leader, state,"),
    ("drops_refunds", """--value '{"id": "x-{n}"}'""", 0, "orders have the same ids.*results NOT checked"),
    ("drops_refunds", """--value '{"id": "x-{n}"}' --inputs topic:refunds --results topic:out""", 0, "same ids.*NOT checked for orders, refunds"),
    ("audits", "", 0, "a loss in only one of audit, out"),
    ("crashes", "--rate 2/s --faults commit-errors", 1, "SIGSEGV ended it.*FAILED: crashed, in run 1"),
    ("crashes", "--rate 2/s --faults commit-errors --allow crashed", 0, "warnings +crashed in 1 run"),
    ("crashes exits", "--rate 2/s --faults commit-errors", 0, r"exited_with_error in 1 run; to fail on it.*first seen: .*app-1"),
    ("needs_a_field", "", 2, r"application_runs: .*fed topics +in\n(?!.*--time real)"),
]
# A file, its text, the command that builds it, the one that runs it, and a part of a frame.
STACKS = [
    ("a.py", "import time\ndef stuck(): time.sleep(999)\nstuck()", "true", f"{sys.executable} a.py; true", "line 2 in stuck"),
    ("A.java", "class A { public static void main(String[] a) throws Exception { Thread.sleep(999999); } }", "javac A.java", "java A", "A.main(A.java:1)"),
    ("a.go", 'package main\nimport "time"\nfunc main() { time.Sleep(time.Hour) }', "go build a.go", "./a", "main.main (a.go:3)"),
    ("a.js", "setTimeout(() => {}, 999999)", "true", "node a.js", "the event loop is idle"),
    ("a.cc", "#include <unistd.h>\nvoid stuck() { pause(); }\nint main() { stuck(); }", "g++ a.cc", "./a.out", "stuck() (a.out)"),
]


class Case(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def squall(self, code, line):
        def cap():
            resource.setrlimit(resource.RLIMIT_DATA, (3 << 30, resource.getrlimit(resource.RLIMIT_DATA)[1]))

        run = subprocess.run([BUILD / "tools/squall", *shlex.split(line)], cwd=self.folder, capture_output=True, text=True, check=False, preexec_fn=cap)
        self.assertEqual(run.returncode, code, (run.stdout + run.stderr)[-4000:])
        return run.stdout or run.stderr if "--json" in line else run.stdout + run.stderr

    def search(self, code, program, options):
        faults = "" if "--faults" in options else "--faults lost-produce-response"
        return self.squall(code, f"test --jobs 1 --runs 1 --budget 1h --shrink-budget 0s {faults} {options} -- {sys.executable} {shlex.quote(PROGRAMS)} {program}")

    def scenario(self, command, keys="", tables="", duration="3s"):
        (self.folder / "s.toml").write_text(f"""title = "t"
            run.duration = "{duration}"
            expect = {{ faults_min = 0, requests_min = 0 }}
            {tables}
            [[application]]
            name = "a"
            command = {json.dumps(["sh", "-c", command])}
            {keys}""")

    def lines(self, code, results, command="true"):
        self.scenario(command, tables=f'outcome = [{{ inputs = {{ command = ["seq", "9"], id = "line" }}, results = {{ {results}, id = "line" }} }}]')
        return self.squall(code, "run s.toml")


class Quick(Case):
    def test_a_dropped_topic_and_a_thin_search_are_stated(self):
        text = self.search(1, "drops_refunds", "--faults leader-moves,outage --min-patterns 100% --junit j.xml")
        self.assertRegex(text, r"(?s)refunds: none of its.*INCONCLUSIVE: --min-patterns.*virtual time.*results NOT checked for refunds\n")
        self.assertNotIn("from topic refunds", text)
        properties = {one.get("name"): one.get("value") for one in ElementTree.parse(self.folder / "j.xml").iter("property")}
        self.assertEqual((properties["time"], properties["unchecked_inputs"]), ("virtual", "refunds"))
        self.assertLess(int(properties["patterns_run"]), int(properties["patterns"]))

    def test_only_a_signal_that_squall_did_not_send_is_a_crash(self):
        for at_stop, allowed, code in [("kill -SEGV $$", "", 1), ("exit 139", "", 1), ("kill -SEGV $$", '"crashed_at_stop"', 0), ("exit 3", "", 0), ("trap - TERM; kill $$", "", 0)]:
            with self.subTest(at_stop, allowed=allowed):
                self.scenario(f"trap '{at_stop}' TERM; echo up; while sleep 1; do :; done", 'ready.output = "up"')
                path = self.folder / "s.toml"
                path.write_text(path.read_text().replace("faults_min = 0,", f"faults_min = 0, allow_findings = [{allowed}],"))
                self.assertEqual("SIGSEGV ended it during a graceful stop" in self.squall(code, "run s.toml"), bool(code or allowed))

    def test_a_reported_crash_does_not_hide_a_loss(self):
        text = self.search(1, "crashes at-stop commits-first", "--rate 2/s --faults kill-after-commit --failures 0")
        self.assertRegex(text, r"(?s)found crashed_at_stop; .*found outcome_at_least_once with kill-after-commit; .*and 1 other failure")
        self.assertNotIn("allow_findings", (self.folder / "squall-test/scenario.toml").read_text())

    def test_a_late_result_is_lost_only_after_the_wait(self):
        tables = """outcome = [{ inputs = { command = ["seq", "9"], id = "line" }, results = { file = "${SQUALL_SHARED}/done", id = "line" } }]
            fault = [{ at = "1s", pause.node = "application(a)" }]"""
        for lease, heal, code in [(300, "30s", 0), (500, "30s", 1), (500, "10m", 0)]:
            self.scenario(f"echo up; seq 8 > $SQUALL_SHARED/done; sleep {lease}; echo 9 >> $SQUALL_SHARED/done; sleep 9999", 'ready.output = "up"', tables)
            self.assertEqual("Squall waited 360s for more" in self.squall(code, f"run s.toml --set run.heal={heal}"), code == 1)

    def test_a_commit_may_name_a_partition_twice(self):
        self.assertIn("passed", self.search(0, "commits_each_record", "--faults connection-reset"))

    def test_a_programs_own_topic_settings_apply(self):
        self.search(0, "creates_late", "--faults connection-reset")
        self.assertRegex((self.folder / "squall-test/scenario.toml").read_text(), r'name = "out"\npartitions = 10\n(replication = 1\n)?.*retention.ms" = "?7200000')

    def test_silence_is_an_outage_and_fails_only_after_its_timeout(self):
        for timeout, code in [("20s", 1), ("40s", 0)]:
            self.scenario("while echo x | kcat -P -t t -b $BOOTSTRAP_SERVERS; do sleep 35; done",
                          f'steady = [{{ activity = "writes", name = "t" }}]\nsilence_timeout = "{timeout}"', 'topic = [{ name = "t" }]')
            self.assertEqual(json.loads(self.squall(code, "run s.toml --json"))["impact"]["outage_s"] > 20, code == 1)
        self.assertRegex(self.squall(0, "sweep s.toml --junit j.xml"), "passed: .*virtual time.*results NOT checked")
        self.assertIn('name="results_checked" value="false"', (self.folder / "j.xml").read_text())

    def test_an_episode_starts_only_after_the_recovery_from_the_one_before(self):
        faults = ", ".join(f'{{ name = "kill {n}", episode = {n}, at = "1s", crash.node = "application(a)" }}' for n in (1, 2))
        for silence, code, faults_run in [(8, 0, 2), (999, 1, 1)]:  # only the second process is silent, so the second kill would cure it
            self.scenario(f"echo up | tee -a starts; [ $(wc -l < starts) = 2 ] && sleep {silence}; while echo up; do sleep 1; done",
                          'ready.output = "up"\nsteady = [{ activity = "output" }]\nsilence_timeout = "15s"', f"fault = [{faults}]", "10m")
            report = json.loads(self.squall(code, "run s.toml --json"))
            self.assertEqual(report["counts"]["faults_that_hit"], faults_run)
            self.assertLess(report["virtual_s"], 120)
        path = self.folder / "s.toml"
        path.write_text(path.read_text().replace("faults_min = 0,", "").replace("10m", "3s").replace("999", "1"))
        self.assertIn("episode 2 never started", self.squall(1, "run s.toml"))
        self.scenario("true", tables='fault = [{ at = "launch", episode = 2, reset = {} }]')
        self.assertIn("must be 1", self.squall(2, "run s.toml"))


class Long(Case):
    def test_verdicts(self):
        for program, options, code, pattern in VERDICTS:
            with self.subTest(program, options=options):
                self.assertRegex(self.search(code, program, options), "(?s)" + pattern)

    def test_an_episode_waits_for_new_input_without_steady_work(self):
        tables = """topic = [{ name = "t" }]
            workload = [{ feed = "t", rate = "5/s" }]
            fault = [{ episode = 1, at = "6s", kafka_error = { api = "OffsetCommit", error = "ILLEGAL_GENERATION" } },
                     { episode = 2, at = "1m", crash.node = "application(a)" }]"""
        self.scenario(f"{sys.executable} {shlex.quote(PROGRAMS)} commits_until_error", tables=tables, duration="5m")
        self.assertIn("no_progress", self.squall(1, "run s.toml"))
        path = self.folder / "s.toml"
        path.write_text(path.read_text().replace("faults_min = 0,", "").replace("5m", "40s").replace("_error\"]", "_error goes-on\"]"))
        self.assertIn("episode 2 never started, because the fault phase ended", self.squall(1, "run s.toml"))

    def test_a_silence_that_ends_is_an_outage_too(self):
        self.scenario("for s in 1 30 $(yes 1 | head -n 99); do echo x | kcat -P -t t -b $BOOTSTRAP_SERVERS; sleep $s; done",
                      'steady = [{ activity = "writes", name = "t" }]', 'topic = [{ name = "t" }]')
        self.assertAlmostEqual(json.loads(self.squall(0, "run s.toml --json"))["impact"]["outage_s"], 30, delta=2)

    def test_work_is_waived_only_if_its_input_has_ended(self):
        for count, code, text in [(5, 0, "not checked: whether a resumes its reads of t"), (9999, 1, "its reads of t stopped")]:
            self.scenario("kcat -C -c 5 -t t -b $BOOTSTRAP_SERVERS; sleep 999", 'steady = [{ activity = "reads", name = "t" }]\nsilence_timeout = "10s"',
                          f'topic = [{{ name = "t" }}]\nworkload = [{{ feed = "t", count = {count} }}]')
            self.assertIn(text, self.squall(code, "run s.toml"))

    def test_a_hang_replays(self):
        self.assertIn("identical", self.search(1, "source hangs", ""))
        self.assertIn("this is the same run", self.squall(1, "replay squall-test/failure.json"))

    def test_stacks(self):
        for name, text, build, command, frame in STACKS:
            (self.folder / name).write_text(text)
            subprocess.run(build.split(), cwd=self.folder, check=True)
            self.scenario("echo up; " + command, 'ready.output = "up"\nruns = "to-completion"\ncompletion_timeout = "3s"')
            for time in ("virtual", "real"):
                with self.subTest(name, time=time):
                    self.assertIn(frame, self.squall(1, f"run s.toml --time {time}"))

    def test_line_sources_fit_in_memory_or_are_rejected_by_name(self):
        self.lines(0, 'file = "out"', "seq -f %0130.0f 1999000 > out; seq 9 >> out")
        self.assertIn("out exceeds the limit of 2,000,000", self.lines(1, 'file = "out"', "yes | head -c 200M > out"))
        self.assertIn("out exceeds the limit of 2,000,000", self.lines(1, 'file = "out"', "(echo [; seq -s, 3000000; echo ]) > out"))
        self.assertIn("the output of a exceeds", self.lines(1, 'output = "a"', "seq 2000001"))
        self.assertIn("the output of seq exceeds", self.lines(1, 'command = ["seq", "2000001"]'))


if __name__ == "__main__":
    unittest.main()
