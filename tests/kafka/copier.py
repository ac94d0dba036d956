"""copier.py BOOTSTRAP SOURCE TARGET: Copier.java on librdkafka, which uses the transaction protocol from before transaction.version 2."""

import random
import signal
import sys

import clients
from clients import TIMEOUT, confluent_kafka


def copy(messages, consumer, producer, source, target):
    """Returns false if the transaction must be aborted."""
    try:
        for message in messages:
            producer.produce(target, message.value(), message.key(), partition=message.partition())
        ends = {message.partition(): message.offset() + 1 for message in messages}
        offsets = [confluent_kafka.TopicPartition(source, partition, end) for partition, end in ends.items()]
        producer.send_offsets_to_transaction(offsets, consumer.consumer_group_metadata(), TIMEOUT)
        return producer.flush(TIMEOUT) == 0
    except confluent_kafka.KafkaException as error:
        print(error, flush=True)
        return False


def main(bootstrap, source, target):
    producer = clients.transactional_producer(bootstrap, target)
    with clients.consumer(bootstrap, target, {"group.instance.id": "copier"}) as consumer:
        consumer.subscribe([source])
        while True:
            # If the group's coordinator dies, send_offsets_to_transaction can wait for that node to return, even past its timeout.
            # The alarm then ends the process, and the test starts it again.
            signal.alarm(15)
            messages = [message for message in consumer.consume(500, 0.05) if not message.error()]
            if not messages:
                continue
            producer.begin_transaction()
            if copy(messages, consumer, producer, source, target) and random.random() >= 0.3:
                producer.commit_transaction(TIMEOUT)
                continue
            producer.abort_transaction(TIMEOUT)
            for committed in consumer.committed(consumer.assignment(), TIMEOUT):
                consumer.seek(confluent_kafka.TopicPartition(source, committed.partition, max(committed.offset, 0)))


if __name__ == "__main__":
    main(*sys.argv[1:])
