#!/usr/bin/python3
"""The same failovers of real processes on loopback and in the virtual world, phase by phase.

virtual_and_real.py [--planes P ...] [--partitions N ...] [--brokers N] [--rounds N] [--profile P] [--ensemble debian|squall] [--dir DIR]

Real are brokers, beside three controllers or a ZooKeeper ensemble of three, with the default timeouts and partitions of three replicas.
With ZooKeeper the controller is killed, which is a broker, too; with KRaft a broker. Their event logs tell the phases, by the rules of
`squall compare` (docs/reference/compare.md), which runs the virtual ones. The processor time is that of the real processes. No profile knows
what a message costs Debian's ensemble: reads tell it first, and the virtual one is given that price.
"""

import argparse
import json
import pathlib
import re
import resource
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from datetime import datetime

TOP = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(TOP / "tests" / "clients"))

from cluster_harness import HOST, Cluster, kafka_frames, until  # noqa: E402
from harness import BUILD, free_port  # noqa: E402
from zookeeper_servers import OurServer, RawClient, RealServer, buffer, create, request, text  # noqa: E402

sys.path = [path for path in sys.path if "pyenv" not in path]
from kafka.admin import KafkaAdminClient, NewTopic  # noqa: E402

TOPIC_PARTITIONS = 5_000  # as in the scenarios of `squall compare`
FAULTS = {"zookeeper": "controller-crash", "kraft": "broker-loss"}
METADATA = "__cluster_metadata-0"
CREATE, GET_DATA, SET_DATA = 1, 4, 5


class DefaultCluster(Cluster):
    """With the default timeouts. Leaders return to their first replicas soon after those are back."""

    def __init__(self, directory, brokers, connect=None):
        super().__init__(directory, controllers=0 if connect else 3, brokers=brokers)
        self.connect = connect
        self.config = {"leader.imbalance.check.interval.seconds": 10}
        for node in self.controllers:
            node.options = ["--events", "debug"]

    def leaders(self):
        """By partition, if all are led by their first replica, and all replicas are in sync; else None."""
        first = self.brokers[0]
        try:
            known = kafka_frames.metadata((first.host, first.broker_port), 20)
        except kafka_frames.NoAnswer:
            return None
        if len(known.brokers) != len(self.brokers):
            return None
        if any(one.leader != one.replicas[0] or len(one.in_sync) != len(one.replicas) for one in known.partitions):
            return None
        return {f"{one.topic}-{one.index}": one.leader for one in known.partitions}


class EventLog:
    """The events that a node has logged, or logs from now on."""

    def __init__(self, node, begin=None):
        self.path = node.log
        self.begin = node.log.stat().st_size if begin is None else begin

    def lines(self):
        with open(self.path, "rb") as log:
            log.seek(self.begin)
            return log.read().splitlines()

    def events(self, *names):
        """(seconds since the epoch, name, fields) of each."""
        wanted = re.compile(rb" event=(?:" + b"|".join(name.encode() for name in names) + rb")(?: |$)")
        for line in self.lines():
            if wanted.search(line):
                fields = dict(re.findall(r"(\w+)=(\S+)", line.decode(errors="replace")))
                yield datetime.fromisoformat(fields["time"].replace("Z", "+00:00")).timestamp(), fields["event"], fields


def spent(process):
    """Processor seconds of all its threads so far."""
    return time.clock_gettime(~process.pid << 3 | 2)  # the clock that clock_getcpuclockid(3) names


