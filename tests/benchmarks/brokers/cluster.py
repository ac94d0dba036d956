"""A Squall or Apache Kafka cluster of combined broker and controller nodes. Both get the same properties."""

import collections
import concurrent.futures
import contextlib
import os
import pathlib
import re
import shutil
import sys
import time

sys.path += [str(pathlib.Path(__file__).resolve().parents[2] / folder) for folder in ("clients", "kafka", "security")]

from apache_kafka import SINGLE_NODE, KafkaCluster  # noqa: E402
from certificates import Identity  # noqa: E402
from kafka_comparison import KAFKA_OPTIONS  # noqa: E402
from ports import free_port  # noqa: E402
from wire_codec import Client, squall_messages  # noqa: E402

PROPERTIES = {
    **dict.fromkeys(SINGLE_NODE),  # None restores a default that the tests change
    "auto.create.topics.enable": "false",
    # Kafka's small fixed socket buffers would slow it down. Squall always lets the kernel size them.
    "socket.send.buffer.bytes": -1, "socket.receive.buffer.bytes": -1, "replica.socket.receive.buffer.bytes": -1,
    "socket.listen.backlog.size": 4096,
    # These shorten the pauses between rounds, in which topics are deleted and created.
    "log.segment.delete.delay.ms": 100, "log.initial.task.delay.ms": 100, "replica.fetch.backoff.ms": 100,
    # A saturated machine must not cause a failover or shrink an ISR.
    "replica.lag.time.max.ms": 600_000,
    "broker.session.timeout.ms": 60_000, "controller.quorum.fetch.timeout.ms": 10_000, "controller.quorum.request.timeout.ms": 10_000,
}
UNKNOWN_TOPIC = 3

CpuTimes = collections.namedtuple("CpuTimes", "total main_thread compilers")


class BenchmarkError(Exception):
    """A load could not run, or the cluster answered wrongly."""


