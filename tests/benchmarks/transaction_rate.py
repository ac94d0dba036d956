#!/usr/bin/python3
"""Measures the transactions per second of Squall and Apache Kafka, and exits with 1 if Squall has less than twice Kafka's.

A transaction is a Produce v12 with one 100-byte record for each of two partitions, and an EndTxn v5 that commits (transaction.version 2).
The requests are encoded once and patched, so that the load generator costs little.
"""

import itertools
import select
import statistics
import struct
import sys
import time

from kafka_comparison import argument_parser, check_goals, print_table, receive, servers, wait_for
from wire_batches import TRANSACTIONAL, batch, crc32c, record

TOPIC, PARTITIONS = "transactions", 8
# A connection uses its ids in turn. The markers of an id are then written before its next transaction, and no server has to back off.
IDS_PER_CONNECTION = 16
CRC_AT, EPOCH_AT = 17, 51  # in a record batch
CONCURRENT_TRANSACTIONS = 51
INT16, UINT32 = struct.Struct(">h"), struct.Struct(">I")


def transactional_batch(producer_id, epoch):
    return batch([record(0, bytes(100))], attributes=TRANSACTIONAL, timestamp=int(time.time() * 1000), producer=(producer_id, epoch, 0))


def crc_changes():
    """For each epoch, the value to XOR into the CRC of a batch with epoch 0. A CRC is linear, so the other bytes do not matter."""
    tail = bytes(len(transactional_batch(0, 0)) - EPOCH_AT - 2)
    changes = [0]
    for bit in range(15):
        change = crc32c(INT16.pack(1 << bit) + tail) ^ crc32c(bytes(2) + tail)
        changes += [one ^ change for one in changes]
    return changes


CRC_CHANGES = crc_changes()


class Producer:
    def __init__(self, server, number):
        name = f"producer-{number}"
        found = {}

        def initialised():
            found.update(server.call("InitProducerId", 4, transactional_id=name, transaction_timeout_ms=60_000))
            return found["error_code"] == 0
        wait_for(name, initialised)
        self.epoch = found["producer_epoch"]
        records = transactional_batch(found["producer_id"], 0)
        (self.crc,) = UINT32.unpack_from(records, CRC_AT)
        partitions = [{"index": (number + step) % PARTITIONS, "records": records} for step in (0, 1)]
        self.produce = bytearray(server.frame("Produce", 12, transactional_id=name, acks=-1, timeout_ms=30_000,
                                              topic_data=[{"name": TOPIC, "partition_data": partitions}]))
        self.batches = (self.produce.index(records), self.produce.rindex(records))
        self.commit = bytearray(server.frame("EndTxn", 5, transactional_id=name, producer_id=found["producer_id"], committed=True))

    def transact(self, stream):
        """Yields whenever it waits for a response."""
        for start in self.batches:
            UINT32.pack_into(self.produce, start + CRC_AT, self.crc ^ CRC_CHANGES[self.epoch])
            INT16.pack_into(self.produce, start + EPOCH_AT, self.epoch)
        error = CONCURRENT_TRANSACTIONS
        while error == CONCURRENT_TRANSACTIONS:
            stream.sendall(self.produce)
            yield
            response = receive(stream)
            first = response.index(TOPIC.encode()) + len(TOPIC) + 5  # the first error code; a result without an error has 33 bytes
            error = INT16.unpack_from(response, first)[0] or INT16.unpack_from(response, first + 33)[0]
        if error:
            raise SystemExit(f"Produce failed with error {error}")
        INT16.pack_into(self.commit, len(self.commit) - 4, self.epoch)
        error = CONCURRENT_TRANSACTIONS
        while error == CONCURRENT_TRANSACTIONS:
            stream.sendall(self.commit)
            yield
            error, _, self.epoch = struct.unpack_from(">hqh", receive(stream), 13)
        if error:
            raise SystemExit(f"EndTxn failed with error {error}")


class Load:
    def __init__(self, server, connections):
        self.server = server
        server.create_topic(TOPIC, PARTITIONS)
        wait_for("the coordinator", lambda: server.call("FindCoordinator", 1, key="any", key_type=1)["error_code"] == 0)
        self.connections = {server.connect(): itertools.cycle([Producer(server, IDS_PER_CONNECTION * number + offset)
                                                               for offset in range(IDS_PER_CONNECTION)]) for number in range(connections)}
        self.committed = 0

    def loop(self, stream, deadline):
        while time.monotonic() < deadline:
            yield from next(self.connections[stream]).transact(stream)
            self.committed += 1

    def run(self, seconds):
        """Returns transactions per second, the server's CPU microseconds per transaction, and the generator's share of a core."""
        start, committed, server_cpu, own_cpu = time.monotonic(), self.committed, self.server.cpu_seconds(), time.process_time()
        loops = {stream.fileno(): self.loop(stream, start + seconds) for stream in self.connections}
        with select.epoll() as poller:
            for descriptor, loop in loops.items():
                poller.register(descriptor, select.EPOLLIN)
                next(loop)
            while loops:
                ready = poller.poll(60)
                if not ready:
                    raise SystemExit(f"{self.server.name} does not respond")
                for descriptor, _ in ready:
                    if next(loops[descriptor], "done"):
                        del loops[descriptor]
        # The clock stops when every record and marker is visible to read_committed consumers.
        wait_for("the markers", lambda: sum(self.server.end_offsets(TOPIC, PARTITIONS, isolation_level=1)) == 4 * self.committed, 60)
        elapsed, count = time.monotonic() - start, self.committed - committed
        return count / elapsed, (self.server.cpu_seconds() - server_cpu) / count * 1e6, (time.process_time() - own_cpu) / elapsed


def main():
    parser = argument_parser(__doc__)
    parser.add_argument("--connections", type=int, default=64)
    parser.add_argument("--warm-up", type=float, default=50, help="seconds of load for Kafka's JIT compiler")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=float, default=4, help="for each server in each round")
    options = parser.parse_args()
    with servers(options.broker, {"transaction.state.log.num.partitions": None}) as nodes:
        squall, kafka = (Load(node, options.connections) for node in nodes)
        kafka.run(options.warm_up)
        squall.run(1)
        rounds = [(squall.run(options.seconds), kafka.run(options.seconds)) for _ in range(options.rounds)]
    print("transactions per second in each round:", ", ".join(f"{ours[0]:.0f} : {theirs[0]:.0f}" for ours, theirs in rounds))
    figures = (("Transactions per second", ",.0f"), ("Broker CPU per transaction, µs", ".0f"), ("Load generator's share of a core", ".0%"))
    rows = [(name, *(statistics.median(one[side][index] for one in rounds) for side in (0, 1)), form) for index, (name, form) in enumerate(figures)]
    print_table(rows)
    return check_goals({"at least 2 × Kafka's transactions per second": rows[0][1] >= 2 * rows[0][2]})


if __name__ == "__main__":
    sys.exit(main())
