#!/usr/bin/python3
"""`test`, `run`, `sweep`, `replay` and `shrink` with applications: application_commands_test.py PROGRAM [unittest arguments]"""

import contextlib
import json
import os
import pathlib
import shutil
import signal
import sqlite3
import subprocess
import sys
import tempfile
import unittest
from xml.etree import ElementTree

from application_sources import DEAD_WORKER, JAVA_JOB, LEDGER, PIPELINE, PRODUCER, PUBLISHER, RELAY, REPORTER, RESTORER, ROUTER, THREADS, TRANSACTOR

PROGRAM = os.path.abspath(sys.argv.pop(1))
SHELL_SCENARIO = """title = "t"
topic = [{ name = "t" }]
application = [{ name = "job", command = ["sh", "-c", "echo hello; echo x | kcat -P -t t -b $BOOTSTRAP_SERVERS"], check = ["sh", "check.sh"] }]
fault = [{ at = "0s", slow_cpu = { for = "100ms" } }]
expect = { faults_min = 0 }
run = { duration = "1s" }
"""


class Case(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        self.folder = self.root / "my project"
        self.folder.mkdir()
        for name, text in {"s.toml": SHELL_SCENARIO, "check.sh": "echo '<b>&' >&2; exit 1\n", "app.py": PIPELINE}.items():
            (self.folder / name).write_text(text)

    def squall(self, code, *arguments, cwd=None):
        run = subprocess.run([PROGRAM, *arguments], cwd=cwd or self.folder, capture_output=True, text=True, timeout=600, check=False)
        self.assertEqual(run.returncode, code, (run.stdout + run.stderr)[:4000])
        return run

    def report(self, code, command, *arguments, cwd=None):
        return json.loads(self.squall(code, command, "--json", *arguments, cwd=cwd).stdout)

    def fix(self):
        (self.folder / "check.sh").write_text("exit 0\n")


class CommandsTest(Case):
    def test_a_run_is_the_same_without_the_stub_for_system_calls(self):
        (self.folder / "app.py").write_text(THREADS)
        library = next(word for word in pathlib.Path("/proc/self/maps").read_text().split() if word.endswith("/libc.so.6"))
        outputs = []
        for name in ("libc.so.6", "libc.copy"):  # Squall patches only a library with the first name
            shutil.copy(library, self.folder / name)
            (self.folder / "s.toml").write_text(f"""title = "t"
                application = [{{ name = "a", command = ["{sys.executable}", "-IS", "app.py"], env = {{ LD_PRELOAD = "./{name}" }}, check = ["false"] }}]
                run = {{ duration = "1s", time = "virtual", date = "2030-01-01" }}""")
            outputs.append(self.report(1, "run", "s.toml")["applications"]["output"][0]["text"].split())
        self.assertEqual(outputs, [["400", outputs[0][1], is_patched] for is_patched in ("True", "False")])

    def test_a_failure_is_rerun_and_replays_from_another_directory(self):
        programs = self.report(1, "run", "s.toml", "--bundle", "../b.json")["applications"]
        self.assertEqual((programs["time"], programs["rerun"]["result"]), ("virtual", "identical"))
        self.assertEqual(programs["diagnosis"]["origin"], "application")
        replay = self.squall(1, "replay", "b.json", "--verbose", cwd=self.root)
        self.assertIn("job check: sh check.sh", replay.stderr)
        self.assertIn("job-1 | hello", replay.stdout)
        self.assertIn("this is the same run", replay.stdout)
        self.fix()
        self.assertEqual(self.report(0, "replay", "../b.json")["replay"]["changed"], ["check.sh"])
        shutil.move(self.folder, self.root / "moved")
        self.assertIn("--directory", self.squall(2, "replay", "b.json", cwd=self.root).stderr)
        self.assertIn("did not occur", self.squall(0, "replay", "b.json", "--directory", "moved", cwd=self.root).stdout)

    def test_a_sweep_replaces_the_stored_run_of_a_changed_program(self):
        sweep = ("sweep", "s.toml", "--results", "../r.db", "--jobs", "1")
        self.assertEqual(self.report(1, *sweep)["failures"][0]["rerun"]["result"], "identical")
        self.fix()
        self.assertIn("applications ran in virtual time", self.squall(0, *sweep).stdout)
        with contextlib.closing(sqlite3.connect(self.root / "r.db")) as database:
            self.assertEqual(database.execute("SELECT verdict, (SELECT COUNT(*) FROM finding) FROM run").fetchall(), [("held", 0)])

    def test_a_shrunk_scenario_runs_where_it_is_written(self):
        shrunk = self.report(0, "shrink", "s.toml", "--out", "../small.toml", "--bundle", "../b.json", "--jobs", "1")
        self.assertEqual(shrunk["after"]["faults"], 0)
        self.assertEqual(self.report(1, "replay", "../b.json")["replay"]["trace"], "matches")
        self.fix()
        self.squall(0, "run", "small.toml", cwd=self.root)

    def test_a_failure_without_faults_is_written_as_junit(self):
        failure = self.report(1, "test", "s.toml", "--junit", "j.xml")["failure"]
        self.assertEqual((failure["run"], failure["check"], failure["rerun"]["result"]), (0, "application_check", "identical"))
        self.assertIn("<b>&", ElementTree.parse(self.folder / "j.xml").find("testcase/failure").text)

    def test_a_failed_check_of_the_cluster_is_not_blamed_on_the_application(self):
        self.fix()
        scenario = SHELL_SCENARIO.replace("faults_min = 0", 'events = { records-appended = "0" }').replace("echo x", "(sleep 0.3; echo x)")
        (self.folder / "s.toml").write_text(scenario)
        report = self.report(3, "test", "s.toml", "--runs", "1", "--shrink-budget", "0s")
        self.assertEqual((report["verdict"], report["failure"]["origin"]), ("cluster-failed", "cluster"))

    def test_a_scenario_may_rely_on_the_default_brokers(self):
        (self.folder / "s.toml").write_text(SHELL_SCENARIO.replace('name = "t"', 'name = "t", replication = 3'))
        self.assertEqual(self.report(1, "test", "s.toml")["failure"]["check"], "application_check")

    def test_an_edited_scenario_is_kept(self):
        written = self.folder / "squall-test/scenario.toml"
        self.squall(1, "test", "s.toml")
        self.assertNotIn("edits", self.squall(1, "test", "s.toml").stderr)
        for number in (1, 2):
            edited = written.read_text() + f"# edit {number}\n"
            written.write_text(edited)
            self.assertIn(f"scenario.edited-{number}.toml", self.squall(1, "test", "s.toml").stderr)
            self.assertEqual(written.with_suffix(f".edited-{number}.toml").read_text(), edited)

    def test_a_request_that_the_brokers_always_reject_is_named(self):
        program = pathlib.Path(__file__).resolve().parents[2] / "examples/applications/invoices.py"  # its session timeout is 2 s
        self.assertIn("every JoinGroup request failed with INVALID_SESSION_TIMEOUT", self.squall(2, "test", "--", sys.executable, str(program)).stderr)

    def test_bad_usage_names_the_remedy(self):
        for arguments, message in [
            ("test", "name a command"),
            ("test python3 app.py", "after `--`"),
            ("test --faults kil -- true", '"kill"'),
            ("test --budget 0s -- true", "--budget"),
            ("test --feed missing.csv -- true", "missing.csv cannot be read"),
            ("test --results out.txt -- true", "file:PATH"),
            ("test --junit s.toml s.toml", "names the scenario itself"),
            ("test -- ./missing", "./missing"),
            ("test -- true", "BOOTSTRAP_SERVERS"),
            ("test -- true", "flush"),
            ("test -- false", "before its first Kafka request"),
            ("test s.toml --check no-such-command", "cannot run its check"),
            ("test --forbid commit_of_by_one -- true", '"commit_off_by_one"'),
            ("test --budget 1ms -- sleep 9", "raise --budget"),
            ("sweep s.toml --explore", "cannot fork"),
            ("run broker/first_run --time real", "[[application]]"),
        ]:
            with self.subTest(arguments):
                self.assertIn(message, self.squall(2, *arguments.split()).stderr)


class SearchTest(Case):
    def search(self, code, options, program):
        return self.report(code, "test", "--jobs", "1", *options.split(), "--", sys.executable, "app.py", *program.split())

    def test_a_commit_before_the_flush_is_found_without_a_declaration(self):
        failure = self.search(1, "--runs 10", "id no-flush")["failure"]
        self.assertEqual(failure["check"], "outcome_at_least_once")
        self.assertLessEqual(failure["shrink"]["faults_after"], 2)
        self.assertEqual(self.report(1, "replay", failure["bundle"])["replay"]["trace"], "matches")
        self.squall(1, "run", failure["scenario"])

    def test_the_run_without_faults_is_the_control_of_the_first_run(self):
        def steps(faults):
            text = self.squall(1, "test", "--verbose", "--jobs=1", "--shrink-budget=0s", f"--faults={faults}", "--", sys.executable, "app.py",
                               "id", "no-flush").stdout
            return "failed outcome_at_least_once" in text.partition("run 1 (")[2].partition("\n")[0], "without its faults" in text

        self.assertEqual(steps("kill-with-unsent-records"), (True, False))
        self.assertEqual(steps("kill"), (False, True))

    def test_a_correct_pipeline_survives_every_pattern(self):
        report = self.search(0, "--rounds 1 --budget 9m", "id")
        self.assertEqual([name for name, runs in report["patterns"].items() if not runs], ["offset-fetch-errors"])
        self.assertIn("known library bug", " ".join(report["problems"]))

    def test_a_stronger_promise_applies_to_the_inferred_outcome(self):
        failure = self.search(1, "--promise exactly-once --faults kill-before-commit --runs 2", "id")["failure"]
        self.assertEqual(failure["check"], "outcome_at_most_once")

    def test_the_promise_of_a_producer_is_checked_on_its_traffic(self):
        (self.folder / "app.py").write_text(PRODUCER)
        options = "--promise exactly-once --faults kill,lost-produce-response --runs 2"
        self.assertEqual(self.search(1, options, "false")["failure"]["check"], "retry_duplicates")
        self.assertEqual(list(self.search(0, options, "true")["patterns"]), ["lost-produce-response"])

    def test_a_file_is_fed_and_compared_with_declared_results(self):
        (self.folder / "in.jsonl").write_text("".join(f'{{"order": "order-{number}"}}\n' for number in range(80)))
        report = self.search(0, "--feed in.jsonl --results topic:out --id json:order --replicas 2 --faults deploy,scale --runs 2", "order")
        self.assertEqual(report["checked"][0], "at-least-once, from topic in to topic out")
        self.assertEqual(report["passed"], 2)

    def test_a_program_that_cannot_parse_the_default_records_gets_advice(self):
        self.assertIn("--value", self.search(2, "", "order_id")["error"])

    def test_an_inferred_outcome_that_fails_without_faults_is_dropped(self):
        report = self.search(0, "--faults backlog --runs 2", "id filter")
        self.assertIn("refuted", " ".join(report["not_checked"]))

    def test_a_loss_that_needs_only_a_backlog_is_a_failure(self):
        (self.folder / "app.py").write_text(LEDGER)
        self.assertEqual(self.search(1, "--faults backlog --runs 1", "overflow")["failure"]["check"], "outcome_at_least_once")

    def test_a_consumer_that_gives_up_with_code_0_is_reported(self):
        (self.folder / "app.py").write_text(LEDGER)
        options = "--faults network-outage --runs 1 --shrink-budget 0s"
        self.assertIn("--restart on-failure", self.search(0, options, "")["problems"][0])
        self.assertEqual(self.search(1, options + " --restart on-failure", "")["failure"]["code"], "stays_down")

    def test_results_from_before_the_run_are_not_judged(self):
        (self.folder / "app.py").write_text(LEDGER)
        (self.folder / "ledger").write_text("order-1\n")
        options = '--value {"id":"order-{n}"} --results file:ledger --promise exactly-once --runs 1'
        self.assertIn("before the run", self.search(2, options, "")["error"])

    def test_a_check_waits_for_a_consumer_that_commits_nothing(self):
        (self.folder / "app.py").write_text(LEDGER)
        (self.folder / "check.sh").write_text("test $(wc -l < ledger) = 50")
        command = json.dumps([sys.executable, "app.py", "slow"])
        (self.folder / "s.toml").write_text(f"""title = "t"
            topic = [{{ name = "in" }}]
            workload = [{{ feed = "in", count = 50, preload = 50 }}]
            application = [{{ name = "a", command = {command}, check = ["sh", "check.sh"] }}]
            fault = [{{ at = "0s", slow_cpu = {{ for = "100ms" }} }}]
            expect = {{ faults_min = 0 }}
            run = {{ duration = "5s" }}""")
        self.squall(0, "run", "s.toml")

    def test_only_the_reported_successes_of_a_producer_are_inputs(self):
        (self.folder / "app.py").write_text(REPORTER)
        options = "--inputs output --results topic:out --promise exactly-once --faults write-outage --runs 1 --shrink-budget 0s"
        self.search(0, options, "")
        self.assertEqual(self.search(1, options, "careless")["failure"]["check"], "outcome_at_least_once")

    def test_a_producer_that_cannot_resume_is_not_blamed_for_a_restart(self):
        (self.folder / "app.py").write_text(REPORTER)
        report = self.search(1, "--promise at-most-once --shrink-budget 0s --faults kill,write-outage --runs 1", "log exit")
        self.assertEqual((report["verdict"], list(report["patterns"])), ("did-nothing", ["write-outage"]))
        self.assertIn("from its first record", report["inconclusive_reason"])

    def test_a_record_without_a_key_is_a_duplicate_in_another_partition_too(self):
        (self.folder / "app.py").write_text("""import os, time
from confluent_kafka import Producer
producer = Producer({"bootstrap.servers": os.environ["BOOTSTRAP_SERVERS"]})
partition = int(os.path.exists(os.environ["SQUALL_SHARED"] + "/ran"))
open(os.environ["SQUALL_SHARED"] + "/ran", "w").close()
for value in ["repeated", f"only {partition}"]:
    producer.produce("out", value, partition=partition)
producer.flush()
time.sleep(100)
""")
        (self.folder / "s.toml").write_text(f"""title = "A restart"
cluster = {{ brokers = 1 }}
topic = [{{ name = "out", partitions = 2 }}]
application = [{{ name = "app", command = ["{sys.executable}", "app.py"] }}]
fault = [{{ at = "3s", crash = {{ node = "application(app)", for = "1s" }} }}]
expect = {{ forbid_findings = ["records_resent"] }}
run = {{ duration = "15s" }}
""")
        self.assertIn("out/1: the record at offset 0 equals that at offset 0 of out/0", json.dumps(self.report(1, "run", "s.toml")))

    def test_a_promise_is_not_shown_as_checked_for_equal_records(self):
        (self.folder / "app.py").write_text("""import itertools, os, time
from confluent_kafka import Producer
producer = Producer({"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"], "enable.idempotence": True})
for value in itertools.cycle("ab"):
    producer.produce("out", value)
    producer.flush()
    time.sleep(0.5)
""")
        report = self.search(0, "--promise at-most-once --faults disconnects --runs 1", "")
        self.assertIn("whether equal records are duplicates", json.dumps(report["not_checked"]))

    def test_bugs_around_transactions_fail_and_their_fixed_twin_passes(self):
        (self.folder / "app.py").write_text(TRANSACTOR)
        for options, bug, check in [
            ("--faults failed-transaction", "no-rewind", "outcome_at_least_once"),
            ("--faults failed-first-transaction", "rewind-if-committed", "outcome_at_least_once"),
            ("--faults stop-in-backlog", "hasty", "outcome_at_least_once"),
            ("--aborted-input", "dirty", "aborted_records_read"),
        ]:
            with self.subTest(bug):
                self.assertEqual(self.search(1, options + " --runs 1 --shrink-budget 0s", bug)["failure"]["check"], check)
        self.search(0, "--aborted-input --faults failed-transaction,failed-first-transaction,stop-in-backlog --runs 2", "")

    def test_results_in_a_database_or_a_dead_letter_topic_are_inferred(self):
        (self.folder / "app.py").write_text(ROUTER)
        options = "--faults kill-with-unsent-records --runs 1 --shrink-budget 0s"
        self.assertIn("orders.db* or an output topic", self.search(0, options, "")["checked"][0])
        self.assertEqual(self.search(1, options, "no-flush")["failure"]["check"], "outcome_at_least_once")
        self.assertIn("needs --results", self.search(2, options + " --promise exactly-once", "")["error"])

    def test_only_the_newest_rows_of_a_growing_outbox_may_stay_unsent(self):
        (self.folder / "app.py").write_text(RELAY)
        (self.folder / "outbox").mkdir()
        options = ["--inputs", "command:ls outbox", "--results", "topic:out", "--faults", "short-write-outage", "--runs", "1"]
        command = ["test", *options, "--shrink-budget", "0s", "--", sys.executable, "app.py"]
        self.assertTrue(self.report(0, *command)["results_checked"])
        failure = self.report(1, *command, "gives-up")["failure"]
        self.assertEqual((failure["run"], failure["check"]), (1, "outcome_at_least_once"))

    def test_inputs_that_share_ids_are_reported(self):
        options = "--results topic:out --id key --result-id value --faults fetch-errors --runs 1"
        self.assertIn("repeat an earlier id", self.search(2, options, "key")["error"])
        options += ' --key k{n%100} --value {"key":"k{n%100}"}'
        self.assertIn("share 100 ids", " ".join(self.search(0, options, "key")["not_checked"]))

    def test_the_error_of_a_dead_worker_is_shown(self):
        (self.folder / "app.py").write_text(DEAD_WORKER)
        self.assertRegex(self.search(2, "--runs 1", "false")["error"], "(?s)wrote no result.*KeyError")
        text = self.squall(0, "test", "--runs", "1", "--faults", "fetch-errors", "--", sys.executable, "app.py", "true").stdout
        self.assertRegex(text, "(?s)KeyError.*results NOT checked$")

    def test_a_misspelled_topic_of_a_feed_is_named(self):
        self.assertIn("it reads in, but --feed names inn", self.search(2, "--feed inn=", "id")["error"])

    def test_replicas_with_one_transactional_id_fail(self):
        (self.folder / "app.py").write_text(TRANSACTOR)
        self.assertIn("fence each other", " ".join(self.search(1, "--replicas 2 --runs 1", "")["learned"]))

    def test_a_transaction_that_times_out_in_an_outage_was_not_left_open(self):
        program = TRANSACTOR.replace('"t"}', '"t", "transaction.timeout.ms": 10000}')
        (self.folder / "app.py").write_text(program.replace("producer.abort_transaction()", "os._exit(1)"))
        self.assertNotIn("transaction_left_open", self.search(0, "--faults write-outage --runs 1", "")["warnings"])

    def test_a_position_past_the_unsent_records_of_one_partition_is_found(self):
        (self.folder / "app.py").write_text(PUBLISHER)
        (self.folder / "acked").mkdir()
        (self.folder / "rows").write_text("".join(f"row-{row}\n" for row in range(200)))
        options = "--inputs file:rows --results topic:out --faults kill-in-partial-outage --runs 1 --shrink-budget 0s"
        self.search(0, options, "")
        self.assertEqual(self.search(1, options, "highest")["failure"]["run"], 1)

    def test_a_restore_that_ends_at_an_empty_poll_is_found(self):
        (self.folder / "app.py").write_text(RESTORER)
        options = ["--check", "test ! -e started-empty", "--feed", "in=", "--faults", "slow-fetch-after-restart", "--runs", "1"]
        command = ["test", *options, "--shrink-budget", "0s", "--topic", "state-changelog", "--", sys.executable, "app.py"]
        self.assertIn("state-changelog", (self.folder / self.report(0, *command, "600")["scenario"]).read_text())
        self.assertEqual(self.report(1, *command, "5")["failure"]["run"], 1)

    def test_a_topic_that_no_request_names_can_be_created(self):
        (self.folder / "app.py").write_text(TRANSACTOR)
        self.assertIn("--topic", self.search(2, "", "listed")["error"])
        for option in ("--topic out", "--results topic:out"):
            self.search(0, option + " --faults fetch-errors --runs 1", "listed")

    def test_commits_that_are_always_one_too_low_fail(self):
        (self.folder / "app.py").write_text(LEDGER)
        self.assertEqual(self.search(1, "--runs 1", "low")["failure"]["check"], "commit_off_by_one")

    def test_offsets_in_transactions_imply_exactly_once(self):
        (self.folder / "app.py").write_text(TRANSACTOR)
        self.assertIn("exactly-once", self.search(0, "--runs 1", "")["checked"][0])
        self.assertEqual(self.search(1, "--runs 1", "dirty")["failure"]["check"], "aborted_records_read")

    def test_a_known_library_bug_fails_only_if_its_pattern_is_named(self):
        (self.folder / "app.py").write_text(LEDGER)
        options = "--shrink-budget 0s --runs 2 --faults "
        self.assertEqual(self.search(1, options + "offset-fetch-errors", "")["failure"]["run"], 1)
        skipped = "--skip-faults lost-commit-response,slow-commit-response"
        self.assertIn("known library bug", " ".join(self.search(0, f"{skipped} --rounds 1 --budget 9m --faults request", "")["problems"]))

    def test_a_producer_must_survive_every_retriable_error(self):
        (self.folder / "app.py").write_text("""import os, time, confluent_kafka
producer = confluent_kafka.Producer({"bootstrap.servers": os.environ["BOOTSTRAP_SERVERS"], "retries": 0})
while not time.sleep(1):
    producer.produce("out", "x", on_delivery=lambda error, _: error and "AFTER_APPEND" in error.name() and os._exit(1))
    producer.flush()""")
        failure = self.search(1, "--runs 1 --restart never --faults produce-errors --shrink-budget 10m", "")["failure"]
        self.assertEqual((failure["check"], failure["shrink"]["faults_after"]), ("application_runs", 1))

    def test_a_failure_keeps_only_the_guilty_pattern(self):
        (self.folder / "app.py").write_text(TRANSACTOR)
        failure = self.search(1, "--runs 2 --faults kill-before-commit,failed-transaction,leader-crash,connection-reset", "no-rewind")["failure"]
        self.assertEqual((failure["pattern"], failure["shrink"]["faults_after"]), ("failed-transaction", 1))

    def test_weak_acks_are_named_as_the_cause_of_missing_results(self):
        (self.folder / "app.py").write_text(PIPELINE.replace('"enable.idempotence": True', '"acks": 1, "sticky.partitioning.linger.ms": 0'))
        failure = self.search(1, "--faults leader-isolated --runs 3 --shrink-budget 0s", "id")["failure"]
        self.assertIn("before enough replicas", failure["cause"])

    def test_a_warning_can_be_forbidden(self):
        (self.folder / "app.py").write_text(PRODUCER)
        options = "--faults lost-produce-response --runs 1 --shrink-budget 0s"
        text = self.squall(0, "test", *options.split(), "--", sys.executable, "app.py", "false").stdout
        self.assertIn("--forbid retry_duplicates", text)
        self.assertEqual(self.search(1, options + " --forbid retry_duplicates", "false")["failure"]["check"], "retry_duplicates")

    def test_a_failure_in_real_time_is_rerun(self):
        text = self.squall(1, "run", "s.toml", "--time", "real").stdout
        for part in ("real time, as requested", "the failure repeated", "replay --time real"):
            self.assertIn(part, text)

    def test_a_later_episode_does_not_cure_a_hang(self):
        (self.folder / "app.py").write_text(PIPELINE.replace('"max.in.flight": 1', '"message.timeout.ms": 30000').replace("os._exit(1)", "os.read(os.pipe()[0], 1)"))
        failure = self.search(1, "--rounds 1 --shrink-budget 0s --faults lost-produce-response,graceful-stop,write-outage,kill-after-fetch", "id")["failure"]
        self.assertEqual((failure["run"], failure["pattern"], failure["rerun"]["result"]), (2, "write-outage", "identical"))
        self.assertNotIn("graceful-stop", (self.folder / failure["scenario"]).read_text())

    def test_a_failure_that_needs_two_episodes_replays(self):
        third_start_skips = 'print(file=open("starts", "a"))\nif os.path.getsize("starts") == 3:\n    consumer.consume(60)\nwhile True:'
        (self.folder / "app.py").write_text(PIPELINE.replace("while True:", third_start_skips))
        faults = "lost-produce-response,kill-after-fetch,kill-after-produce,connection-reset"
        report = self.search(1, f"--rounds 1 --shrink-budget 0s --faults {faults}", "id")
        self.assertEqual(report["failure"]["pattern"], "kill-after-produce")
        self.assertNotIn("connection-reset", (self.folder / report["failure"]["scenario"]).read_text())
        self.assertEqual(self.report(1, "replay", report["failure"]["bundle"])["replay"]["trace"], "matches")

    def test_the_shrinker_finds_the_episode_that_fails_a_check_command(self):
        (self.folder / "app.py").write_text('print(file=open("starts", "a"))\n' + PIPELINE)
        faults = "lost-produce-response,lost-commit-response,kill-after-fetch,connection-reset"
        failure = self.report(1, "test", "--jobs", "1", "--rounds", "1", "--faults", faults, "--check", "test $(wc -l < starts) = 1",
                              "--", sys.executable, "app.py", "id")["failure"]
        self.assertEqual((failure["pattern"], failure["shrink"]["faults_before"], failure["shrink"]["faults_after"]), ("kill-after-fetch", 3, 1))

    def test_a_search_can_go_on_and_reports_each_kind_of_failure_once(self):
        (self.folder / "app.py").write_text(PIPELINE.replace('"enable.idempotence": True, ', ""))
        faults = "kill-before-commit,lost-produce-response,kill-after-produce,fetch-errors"
        report = self.search(1, f"--failures 0 --rounds 1 --shrink-budget 0s --junit r.xml --promise exactly-once --faults {faults}", "id")
        failures = report["failures"]
        self.assertEqual([(one["pattern"], one["other_patterns"]) for one in failures],
                         [("kill-before-commit", ["kill-after-produce"]), ("lost-produce-response", [])])
        self.assertEqual((report["failure"], report["patterns"]["fetch-errors"]), (failures[0], 1))
        self.assertEqual([one["bundle"] for one in failures], ["squall-test/failure.json", "squall-test/failure-2.json"])
        self.assertEqual(self.report(1, "replay", failures[1]["bundle"])["replay"]["trace"], "matches")
        suite = ElementTree.parse(self.folder / "r.xml").getroot()
        self.assertEqual((suite.get("tests"), suite.get("failures"), len(suite.findall("testcase/failure"))), ("2", "2", 2))

    def test_a_crash_of_a_run_loses_only_one_pattern(self):
        command = [PROGRAM, "test", "--json", "--jobs=1", "--rounds=1", "--shrink-budget=0s",
                   "--faults=lost-produce-response,lost-commit-response,connection-reset,idle-closes", "--", sys.executable, "app.py", "id"]
        with subprocess.Popen(command, cwd=self.folder, stdout=subprocess.PIPE) as search:
            def children(parent):
                return pathlib.Path(f"/proc/{parent}/task/{parent}/children").read_text().split()

            runs = []  # the children that have started a program
            while len(runs) < 2 and search.poll() is None:
                with contextlib.suppress(OSError, subprocess.TimeoutExpired):
                    runs += [one for one in children(search.pid) if one not in runs and children(one) and (self.folder / "squall-test/scenario.toml").exists()]
                    search.wait(0.01)
            os.kill(int(runs[1]), signal.SIGABRT)
            report = json.loads(search.communicate(timeout=600)[0])
        self.assertEqual((report["verdict"], sorted(report["patterns"].values())), ("cluster-failed", [0, 1, 1, 1]))

    def test_a_class_archive_is_kept_only_for_a_failure_that_needs_it(self):
        (self.folder / "App.java").write_text(JAVA_JOB)
        subprocess.run("javac App.java && jar cf app.jar App.class", shell=True, cwd=self.folder, check=True)
        command = ["test", "--jobs=1", "--runs=6", "--shrink-budget=0s", "--faults=first-produce-error", "--restart=never",
                   "--", "java", "-cp", "app.jar:.", "App"]
        failure = self.report(1, *command, "SharedArchiveFile")["failure"]
        self.assertEqual(failure["run"], 2)
        self.assertIn("with a class archive", self.squall(0, "test", "--verbose", *command[1:], "no such option").stdout)
        self.assertEqual([one.name for one in self.folder.glob("squall-test/*.jsa")], ["classes-1.jsa"])
        self.assertEqual(self.report(1, "replay", failure["bundle"])["replay"]["trace"], "matches")

    def test_only_an_unchanged_program_is_not_learned_again(self):
        def learned(options=""):
            return " ".join(self.search(0, "--faults connection-reset --runs 1 " + options, "id")["learned"])

        (self.folder / "app.py").write_text(PIPELINE.replace('"out"', '"other" if os.path.exists("switch") else "out"'))
        first = learned()
        self.assertEqual(learned(), first + " nothing has changed, so the topics and feeds are from squall-test/learned.json")
        (self.folder / "switch").touch()  # the program never opens it
        self.assertEqual(learned(), first.replace("writes out", "writes other").replace("topic out", "topic other"))
        self.assertIn("at 5/s", learned("--rate 5/s"))


if __name__ == "__main__":
    unittest.main()