class Cluster(KafkaCluster):
    """Squall if `program` is its path, and otherwise Kafka. As a context manager, it starts, and is killed and deleted on exit."""

    java_options = KAFKA_OPTIONS

    def __init__(self, directory, size, program, tls=False, properties=None):
        super().__init__(directory, {**PROPERTIES, "min.insync.replicas": min(size, 2), **(properties or {})}, program, combined=size)
        self.tls = tls
        self.tls_ports = [free_port() for _ in self.nodes]
        self.certificate = None
        messages = squall_messages()
        self.clients = [Client(node.port, messages) for node in self.nodes]
        self.topics_created = 0

    def __enter__(self):
        try:
            self.directory.mkdir()
            if self.tls:
                self._add_tls_listeners()
            return self.start()
        except BaseException:
            self.close()
            raise

    def __exit__(self, *exception):
        for client in self.clients:
            client.close()
        super().__exit__(*exception)
        # Removing a directory may wait for the disk, and there can be thousands.
        with concurrent.futures.ThreadPoolExecutor(16) as pool:
            list(pool.map(shutil.rmtree, self.directory.glob("node-*/data/load-*")))
        shutil.rmtree(self.directory)

    def _add_tls_listeners(self):
        identity = Identity(self.directory).issue("CN=broker")
        self.certificate = identity.trust_store
        self.config |= {**identity.properties(), "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,SSL:SSL,CONTROLLER:PLAINTEXT"}
        for node, port in zip(self.nodes, self.tls_ports, strict=True):
            node.properties["listeners"] = self.properties_of(node)["listeners"] + f",SSL://127.0.0.1:{port}"

    def wait_for(self, what, condition, seconds=180):
        deadline = time.monotonic() + seconds
        while not condition():
            for node in self.nodes:
                if not node.alive:
                    raise BenchmarkError(f"node {node.id} has exited:\n{node.output()[-3000:]}")
            if time.monotonic() > deadline:
                raise BenchmarkError(f"timed out waiting for {what}")
            time.sleep(0.02)

    def call(self, api, version, /, node_index=0, **values):
        response = self.clients[node_index].call(api, version, **values)
        if response is None:
            raise BenchmarkError(f"node {node_index + 1} closed the connection after a {api} request")
        return response

    def _metadata(self, topics):
        """Every node's view."""
        wanted = [{"name": topic} for topic in topics]
        return [self.call("Metadata", 4, index, topics=wanted, allow_auto_topic_creation=False) for index in range(len(self.nodes))]

    def replicas(self, partition):
        """Every node has a replica. The leader is first."""
        first = partition % len(self.nodes)
        return self.nodes[first:] + self.nodes[:first]

    def create_topic(self, partitions, config=()):
        """Returns the new topic's name."""
        self.topics_created += 1
        name = f"load-{self.topics_created}"
        assignments = [{"partition_index": index, "broker_ids": [node.id for node in self.replicas(index)]} for index in range(partitions)]
        topic = {"name": name, "num_partitions": -1, "replication_factor": -1, "assignments": assignments,
                 "configs": [{"name": key, "value": value} for key, value in config]}
        (created,) = self.call("CreateTopics", 5, topics=[topic], timeout_ms=50_000)["topics"]
        if created["error_code"]:
            raise BenchmarkError(f"cannot create a topic: {created['error_message']} (error {created['error_code']})")
        self.wait_for(name, lambda: all(view["topics"][0]["error_code"] != UNKNOWN_TOPIC for view in self._metadata([name])))
        return name

    def delete_topic(self, name):
        """Returns when the files are gone, and their dirty pages with them."""
        (deleted,) = self.call("DeleteTopics", 4, topic_names=[name], timeout_ms=50_000)["responses"]
        if deleted["error_code"]:
            raise BenchmarkError(f"cannot delete {name}: error {deleted['error_code']}")
        self.wait_for(f"the deletion of {name}", lambda: not any(any(node.data.glob(f"{name}-*")) for node in self.nodes))

    def verify_replicas(self, topic, acknowledged_bytes):
        """Every node must be in every ISR, and have the acknowledged bytes in its segment files."""
        for partition in self._metadata([topic])[0]["topics"][0]["partitions"]:
            if len(partition["isr_nodes"]) != len(self.nodes):
                raise BenchmarkError(f"the ISR of {topic}-{partition['partition_index']} shrank to {partition['isr_nodes']}")
        for node in self.nodes:
            stored = sum(path.stat().st_size for path in node.data.glob(f"{topic}-*/*.log"))
            if stored < acknowledged_bytes:
                raise BenchmarkError(f"node {node.id} stores {stored} bytes of {topic}, but {acknowledged_bytes} were acknowledged")

    def evict_from_page_cache(self, topic, partitions):
        """Evicts the leaders' segments."""
        for index in range(partitions):
            for path in self.replicas(index)[0].data.glob(f"{topic}-{index}/*.log"):
                with path.open("rb") as file:
                    os.fdatasync(file.fileno())
                    os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)

    def _proc(self, name):
        return [pathlib.Path(f"/proc/{node.process.pid}/{name}") for node in self.nodes]

    def _threads(self):
        return [thread for tasks in self._proc("task") for thread in tasks.iterdir()]

    def set_affinity(self, cpus):
        for thread in self._threads():
            with contextlib.suppress(ProcessLookupError):
                os.sched_setaffinity(int(thread.name), cpus)

    def cpu_times(self):
        """Seconds of all nodes so far. Squall's main thread is its logic thread. `compilers` has each JIT compiler thread."""
        def seconds(thread):
            return int((thread / "schedstat").read_text().split()[0]) / 1e9
        compilers = {}
        for thread in [] if self.program else self._threads():
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                if "CompilerThre" in (thread / "comm").read_text():
                    compilers[thread.name] = seconds(thread)
        # The id that clock_getcpuclockid returns. This clock includes threads that have exited.
        total = sum(time.clock_gettime(~node.process.pid << 3 | 2) for node in self.nodes)
        return CpuTimes(total, sum(map(seconds, self._proc(""))), compilers)

    def _sum_of(self, file, field):
        return sum(int(re.search(rf"(?m)^{field}:\s*(\d+)", path.read_text())[1]) for path in self._proc(file))

    def disk_read_bytes(self):
        return self._sum_of("io", "read_bytes")

    def reset_peak_memory(self):
        for path in self._proc("clear_refs"):
            path.write_text("5")

    def memory_mib(self):
        return self._sum_of("status", "VmRSS") / 1024

    def peak_memory_mib(self):
        """The sum of the nodes' peak resident memory."""
        return self._sum_of("status", "VmHWM") / 1024
