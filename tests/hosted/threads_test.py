"""Thread faults on Kafka's servers, and a shrink that is stopped. threads_test.py Quick|Kafka"""

import json
import pathlib
import re
import signal
import subprocess
import sys
import time
import tomllib
import unittest

from hosted import KAFKA, ROOT, SQUALL, HostedTest

sys.path.insert(0, str(ROOT / "tests/applications"))
from java_agent import agent_option

BASE = """title = "t"
cluster = { brokers = 1, controllers = 1, combined = true, config = { offsets.topic.num.partitions = 5 } }
topic = [{ name = "t" }]
workload = [{ produce = "t", rate = "10/s" }, { consume = "t", group = "g" }]
run.duration = "12s"
"""
CRASH = '{ name = "crash", at = "5s", crash = { node = "broker-1", for = "1s" } }'


class Quick(HostedTest):
    def test_a_stopped_shrink_leaves_its_best_result(self):
        pauses = ", ".join(f'{{ at = "{number}00ms", pause = {{ node = "broker-1", for = "10ms" }} }}' for number in range(1, 17))
        self.scenario(BASE + f'expect.outage_max = "< 500ms"\nfault = [{pauses}, {CRASH}]\n')
        small = self.folder / "small.toml"
        command = [SQUALL, "shrink", "s.toml", "--target", "squall-sim", "--jobs", "1", "--out", small]
        with subprocess.Popen(command, cwd=self.folder, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as shrink:
            while shrink.poll() is None and not (small.exists() and len(tomllib.loads(small.read_text())["fault"]) < 17):
                time.sleep(0.01)
            shrink.terminate()
        self.assertEqual(shrink.returncode, 128 + signal.SIGTERM)
        self.assertLess(len(tomllib.loads(small.read_text())["fault"]), 17)
        self.assertIn("outage_max", self.squall("run", small, "--target", "squall-sim", code=1).stdout)


class Kafka(HostedTest):
    def test_a_coordinator_can_take_long_to_load(self):
        slow = '{ at = "5s", slow_cpu = { node = "broker-1", threads = "kafka-scheduler-*", factor = "10000x", for = "6s" } }'
        result = self.run_on(KAFKA, BASE + f"fault = [{CRASH}, {slow}]\n", "--keep", "kept")
        logs = "".join(one.read_text(errors="replace") for one in pathlib.Path(self.folder / "kept").rglob("server.log"))
        self.assertGreater(max(map(int, re.findall(r"Finished loading of metadata .* in (\d+)ms where", logs))), 200)
        self.assertEqual(result["verdict"], "held")

    def test_a_slow_start_is_blamed_on_its_fault(self):
        slow = '{ name = "slow", at = "5500ms", slow_cpu = { node = "broker-1", factor = "50x", for = "20s" } }'
        self.assertIn("slow", self.run_on(KAFKA, BASE + f"fault = [{CRASH}, {slow}]\n")["answer"]["cause"]["faults"])

    def test_servers_can_have_switch_points(self):
        delays = 'fault = [{ at = "1s", fiber_delay = { node = "broker-1", rate = "1%", max = "20ms", for = "3s" } }]\n'
        done = self.squall("run", self.scenario(BASE + delays), "--target", KAFKA, "--json", "--verify",
                           env={"KAFKA_OPTS": agent_option() + "=kafka.cluster"})
        self.assertNotIn("could not create a class archive", done.stderr)
        self.assertRegex(str(json.loads(done.stdout)["server_programs"]["delays"]), r"thread .* at (kafka|org\.apache)\.")


if __name__ == "__main__":
    unittest.main()
