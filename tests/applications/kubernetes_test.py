"""Applications as pods: their addresses, backoff and liveness probes, and the routine patterns of `squall test`."""

import json
import os
import pathlib
import shlex
import subprocess
import sys
import tempfile
import unittest
from unittest import mock

from round_trips import BUILD

PROGRAMS = str(pathlib.Path(__file__).resolve().with_name("kubernetes_programs.py"))
COPIER = """
topic = [{ name = "in", partitions = 2, replication = 3 }, { name = "out", partitions = 2, replication = 3 }]
workload = [{ feed = "in", rate = "2/s" }]
cluster = { brokers = 3, controllers = 3, combined = true }
"""
STEADY = 'steady = [{ activity = "writes", name = "out" }]\nsilence_timeout = "1m"\nport = 8080\n'
HTTP_PROBE = 'liveness = { http = "/health", period = "5s" }\n'


def application(name, program, keys=""):
    return f'[[application]]\nname = "{name}"\ncommand = {json.dumps([sys.executable, PROGRAMS, *program.split()])}\n{keys}\n'


def findings(report):
    return {one["name"]: one for one in report["application"]["findings"]}


def starts(report, node):
    return next(one["starts"] for one in report["applications"]["replicas"] if one["node"] == node)


class Case(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def squall(self, code, *arguments):
        done = subprocess.run([BUILD / "tools/squall", *arguments], cwd=self.folder, capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, code, done.stdout[:3000] + done.stderr)
        return json.loads(done.stdout) if "--json" in arguments else done.stdout + done.stderr

    def write(self, text, duration):
        (self.folder / "s.toml").write_text(f'title = "t"\nrun.duration = "{duration}"\nexpect = {{ faults_min = 0, requests_min = 0 }}\n{text}')

    def run_scenario(self, text, duration, code=0, options=("--json",)):
        self.write(text, duration)
        return self.squall(code, "run", "s.toml", "--seed", "1", *options)

    def search(self, code, program, options):
        return self.squall(code, "test", *shlex.split(f"--json --jobs 1 --rounds 1 --budget 1h --shrink-budget 0s --rate 2/s {options}"),
                           "--", sys.executable, PROGRAMS, *program.split())


class Addresses(Case):
    def observe(self, keys, fault, name="db-1"):
        text = self.run_scenario(f'kubernetes = {{ {keys} }}\nfault = [{{ at = "2s", {fault} }}]\n' + application("db", "echo", "port = 7000\nreplicas = 2")
                                 + application("watch", f"observer {name}", 'after = ["db"]\nready.output = "old"'), "20s", options=("--verbose",))
        return [line.split("watch-1")[1].strip(":| ") for line in text.splitlines() if "watch-1" in line and line.endswith(("db-1", "db-2", "Error"))]

    def test_a_stale_name_leads_to_a_silent_address(self):
        self.assertEqual(self.observe("", 'restart = { node = "application(db/1)" }'), ["old db-1", "old TimeoutError", "new TimeoutError"])

    def test_a_missing_name_does_not_resolve(self):
        self.assertEqual(self.observe('dns = "missing"', 'restart = { node = "application(db/1)" }'),
                         ["old db-1", "gaierror TimeoutError", "new TimeoutError"])

    def test_the_next_pod_gets_the_old_address(self):
        self.assertEqual(self.observe('old_address = "reused"', 'deploy = { application = "db" }')[-1], "new db-2")

    def test_a_crash_keeps_the_address(self):
        self.assertEqual(self.observe("", 'crash = { node = "application(db/1)" }'), ["old db-1", "old ConnectionRefusedError", "old db-1"])

    def test_the_name_of_an_application_keeps_its_address(self):
        self.assertEqual({line.split()[0] for line in self.observe("", 'deploy = { application = "db" }', "db")}, {"old"})

    def test_restarts_back_off(self):
        failing = '[[application]]\nname = "a"\ncommand = ["sh", "-c", "echo up; sleep 1; exit 1"]\nrestart = "always"\nready.output = "up"\n'
        report = self.run_scenario("kubernetes = {}\n" + failing, "90s", code=1)
        runs = starts(report, "a-1")[:5]
        self.assertEqual([round(later["started_s"] - earlier["ended_s"]) for earlier, later in zip(runs, runs[1:], strict=False)], [1, 10, 20, 40])

    def test_a_new_pod_does_not_wait_for_the_backoff(self):
        faults = ", ".join(f'{{ at = "{at}s", {kind} = {{ node = "applications(a)", for = "1s" }} }}' for at, kind in [(2, "crash"), (5, "crash"), (8, "restart")])
        runs = starts(self.run_scenario(f"kubernetes = {{}}\nfault = [{faults}]\n" + application("a", "echo", "port = 7000"), "20s"), "a-1")
        self.assertEqual(round(runs[2]["started_s"] - runs[1]["ended_s"]), 4)


class Probes(Case):
    def copier(self, modes, probe=HTTP_PROBE, more="", duration="60s", code=0):
        return self.run_scenario(COPIER + more + application("app", f"copier {modes}", STEADY + probe), duration, code)

    def test_a_probe_that_sees_a_hang_restarts_the_process(self):
        report = self.copier("hangs-once probe-sees-hangs")
        self.assertEqual(findings(report).keys() & {"killed_by_probe", "needless_kill", "probe_missed_hang"}, {"killed_by_probe"})
        self.assertIn("GET /health returned 503", findings(report)["killed_by_probe"]["evidence"][0])
        self.assertEqual(len(starts(report, "app-1")), 2)

    def test_a_probe_that_passes_misses_the_hang(self):
        for probe in (HTTP_PROBE, "liveness = {}", 'liveness.command = ["true"]'):
            with self.subTest(probe):
                found = findings(self.copier("hangs-once", probe, duration="20s", code=1))
                self.assertEqual(found.keys() & {"killed_by_probe", "no_progress", "probe_missed_hang"}, {"no_progress", "probe_missed_hang"})

    def test_a_probe_that_needs_kafka_causes_a_needless_kill(self):
        outage = 'fault = [{ at = "5s", partition = { from = "applications(app)", to = "all.brokers", mode = "refuse", for = "60s" } }]\n'
        found = findings(self.copier("probe-needs-kafka", more=outage, duration="70s"))
        self.assertIn("the next process failed the probe too", found["needless_kill"]["evidence"][0])
        self.assertNotIn("killed_by_probe", findings(self.copier("", more=outage, duration="70s")))

    def test_the_kill_of_a_working_process_is_needless(self):
        probe = 'liveness = { command = ["sh", "-c", "test -e once || { touch once; sleep 5; }"], failures = 1, initial_delay = "10s" }'
        evidence = findings(self.copier("", probe, duration="20s"))["needless_kill"]["evidence"][0]
        self.assertRegex(evidence, "its command did not finish within 1s; meanwhile its .* went on")

    def test_repeated_kills_after_the_heal_are_a_crash_loop(self):
        probe = 'liveness = { command = ["false"], period = "3s" }\nready.output = "up"'
        text = f'[[application]]\nname = "a"\ncommand = ["sh", "-c", "echo up; exec sleep 999"]\n{probe}\n'
        finding = self.run_scenario(text, "20s", code=1)["findings"][0]
        self.assertRegex(finding["what"], "crash loop.*stopped by its liveness probe")

    def test_a_slow_start_needs_a_startup_probe(self):
        found = findings(self.copier("slow-start", duration="5s", code=1))
        self.assertIn("it was not ready yet", found["needless_kill"]["evidence"][0])
        self.assertNotIn("killed_by_probe", findings(self.copier("slow-start", 'liveness = { http = "/", startup = "1m" }', duration="5s")))

    def test_a_pause_fails_an_http_probe_but_no_tcp_probe(self):
        pause = 'fault = [{ at = "5s", pause = { node = "applications(app)", for = "25s" } }]\n'
        self.assertIn("did not finish within 1s", findings(self.copier("", more=pause, duration="35s"))["killed_by_probe"]["evidence"][0])
        self.assertNotIn("killed_by_probe", findings(self.copier("", 'liveness.period = "5s"', pause, duration="35s")))

    def test_bad_probes_are_rejected(self):
        for keys, message in [("liveness = {}", "needs a `command` or a `port`"), ('port = 1\nliveness.http = "a b"', "must be a path"),
                              ('liveness = { command = ["true"], http = "/" }', "a probe does one thing"),
                              ('port = 1\nliveness = {}\nrestart = "never"', 'remove restart = "never"')]:
            self.assertRegex(self.run_scenario(application("a", "echo", keys), "1s", 2, ()), rf"s\.toml:\d+.*liveness.*{message}")


class Routine(Case):
    def test_a_correct_program_survives(self):
        report = self.search(0, "copier", "--faults changed-addresses,repeated-input,single-replica,recreated-topic")
        self.assertEqual(report["patterns"], {"changed-addresses": 1, "repeated-input": 1, "single-replica": 1, "recreated-topic": 1})
        self.assertTrue(any("recreated-topic" in line for line in report["not_checked"]))

    def test_bad_input_is_opt_in(self):
        self.assertEqual(self.search(0, "copier", "--runs 1")["patterns"].keys() & {"malformed-input", "tombstone-input", "repeated-input"}, {"repeated-input"})
        report = self.search(1, "copier", "--faults bad-input --failures 0")
        self.assertEqual({pattern for one in report["failures"] for pattern in (one["pattern"], *one["other_patterns"])}, {"malformed-input", "tombstone-input"})
        self.assertEqual(self.search(0, "copier skips-bad-input", "--faults bad-input")["patterns"], {"malformed-input": 1, "tombstone-input": 1})

    def test_repeated_input_tests_deduplication(self):
        outcome = ('outcome = [{ inputs.topic = "in", results.topic = "out", promise = "exactly-once", same_id = "one-input" }]\n'
                   'fault = [{ at = "5s", bad_input = { topic = "in", count = 3 } }]\n')
        report = self.run_scenario(COPIER + outcome + application("app", "copier"), "10s", code=1)
        self.assertEqual(report["findings"][0]["check"], "outcome_at_most_once")
        self.run_scenario(COPIER + outcome + application("app", "copier deduplicates"), "10s")

    def test_a_pattern_counts_only_if_its_error_was_met(self):
        options = ("--json", "--rounds", "1", "--faults", "leader-moves", "--allow", "acknowledged_records_lost")
        report = self.squall(1, "test", *options, "--", sys.executable, PROGRAMS, "without_acks")
        self.assertEqual((report["verdict"], report["patterns"]), ("did-nothing", {"leader-moves": 0}))
        self.assertEqual(self.search(0, "copier", "--faults leader-moves")["patterns"], {"leader-moves": 1})

    def test_the_errors_met_belong_to_their_fault(self):
        faults = ('fault = [{ name = "idle", at = "5s", crash = { node = "controller.1" } }, { name = "leader", at = "30s", crash = { node = "leader(in/0)" } }]\n')
        met = self.run_scenario(COPIER.replace(", combined = true", "") + faults + application("app", "copier"), "45s")["applications"]["errors_met"]["app"]
        self.assertNotIn("disconnect", met["idle"])
        self.assertIn("disconnect", met["leader"])

    def test_a_deleted_topic_has_no_outcome(self):
        text = COPIER + 'outcome = [{ inputs.topic = "in", results.topic = "out" }]\nfault = [{ at = "1s", recreate_topic.topic = "in" }]\n'
        self.assertIn("no [[outcome]] can be judged", self.run_scenario(text + application("app", "copier"), "5s", 2, ()))


@unittest.skipIf("confluent" in os.environ.get("SQUALL_TEST_SKIP", "").split(","), "--skip confluent")
class Tokens(Case):
    SECURITY = 'security = { protocol = "SASL_PLAINTEXT", mechanism = "OAUTHBEARER"%s }\n'

    def setUp(self):
        super().setUp()
        # Debian's librdkafka 2.0.2 crashes when it renews its own token.
        self.enterContext(mock.patch.dict(os.environ, PYTHONPATH=str(BUILD / "confluent")))

    def test_a_program_that_renews_its_token_survives(self):
        (self.folder / "tokens.toml").write_text('title = "t"\n' + self.SECURITY % "")
        for modes in ("", "token-file"):
            self.assertEqual(self.search(0, f"copier {modes}", "tokens.toml --faults expiring-token")["patterns"], {"expiring-token": 1})

    def test_a_program_that_keeps_its_token_is_locked_out(self):
        text = COPIER + self.SECURITY % ', token_lifetime = "10s"' + 'fault = [{ name = "f", at = "15s", reset = { from = "all.clients", to = "all.brokers" } }]\n'
        report = self.run_scenario(text + application("app", "copier token-file keeps-token", STEADY.replace("1m", "10s")), "20s", code=1)
        self.assertIn("SASL_AUTHENTICATION_FAILED", report["applications"]["errors_met"]["app"]["f"])


if __name__ == "__main__":
    unittest.main()
