"""Runs Squall and Apache Kafka on single nodes with the same properties, for the benchmarks that compare them."""

import argparse
import contextlib
import os
import pathlib
import shutil
import socket
import struct
import sys
import tempfile
import time

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "kafka"))

from apache_kafka import BUILD, LATEST, PROGRAM, Node  # noqa: E402
from wire_codec import Client, Codec, kafka_messages  # noqa: E402

# The options of kafka-server-start.sh.
KAFKA_OPTIONS = ("-Xms1g", "-Xmx1g", "-server", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20", "-XX:InitiatingHeapOccupancyPercent=35",
                 "-XX:+ExplicitGCInvokesConcurrent", "-XX:MaxInlineLevel=15")
# None restores Kafka's default, where the tests use a smaller value.
PROPERTIES = {"log.cleaner.dedupe.buffer.size": None, "log.cleaner.backoff.ms": 50, "log.segment.delete.delay.ms": 1000, "log.retention.ms": -1}


def argument_parser(description):
    parser = argparse.ArgumentParser(description=description, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("broker", nargs="?", type=pathlib.Path, default=PROGRAM, help="the path of squall-broker")
    return parser


def wait_for(what, condition, seconds=300):
    deadline = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > deadline:
            raise SystemExit(f"timed out waiting for {what}")
        time.sleep(0.005)


class Server(Node):
    """Squall if `program` is its path, and otherwise Kafka."""

    def __init__(self, directory, properties, program, messages):
        super().__init__(directory, {**PROPERTIES, **properties})
        self.program, self.name = program, "Squall" if program else "Kafka"
        self.client = Client(self.port, messages)
        self.call = self.client.call

    def start(self, wait=True):
        self.client.close()
        return self.start_squall(wait, self.program) if self.program else self.start_kafka(wait, KAFKA_OPTIONS)

    def connect(self):
        stream = socket.create_connection(("127.0.0.1", self.port))
        stream.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        return stream

    def frame(self, api, version, /, **values):
        """An encoded request with its size, to be sent many times."""
        request = self.client.messages[api + "Request"]
        codec = Codec(request, version)
        body = struct.pack(">hhih", request.key, version, 1, -1) + bytes(codec.flexible) + codec.encode(request.fields, values)
        return struct.pack(">i", len(body)) + body

    def create_topic(self, name, partitions=1, config=None):
        configs = [{"name": key, "value": str(value)} for key, value in (config or {}).items()]
        topic = {"name": name, "num_partitions": partitions, "replication_factor": 1, "configs": configs}
        (created,) = self.call("CreateTopics", 7, topics=[topic], timeout_ms=30_000)["topics"]
        assert created["error_code"] == 0, created
        wait_for(name, lambda: min(self.end_offsets(name, partitions)) >= 0)

    def end_offsets(self, topic, partitions, isolation_level=0):
        wanted = {"name": topic, "partitions": [{"partition_index": index, "timestamp": -1} for index in range(partitions)]}
        response = self.call("ListOffsets", 2, replica_id=-1, isolation_level=isolation_level, topics=[wanted])
        return [one["offset"] for one in response["topics"][0]["partitions"]]

    def segments(self, partition):
        """{base offset: size} of a partition such as "orders-0"."""
        sizes = {}
        for path in (self.data / partition).glob("*.log"):
            with contextlib.suppress(FileNotFoundError):  # the cleaner has just replaced it
                sizes[int(path.stem)] = path.stat().st_size
        return sizes

    def cpu_seconds(self):
        fields = pathlib.Path(f"/proc/{self.process.pid}/stat").read_text().rpartition(")")[2].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


@contextlib.contextmanager
def servers(program, properties):
    """Yields running Squall and Kafka nodes. Kafka formats both directories, so they have the same feature levels."""
    messages = kafka_messages(BUILD / "kafka" / LATEST / f"kafka-clients-{LATEST}.jar")
    with (tempfile.TemporaryDirectory(prefix="squall-benchmark-") as directory,
          Server(f"{directory}/squall", properties, program, messages) as squall,
          Server(f"{directory}/kafka", properties, None, messages) as kafka):
        kafka.format()
        shutil.copytree(kafka.data, squall.data)
        yield squall.start(), kafka.start()


def receive(stream):
    """The response to the only request in flight, with its size."""
    data = stream.recv(65536)
    while len(data) < 4 or len(data) < 4 + int.from_bytes(data[:4], "big"):
        if not (more := stream.recv(65536)):
            raise SystemExit("the server closed the connection")
        data += more
    return data


def print_table(rows):
    """Each row is (figure, Squall's value, Kafka's value, format)."""
    print(f"| Figure | Squall | Kafka {LATEST} | Ratio |\n| --- | --- | --- | --- |")
    for figure, ours, theirs, form in rows:
        print(f"| {figure} | {ours:{form}} | {theirs:{form}} | {f'{ours / theirs:.2f}' if theirs else ''} |")


def check_goals(goals):
    """Prints {goal: whether it is met}, and returns the exit code."""
    for goal, met in goals.items():
        print(f"{'met' if met else 'MISSED'}: {goal}")
    return int(not all(goals.values()))