class Failover:
    """One node is killed; its partitions are led again by others."""

    def __init__(self, cluster, victim, lost, servers):
        self.lost = lost
        self.logs = [EventLog(node) for node in cluster.nodes if node is not victim]
        brokers = [node.process for node in cluster.brokers if node is not victim]
        deciders = [server.process for server in servers] or [node.process for node in cluster.controllers]
        self.killed = time.time()
        victim.kill()
        self.samples = []  # (when, processor seconds of the brokers, of the controllers or the ensemble)
        while len(self.samples) % 50 or not self.led().keys() >= lost:
            self.samples.append((time.time(), sum(map(spent, brokers)), sum(map(spent, deciders))))
            if time.time() > self.killed + 300:
                raise SystemExit(f"{len(lost - self.led().keys())} partitions are not led again\n{cluster.last_words()}")
            time.sleep(0.01)

    def led(self):
        """When each of the lost partitions was first led again."""
        found = {}
        if sum(len(log.lines()) for log in self.logs) < len(self.lost):
            return found  # reading them closely takes time from who is watched
        for log in self.logs:
            for at, _, fields in log.events("leader-elected"):
                if fields["partition"] in self.lost:
                    found[fields["partition"]] = min(at, found.get(fields["partition"], at))
        return found

    def phases(self, plane):
        """By name: what it took, and the processor seconds of both kinds of nodes meanwhile."""
        led = self.led()
        marks = self.znode_marks(led) if plane == "zookeeper" else self.quorum_marks()
        marks["propagate"] = max(led.values())
        phases, last = {}, self.killed
        for name, at in marks.items():
            (_, *before), (_, *after) = self.sample(last), self.sample(at)
            phases[name] = at - last, *(late - early for early, late in zip(before, after))
            last = at
        return phases

    def sample(self, at):
        return min(self.samples, key=lambda sample: abs(sample[0] - at))

    def znode_marks(self, led):
        reached = {fields.get("phase"): at for log in self.logs for at, _, fields in log.events("controller-phase")}
        return {"detect": reached["elected"], "load": reached["loaded"], "decide": min(led.values())}

    def quorum_marks(self):
        """The decision is the largest write to the metadata log; any node that has replayed it knows that it is committed."""
        events = [event for log in self.logs for event in log.events("records-appended", "metadata-replayed")]
        writes = [(int(fields["last"]) - int(fields["first"]), at, int(fields["last"])) for at, name, fields in events
                  if name == "records-appended" and fields["partition"] == METADATA]
        most = max(size for size, _, _ in writes)
        written, last = min((at, last) for size, at, last in writes if size == most)
        return {"detect": written, "decide": min(at for at, name, fields in events if name == "metadata-replayed" and int(fields["end"]) > last)}


def pipelined(server, count, operation, body):
    """Seconds for each of `count` requests, with as many under way as the controller has."""
    in_flight = 10
    with RawClient(server) as client:
        client.connect()
        begun = time.monotonic()
        for number in range(count + in_flight):
            if number < count:
                client.send(request(number + 1, operation, body))
            if number >= in_flight and client.reply()[1]:
                raise SystemExit("the ensemble refuses a request")
        return (time.monotonic() - begun) / count


def ensemble_in(directory, kind):
    """Three servers that are not started yet."""
    lines = [f"server.{number}={HOST}:{free_port()}:{free_port()}" for number in (1, 2, 3)]
    return [kind(pathlib.Path(directory) / f"zookeeper-{number}", number, lines) for number in (1, 2, 3)]


def start(servers):
    for server in servers:
        server.launch()
    for server in servers:
        server.wait_until_serving()


def price_of_debians(folder):
    """For how long a message occupies a server of Debian's, in seconds: it takes a read as often as that."""
    path = text("/price")
    with tempfile.TemporaryDirectory(prefix="squall-real-", dir=folder) as directory:
        servers = ensemble_in(directory, RealServer)
        try:
            start(servers)
            with RawClient(servers[0]) as client:
                client.connect()
                client.ask(1, CREATE, create("/price"))
            for count in (10_000, 10_000):  # the first time it warms up
                read = pipelined(servers[0], count, GET_DATA, path + b"\0")
                write = pipelined(servers[0], count, SET_DATA, path + buffer(bytes(80)) + b"\xff" * 4)
        finally:
            for server in servers:
                server.kill()
    print(f"The ensemble alone, with 10 requests under way: {read * 1e6:.0f} us a read, {write * 1e6:.0f} us a write.\n", flush=True)
    return read


