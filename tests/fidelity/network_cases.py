"""The network cases of physical_test.py. The values for Linux come from linux_link.py on kernel 7.3."""
import functools

import linux_link
from physical_case import Case

KIB = 1024
LINK = 'network.bandwidth = "100MB/s"'
FAR = 'network.latency = "50ms"'
TRICKLE = '{ produce = "probe", rate = "100/s", record_size = 100, linger = "0s" }'


def scenario(cluster, topic, workloads, faults="", *, brokers=1, seconds, scale=1):
    return (f'title = "network"\ncluster = {{ brokers = {brokers}, controllers = 1, hardware = "kafka-jvm", {cluster} }}\n'
            f'topic = [{{ name = "t", replication = 1, {topic} }}, {{ name = "probe", partitions = 1, replication = 1 }}]\n'
            f'workload = [{workloads}]\nrun = {{ duration = "{seconds}s", scale = {scale} }}\n' + (f"fault = [{faults}]\n" if faults else ""))


def reader(name, keys='client = "librdkafka"'):
    return f'{{ name = "{name}", consume = "t", from = "earliest", request_timeout = "30m", {keys} }}'


def link_fault(kind, keys, lasts="1h"):
    return f'{{ at = "0s", {kind} = {{ from = "clients(far)", to = "all.brokers", {keys}, for = "{lasts}" }} }}'


def loaded_seconds(result):
    """The time without the cluster's start and its preload."""
    return result["virtual_s"] - next(one["at_s"] for one in result["timeline"] if one["text"] == "the workloads start")


def read_rate(name, pick=sum):
    """MB/s of the members of a workload. A preloaded record takes 1,010 bytes."""
    return lambda result: pick(one["records"] for one in result["impact"]["members"] if one["consumer"] == name) * 1010e-6 / loaded_seconds(result)


def reads(name, method, expected, cluster, workloads, figure, faults="", *, seconds=30, scale=1000, unit="MB/s"):
    text = scenario(cluster, 'partitions = 20, preload = "500GB"', workloads, faults, seconds=seconds, scale=scale)
    return Case(name, "arithmetic", method, expected, unit, text, figure, arguments=("--until", f"{seconds}s"))


def move(name, method, expected, size, cluster, limit="network", *, source="1", to="1, 2", faults="", scale=100, partitions=20, at=1):
    def seconds(result):
        rebuilds = [one for one in result["impact"]["rebuilds"] if one["begin_s"] > at]
        assert {one["limit"] for one in rebuilds} == {limit}, rebuilds
        return max(one["elapsed_s"] for one in rebuilds)

    topic = f'partitions = {partitions}, preload = "{size}", config = {{ replica.assignment = "{source}" }}'
    faults += f'{{ at = "{at}s", reassign = {{ partition = "t", to = [{to}] }} }}'
    text = scenario(cluster, topic, TRICKLE, faults, brokers=int(to[-1]), seconds=at + int(expected * 1.3), scale=scale)
    return Case(name, "arithmetic", method, expected, "s", text, seconds)


def linux(name, expected, *, simulated=100, scale=100, **path):
    """Connections that each request one response after another. A producer stands for those with less than a fetch's batch."""
    count, size = path.get("connections", 1), path.get("response", KIB * KIB)
    cluster = f'config.socket.send.buffer.bytes = {path.get("send", -1)}, network.bandwidth = {path.get("rate", 10**9)}'
    faults = link_fault("latency", f'add = "{path["round_trip"] * 500:g}ms"')
    if "loss" in path:
        faults += ", " + link_fault("loss", f'rate = "{path["loss"]:.1%}"')
    if size > 16 * KIB:
        workload = reader("far", f'clients = {count}, max_bytes = {size}, receive_buffer = {path.get("receive", 0)}')
    else:
        workload = (f'{{ name = "far", produce = "t", clients = {count}, rate = "{30 * count}/s", record_size = {size}, batch_size = 1, in_flight = 1, '
                    'compression = "none", request_timeout = "30m", delivery_timeout = "1h" }')

    def figure(result):
        return (1000 * read_rate("far")(result) + result["impact"]["records_acked"] * size / 1000 / loaded_seconds(result)) / count

    text = scenario(cluster, f'partitions = {count if size > 16 * KIB else 1}, preload = "10GB"', workload, faults, seconds=simulated, scale=scale)
    measure = functools.partial(linux_link.measure, **path)
    return Case(name, "Linux", f"linux_link.measure({path})", expected, "kB/s", text, figure, lambda: measure() / 1000,
                ("--until", f"{simulated}s"), long=simulated > 300)


