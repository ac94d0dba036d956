#!/usr/bin/python3
"""Publishes 300 orders. Its flaw is acks=1, with which a deposed leader acknowledges records that are then lost."""

import os
import sys
import time

from confluent_kafka import Producer  # type: ignore

settings = {"acks": "all", "enable.idempotence": "true"} if "--fixed" in sys.argv else {"acks": "1"}
producer = Producer({"bootstrap.servers": os.environ["BOOTSTRAP_SERVERS"], "client.id": "orders", **settings})
for number in range(300):
    producer.produce("orders", f"order {number}")
    time.sleep(0.01)
    producer.poll(0)
sys.exit(1 if producer.flush(60) else 0)
