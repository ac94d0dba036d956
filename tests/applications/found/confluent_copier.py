"""A transactional copier on confluent-kafka. Any error ends the process, and its successor aborts the open transaction."""

import os

from confluent_kafka import Consumer, Producer, TopicPartition

BROKERS = {"bootstrap.servers": os.environ["BOOTSTRAP_SERVERS"]}
producer = Producer(BROKERS | {"transactional.id": "app", "transaction.timeout.ms": 300000,
                               "topic.metadata.refresh.interval.ms": 1000, "metadata.max.age.ms": 900000})
producer.init_transactions(30)
consumer = Consumer(BROKERS | {"group.id": "app", "auto.offset.reset": "earliest", "enable.auto.commit": False})
consumer.subscribe(["in"])
while True:
    if (record := consumer.poll(1)) is None or record.error():
        continue
    producer.begin_transaction()
    producer.produce("out", record.value(), record.key())
    producer.flush()
    print("sending offsets")
    producer.send_offsets_to_transaction([TopicPartition("in", record.partition(), record.offset() + 1)], consumer.consumer_group_metadata(), 30)
    print("committing")
    producer.commit_transaction(30)
