#!/usr/bin/python3
"""librdkafka under byte-rate quotas. A slow machine only makes it slower, so the test checks the lower bound of the time."""

import contextlib
import time
import unittest

from harness import BrokerTest, kcat
from wire_codec import Client, squall_messages

RATE = 200_000
VALUES = b"".join(b"%0999d\n" % number for number in range(800))


class Quotas(BrokerTest):
    def test_a_limited_client_moves_all_records_no_faster_than_its_quota(self):
        broker = self.broker(quota_window_num=2)
        admin = self.enterContext(contextlib.closing(Client(broker.port, squall_messages())))
        entry = {"entity": [{"entity_type": "client-id", "entity_name": "limited"}],
                 "ops": [{"key": key, "value": RATE} for key in ("producer_byte_rate", "consumer_byte_rate")]}
        self.assertEqual(admin.call("AlterClientQuotas", 1, entries=[entry])["entries"][0]["error_code"], 0)
        options = ["-t", "orders", "-X", "client.id=limited"]
        least = len(VALUES) / RATE - 2  # one window may be used at once

        began = time.monotonic()
        kcat(broker, "-P", *options, "-X", "batch.num.messages=20", given=VALUES)
        self.assertGreater(time.monotonic() - began, least)

        began = time.monotonic()
        self.assertEqual(kcat(broker, "-C", "-e", "-q", *options), VALUES)
        self.assertGreater(time.monotonic() - began, least)


if __name__ == "__main__":
    unittest.main()