def real(plane, partitions, options):
    directory = pathlib.Path(tempfile.mkdtemp(prefix="squall-real-", dir=options.dir))
    servers, cluster = [], None
    try:
        if plane == "zookeeper":
            servers = ensemble_in(directory, RealServer if options.ensemble == "debian" else OurServer)
            start(servers)
        cluster = DefaultCluster(directory, options.brokers, ",".join(server.address for server in servers) or None)
        cluster.format()
        cluster.launch()
        if not until(lambda: cluster.leaders() is not None, 60):
            raise SystemExit(f"the cluster does not start\n{cluster.last_words()}")
        create_topics(cluster, partitions)
        victim = None
        for _ in range(options.rounds):
            if victim:
                victim.start()
            if not until(lambda: len(cluster.leaders() or ()) == partitions, 900, 1 + partitions // 10_000):
                raise SystemExit(f"not all partitions are led by their first replicas\n{cluster.last_words()}")
            leaders = cluster.leaders()
            victim = cluster.node(controller_of(cluster) if plane == "zookeeper" else 1)
            failover = Failover(cluster, victim, {name for name, leader in leaders.items() if leader == victim.id}, servers)
            yield failover.phases(plane)
    finally:
        for process in ([cluster] if cluster else []) + servers:
            process.kill()
        shutil.rmtree(directory, ignore_errors=True)


def controller_of(cluster):
    """The broker that was elected last."""
    return max((at, node.id) for node in cluster.nodes for at, _, _ in EventLog(node, 0).events("controller-elected"))[1]


def create_topics(cluster, partitions):
    admin = KafkaAdminClient(bootstrap_servers=cluster.bootstrap.split(","), request_timeout_ms=300_000)
    for number in range(-(-partitions // TOPIC_PARTITIONS)):
        admin.create_topics([NewTopic(f"topic-{number}", min(TOPIC_PARTITIONS, partitions - number * TOPIC_PARTITIONS), 3)], timeout_ms=290_000)
    admin.close()


def profile_with(profile, message_s, file):
    """`file` is to say what `profile` does, a name or a file, but for the price of a message."""
    known = pathlib.Path(profile)
    lines = known.read_text().splitlines() if known.is_file() else [f'hardware = "{profile}"']
    lines = [line for line in lines if not line.startswith("costs.ensemble_message")]
    file.write("\n".join([*lines, f'costs.ensemble_message = "{round(message_s * 1e9)}ns"\n']))
    file.flush()
    return file.name


def virtual(plane, partitions, options):
    """The median of each phase."""
    run = subprocess.run([str(BUILD / "tools/squall"), "compare", "--planes", plane, "--faults", FAULTS[plane], "--partitions", str(partitions),
                          "--brokers", str(options.brokers), "--seeds", f"1..{options.rounds}", "--profile", options.profile, "--json"], capture_output=True, text=True)
    if run.returncode:
        raise SystemExit(f"squall compare: {run.stdout}{run.stderr}")
    phases = {name: phase["median_s"] for name, phase in json.loads(run.stdout)["points"][0]["phases"].items()}
    if plane == "zookeeper":
        phases["detect"] += phases.pop("elect")  # the ensemble does not say when it has ended a session
    return phases


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--planes", nargs="+", choices=list(FAULTS), default=list(FAULTS))
    parser.add_argument("--partitions", type=int, nargs="+", default=[1_000, 10_000])
    parser.add_argument("--brokers", type=int, default=3)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--profile", default="squall")
    parser.add_argument("--ensemble", choices=["debian", "squall"], default="debian")
    parser.add_argument("--dir", default="/var/tmp", help="for what the processes keep")
    options = parser.parse_args()
    files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
    with tempfile.NamedTemporaryFile("w", suffix=".toml") as file:
        if "zookeeper" in options.planes and options.ensemble == "debian":
            options.profile = profile_with(options.profile, price_of_debians(options.dir), file)
        compare(options)


def compare(options):
    print("| Plane | Partitions | Brokers | Phase | Real | Virtual | Difference | Processor time of brokers | of controllers or ensemble |")
    print("|" + " --- |" * 9)
    for plane in options.planes:
        for partitions in options.partitions:
            rounds = list(real(plane, partitions, options))
            expected = virtual(plane, partitions, options)
            for phase in rounds[0]:
                seen, brokers, deciders = (statistics.median(column) for column in zip(*(phases[phase] for phases in rounds)))
                print(f"| `{plane}` | {partitions:,} | {options.brokers} | `{phase}` | {seen:.3f} s | {expected[phase]:.3f} s | {100 * (expected[phase] / seen - 1):+.0f} % "
                      f"| {brokers:.3f} s | {deciders:.3f} s |", flush=True)


if __name__ == "__main__":
    main()
