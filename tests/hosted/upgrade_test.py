#!/usr/bin/python3
"""Mixed clusters, rolling upgrades and operator steps on server programs."""

import os
import re
import subprocess
import unittest

from hosted import BUILD, KAFKA, ROOT, HostedTest

BROKER = BUILD / "tools/squall-broker"
EXAMPLES = ROOT / "examples/upgrade"
RELEASES = {"OLD_KAFKA": str(BUILD / "kafka/3.9.1"), "NEW_KAFKA": str(BUILD / "kafka/4.4.0")}
OLD, NEW = "'kafka:${OLD_KAFKA}'", "'kafka:${NEW_KAFKA}'"


def small(cluster, *faults, duration="2s"):
    return f"""title = 't'
cluster = {{ {cluster} }}
fault = [{", ".join("{ " + fault + " }" for fault in faults)}]
topic = [{{ name = 't' }}]
workload = [{{ produce = 't', rate = '5/s' }}]
run = {{ duration = '{duration}' }}
""".replace("fault = []", "")


def roll(parameters, at="500ms"):
    return f"at = '{at}', rolling_restart = {{ for = '100ms', {parameters} }}"


def replacements(output):
    return re.findall(r"(\S+) stops for \S+; (\S+) replaces (\S+)", output)


class UpgradeTest(HostedTest):
    def output(self, text, *options, code=0):
        done = self.squall("run", self.scenario(text), "--details", *options, code=code, env=RELEASES)
        return done.stdout + done.stderr

    def wrapper(self, name, first=":"):
        """Creates another build of the broker, which runs a shell command first."""
        self.scenario(f'#!/bin/sh\n# {name}\n{first}\nexec "{BROKER}" "$@"\n', name).chmod(0o755)


class Squall(UpgradeTest):
    def test_wrong_keys_are_rejected_at_their_place(self):
        squall = "program = 'squall'"
        for text, message in [
            (small("program = 'kafka'"), 'cluster.program: must be "kafka:PATH"'),
            (small("program = 'squall:missing'"), "missing or not executable"),
            (small("program = 'kafka:${NO_SUCH_KAFKA}'"), "NO_SUCH_KAFKA is not set"),
            (small("programs.broker-2 = 'squall'"), "cluster.programs.broker-2: the cluster has no such server"),
            (small("programs.controllers = 'squall'"), "no dedicated controllers"),
            (small("controllers = 1, programs.brokers = 'squall'"), "controller-1 has no program"),
            (small("release_version = '3.9'"), "release_version: needs server programs"),
            (small(squall + ", release_version = '2.8'"), "release_version: no such Kafka release"),
            (small(squall + ", features.metadata.version = 7"), "has its own key"),
            (small(squall + ", features.groups = 1"), "is not a feature"),
            (small(squall + ", features.group.version = 'new'"), "must be one level"),
            (small("", roll(squall)), "program: needs server programs"),
            (small("", roll("finalize = '4.4'")), "finalize: needs server programs"),
            (small(squall, roll("finalize = '9.9'")), "finalize: no such Kafka release"),
            (small(squall, roll("finalize = 'choice(4.0, 4.4)'")), "must be one Kafka release"),
            (small(squall + ", ensemble = 1, brokers = 1", roll("finalize = '4.4'")), "ZooKeeper mode has no feature levels"),
        ]:
            with self.subTest(message):
                self.assertRegex(self.output(text, code=2), r"s\.toml:[23]:\d+: .*" + re.escape(message))

    def test_each_server_runs_its_program_and_an_added_broker_the_newest(self):
        (self.folder / "in").mkdir()
        for name in "abc":
            self.wrapper(f"in/{name}", f'[ "$1" = format ] || echo build {name} starts')
        text = small("controllers = 1, program = 'squall:a', programs.controllers = 'squall:${SECOND}'",
                     roll("program = 'squall:c'"), "at = '1500ms', add_broker = {}")
        output = self.squall("run", self.scenario(text, "in/s.toml"), "--keep", "kept", "--details", env={"SECOND": "b"}).stdout
        started = {log.parent.name: re.findall(r"build (.) starts", log.read_text()) for log in self.folder.glob("kept/**/server.log")}
        self.assertEqual(started, {"broker-1": ["a", "c"], "controller-1": ["b"], "broker-2": ["c"]})
        self.assertRegex(output, r"broker-1 stops for 100ms; squall-(\w{8}) replaces squall-(?!\1)\w{8}")

    def test_finalize_raises_the_formatted_levels_and_never_lowers_them(self):
        text = small("program = 'squall', release_version = '3.9'", roll("finalize = '4.0'"), roll("finalize = '3.9'", at="1500ms"))
        output = self.output(text, code=1)
        self.assertIn("finalized release 4.0: group.version=1, metadata.version=25, transaction.version=2", output)
        self.assertRegex(output, "rejected: INVALID_UPDATE_VERSION.*downgrade")

    def test_a_program_that_cannot_start_fails_the_run(self):
        self.wrapper("new", "echo unknown format; exit 1")
        text = small("program = 'squall'", roll("program = 'squall:new'"), duration="60s")
        self.assertRegex(self.output(text, code=1), r"broker-1 cannot start with squall-\w+: it exited with code 1.*unknown format")

    def test_starts_that_a_fault_fails_do_not_fail_the_upgrade(self):
        self.wrapper("new")
        text = small("program = 'squall'", roll("program = 'squall:new'"),
                     "at = '650ms', disk_eio = { op = 'open', times = 4 }", duration="4s")
        self.assertGreater(self.output(text, "-v").count("failed to start"), 1)

    def test_partitions_that_a_step_adds_are_expected(self):
        text = small("", "at = '1s', add_partitions = { topic = 'u' }").replace("topic = [", "topic = [{ name = 'u' }, ")
        for target in ("simulator", "squall-sim"):
            self.assertIn("add_partitions#1: done", self.output(text, "--target", target))

    def test_a_sweep_varies_programs(self):
        self.wrapper("bad", "exit 1")
        self.wrapper("good")
        self.scenario(small("program = 'squall:bad'"))
        self.squall("sweep", "s.toml", "--seeds", "1", "--vary", "programs.broker-1=squall,squall:good")


