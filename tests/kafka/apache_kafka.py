"""Runs Apache Kafka's server and tools from their Maven jars, on loopback.

Importing this module also puts tests/clients and tools/lib on the module path.
"""

import contextlib
import pathlib
import shutil
import subprocess
import sys
import time

TOP = pathlib.Path(__file__).resolve().parents[2]
sys.path += [str(TOP / "tests" / "clients"), str(TOP / "tools" / "lib")]

from harness import BUILD, PROGRAM, needs  # noqa: E402
from ports import free_port  # noqa: E402

LATEST = "4.4.0"
LAST_WITH_ZOOKEEPER = "3.9.1"
STREAMS = f"streams-{LATEST}"
CLUSTER_ID = "c3F1YWxsLWFuZC1rYWZrYQ"
QUICK_START = ("-Xmx256m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC")
# Small and quick to start. The values are valid for Squall too.
SINGLE_NODE = {
    "offsets.topic.replication.factor": 1, "offsets.topic.num.partitions": 1, "group.initial.rebalance.delay.ms": 0,
    "transaction.state.log.replication.factor": 1, "transaction.state.log.min.isr": 1, "transaction.state.log.num.partitions": 1,
    "log.cleaner.dedupe.buffer.size": 2 << 20,
}
# Topic settings under which almost every write closes a segment, and every closed segment is cleaned.
COMPACT_SOON = {"cleanup.policy": "compact", "segment.ms": "1", "min.cleanable.dirty.ratio": "0", "segment.index.bytes": "4096"}


def java_command(main_class, *arguments, version=LATEST, log_level="warn", classes=None, options=QUICK_START):
    """`classes` is a directory that is added to the class path, and `options` are for the JVM."""
    directory = BUILD / "kafka" / version
    needs("java", shutil.which("java"), "tools/test installs it")
    needs(f"Apache Kafka {version}", (directory / "complete").exists(), f"run tests/kafka/fetch_kafka.sh {BUILD / 'kafka'}")
    # Kafka 3.9 brings a second SLF4J binding. The first one on the class path wins.
    jars = sorted(directory.glob("*.jar"), key=lambda jar: (not jar.name.startswith("slf4j-simple"), jar.name))
    class_path = ":".join(map(str, [*jars, classes] if classes else jars))
    return ["java", *options, "-XX:-UsePerfData", f"-Dorg.slf4j.simpleLogger.defaultLogLevel={log_level}", "-cp", class_path, main_class,
            *map(str, arguments)]


def run_tool(main_class, *arguments, version=LATEST, check=True, seconds=180):
    """Runs one of Kafka's tools, such as org.apache.kafka.tools.TopicCommand, and returns the CompletedProcess with text output."""
    result = subprocess.run(java_command(main_class, *arguments, version=version), stdin=subprocess.DEVNULL, capture_output=True,
                            text=True, errors="replace", timeout=seconds, check=False)
    if check and result.returncode:
        raise AssertionError(f"{main_class} {arguments}: exit {result.returncode}\n{result.stdout[-3000:]}\n{result.stderr[-3000:]}")
    return result


class Node:
    """A KRaft node with a directory and ports of its own. Either Apache Kafka or Squall can run on it, with the same properties.

    By default it is a single-node cluster with a static quorum. A property whose value is None is left out.
    As a context manager it kills its process on exit.
    """

    def __init__(self, directory, properties=None, version=LATEST, node_id=1):
        self.directory = pathlib.Path(directory)
        self.data = self.directory / "data"
        self.log = self.directory / "log"
        self.version, self.id = version, node_id
        self.port, self.controller_port = free_port(), free_port()
        self.address, self.controller_address = f"127.0.0.1:{self.port}", f"127.0.0.1:{self.controller_port}"
        self.process = None
        self.ready_line = ""
        self.properties = {
            "process.roles": "broker,controller", "node.id": node_id, "log.dirs": self.data,
            "listeners": f"PLAINTEXT://{self.address},CONTROLLER://{self.controller_address}", "controller.listener.names": "CONTROLLER",
            "controller.quorum.voters": f"{node_id}@{self.controller_address}", **SINGLE_NODE, **(properties or {})}

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.kill()

    def write_properties(self):
        self.directory.mkdir(parents=True, exist_ok=True)
        path = self.directory / "server.properties"
        path.write_text("".join(f"{key}={value}\n" for key, value in self.properties.items() if value is not None))
        return path

    def format(self, *options, check=True):
        """Formats the directory with Kafka's storage tool."""
        return run_tool("kafka.tools.StorageTool", "format", "--config", self.write_properties(), "--cluster-id", CLUSTER_ID, *options,
                        version=self.version, check=check)

    def start_kafka(self, wait=True, options=QUICK_START):
        command = java_command("kafka.Kafka", self.write_properties(), version=self.version, log_level="info", options=options)
        in_zookeeper_mode = self.properties["process.roles"] is None
        return self._start(command, f"[KafkaServer id={self.id}] started" if in_zookeeper_mode else "Kafka Server started", wait)

    def start_squall(self, wait=True, program=PROGRAM):
        return self._start([str(program), "--config", str(self.write_properties())], "node-started", wait)

    def _start(self, command, ready_line, wait):
        assert not self.alive
        self.ready_line = ready_line
        with self.log.open("wb") as output:
            # setpriv ends the server when the thread that started it exits, and leaves it the same process id.
            self.process = subprocess.Popen(["setpriv", "--pdeathsig", "KILL", *command], stdin=subprocess.DEVNULL, stdout=output,
                                            stderr=subprocess.STDOUT)
        return self.wait_until_ready() if wait else self

    def wait_until_ready(self, seconds=180):
        deadline = time.monotonic() + seconds
        while self.ready_line not in self.output():
            if not self.alive or time.monotonic() > deadline:
                raise AssertionError(f"node {self.id} did not start (exit code {self.process.poll()}):\n{self.output()[-6000:]}")
            with contextlib.suppress(subprocess.TimeoutExpired):
                self.process.wait(0.2)
        return self

    @property
    def alive(self):
        return self.process is not None and self.process.poll() is None

    def output(self):
        """The log of the latest start."""
        return self.log.read_text(errors="replace")

    def stop(self, seconds=120):
        """Shuts the server down cleanly and returns its exit code: 0 for Squall, 143 for Kafka."""
        self.process.terminate()
        try:
            return self.process.wait(seconds)
        except subprocess.TimeoutExpired:
            raise AssertionError(f"node {self.id} did not stop:\n{self.output()[-6000:]}") from None

    def kill(self):
        if self.process:
            self.process.kill()
            self.process.wait()
