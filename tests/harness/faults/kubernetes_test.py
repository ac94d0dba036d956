"""Servers as pods: addresses, grace period, backoff, probes, drains and Strimzi's order. kubernetes_test.py SQUALL [CASE...]"""

import json
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

SQUALL = pathlib.Path(sys.argv.pop(1)).resolve()
ROOT = pathlib.Path(__file__).resolve().parents[3]
KAFKA = f"kafka-sim:{pathlib.Path(os.environ.get('SQUALL_BUILD', SQUALL.parents[1])) / 'kafka/4.4.0'}"
PROBE_LOOP = (ROOT / "examples/kubernetes/probe_loop.toml").read_text()


def scenario(pods, faults, duration="40s", cluster="controllers = 3", client="java", replication=3):
    return f"""title = "t"
        cluster = {{ brokers = 3, {cluster} }}
        {"" if pods is None else f"kubernetes = {{ {pods} }}"}
        topic = [{{ name = "t", partitions = 3, replication = {replication}, config.min.insync.replicas = {min(replication, 2)} }}]
        workload = [{{ produce = "t", rate = "20/s", client = "{client}" }}, {{ consume = "t", client = "{client}" }}]
        fault = [{faults}]
        run.duration = "{duration}"
        """


def events(text, pattern):
    """The time and the groups of each matching line of the timeline."""
    return [(float(found[1]), *found.groups()[1:]) for found in re.finditer(rf"^ +([\d.]+) s .*?{pattern}", text, re.M)]


class Case(unittest.TestCase):
    def run_scenario(self, source, *arguments, code=0):
        with tempfile.TemporaryDirectory() as folder:
            pathlib.Path(folder, "s.toml").write_text(source)
            done = subprocess.run([SQUALL, "run", "s.toml", "--seed", "1", *arguments], cwd=folder, capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, code, done.stdout[:2500] + done.stderr)
        return json.loads(done.stdout) if "--json" in arguments else done.stdout + done.stderr

    def timeline(self, source, *arguments, code=0):
        return self.run_scenario(source, "--verbose", *arguments, code=code)


class Addresses(Case):
    RESTART = '{ at = "2s", restart = { node = "broker.1" } }'

    def outage(self, pods, fault=RESTART):
        return self.run_scenario(scenario(pods, fault, "60s", replication=1), "--json")["impact"]["outage_s"]

    def test_the_only_replica_is_unreachable_until_its_name_resolves(self):
        self.assertLess(self.outage(None), 4)
        self.assertAlmostEqual(self.outage('dns = "missing", dns_delay = "20s"'), 22, delta=2)
        # The client first waits for the silent address, so it notices later.
        self.assertGreater(self.outage('dns_delay = "20s"'), 24)

    def test_a_wait_names_the_late_name(self):
        report = self.run_scenario(scenario('dns_delay = "25s"', '{ at = "2s", restart = { node = "broker.1", for = "1s" } }', replication=1))
        self.assertRegex(report, r"likely cause .*broker-1 has a new address; its name gives the old one for 25s")
        self.assertIn("while the DNS name of broker-1 did not resolve to its new address", report)

    def test_a_crash_keeps_the_address(self):
        crash = '{ at = "2s", crash = { node = "broker.1" } }'
        self.assertAlmostEqual(self.outage('dns_delay = "40s"', crash), self.outage(None, crash), delta=1)

    def test_only_a_client_that_checks_notices_a_reused_address(self):
        swap = '{ at = "2s", restart = { node = "broker.1" } }, { at = "3s", restart = { node = "broker.2" } }'
        for client, stays in ("java", False), ("librdkafka", True):
            text = self.timeline(scenario('old_address = "reused", dns_delay = "20s"', swap, "60s", client=client, replication=1))
            self.assertEqual(bool(re.search(r"is connected to broker-\d, and takes it for broker-\d", text)), stays)

    def test_followers_recover_from_reused_addresses(self):
        for cluster in "controllers = 3", "controllers = 3, combined = true", "ensemble = 3":
            roll = '{ at = "2s", rolling_restart = { node = "all.servers", wait = "strimzi" } }'
            self.assertIn("done after", self.timeline(scenario('old_address = "reused", dns_delay = "10s"', roll, "2m", cluster)))


