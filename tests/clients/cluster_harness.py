"""A cluster of squall-broker processes for the tests, each a child of the test with a directory and ports of its own.

Nothing is waited for by a fixed time: there is a condition and a deadline. Only processes started here are ended, by their own handles.
"""

import pathlib
import subprocess
import sys
import time

from harness import PROGRAM, free_port
from server_process import ServerProcess

TOP = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(TOP / "tools" / "lib"))

import kafka_frames  # noqa: E402
from node_process import until  # noqa: E402

HOST = "127.0.0.1"
# Fast, so that a round of faults takes seconds. What is frozen for PAUSE_S has outlasted every one of them.
FAST = {
    "broker.heartbeat.interval.ms": 300, "broker.session.timeout.ms": 1500, "controller.quorum.election.timeout.ms": 500,
    "controller.quorum.fetch.timeout.ms": 800, "controller.quorum.election.backoff.max.ms": 300,
    "controller.quorum.request.timeout.ms": 600, "replica.lag.time.max.ms": 1500, "replica.fetch.wait.max.ms": 200,
    "replica.fetch.backoff.ms": 100, "replica.socket.timeout.ms": 1500, "request.timeout.ms": 2000, "squall.shutdown.grace.ms": 3000,
    "log.segment.bytes": 1 << 20,
}
PAUSE_S = 2.6


def free_ports(count):
    return [free_port() for _ in range(count)]


def random_id():
    return subprocess.run([str(PROGRAM), "random-uuid"], capture_output=True, text=True, check=True, timeout=10).stdout.strip()


class Node(ServerProcess):
    """Its `properties` override those of its cluster."""

    keeps_earlier_output = True

    def __init__(self, cluster, node_id, roles, broker_port, controller_port):
        super().__init__(cluster.directory / f"node-{node_id}")
        self.cluster, self.id, self.roles = cluster, node_id, roles
        self.host, self.broker_port, self.controller_port = HOST, broker_port, controller_port

    is_broker = property(lambda self: "broker" in self.roles)
    is_controller = property(lambda self: "controller" in self.roles)
    start = ServerProcess.launch

    def all_properties(self):
        return {**self.cluster.properties_of(self), **self.properties}

    def format(self, cluster_id=None, *more):
        return self.format_squall(*more, cluster_id=cluster_id or self.cluster.cluster_id, check=False)


class Cluster:
    format_options = ()
    start_seconds = 30

    def __init__(self, directory, controllers=3, brokers=3, combined=0, **config):
        self.directory = pathlib.Path(directory)
        self.cluster_id = random_id()
        self.config = {**FAST, "default.replication.factor": 3, "min.insync.replicas": 2,
                       **{key.replace("_", "."): value for key, value in config.items()}}
        ports = free_ports(2 * max(combined, brokers) + controllers)
        take = iter(ports)
        if combined:
            self.nodes = [Node(self, n + 1, ["broker", "controller"], next(take), next(take)) for n in range(combined)]
        else:
            self.nodes = [Node(self, 101 + n, ["controller"], None, next(take)) for n in range(controllers)]
            self.nodes += [Node(self, 1 + n, ["broker"], next(take), None) for n in range(brokers)]

    controllers = property(lambda self: [node for node in self.nodes if node.is_controller])
    brokers = property(lambda self: [node for node in self.nodes if node.is_broker])
    voters = property(lambda self: ",".join(f"{node.id}@{node.host}:{node.controller_port}" for node in self.controllers))
    bootstrap = property(lambda self: ",".join(f"{node.host}:{node.broker_port}" for node in self.brokers))

    def node(self, node_id):
        return next(node for node in self.nodes if node.id == node_id)

    def properties_of(self, node):
        listeners = ([f"PLAINTEXT://{node.host}:{node.broker_port}"] if node.is_broker else []) + \
                    ([f"CONTROLLER://{node.host}:{node.controller_port}"] if node.is_controller else [])
        return {"process.roles": ",".join(node.roles), "node.id": node.id, "listeners": ",".join(listeners),
                "controller.listener.names": "CONTROLLER", "controller.quorum.voters": self.voters, "log.dirs": node.data, **self.config}

    def start(self, seconds=None):
        for node in self.nodes:
            if self.controllers:
                node.format_squall(*self.format_options, cluster_id=self.cluster_id)
            node.start()
        self.wait_whole(seconds or self.start_seconds)
        return self

    def kill(self):
        for node in self.nodes:
            node.kill()

    def quorum(self):
        """From the active controller with the newest epoch; None if nobody leads."""
        found = []
        for node in self.controllers:
            if node.alive and not node.paused:
                try:
                    found.append(kafka_frames.describe_quorum((node.host, node.controller_port)))
                except kafka_frames.NoAnswer:
                    pass
        return max(found, key=lambda one: one.epoch, default=None)

    def metadata(self, skip=()):
        for node in self.brokers:
            if node.alive and not node.paused and node.id not in skip:
                try:
                    return kafka_frames.metadata((node.host, node.broker_port))
                except kafka_frames.NoAnswer:
                    pass
        return None

    def is_whole(self, topic=None, partitions=0):
        """All brokers say: every broker is there, every partition is led, every replica in sync; and there is an active controller.
        With a topic: it has so many partitions."""
        for node in self.brokers:
            try:
                known = kafka_frames.metadata((node.host, node.broker_port))
            except kafka_frames.NoAnswer:
                return False
            if not all(other.id in known.brokers for other in self.brokers):
                return False
            if topic is not None and sum(one.topic == topic for one in known.partitions) != partitions:
                return False
            if not all(len(one.in_sync) == len(one.replicas) and one.leader >= 0 for one in known.partitions):
                return False
        leads = 0
        for node in self.controllers:
            try:
                kafka_frames.describe_quorum((node.host, node.controller_port))
                leads += 1
            except kafka_frames.NotLeader:
                pass
            except kafka_frames.NoAnswer:
                return False
        return leads > 0

    def wait_whole(self, seconds=30, topic=None, partitions=0):
        """A topic that is told to be created is known to the controller first, and to the brokers a moment later."""
        if not until(lambda: self.is_whole(topic, partitions), seconds, 0.05):
            raise AssertionError(f"the cluster is not whole after {seconds} s: {self.metadata()} {self.quorum()}\n{self.last_words()}")

    def last_words(self, characters=1500):
        return "\n".join(f"-- node {node.id}: {node.process and node.process.poll()}\n{node.output()[-characters:]}" for node in self.nodes)


def active(cluster, seconds=20):
    """The active controller."""
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        quorum = cluster.quorum()
        if quorum is not None and quorum.leader >= 0:
            return cluster.node(quorum.leader)
        time.sleep(0.02)
    raise AssertionError(f"nobody leads the quorum\n{cluster.last_words()}")
