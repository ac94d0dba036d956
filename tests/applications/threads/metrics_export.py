"""A producer with a topic for each tenant. Another thread exports its metrics."""

import itertools
import os
import threading
import time
import traceback

from kafka import KafkaProducer


def export():
    try:
        while True:
            time.sleep(0.137)
            producer.metrics()
    except RuntimeError:
        traceback.print_exc()
        os._exit(1)


producer = KafkaProducer(bootstrap_servers=os.environ["BOOTSTRAP_SERVERS"].split(","), api_version=(0, 11), acks="all", retries=5)
threading.Thread(target=export, daemon=True).start()
for number in itertools.count():
    producer.send(f"tenant-{number // 2 % 20}", b"%d" % number)
    time.sleep(0.1)
