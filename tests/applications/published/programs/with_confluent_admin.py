"""A producer on confluent-kafka that reports its readers' offsets. Arguments: the mode, and the producer's settings as JSON."""

import itertools
import json
import os
import signal
import sys
import threading
import uuid

from confluent_kafka import ConsumerGroupTopicPartitions, KafkaException, Producer
from confluent_kafka.admin import AdminClient

BROKERS = {"bootstrap.servers": os.environ["BOOTSTRAP_SERVERS"]}
stop = threading.Event()


def delivered(error, record):
    print(f"failed: {error}" if error else f"sent {record.value().decode()}")


def report(future):
    try:
        print("committed", [(part.partition, part.offset) for part in future.result().topic_partitions], file=sys.stderr)
    except KafkaException as error:
        print(f"offsets unknown: {error}", file=sys.stderr)


signal.signal(signal.SIGTERM, lambda *_: stop.set())
client, admin, start = Producer(BROKERS | json.loads(sys.argv[2])), AdminClient(BROKERS), uuid.uuid4()
offsets = None
for n in itertools.count():
    client.produce("out", f"{start}-{n}", f"key-{n % 10}", on_delivery=delivered)
    client.poll(0)
    if offsets and offsets.done():
        report(offsets)
        offsets = None
    if not offsets and n % 10 == 0:
        offsets = admin.list_consumer_group_offsets([ConsumerGroupTopicPartitions("readers")])["readers"]
    if stop.wait(0.1):
        break
client.flush()
