"""relay.py BOOTSTRAP GROUP_PROTOCOL: copies "input" to "output" at least once, with librdkafka's automatic commits."""

import sys

import clients
from clients import TIMEOUT, confluent_kafka


def main(bootstrap, protocol):
    producer = clients.producer(bootstrap, {"compression.type": "lz4", "max.in.flight": 1})
    consumer = confluent_kafka.Consumer(clients.settings(bootstrap, {
        "group.id": "relay", "group.protocol": protocol, "auto.offset.reset": "earliest", "auto.commit.interval.ms": 500,
        "enable.auto.offset.store": False}))
    consumer.subscribe(["input"])
    while True:
        messages = [message for message in consumer.consume(500, 0.1) if not message.error()]
        for message in messages:
            producer.produce("output", message.value(), message.key(), partition=message.partition())
        if producer.flush(TIMEOUT):
            sys.exit("records were not delivered")
        try:
            for message in messages:
                consumer.store_offsets(message)
        except confluent_kafka.KafkaException as error:  # the partition was revoked
            print(error, flush=True)


if __name__ == "__main__":
    main(*sys.argv[1:])
