"""An idempotent producer on kafka-python. Arguments: the mode, and the producer's settings as JSON."""

import itertools
import json
import logging
import os
import signal
import sys
import threading
import uuid

from kafka import KafkaProducer

logging.basicConfig()
stop = threading.Event()
signal.signal(signal.SIGTERM, lambda *_: stop.set())
client = KafkaProducer(bootstrap_servers=os.environ["BOOTSTRAP_SERVERS"].split(","), **json.loads(sys.argv[2]))
for n in itertools.count():
    value = str(uuid.uuid4())
    delivery = client.send("out", value.encode(), f"key-{n % 10}".encode())
    delivery.add_callback(lambda _, value=value: sys.stdout.write(f"sent {value}\n"))
    delivery.add_errback(lambda error: logging.error("failed: %r", error))
    if stop.wait(0.2):
        break
client.close()
