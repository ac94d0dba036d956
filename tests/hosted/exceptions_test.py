"""Exceptions in a server's log, and crash loops. A shell script prints Java's traces, and then runs Squall's broker."""

import unittest

from hosted import HostedTest

BASE = """
title = "exceptions"
topic = [{ name = "t" }]
workload = [{ produce = "t", rate = "10/s" }]
run = { duration = "2s" }
expect = { faults_min = 0 }
"""
FULL_INDEX = "java.lang.IllegalArgumentException: Attempt to append to a full time index"


def trace(exception, *methods, message="ERROR kafka.Server - Error while working"):
    frames = "".join(f"\tat {method}(Source.java:1)\n" for method in (*methods, "java.lang.Thread.run"))
    return f"{message}\n{exception}\n{frames}"


class Logs(HostedTest):
    def logging(self, text, start=1):
        """Returns a target whose server logs the text before one of its starts."""
        path = self.scenario(text, "logged.txt")
        return self.wrapped(f'echo >> starts; [ "$(wc -l < starts)" = {start} ] && cat {path}\nexec $broker "$@"')

    def test_a_defect_fails_the_run_and_is_in_the_headline(self):
        target = self.logging(trace("java.lang.NullPointerException: null", "kafka.Log.append") * 2)
        result = self.run_on(target, BASE, code=1)
        self.assertEqual([(one["check"], one["code"]) for one in result["findings"]], [("no_unexpected_exception", "unexpected")])
        (logged,) = result["server_evidence"]["exceptions"]
        self.assertEqual((logged["count"], logged["exception"]["type"]), (2, "java.lang.NullPointerException"))
        opening = self.squall("run", "s.toml", "--target", target, code=1).stdout.split("\n\n")[0]
        self.assertRegex(opening, "FAILED: no_unexpected_exception; java.lang.NullPointerException")

    def test_an_exception_that_keeps_the_cluster_down_is_in_the_headline(self):
        path = self.scenario(trace("java.lang.IllegalStateException: closed", "kafka.Processor.run"), "logged.txt")
        for ending in ("exec sleep 1000", "sleep 40; exit 1"):
            opening = self.squall("run", self.scenario(BASE), "--target", self.wrapped(f"cat {path}; {ending}"), code=1).stdout
            self.assertIn("FAILED: no_unexpected_exception; java.lang.IllegalStateException", opening)
        at_once = self.squall("run", "s.toml", "--target", self.wrapped(f"cat {path}; sleep 5; exit 1"), code=2)
        self.assertIn("before it was ready", at_once.stderr)
        silent = self.squall("run", "s.toml", "--target", self.wrapped("exec sleep 1000"), code=2)
        self.assertIn("never came up", silent.stderr)

    def test_an_error_of_the_protocol_is_routine_unless_it_is_uncaught(self):
        error = "org.apache.kafka.common.errors.NotLeaderOrFollowerException: moved"
        self.assertEqual(self.run_on(self.logging(trace(error, "kafka.Log.append")), BASE)["server_evidence"]["exceptions"], [])
        uncaught = trace(error, "kafka.Log.append", message="ERROR KafkaScheduler - Uncaught exception in scheduled task 'flush'")
        self.assertEqual(self.run_on(self.logging(uncaught), BASE, code=1)["findings"][0]["code"], "uncaught")
        skipped = trace(error, "kafka.Log.create", message="ERROR LoggingFaultHandler - Encountered metadata publishing fault: topics")
        self.assertEqual(self.run_on(self.logging(skipped), BASE, code=1)["findings"][0]["code"], "unexpected")

    def test_an_io_exception_is_routine_only_on_a_socket(self):
        for method, code in (("org.apache.kafka.common.network.Selector.poll", 0), ("kafka.Log.flush", 1)):
            result = self.run_on(self.logging(trace("java.io.IOException: failed", method)), BASE, code=code)
            self.assertEqual(len(result["server_evidence"]["exceptions"]), code)

    def test_a_missing_file_is_routine_only_where_kafka_expects_it(self):
        for method, code in (("CheckpointFile.writeIfDirExists", 0), ("Utils.flushFileIfExists", 0), ("LazyIndex$IndexFile.renameTo", 0),
                             ("CheckpointFile.write", 1)):
            logged = trace("java.nio.file.NoSuchFileException: t-0", f"kafka.{method}")
            self.assertEqual(len(self.run_on(self.logging(logged), BASE, code=code)["server_evidence"]["exceptions"]), code)

    def test_a_disk_fault_explains_only_the_error_code_on_another_server(self):
        text = BASE.replace('{ name = "t" }', '{ name = "t", replication = 2 }') + "cluster = { brokers = 2, controllers = 1 }\n"
        eio = 'fault = [{ at = "100ms", disk_eio = { node = "broker-1" } }]'
        for fault, exception, code in ((eio, "org.apache.kafka.common.errors.KafkaStorageException", 0), (eio, "java.io.IOException", 1),
                                       ("", "org.apache.kafka.common.errors.KafkaStorageException", 1),
                                       (eio, "org.apache.kafka.common.errors.UnknownServerException", 0),
                                       ("", "org.apache.kafka.common.errors.UnknownServerException", 1)):
            with self.subTest(fault=fault, exception=exception):
                path = self.scenario(trace(f"{exception}: disk error", "kafka.Fetcher.fetch"), "logged.txt")
                target = self.wrapped(f'case $PWD in */broker-2) (sleep 1.5; cat {path}) & ;; esac\nexec $broker "$@"')
                self.run_on(target, text + fault, code=code)

    def test_a_disk_fault_does_not_explain_an_uncaught_error_code(self):
        text = BASE.replace('{ name = "t" }', '{ name = "t", replication = 2 }') + "cluster = { brokers = 2, controllers = 1 }\n"
        logged = trace("org.apache.kafka.common.errors.UnknownServerException: failed", "kafka.Scheduler.run",
                       message="ERROR Scheduler - Uncaught exception in scheduled task")
        target = self.wrapped(f'case $PWD in */broker-2) (sleep 1.5; cat {self.scenario(logged, "logged.txt")}) & ;; esac\nexec $broker "$@"')
        self.run_on(target, text + 'fault = [{ at = "100ms", disk_eio = { node = "broker-1" } }]', code=1)

    def test_preallocation_explains_the_zeros_that_recovery_finds(self):
        logged = trace("org.apache.kafka.common.errors.CorruptRecordException: size 0", "kafka.LogSegment.recover",
                       message="WARN LogSegment - Found invalid messages in log segment t-0")
        for preallocate, code in (("true", 0), ("false", 1)):
            text = BASE.replace('name = "t"', f'name = "t", config = {{ preallocate = {preallocate}, segment.bytes = 65536 }}')
            self.run_on(self.logging(logged, start=2), text + 'fault = [{ at = "500ms", crash = { for = "100ms" } }]', code=code)

    def test_a_power_cut_explains_only_storage_errors_of_the_next_start(self):
        corrupt = "org.apache.kafka.common.errors.CorruptRecordException: bad size"
        for fault, exception, explanation in (("power_cut", corrupt, "it was recovering from a power cut"), ("crash", corrupt, None),
                                              ("power_cut", "java.lang.IllegalStateException: bad", None)):
            with self.subTest(fault=fault, exception=exception):
                text = BASE + f'fault = [{{ at = "500ms", {fault} = {{ for = "100ms" }} }}]'
                result = self.run_on(self.logging(trace(exception, "kafka.Log.recover"), start=2), text, code=int(not explanation))
                self.assertEqual([one["explanation"] for one in result["server_evidence"]["exceptions"]], [explanation])

    def test_a_known_bug_is_matched_by_its_stack_and_hides_no_other(self):
        known = trace(FULL_INDEX, "kafka.TimeIndex.maybeAppend", "kafka.UnifiedLog.appendAsFollower")
        other = trace(FULL_INDEX, "kafka.TimeIndex.maybeAppend", "kafka.UnifiedLog.appendAsLeader")
        evidence = self.run_on(self.logging(known + other), BASE, code=1)["server_evidence"]
        self.assertEqual([one["known_bug"] for one in evidence["exceptions"]], ["a full index stops a follower", None])
        self.assertEqual(evidence["first_finding"], evidence["exceptions"][1])

    def test_the_explanation_of_an_exit_does_not_cover_a_defect(self):
        for exception, code in (("org.apache.zookeeper.KeeperException: NodeExists", 0), ("java.lang.NullPointerException: null", 1)):
            fatal = self.scenario(trace(exception, "kafka.Server.startup", message="ERROR Kafka - Fatal error during startup"), "fatal.txt")
            target = self.wrapped(f'echo >> starts; [ "$(wc -l < starts)" = 2 ] && cat {fatal} && exit 1\nexec $broker "$@"')
            text = BASE + 'cluster = { brokers = 1, ensemble = 1 }\nfault = [{ at = "500ms", crash = { node = "broker.1", for = "100ms" } }]'
            evidence = self.run_on(target, text, code=code)["server_evidence"]
            self.assertEqual([one["explanation"] for one in evidence["failures"]], ["it started during or soon after a fault"])
            self.assertEqual(len(evidence["exceptions"]), code)

    def test_a_crash_loop_ends_the_run(self):
        fatal = self.scenario(trace(FULL_INDEX, "kafka.Log.load", message="ERROR Kafka - Exiting Kafka due to fatal exception"), "fatal.txt")
        target = self.wrapped(f'echo >> starts; [ "$(wc -l < starts)" = 1 ] && exec $broker "$@"\ncat {fatal}; exit 1')
        result = self.run_on(target, BASE + 'fault = [{ at = "500ms", crash = { for = "100ms" } }]', code=1)
        self.assertEqual(result["findings"][0]["check"], "servers_keep_running")
        self.assertEqual([one["exception"]["type"] for one in result["server_evidence"]["failures"]],
                         ["java.lang.IllegalArgumentException"] * 3)


if __name__ == "__main__":
    unittest.main()
