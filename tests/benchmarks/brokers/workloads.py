"""Runs rounds of a load on a cluster, with the kafka_load program."""

import contextlib
import json
import subprocess

from brokers.cluster import BenchmarkError
from brokers.loads import BACKGROUND_WRITES


def command_line(program, mode, options):
    words = [str(program), mode]
    for name, value in options.items():
        if value is not None:
            words += ["--" + name.replace("_", "-"), *([] if value is True else [str(value)])]
    return words


class Generator:
    """A kafka_load process that is connected and waits for a round. On a normal exit it verifies the topic's end offsets."""

    def __init__(self, program, cluster, topic, mode, tls=False, **options):
        address = {"port": cluster.tls_ports[0], "ca_file": cluster.certificate} if tls else {"port": cluster.nodes[0].port}
        self.process = subprocess.Popen(command_line(program, mode, {**address, "topic": topic, "driven": True, **options}),
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, bufsize=0)
        self.output = open(self.process.stdout.fileno(), closefd=False)

    def __enter__(self):
        try:
            self._read_line()
        except BaseException as error:
            self.__exit__(type(error))
            raise
        return self

    def __exit__(self, error_type, *_):
        if error_type:
            self.process.kill()
        _, errors = self.process.communicate()
        if self.process.returncode and not error_type:
            raise BenchmarkError(errors.decode().strip())

    def _read_line(self):
        if not (line := self.output.readline()):
            raise BenchmarkError(self.process.stderr.read().decode().strip() or f"kafka_load exited with {self.process.wait()}")
        return line

    def send(self, command):
        with contextlib.suppress(BrokenPipeError):  # `result` reports why it exited
            self.process.stdin.write(f"{command}\n".encode())

    def result(self):
        return json.loads(self._read_line())

    def run_round(self):
        self.send("start")
        return self.result()


class Workload:
    """The topics and generators of one load. `prepare` does the unmeasured work before each `run_round`."""

    def __init__(self, cluster, load, options):
        self.cluster, self.load, self.options = cluster, load, options
        self.milliseconds = max(round(options.round_seconds * load.round_factor * 1000), 1)
        # Of one replica. All replicas together stay below the amount of dirty data at which the kernel starts to write back.
        self.megabytes = max(round(options.round_megabytes * load.round_factor / len(cluster.nodes)), 1)
        self.generators = contextlib.ExitStack()
        self.topics = {}  # name: acknowledged bytes

    def __enter__(self):
        return self

    def __exit__(self, *error):
        self.generators.__exit__(*error)
        if not error[0]:
            self.verify()

    def verify(self):
        self.generators.close()
        for topic, size in self.topics.items():
            self.cluster.verify_replicas(topic, size)

    def delete_topics(self):
        while self.topics:
            self.cluster.delete_topic(self.topics.popitem()[0])

    def create_topic(self):
        topic = self.cluster.create_topic(self.load.partitions, self.load.topic_config)
        self.topics[topic] = 0
        return topic

    def connect(self, topic, mode, **options):
        return self.generators.enter_context(Generator(self.options.generator, self.cluster, topic, mode, **options))

    def create_filled_topic(self, megabytes):
        topic = self.create_topic()
        with Generator(self.options.generator, self.cluster, topic, "produce", **self.load.producer_options(), milliseconds=120_000,
                       megabytes=megabytes) as producer:
            self.topics[topic] = producer.run_round()["bytes"]
        return topic


class Produce(Workload):
    def prepare(self):
        if sum(self.topics.values()) > self.megabytes * 1e6 / 3:
            self.verify()
            self.delete_topics()
        if not self.topics:
            self.topic = self.create_topic()
            self.producer = self.connect(self.topic, "produce", **self.load.producer_options(), tls=self.load.tls,
                                         milliseconds=self.milliseconds, megabytes=self.megabytes)

    def run_round(self):
        result = self.producer.run_round()
        self.topics[self.topic] += result["bytes"]
        return result


class Fetch(Workload):
    def prepare(self):
        if not self.topics:
            topic = self.create_filled_topic(max(self.options.round_megabytes // 6, 1))
            self.consumer = self.connect(topic, "fetch", connections=self.load.connections, tls=self.load.tls, milliseconds=self.milliseconds)

    def run_round(self):
        return self.consumer.run_round()


class ColdFetch(Workload):
    """The result has the consumer's throughput and the producer's latencies."""

    def prepare(self):
        if not self.topics:
            self.cold_topic, self.hot_topic = self.create_filled_topic(max(self.options.round_megabytes // 3, 1)), self.create_topic()
            self.consumer = self.connect(self.cold_topic, "fetch", connections=self.load.connections, once=True,
                                         milliseconds=self.milliseconds)
            self.producer = self.connect(self.hot_topic, "produce", **BACKGROUND_WRITES.producer_options(), milliseconds=120_000)
        self.cluster.evict_from_page_cache(self.cold_topic, self.load.partitions)

    def run_round(self):
        self.producer.send("start")
        reads = self.consumer.run_round()
        self.producer.send("stop")
        writes = self.producer.result()
        self.topics[self.hot_topic] += writes["bytes"]
        return reads | {"latency_ns": writes["latency_ns"], "generator_cpu_seconds": reads["generator_cpu_seconds"] + writes["generator_cpu_seconds"]}


def create_workload(cluster, load, options):
    return {"produce": Produce, "fetch": Fetch, "cold": ColdFetch}[load.mode](cluster, load, options)
