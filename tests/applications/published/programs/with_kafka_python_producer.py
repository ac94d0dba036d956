"""A producer on kafka-python. Arguments: the mode, and the client's settings as JSON."""

import itertools
import json
import logging
import os
import signal
import sys
import threading
import uuid

from kafka import KafkaProducer
from kafka.errors import KafkaTimeoutError

stop = threading.Event()


# Callbacks run on the client's thread, so each line is one write.
def sent(value, _metadata):
    sys.stdout.write(f"sent {value}\n")


def failed(error):
    sys.stdout.write(f"failed: {error}\n")


logging.basicConfig()
signal.signal(signal.SIGTERM, lambda *_: stop.set())
client = KafkaProducer(bootstrap_servers=os.environ["BOOTSTRAP_SERVERS"].split(","), **json.loads(sys.argv[2]))
start = uuid.uuid4()
for n in itertools.count():
    try:
        client.send("out", f"{start}-{n}".encode(), f"key-{n % 10}".encode()).add_callback(sent, f"{start}-{n}").add_errback(failed)
    except KafkaTimeoutError as error:
        failed(error)
    if stop.wait(0.1):
        break
client.flush()
client.close()
