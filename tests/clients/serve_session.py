"""Runs `squall serve` for a test, and talks to its ports."""

import json
import pathlib
import select
import signal
import socket
import struct
import subprocess
import tempfile
import unittest

from harness import BUILD, frame, request

SQUALL = BUILD / "tools" / "squall"
CLUSTER = 'title = "served"\n[cluster]\nbrokers = 3\ncontrollers = 1\nconfig = { offsets.topic.num.partitions = 2, ' \
          'transaction.state.log.num.partitions = 2, group.initial.rebalance.delay.ms = 0 }\n'
ORDERS = '[[topic]]\nname = "orders"\npartitions = 1\nreplication = 3\nconfig = { min.insync.replicas = 2 }\n'


def api_versions(client_id):
    return frame(request(18, 0, 7, client=client_id))


def is_answered(connection, seconds):
    """Whether a response starts within that time."""
    return bool(select.select([connection], [], [], seconds)[0]) and connection.recv(1 << 16)[4:8] == struct.pack(">i", 7)


class ServeCase(unittest.TestCase):
    needs_client = True

    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def squall(self, code, *arguments):
        run = subprocess.run([SQUALL, *arguments], cwd=self.folder, capture_output=True, text=True, timeout=240, check=False)
        self.assertEqual(run.returncode, code, run.stdout[-4000:] + run.stderr[-4000:])
        return run

    def write(self, scenario):
        if not self.needs_client:
            before, _, after = scenario.partition("[expect]\n")
            scenario = f"{before}\n[expect]\nrequests_min = 0\n{after}"
        (self.folder / "s.toml").write_text(scenario)

    def serve(self, code, scenario, *arguments):
        self.write(scenario)
        return self.squall(code, "serve", "s.toml", *arguments)

    def start(self, scenario, *arguments):
        """Returns when the cluster is ready."""
        self.write(scenario)
        self.output = self.enterContext(tempfile.TemporaryFile("w+"))
        command = [SQUALL, "serve", "s.toml", "--json", "--timeout", "4m", "--ready-file", "ready.json", "--bundle", "b.json", *arguments]
        self.process = self.enterContext(subprocess.Popen(command, cwd=self.folder, stdout=self.output, stderr=subprocess.PIPE, text=True))
        self.addCleanup(self.process.kill)
        self.assertRegex(self.process.stderr.readline(), r"^ready: BOOTSTRAP_SERVERS=127\.0\.0\.1:\d+")
        ready = json.loads((self.folder / "ready.json").read_text())
        self.assertEqual(ready["pid"], self.process.pid)
        self.bootstrap = ready["bootstrap_servers"]
        self.ports = {broker["id"]: broker["port"] for broker in ready["brokers"]}

    def stop(self, code=0, by=signal.SIGTERM):
        """Returns the result."""
        self.process.send_signal(by)
        self.errors = self.process.communicate(timeout=240)[1]
        self.output.seek(0)
        result = json.load(self.output)
        self.assertEqual(self.process.returncode, code, [result.get(key) for key in ("findings", "gates", "error")])
        return result

    def stop_and_replay(self, code=0):
        result = self.stop(code)
        replayed = json.loads(self.squall(code, "replay", "b.json", "--json").stdout)
        self.assertEqual(replayed["replay"]["trace"], "matches")
        for key in ("trace", "verdict", "findings", "outside_clients", "timeline"):
            self.assertEqual(replayed[key], result[key], key)
        return result

    def connect(self, broker, first_bytes=b""):
        connection = self.enterContext(socket.create_connection(("127.0.0.1", self.ports[broker]), timeout=60))
        connection.sendall(first_bytes)
        return connection
