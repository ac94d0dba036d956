#!/usr/bin/python3
"""Measures share groups on Squall and Apache Kafka. Exits with 1 unless Squall has 1.5 times Kafka's throughput and no higher p99.

In each round a new group drains the same backlog. Each ShareFetch accepts the previous batch and acquires the next one.
The requests are encoded once and patched, so that the load generator costs little.
"""

import itertools
import select
import statistics
import struct
import sys
import time

from kafka_comparison import argument_parser, check_goals, print_table, receive, servers, wait_for
from wire_batches import batch, record

TOPIC, PARTITIONS = "jobs", 8
EPOCH, RANGE = struct.Struct(">i"), struct.Struct(">qq")
MARK = 0x5A5A5A5A  # stands for the values that are patched
ERRORS = struct.Struct(">13xh27xhxh")  # of the request, of its first partition, and of the acknowledgement
PROPERTIES = {"share.coordinator.state.topic.replication.factor": 1, "share.coordinator.state.topic.min.isr": 1}
FIGURES = (("Records accepted per second", ",.0f"), ("ShareFetch p99, ms", ".2f"), ("Broker CPU per ShareFetch, µs", ".0f"),
           ("Load generator's share of a core", ".0%"))


class Load:
    def __init__(self, server, options):
        self.server, self.options = server, options
        self.groups = (f"round-{number}" for number in itertools.count())
        self.left, self.latencies = 0, []
        server.create_topic(TOPIC, PARTITIONS)
        self.topic_id = server.call("Metadata", 12, topics=[{"name": TOPIC}])["topics"][0]["topic_id"]
        records = batch([record(index, bytes(100)) for index in range(options.records)], timestamp=int(time.time() * 1000))
        produce = server.frame("Produce", 9, acks=-1, timeout_ms=30_000,
                               topic_data=[{"name": TOPIC, "partition_data": [{"index": index, "records": records} for index in range(PARTITIONS)]}])
        with server.connect() as stream:
            for _ in range(options.batches):
                stream.sendall(produce)
                receive(stream)
        assert server.end_offsets(TOPIC, PARTITIONS) == [options.batches * options.records] * PARTITIONS
        wait_for("the coordinator", lambda: server.call("FindCoordinator", 1, key="any")["error_code"] == 0)

    def new_group(self):
        group = next(self.groups)
        starts = [{"topic_name": TOPIC, "partitions": [{"partition_index": index} for index in range(PARTITIONS)]}]

        def is_reset():
            response = self.server.call("AlterShareGroupOffsets", 0, group_id=group, topics=starts)
            return response["error_code"] == 0 and not any(one["error_code"] for one in response["responses"][0]["partitions"])
        wait_for(group, is_reset)
        return group

    def request(self, group, number, acknowledgements):
        partition = {"partition_index": number % PARTITIONS, "acknowledgement_batches": acknowledgements}
        return bytearray(self.server.frame("ShareFetch", 2, group_id=group, member_id=f"member-{number}", share_session_epoch=MARK, max_wait_ms=20,
                                           min_bytes=1, max_records=self.options.records, batch_size=self.options.records,
                                           max_bytes=1 << 20, topics=[{"topic_id": self.topic_id, "partitions": [partition]}]))

    def member(self, stream, group, number):
        """Yields whenever it waits for a response."""
        plain = self.request(group, number, [])
        accepting = self.request(group, number, [{"first_offset": MARK, "last_offset": MARK, "acknowledge_types": [1]}])
        epoch_at, range_at = plain.index(EPOCH.pack(MARK)), accepting.index(RANGE.pack(MARK, MARK))
        held = None
        for epoch in itertools.count():
            frame = accepting if held else plain
            EPOCH.pack_into(frame, epoch_at, epoch)
            if held:
                RANGE.pack_into(frame, range_at, *held)
            sent = time.perf_counter()
            stream.sendall(frame)
            yield
            response = receive(stream)
            if any(ERRORS.unpack_from(response[:ERRORS.size].ljust(ERRORS.size, b"\0"))):
                raise SystemExit(f"{self.server.name} failed a ShareFetch: {response[:80].hex()}")
            # The response ends with its one acquired range, if it has records.
            acquired = RANGE.unpack_from(response, len(response) - 23) if len(response) > 100 * self.options.records else None
            if held:
                self.left -= held[1] + 1 - held[0]
            if held and acquired:
                self.latencies.append(time.perf_counter() - sent)
            held = acquired

    def run(self):
        """Returns the FIGURES."""
        group = self.new_group()
        total = self.left = PARTITIONS * self.options.batches * self.options.records
        self.latencies = []
        streams = [self.server.connect() for _ in range(self.options.members)]
        members = {stream.fileno(): self.member(stream, group, number) for number, stream in enumerate(streams)}
        start, server_cpu, own_cpu = time.monotonic(), self.server.cpu_seconds(), time.process_time()
        with select.epoll() as poller:
            for descriptor, member in members.items():
                poller.register(descriptor, select.EPOLLIN)
                next(member)
            while self.left > 0:
                if time.monotonic() > start + 300:
                    raise SystemExit(f"{self.server.name} does not deliver the last {self.left} records")
                for descriptor, _ in poller.poll(1):
                    next(members[descriptor])
        elapsed = time.monotonic() - start
        figures = (total / elapsed, statistics.quantiles(self.latencies, n=100)[-1] * 1e3,
                   (self.server.cpu_seconds() - server_cpu) / (total / self.options.records) * 1e6, (time.process_time() - own_cpu) / elapsed)
        for stream in streams:
            stream.close()
        return figures


def main():
    parser = argument_parser(__doc__)
    parser.add_argument("--members", type=int, default=64)
    parser.add_argument("--records", type=int, default=10, help="in each batch, of 100 bytes each")
    parser.add_argument("--batches", type=int, default=5000, help="in each of the 8 partitions")
    parser.add_argument("--warm-up", type=float, default=50, help="seconds of load for Kafka's JIT compiler")
    parser.add_argument("--rounds", type=int, default=5)
    options = parser.parse_args()
    with servers(options.broker, PROPERTIES) as nodes:
        squall, kafka = (Load(node, options) for node in nodes)
        warm = time.monotonic() + options.warm_up
        while time.monotonic() < warm:
            kafka.run()
        squall.run()
        rounds = [(squall.run(), kafka.run()) for _ in range(options.rounds)]
    print("records per second in each round:", ", ".join(f"{ours[0]:.0f} : {theirs[0]:.0f}" for ours, theirs in rounds))
    rows = [(name, *(statistics.median(one[side][index] for one in rounds) for side in (0, 1)), form) for index, (name, form) in enumerate(FIGURES)]
    print_table(rows)
    return check_goals({"at least 1.5 × Kafka's throughput": rows[0][1] >= 1.5 * rows[0][2], "no higher p99": rows[1][1] <= rows[1][2]})


if __name__ == "__main__":
    sys.exit(main())
