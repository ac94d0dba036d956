#!/usr/bin/python3
"""Publishes 20 payments. Its flaw is that it retries without idempotence, which is librdkafka's default."""

import os
import sys

from confluent_kafka import Producer  # type: ignore

producer = Producer({"bootstrap.servers": os.environ["BOOTSTRAP_SERVERS"], "client.id": "payments",
                     "enable.idempotence": "--fixed" in sys.argv})
for number in range(20):
    producer.produce("payments", f"payment {number}")
    if producer.flush(60):
        sys.exit(1)
