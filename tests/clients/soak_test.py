#!/usr/bin/python3
"""3 controllers and 3 brokers under SIGKILL, SIGSTOP, full disks and cut connections, while librdkafka, kafkajs and kcat produce and two kinds
of consumers read: nothing acknowledged is lost, duplicated or reordered, service returns by itself, and no node grows.

The faults are drawn from the seed. A ledger ends the run.
"""

import argparse
import contextlib
import hashlib
import importlib.util
import pathlib
import random
import shutil
import signal
import statistics
import sys
import tempfile
import time

import namespaces
from cluster_clients import kcat_consumer
from cluster_harness import Cluster, active, until
from harness import PROGRAM, SEED, idempotent_program, needs
from soak_clients import ALL, TOPIC, Batches, Reading, start_consumers, start_producers
from soak_faults import KINDS, Place

needs(PROGRAM, PROGRAM.is_file(), "it is not built")
for tool in ("kcat", "ip", "nft", "nsenter", "unshare", "mount"):
    needs(tool, shutil.which(tool), "tools/test installs it")
idempotent_program()
sys.path = [path for path in sys.path if "pyenv" not in path]
needs("python3-kafka", importlib.util.find_spec("kafka"), "it is a package")
from kafka import KafkaConsumer, TopicPartition  # noqa: E402
from kafka.admin import KafkaAdminClient, NewTopic  # noqa: E402

CONFIG = {
    # Many records of metadata, so that a full disk is felt at once, and a snapshot of them every few minutes: those who were away need it.
    "metadata_max_idle_interval_ms": 50, "metadata_log_segment_bytes": 1 << 16, "metadata_log_max_record_bytes_between_snapshots": 1 << 17,
    "metadata_max_retention_bytes": 1 << 17,
    # What a lost peer leaves behind is kept for a while by design: its connection until it has been idle for long enough, its fetch session until
    # there are too many. Here both come to an end within the time of a soak.
    "connections_max_idle_ms": 20_000, "max_incremental_fetch_session_cache_slots": 20}
SERVED_S = 20  # with a majority there is service again after this time
WHOLE_S = 30  # and all is in sync, this long after the last fault has ended
READ_RATE = 5000  # records a second that a consumer gets through at the least, on a busy machine
SAMPLES = 8  # at least: a quarter of them is compared with another
# A node has about a MiB of its own. What may add to it in half an hour is half a MiB of indexes, 20 bytes to 4 KiB of records.
GROWTH_KIB = 1024
# Who is connected at a moment depends on who has lately lost whom: each of 5 nodes and 5 clients may have one or two connections more.
GROWTH_DESCRIPTORS = 16