class Kafka(UpgradeTest):
    """The guide's test runs examples/upgrade/kafka.toml and a rollback."""

    def test_each_program_is_checked_against_what_it_runs(self):
        setting = "config = { squall.ssl.reload.interval.ms = 1000 }"
        mixed = f"controllers = 1, program = 'squall', programs.controllers = {OLD}"
        for text, message in [
            (small(f"{mixed}, {setting}"), "Kafka 3.9.1 has no such setting"),
            (small(f"{mixed}, release_version = '4.0'"), "kafka-3.9.1 cannot run these feature levels"),
            (small("program = 'squall'", roll(f"program = {OLD}"), roll(setting, at="1s")), "Kafka 3.9.1 has no such setting"),
            (small("program = 'squall', ensemble = 1, brokers = 1", roll(f"program = {NEW}")), "has no ZooKeeper mode"),
        ]:
            with self.subTest(text):
                self.assertIn(message, self.output(text, code=2))

    def test_a_new_controller_is_formatted_for_an_old_broker(self):
        setting = "config = { squall.ssl.reload.interval.ms = 1000 }"
        text = small(f"controllers = 1, program = 'squall', programs.brokers = {OLD}, controller_{setting}",
                     "name = 'swap', " + roll("program = 'squall'"),
                     f"after = 'end of swap', rolling_restart = {{ {setting} }}", duration="8s")
        self.assertEqual(replacements(self.output(text)), [("broker-1", "squall", "kafka-3.9.1")])

    def test_kafka_to_squall_and_back(self):
        output = self.output((EXAMPLES / "kafka_to_squall.toml").read_text(), "-v")
        self.assertEqual([new for _, new, _ in replacements(output)], ["squall"] * 3 + ["kafka-4.4.0"] * 3)

    def test_operator_steps_and_faults(self):
        output = self.output((ROOT / "tests/hosted/operator_steps.toml").read_text(), "--target", KAFKA)
        self.assertCountEqual(re.findall(r"\+\+ (\S+): done", output),
                              ["topic-config", "broker-config", "partitions", "add", "move", "remove", "roll"])
        for fault in ("wipe", "clock_jump", "clock_drift", "kill_client"):
            self.assertRegex(output, rf"!! {fault}#.*affected \d")


class EarlierRelease(UpgradeTest):
    """OLD_BROKER names the broker of release 0.2.0. Without it, the test builds one from the repository's history."""

    def old_broker(self):
        if "OLD_BROKER" in os.environ:
            return os.environ["OLD_BROKER"]
        for command in (["git", "-C", str(ROOT), "archive", "--output", str(self.folder / "old.tar"), "da94dfc6"],
                        ["tar", "-xf", "old.tar"],
                        # That release compiles only as a unity build.
                        ["meson", "setup", "build", "--buildtype=plain", "--unity=on", "-Dunity_size=64", "-Dtests=disabled", "-Dwerror=false"],
                        ["ninja", "-C", "build", "tools/squall-broker"]):
            subprocess.run(command, cwd=self.folder, check=True, timeout=7200)
        return str(self.folder / "build/tools/squall-broker")

    def test_upgrade_under_faults(self):
        env = {"OLD_BROKER": self.old_broker()}
        for seed in (1, 2, 3):
            with self.subTest(seed=seed):
                output = self.squall("run", EXAMPLES / "squall.toml", "--seed", seed, "-v", env=env).stdout
                self.assertEqual([new for _, new, _ in replacements(output)], ["squall"] * 6)


if __name__ == "__main__":
    unittest.main()
