"""The loads of broker_benchmark.py, in the order in which they run."""

import dataclasses


@dataclasses.dataclass(frozen=True)
class Load:
    name: str
    summary: str
    mode: str = "produce"  # or "fetch", or "cold" for a fetch from disk while a producer writes
    partitions: int = 4
    connections: int = 4
    in_flight: int = 5  # the Java producer's default
    record_bytes: int = 1024
    batch_records: int = 250
    payload: str = "random"
    codec: str = "none"
    producer: str = "plain"  # or "idempotent"
    rate: int | None = None  # requests per second of an open loop
    topic_config: tuple[tuple[str, str], ...] = ()
    tls: bool = False
    cores: int | None = None  # confines the servers and the generator, on one node only
    round_factor: float = 1  # scales a round's limits of time and size
    warm_up_factor: float = 1  # scales the cap on the warm-up
    squall_only: bool = False
    fresh: bool = False  # Squall restarts first, so that its memory shows this load alone

    def producer_options(self):
        names = ("connections", "in_flight", "record_bytes", "batch_records", "payload", "codec", "producer", "rate")
        return {name: getattr(self, name) for name in names}


SMALL = {"record_bytes": 100, "batch_records": 1}
CONNECTIONS = {**SMALL, "in_flight": 1, "fresh": True}
PARTITIONS = {**SMALL, "connections": 24, "in_flight": 1, "fresh": True}
ZSTD = {"payload": "json", "codec": "zstd"}
OVERLOAD = {"connections": 20, "in_flight": 1_000_000, "batch_records": 16, "squall_only": True, "fresh": True}
# The producer that runs during the cold reads.
BACKGROUND_WRITES = Load("background", "", connections=8, batch_records=16, rate=500)

# Small requests come first, because they warm up a JVM fastest. The loads with goals against Kafka come late, when it is warmest.
# Many partitions come last, because they are slow to delete.
LOADS = {load.name: load for load in (
    Load("single-5", "one 100-byte record per request, 5 in flight per connection", **SMALL),
    Load("idempotent-5", "the same from idempotent producers", **SMALL, producer="idempotent"),
    Load("connections-100", "100 connections with one such request in flight each", **CONNECTIONS, connections=100, squall_only=True),
    Load("connections-1000", "the same with 1,000 connections", **CONNECTIONS, connections=1000),
    Load("fsync", "batches of 16 records of 1 KiB with flush.messages=1", batch_records=16, topic_config=(("flush.messages", "1"),)),
    Load("lz4", "batches of 250 JSON records of 1 KiB, compressed with lz4", payload="json", codec="lz4"),
    Load("zstd", "the same with zstd", **ZSTD),
    Load("zstd-1-core", "zstd on one core", **ZSTD, cores=1, squall_only=True),
    Load("zstd-2-cores", "zstd on two cores", **ZSTD, cores=2, squall_only=True),
    Load("cold", "fetch from disk while a producer writes 8 MB/s; the latencies are the producer's", mode="cold"),
    Load("produce", "batches of 250 incompressible 1 KiB records"),
    Load("idempotent", "the same from idempotent producers", producer="idempotent"),
    Load("fetch", "those batches from the page cache, 1 MiB per request", mode="fetch", connections=8),
    Load("single", "one 100-byte record per request, 64 in flight per connection", **SMALL, in_flight=64),
    Load("serial", "the same with one connection and one in flight", **SMALL, partitions=1, connections=1, in_flight=1, round_factor=2),
    Load("fixed-rate", "open loop: 2,000 requests/s with one 1 KiB record", connections=8, batch_records=1, rate=2000, round_factor=2),
    # The JVM's AES-GCM is many times slower until it is compiled.
    Load("tls-produce", "produce over TLS", tls=True, warm_up_factor=3),
    Load("tls-fetch", "fetch over TLS", mode="fetch", connections=8, tls=True, warm_up_factor=2),
    Load("overload-short", "20 connections send without waiting for responses", **OVERLOAD, round_factor=0.25),
    Load("overload", "the same for four times as long", **OVERLOAD),
    Load("partitions-400", "24 connections write small requests to 400 partitions in turn", **PARTITIONS, partitions=400, squall_only=True),
    Load("partitions-4000", "the same with 4,000 partitions", **PARTITIONS, partitions=4000),
)}