class Soak:
    def __init__(self, arguments, directory, refused, stack):
        self.arguments, self.directory, self.stack = arguments, directory, stack
        self.rng = random.Random(arguments.seed)
        self.cluster = Cluster(directory, **CONFIG)
        for node in self.cluster.nodes[::2]:  # the batches are too small to reach the threads otherwise
            node.properties["squall.io.offload"] = "always"
        self.place = Place(self.cluster, refused)
        self.kinds = [kind for kind in KINDS if kind not in self.place.left_out]
        self.bag = []
        self.is_whole = True
        # These two are frozen and cut off like all others, but never begin anew: what leaks shows in them.
        self.veterans = [self.rng.choice(self.cluster.controllers), self.rng.choice(self.cluster.brokers)]
        self.samples = {node.id: [] for node in self.veterans}  # (memory in KiB, descriptors)
        self.faults = {kind: [0, 0] for kind in self.kinds}  # how many, and how many with an effect
        self.outages = []  # (the longest that a record waited in ms, whether a majority was left, what was going on), a round

    def start(self):
        cluster = self.cluster
        for kind, why in self.place.left_out.items():
            print(f"LEFT OUT: {kind}: {why}", flush=True)
        self.stack.callback(cluster.kill)
        cluster.start()
        with contextlib.closing(KafkaAdminClient(bootstrap_servers=cluster.bootstrap.split(","), api_version_auto_timeout_ms=20_000)) as admin:
            admin.create_topics([NewTopic(TOPIC, ALL, 3)])
        cluster.wait_whole(topic=TOPIC, partitions=ALL)
        self.producers = start_producers(cluster, self.directory)
        self.consumers = start_consumers(cluster, self.directory)
        for client in [*self.producers.values(), *self.consumers.values()]:
            self.stack.callback(client.close)
        self.batches = Batches(cluster)
        self.batches.start()
        self.wait_served(self.producers, dict.fromkeys(self.producers, 0), "at the start")
        self.waited_ms()

    # ---- faults ----

    def draw_fault(self, taken=None):
        """Every kind comes as often as every other."""
        if not self.bag:
            self.bag = self.rng.sample(self.kinds, len(self.kinds))
        kind = KINDS[self.bag.pop()]
        nodes = [node for node in self.cluster.nodes if node is not taken and not (kind.ends_process and node in self.veterans)]
        leader = active(self.cluster)
        return kind(leader if leader in nodes and self.rng.random() < 0.2 else self.rng.choice(nodes), self.place, self.rng)

    def round(self):
        """One fault, or two at once. Mostly all is whole before the next round; sometimes that one hits a cluster that is still recovering."""
        faults = [self.draw_fault()]
        if self.rng.random() < 0.3:
            faults.append(self.draw_fault(faults[0].node))
        what = " and ".join(str(fault) for fault in faults)
        seconds = max(self.rng.uniform(*fault.seconds) for fault in faults)
        has_majority = self.is_whole and all(fault.is_alone for fault in faults) and len({fault.node.is_broker for fault in faults}) == len(faults)
        begun, before = time.monotonic(), self.acknowledged()
        for fault in faults:
            fault.begin()
        if has_majority:
            self.wait_served(["librdkafka"], before, what)  # kafkajs asks a silent node who leads, again and again, as long as it is silent
        until(lambda: time.monotonic() >= begun + seconds, seconds + 1, 0.02)
        before = self.acknowledged()
        for fault in faults:
            self.faults[fault.kind][0] += 1
            self.faults[fault.kind][1] += fault.end()
        self.is_whole = self.rng.random() < 0.7
        if self.is_whole:
            self.cluster.wait_whole(WHOLE_S)
            self.wait_served(self.producers, before, f"after {what}")
            self.sample()
        self.outages.append((self.waited_ms(), has_majority, what))
        if self.arguments.verbose:
            print(f"{time.monotonic() - self.begun:7.1f} s: {what}: records waited for {self.outages[-1][0]} ms at most; "
                  f"{ {node: samples[-1:] for node, samples in self.samples.items()} }", flush=True)

    def acknowledged(self):
        return {name: producer.listen().acknowledged for name, producer in self.producers.items()}

    def wait_served(self, clients, before, what):
        """Every partition of these producers takes new records again."""
        for name in clients:
            producer = self.producers[name]
            if not until(lambda: producer.goes_on_after(before[name]), SERVED_S, 0.02):
                raise AssertionError(f"{what}: {name} is not served for {SERVED_S} s: {producer.words()}\n"
                                     f"{self.cluster.metadata()}\n{self.cluster.last_words()}")

    def waited_ms(self):
        """The longest that a record of librdkafka has waited since the last call."""
        producer = self.producers["librdkafka"].listen()
        waited, producer.waited_ms = producer.waited_ms, 0
        return waited

    def sample(self):
        for node in self.veterans:
            if not node.alive:
                raise AssertionError(f"node {node.id} ended with {node.process.returncode}\n{node.output()[-3000:]}")
            # Memory without the pages of its program; descriptors without those of segments, of which there are ever more.
            self.samples[node.id].append((node.memory_kib("RssAnon"), node.descriptors(besides=".log")))

    # ---- the end ----

    def finish(self):
        """Everything that was acknowledged is read by everyone. How many records that are, by client."""
        counts = {name: producer.finish() for name, producer in self.producers.items()}
        in_batches = self.batches.finish()
        self.cluster.wait_whole(WHOLE_S)
        self.consumers["kcat, begun at the end"] = late = kcat_consumer(self.cluster, TOPIC, self.directory / "read-at-the-end")
        self.stack.callback(late.close)
        with contextlib.closing(KafkaConsumer(bootstrap_servers=self.cluster.bootstrap.split(","), api_version_auto_timeout_ms=20_000)) as consumer:
            stored = sum(consumer.end_offsets([TopicPartition(TOPIC, partition) for partition in range(ALL)]).values())
        for who, consumer in self.consumers.items():
            if not until(lambda: consumer.count() >= stored, 60 + stored / READ_RATE, 0.2):
                raise AssertionError(f"{who} read {consumer.count()} of {stored} records; {consumer.complaints()}\n{self.cluster.last_words()}")
        readings = [Reading(who, consumer, counts, self.batches, self.explain) for who, consumer in self.consumers.items()]
        for reading in readings[1:]:
            if reading.ends != readings[0].ends or reading.kcat != readings[0].kcat:
                raise AssertionError(f"{reading.who} and {readings[0].who} have read different records")
        return {**counts, "kcat": in_batches}

    def explain(self, client, partition, offset):
        return self.producers[client].explain(self.cluster, TOPIC, partition, offset)

    def stop(self):
        """Cleanly; then all replicas of a partition are the same, byte for byte."""
        for nodes in (self.cluster.brokers, self.cluster.controllers):
            for node in nodes:
                node.process.terminate()
            for node in nodes:
                if node.wait():
                    raise AssertionError(f"node {node.id} stopped with {node.process.returncode}\n{node.output()[-3000:]}")
        for partition in range(ALL):
            replicas = {node.id: hashlib.sha256() for node in self.cluster.brokers}
            for node in self.cluster.brokers:
                for segment in sorted((node.data / f"{TOPIC}-{partition}").glob("*.log")):
                    replicas[node.id].update(segment.read_bytes())
            if len({replica.digest() for replica in replicas.values()}) != 1:
                raise AssertionError(f"the replicas of partition {partition} differ")

    def tell(self, minutes, counts):
        """The ledger."""
        print(f"soak of {minutes:.1f} minutes, seed {self.arguments.seed}: 3 controllers, 3 brokers, {len(self.outages)} rounds of faults")
        for kind, (injected, felt) in self.faults.items():
            print(f"  {kind:10} {injected:8} times, {felt} with an effect")
        for kind in self.place.left_out:
            print(f"  {kind:10} left out")
        for client, count in counts.items():
            order = "in order" if client == "kcat" else "once and in order"
            print(f"  {client:10} {count:8} records acknowledged, read back {order} by {len(self.consumers)} consumers")
        for majority, when in ((True, "while a majority could go on"), (False, "otherwise")):
            longest, what = max([(waited, what) for waited, had_majority, what in self.outages if had_majority == majority], default=(0, "never so"))
            print(f"  longest time without service {when}: {longest / 1000:.1f} s ({what})")

    def check(self):
        """Nothing here can pass by not happening, and nobody has grown."""
        for kind, (injected, felt) in self.faults.items():
            if not felt:
                raise AssertionError(f"{kind}: {injected} injected, none had an effect")
        for node in self.veterans:
            samples = self.samples[node.id]
            early, late = samples[len(samples) // 4:len(samples) // 2], samples[-(len(samples) // 4):]
            for what, unit, at, most in (("memory", " KiB", 0, GROWTH_KIB), ("descriptors", "", 1, GROWTH_DESCRIPTORS)):
                before, after = (statistics.median(sample[at] for sample in part) for part in (early, late))
                print(f"  node {node.id}, never begun anew: {what} {before:.0f}{unit}, in the end {after:.0f}{unit}")
                if after > before + most:
                    raise AssertionError(f"node {node.id} grows: {what} {[sample[at] for sample in samples]}")

    def run(self):
        self.start()
        self.begun = time.monotonic()
        while time.monotonic() < self.begun + self.arguments.minutes * 60 or len(self.samples[self.veterans[0].id]) < SAMPLES:
            self.round()
        minutes = (time.monotonic() - self.begun) / 60
        counts = self.finish()
        self.stop()
        self.tell(minutes, counts)
        self.check()


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--minutes", type=float, default=1.0)
    parser.add_argument("--seed", type=int, default=SEED)
    parser.add_argument("--verbose", action="store_true", help="a line for each round of faults")
    parser.add_argument("--keep", help="copy all files there at the end")
    arguments = parser.parse_args()
    refused = namespaces.enter()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    with contextlib.ExitStack() as stack:
        directory = pathlib.Path(tempfile.mkdtemp(prefix="squall-soak-", dir=None if refused else namespaces.SCRATCH))
        stack.callback(shutil.rmtree, directory, ignore_errors=True)
        if arguments.keep:
            stack.callback(shutil.copytree, directory, arguments.keep, dirs_exist_ok=True)
        Soak(arguments, directory, refused, stack).run()


if __name__ == "__main__":
    main()