class Restarts(Case):
    def test_a_server_is_killed_after_its_grace_period(self):
        # A controlled shutdown needs a controller.
        faults = '{ at = "2s", pause = { node = "all.controllers", for = "20s" } }, { at = "3s", restart = { node = "broker.1" } }'
        text = self.timeline(scenario('grace_period = "2s"', faults))
        (stopped,), (killed,) = events(text, "broker-1 stopped, restarted")[0], events(text, "broker-1 gets SIGKILL")[0]
        self.assertAlmostEqual(killed - stopped, 2, delta=0.01)
        self.assertNotIn("SIGKILL", self.timeline(scenario('grace_period = "2s"', '{ at = "3s", restart = { node = "broker.1" } }')))

    def test_restarts_back_off_until_the_pod_is_replaced(self):
        crashes = [f'{{ at = "{at}s", crash = {{ node = "broker.1" }} }}' for at in (2, 20, 50, 100, 130)]
        text = self.timeline(scenario("", ", ".join([*crashes, '{ at = "110s", restart = { node = "broker.1" } }']), "150s"))
        self.assertEqual([wait for _, wait in events(text, r"its next start waits for (\w+)")], ["10s", "20s", "40s"])
        self.assertTrue(any(111 < at < 125 for at, in events(text, "broker-1: node-started")))

    def test_a_preload_is_no_restart(self):
        source = scenario("", '{ at = "2s", crash = { node = "broker.1", for = "1s" } }', "10s").replace("partitions = 3,", 'partitions = 3, preload = "1MB",')
        self.assertNotIn("CrashLoopBackOff", self.timeline(source))

    def test_a_pod_formats_its_empty_disks_without_an_error(self):
        faults = '{ at = "2s", wipe = { node = "broker.1", for = "1s" } }'
        self.assertNotIn("fatal error", self.run_scenario(scenario("", faults, cluster="controllers = 3, combined = true")))
        self.assertIn("not formatted", self.run_scenario(scenario(None, faults, cluster="controllers = 3, combined = true")))

    def test_ephemeral_volumes_lose_the_only_replica(self):
        restart = '{ at = "10s", restart = { node = "broker.1" } }'
        lost = [self.run_scenario(scenario(f'volumes = "{kind}"', restart, replication=replication), "--json")["impact"]["records_lost"] > 0
                for kind, replication in (("ephemeral", 1), ("ephemeral", 3), ("persistent", 1))]
        self.assertEqual(lost, [True, False, False])

    def test_a_probe_kills_a_broker_in_its_recovery(self):
        report = self.run_scenario(PROBE_LOOP, "--json", code=1)
        self.assertEqual((report["findings"][0]["check"], report["answer"]["recovery"]["loop"]), ("starts_before_probe", "probe-loop"))
        self.assertRegex(self.run_scenario(PROBE_LOOP, code=1), r"a probe loop: .* (\d+) times, \1 of them while it loaded its logs")
        for change in re.findall(r"--set '(.*)'", PROBE_LOOP):
            self.assertNotIn("SIGTERM", self.timeline(PROBE_LOOP, "--set", change))

    def test_bad_input_is_rejected(self):
        for source, options, message in [
            (scenario(None, '{ at = "1s", drain = {} }'), (), r"needs a \[kubernetes\] table"),
            (scenario('liveness.http = "/"', ""), (), "the server's own port"),
            (scenario("", "") + "link = {}", (), r"cannot be combined with \[link\]"),
            (scenario("", ""), ("--target", "squall"), "cannot change addresses"),
        ]:
            self.assertRegex(self.run_scenario(source, *options, code=2), rf"s\.toml:\d+.*{message}")


class Steps(Case):
    def test_strimzi_restarts_the_active_controller_after_the_others_and_before_the_brokers(self):
        text = self.timeline(scenario('dns_delay = "0s"', '{ at = "2s", rolling_restart = { node = "all.servers", wait = "strimzi" } }'))
        order = [node for _, node in events(text, r"([\w-]+) stops for")]
        self.assertEqual(order[2], events(text, r"(controller-\d): quorum-role-changed role=leader")[0][1])
        self.assertEqual(order[3:], ["broker-1", "broker-2", "broker-3"])

    def test_strimzi_waits_for_the_isr_and_a_drain_does_not(self):
        slow = '{ at = "0s", partition = { from = "broker.1", to = "all.brokers", for = "30s" } }'
        second = {}
        for name, step in ("strimzi", 'rolling_restart = { wait = "strimzi" }'), ("drain", 'drain = { for = "1s" }'):
            text = self.timeline(scenario('dns_delay = "0s"', f'{slow}, {{ at = "15s", {step} }}', "60s", "controllers = 3, config.replica.lag.time.max.ms = 5000"))
            second[name] = events(text, r"broker-2 (?:stops for|is evicted)")[0][0]
        self.assertLess(second["drain"], 25)
        self.assertGreater(second["strimzi"], 30)

    def test_a_drain_keeps_its_budget(self):
        def evictions(keys, other=""):
            return [at for at, in events(self.timeline(scenario("", f'{other}{{ at = "2s", drain = {{ for = "5s", {keys} }} }}')), "is evicted")]

        first, second, _ = evictions("max_unavailable = 1")
        self.assertGreater(second - first, 5)
        together, also, later = evictions("max_unavailable = 2")
        self.assertEqual(together, also)
        self.assertGreater(later - also, 5)
        self.assertGreater(evictions("max_unavailable = 1", '{ at = "1s", crash = { node = "controller.1", for = "10s" } }, ')[0], 11)


class Programs(Case):
    TARGET = "squall-sim"

    def test_a_server_program_looks_up_the_new_address(self):
        source = scenario('dns_delay = "3s"', '{ at = "2s", drain = { node = "broker.1", for = "1s" } }', "15s", "controllers = 3, combined = true")
        report = self.run_scenario(source, "--json", "--target", self.TARGET)
        self.assertTrue(any(one["kind"] == "new-address" and one["effects"] > 0 for one in report["faults"]))


class OnKafka(Programs):
    TARGET = KAFKA

    def test_a_probe_kills_kafka_before_it_has_started(self):
        faults = '{ at = "2s", crash = { node = "broker.1" } }, { at = "2s", disk_stall = { node = "broker.1", for = "40s" } }'
        source = scenario('liveness = { initial_delay = "20s", period = "1s" }, grace_period = "5s"', faults, "60s", "controllers = 1")
        text = self.timeline(source, "--target", KAFKA)
        # The disk stalls before Kafka has installed its shutdown hook, so SIGTERM ends the JVM at once.
        self.assertRegex(text, r"broker-1: gets SIGTERM: its liveness probe failed.*\n.*broker-1: CrashLoopBackOff")
        self.assertRegex(text, "slow start +broker-1 took .* stopped by its liveness probe")


unittest.main()
