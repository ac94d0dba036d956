"""Runs incidents on an Apache Kafka cluster on loopback, under the Java client and librdkafka at once."""

import contextlib
import dataclasses
import os
import pathlib
import subprocess
import sys
import time

HERE = pathlib.Path(__file__).resolve().parent
sys.path.append(str(HERE.parent))

import apache_kafka  # noqa: E402
from clients import admin  # noqa: E402

CLIENTS = ("java", "librdkafka")
WARM_UP_S = 6
# Each fault hits the only group coordinator, so that all runs of an incident are alike.
SETTINGS = {"offsets.topic.num.partitions": 1, "offsets.topic.replication.factor": 3, "group.initial.rebalance.delay.ms": 0}


@dataclasses.dataclass
class Incident:
    fault: str
    fault_s: int = 0
    after_s: int = 6
    min_isr: int = 2
    partitions: int = 6
    producers: int = 2
    rate: int = 20
    record_size: int = 9000


INCIDENTS = {
    "crash": Incident("crash", 15),
    "short_pause": Incident("pause", 5),
    "long_pause": Incident("pause", 70, after_s=40),
    "below_min_isr": Incident("crash", 15, after_s=25, min_isr=3),
    "controlled_shutdown": Incident("restart", 5),
    "rolling_restart": Incident("rolling_restart"),
    "wide_topic": Incident("", after_s=20, partitions=90, producers=5, rate=25, record_size=4000),
}


def wait_for(condition, what):
    deadline = time.monotonic() + 120
    while not condition():
        assert time.monotonic() < deadline, f"timed out waiting for {what}"
        time.sleep(0.2)


class Cluster(apache_kafka.KafkaCluster):
    def __init__(self, directory, settings):
        super().__init__(directory, settings, controllers=1, brokers=3)
        self.runs = 0

    def start(self, seconds=None):
        jars = apache_kafka.BUILD / "kafka" / apache_kafka.LATEST
        subprocess.run(["javac", "-proc:none", "-cp", f"{jars}/*", "-d", self.directory, HERE / "Load.java"], check=True)
        return super().start(seconds)

    def admin(self):
        return admin.AdminClient({"bootstrap.servers": self.bootstrap, "log_level": 0})

    def topics(self):
        return self.admin().list_topics(timeout=30).topics

    def wait_for_full_isr(self):
        wait_for(lambda: all(len(one.isrs) == 3 for topic in self.topics().values() for one in topic.partitions.values()), "a full ISR")

    def start_load(self, client, topic, incident, stack):
        arguments = [self.bootstrap, topic, incident.producers, incident.rate, incident.record_size]
        command = [sys.executable, HERE / "load.py", *arguments]
        if client == "java":
            command = apache_kafka.java_command("Load", *arguments, classes=self.directory, log_level="info")
        output = self.directory / f"{topic}.out"
        with output.open("w") as lines, output.with_suffix(".log").open("w") as log:
            process = subprocess.Popen(["setpriv", "--pdeathsig", "KILL", *map(str, command)], stdout=lines, stderr=log,
                                       env={**os.environ, "PYTHONPATH": str(apache_kafka.BUILD / "confluent")})
        stack.callback(process.wait)
        stack.callback(process.kill)
        return output

    def inject(self, incident, broker):
        """Returns when the broker serves again."""
        if incident.fault == "pause":
            broker.pause()
            time.sleep(incident.fault_s)
            broker.resume()
        elif incident.fault == "rolling_restart":
            for one in self.brokers:
                one.stop()
                one.start_kafka()
                self.wait_for_full_isr()
        elif incident.fault:
            (broker.kill if incident.fault == "crash" else broker.stop)()
            time.sleep(incident.fault_s)
            broker.start_kafka()

    def run(self, incident):
        """Returns the fault's start and length, and each client's output lines."""
        self.runs += 1
        topics = {client: f"{client}-{self.runs}" for client in CLIENTS}
        operator = self.admin()
        config = {"min.insync.replicas": str(incident.min_isr)}
        for created in operator.create_topics([admin.NewTopic(one, incident.partitions, 3, config=config) for one in topics.values()]).values():
            created.result()
        with contextlib.ExitStack() as stack:
            outputs = {client: self.start_load(client, topic, incident, stack) for client, topic in topics.items()}
            wait_for(lambda: all("read" in output.read_text() for output in outputs.values()), "the first records")
            time.sleep(WARM_UP_S)
            coordinator = self.node(self.topics()["__consumer_offsets"].partitions[0].leader)
            start = time.time()
            self.inject(incident, coordinator)
            fault_s = time.time() - start
            time.sleep(incident.after_s)
        self.wait_for_full_isr()
        for deleted in operator.delete_topics(list(topics.values())).values():
            deleted.result()
        return {"start_ms": start * 1000, "fault_s": fault_s, **{client: one.read_text().split("\n")[:-1] for client, one in outputs.items()}}
