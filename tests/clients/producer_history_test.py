#!/usr/bin/python3
"""Tests the diagnostics that the cluster tests print for an unexpected record."""

import pathlib
import struct
import tempfile
import unittest

from producer_history import StoredBatch, describe_batches, describe_log, read_batches


def encode(batch: StoredBatch) -> bytes:
    """A record batch with a dummy payload and checksum."""
    body = struct.pack(">ibIhiqq", batch.leader_epoch, 2, 0, 0, batch.records - 1, 0, 0)
    body += struct.pack(">qhii", batch.producer_id, batch.producer_epoch, batch.sequence, batch.records) + b"payload"
    return struct.pack(">qi", batch.offset, len(body)) + body


class ProducerHistory(unittest.TestCase):
    def setUp(self) -> None:
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def test_lists_only_the_batches_near_the_offset(self) -> None:
        batches = [StoredBatch(2 * i, 3, 1000, i // 20, 2 * (i % 20), 2) for i in range(40)]
        replica = self.directory / "orders-2"
        replica.mkdir()
        (replica / f"{0:020}.log").write_bytes(b"".join(map(encode, batches[:20])))
        (replica / f"{40:020}.log").write_bytes(b"".join(map(encode, batches[20:])) + bytes(100))
        self.assertEqual(list(read_batches(replica)), batches)
        listed = describe_batches([self.directory], "orders", 2, 41).splitlines()
        self.assertEqual(listed[1:], [str(batch) for batch in batches[13:25]])

    def test_lists_an_epoch_bump_after_its_cause(self) -> None:
        relevant = ["%7|1.0|REQERR|p| ProduceRequest failed: Broker: Not enough in-sync replicas",
                    "%7|1.1|ERRSEQ|p| base seq 474 > next seq 473",
                    "%7|1.2|NEWPID|p| orders [2] changed PID{Id:1,Epoch:0} -> PID{Id:1,Epoch:1}", "done 9"]
        log = self.directory / "producer"
        log.write_text("".join(f"acked 1 newest 0 waited 2\n%7|1.0|CONNECT|p| connecting\n{line}\n" for line in relevant))
        self.assertEqual(describe_log(log).splitlines()[1:], relevant)


if __name__ == "__main__":
    unittest.main()
