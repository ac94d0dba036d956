"""What the real-client tests share: a squall-broker of one's own on loopback, and the clients run against it.

A broker is ready when its log says so, and a client is waited for with a deadline. Only processes started here are ended.
"""

import os
import pathlib
import shutil
import signal
import socket
import struct
import subprocess
import sys
import tempfile
import unittest

from ports import free_port
from server_process import BUILD, PROGRAM, ServerProcess  # noqa: F401

SEED = int(os.environ.get("SQUALL_TEST_SEED", "1"))


def needs(what, there, remedy):
    """Ends the test program, with one line, if something that it stands on is missing."""
    if not there:
        print(f"{pathlib.Path(sys.argv[0]).name}: {what} is missing: {remedy}; see docs/internals/testing.md", file=sys.stderr)
        sys.exit(2)


def skip_requested(name):
    """Whether the user ran `tools/test --skip NAME`."""
    return name in os.environ.get("SQUALL_TEST_SKIP", "").split(",")


def needs_download(name, there):
    """Skips the test program if the user asked for that; otherwise fails it if the client is missing."""
    if skip_requested(name):
        print(f"SKIPPED on request: {name}")
        sys.exit(77)
    needs(name, there, f"run tests/clients/fetch_{name}.sh {BUILD / name}, or tools/test --skip {name}")


def idempotent_program():
    """The C program on librdkafka."""
    path = pathlib.Path(os.environ.get("SQUALL_IDEMPOTENT", BUILD / "tests" / "clients" / "idempotent"))
    needs(path, path.is_file(), "it is built where librdkafka-dev is installed")
    return str(path)


class Broker(ServerProcess):
    """A single-node cluster. In the names of `properties`, an underscore stands for a dot."""

    def __init__(self, directory, log_dir=None, **properties):
        super().__init__(directory)
        self.data = self.log_dir = pathlib.Path(log_dir or self.data)
        self.port = free_port()
        self.address = f"127.0.0.1:{self.port}"
        self.log = self.directory / f"output-{self.port}"  # brokers may share a directory
        self.properties = {
            "process.roles": "broker,controller", "node.id": "1", "listeners": f"PLAINTEXT://{self.address}",
            "log.dirs": str(self.log_dir), "num.partitions": "1",
            **{name.replace("_", "."): str(value) for name, value in properties.items()}}

    def start(self, seconds=30, **popen):
        self.launch(**popen)
        return self.wait_for_output("listener-opened", seconds)


class BrokerTest(unittest.TestCase):
    """A test with its own directory; a broker is started by `self.broker(...)` and ended with the test."""

    def setUp(self):
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="squall-test-"))
        self.brokers = []

    def tearDown(self):
        for broker in self.brokers:
            broker.kill()
        shutil.rmtree(self.directory, ignore_errors=True)

    def make(self, **arguments):
        broker = Broker(self.directory, **arguments)
        self.brokers.append(broker)
        return broker

    def broker(self, **arguments):
        return self.make(**arguments).start()

    def assert_serves(self, broker):
        """It is alive and answers ApiVersions."""
        self.assertTrue(broker.alive, broker.output())
        with connect(broker) as stream:
            stream.sendall(frame(request(18, 0, 7)))
            answer = read_frame(stream)
        self.assertEqual(answer[:6], struct.pack(">ih", 7, 0))


def copy_while_frozen(process, source, target):
    """Copies the directory of a running process, which may rename or delete files at any time."""
    process.send_signal(signal.SIGSTOP)
    try:
        os.waitid(os.P_PID, process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)  # until every thread has stopped
        shutil.copytree(source, target)
    finally:
        process.send_signal(signal.SIGCONT)


# ---- kcat ----

def kcat(broker, *arguments, given=None, seconds=120, check=True):
    """Runs kcat; its standard output as bytes. `given` is its standard input."""
    run = subprocess.run(["kcat", "-b", broker.address, *arguments], input=given, capture_output=True, timeout=seconds)
    if check and run.returncode:
        raise AssertionError(f"kcat {arguments}: exit {run.returncode}\n{run.stderr.decode(errors='replace')}\n{broker.output()[-2000:]}")
    return run.stdout if check else run


def produce(broker, topic, values, *arguments):
    kcat(broker, "-P", "-t", topic, "-X", "topic.request.required.acks=-1", *arguments, given=b"".join(value + b"\n" for value in values))


def consume(broker, topic, *arguments):
    return kcat(broker, "-C", "-q", "-e", "-o", "beginning", "-t", topic, "-X", "check.crcs=true", *arguments).splitlines()


# ---- raw frames ----

def connect(broker):
    return socket.create_connection(("127.0.0.1", broker.port), timeout=20)


def request(api_key, version, correlation, body=b"", client=b"test", flexible=False):
    """A request with its header, without the length before it."""
    header = struct.pack(">hhih", api_key, version, correlation, len(client)) + client
    return header + (b"\0" if flexible else b"") + body


def frame(payload):
    return struct.pack(">i", len(payload)) + payload


def read_exactly(stream, count):
    parts = []
    while count:
        part = stream.recv(min(count, 1 << 20))
        if not part:
            raise ConnectionError("closed")
        parts.append(part)
        count -= len(part)
    return b"".join(parts)


def read_frame(stream):
    (length,) = struct.unpack(">i", read_exactly(stream, 4))
    return read_exactly(stream, length)


def text(value):
    value = value.encode()
    return struct.pack(">h", len(value)) + value
