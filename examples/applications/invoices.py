#!/usr/bin/python3
"""Prints 40 invoices, which take 0.1 s each. Its flaw is a batch that takes longer than max.poll.interval.ms."""

import os
import sys
import time

from confluent_kafka import Consumer, KafkaException  # type: ignore

batch_size = 2 if "--fixed" in sys.argv else 35
consumer = Consumer({"bootstrap.servers": os.environ["BOOTSTRAP_SERVERS"], "client.id": "invoices", "group.id": "invoices",
                     "auto.offset.reset": "earliest", "enable.auto.commit": False,
                     "max.poll.interval.ms": 2000, "session.timeout.ms": 2000, "heartbeat.interval.ms": 300})
consumer.subscribe(["invoices"])
printed = 0
while printed < 40:
    batch = [message for message in consumer.consume(min(batch_size, 40 - printed), 1) if not message.error()]
    if not batch:
        continue
    time.sleep(0.1 * len(batch))
    printed += len(batch)
    try:
        consumer.commit(asynchronous=False)
    except KafkaException as error:
        print(error, file=sys.stderr)
consumer.close()