CASES = [
    move("10 GB over a link limited to 100 MB/s", "10 GB / 100 MB/s", 100, "10GB", "racks = 1",
         faults='{ at = "0s", bandwidth = { node = "all.brokers", limit = "100MB/s", for = "1h" } }, ', scale=1000),
    move("one partition of 50 MB at 5 MB/s, exact", "50 MB / 5 MB/s", 10, "50MB", 'network.bandwidth = "5MB/s"', scale=1, partitions=1),
    move("fan-out of 1 GB to three followers", "3 GB / 100 MB/s", 30, "1GB", LINK, to="1, 2, 3, 4"),
    move("fan-in of 3 GB from three leaders", "3 GB / 100 MB/s", 30, "3GB", LINK, source="1,2,3", to="4", partitions=21),
    *(move(f"the first copy from a {disk} MB/s disk over 100 MB/s, emulated, scale {scale}", f"{mb} MB at the lower speed", mb / min(disk, 100), f"{mb}MB",
           f'{LINK}, emulate = "kafka", disk.read_bandwidth = "{disk}MB/s"', "disk" if disk < 100 else "network", scale=scale)._replace(long=scale == 1)
      for disk, mb, scale in ((125, 1000, 1), (125, 2000, 100), (125, 10000, 1000), (70, 2000, 100))),
    reads("a backfill from a 125 MB/s disk over 100 MB/s, emulated", "the lower speed", 100, LINK + ', emulate = "kafka", disk.bandwidth = "125MB/s"',
          reader("near"), read_rate("near")),
    # Without emulation, the first copy verifies the data, which takes longer: the known difference first-read-check.
    move("a 150 MB/s disk feeds a 100 MB/s link", "2 GB / 100 MB/s; sendfile overlaps both", 20, "2GB",
         LINK + ', disk.read_bandwidth = "150MB/s", page_cache = "500MB"', to="1, 2, 3", at=45,
         faults='{ at = "1s", reassign = { partition = "t", to = [1, 2] } }, '),
    move("a follower 100 ms away, 64 KiB buffer", "100 MB / (64 KiB / 100 ms)", 153, "100MB", FAR + ", config.replica.socket.receive.buffer.bytes = 65536", "window"),
    move("a follower 100 ms away, 1 MiB buffer", "500 MB / (1 MiB / 100 ms)", 47.7, "500MB",
         FAR + ", config.replica.socket.receive.buffer.bytes = 1048576", "window"),
    reads("the slowest of five readers of one link", "100 MB/s / 5", 20, LINK, reader("near", "clients = 5"), read_rate("near", min)),
    reads("a reader takes what a slow one leaves", "100 MB/s - 10 MB/s", 90, LINK, reader("near") + ", " + reader("far"), read_rate("near"),
          '{ at = "0s", bandwidth = { node = "clients(far)", limit = "10MB/s", for = "1h" } }'),
    reads("a 25 Gbit/s link", "25 Gbit/s / 8", 3125, 'network.bandwidth = "25Gbps", disk.bandwidth = "20GB/s"', reader("near", "clients = 4"),
          read_rate("near"), seconds=10, scale=10000),
    reads("a Java consumer 200 ms away", "64 KiB / 200 ms", 0.328, "racks = 1", reader("far", 'client = "java", fetch_size = "5MB"'), read_rate("far"),
          link_fault("latency", 'add = "100ms"'), seconds=300, scale=1000),
    reads("a transfer speeds up when the latency ends", "100 MB/s for half of the time", 50, LINK, reader("far", 'client = "java"'), read_rate("far"),
          link_fault("latency", 'add = "100ms"', "15s")),
    reads("a small request beside 20 MB responses", "one round trip", 10, 'network = { bandwidth = "10MB/s", latency = "5ms" }',
          reader("near") + ", " + TRICKLE, lambda result: 1000 * result["impact"]["produce_latency"]["p50_s"], scale=10, seconds=10, unit="ms"),
    linux("64 KiB buffers, 200 ms", 367, round_trip=0.2, send=64 * KIB, receive=64 * KIB, seconds=40, scale=1),
    linux("32 KiB receive buffer, 80 ms", 439, round_trip=0.08, receive=32 * KIB, seconds=40),
    linux("256 KiB receive buffer, 300 ms", 821, round_trip=0.3, receive=256 * KIB, seconds=40),
    linux("128 KiB send buffer, small writes, 200 ms", 820, round_trip=0.2, send=128 * KIB, write=16 * KIB, response=64 << 20, seconds=20, simulated=1000, scale=1000),
    linux("autotuning, 512 KiB fetches, 400 ms", 1049, round_trip=0.4, response=512 * KIB, simulated=35, scale=1),
    linux("three connections on 500 kB/s", 161, round_trip=0.04, rate=500000, connections=3, receive=64 * KIB),
    linux("0.2% loss, 100 ms", 402, round_trip=0.1, loss=0.002, connections=2, seconds=150, simulated=400),
    linux("1% loss, 100 ms", 159, round_trip=0.1, loss=0.01, connections=4, seconds=150, simulated=300),
    linux("3% loss, 40 ms", 176, round_trip=0.04, loss=0.03, connections=3, seconds=150, simulated=300),
    linux("10% loss, 40 ms", 60.9, round_trip=0.04, loss=0.1, connections=8, seconds=150, simulated=300),
    linux("5% loss, 40 ms, 16 KiB messages", 80.6, round_trip=0.04, loss=0.05, connections=4, response=16 * KIB, seconds=150, simulated=40, scale=1),
    linux("5% loss, 40 ms, 1 kB messages", 12.9, round_trip=0.04, loss=0.05, connections=8, response=1000, seconds=150, simulated=40, scale=1),
]
