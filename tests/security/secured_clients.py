"""secured_clients.py SETTINGS_FILE USER...: librdkafka clients for cluster_test.py, which describes the commands on standard input."""

import concurrent.futures
import json
import pathlib
import sys

from confluent_kafka import Consumer, KafkaError, Producer

TOPIC, PARTITIONS = "orders", {0, 1, 2}
SETTINGS = json.loads(pathlib.Path(sys.argv[1]).read_text())


class User:
    def __init__(self, user):
        self.name = f"{user}-librdkafka"
        settings = {**SETTINGS[user], "reconnect.backoff.max.ms": 500, "topic.metadata.refresh.interval.ms": 1000}
        if token := settings.pop("token", None):
            settings["oauth_cb"] = lambda _: (token, 2.0**32)
        self.producer = Producer(settings)
        self.consumer = Consumer({**settings, "group.id": self.name, "auto.offset.reset": "earliest"})
        self.consumer.subscribe([TOPIC])

    def write(self, value):
        """Returns the error code of each partition, 0 for success."""
        codes = []
        for partition in PARTITIONS:
            self.producer.produce(TOPIC, value, partition=partition, on_delivery=lambda error, _: codes.append(error.code() if error else 0))
        self.producer.flush()
        return codes

    def exchange(self, round_name):
        value, seen = f"{self.name} {round_name}".encode(), set()
        codes = self.write(value)
        assert codes == [0] * len(PARTITIONS), (self.name, codes)
        while seen != PARTITIONS:
            message = self.consumer.poll()
            assert not message.error(), (self.name, message.error())
            if message.value() == value:
                seen.add(message.partition())

    def expect_denials(self):
        error = self.consumer.poll().error()
        assert error and error.code() in (KafkaError.TOPIC_AUTHORIZATION_FAILED, KafkaError.GROUP_AUTHORIZATION_FAILED), error
        codes = []
        self.producer.produce(TOPIC, self.name, on_delivery=lambda error, _: codes.append(error and error.code()))
        self.producer.flush()
        assert codes == [KafkaError.TOPIC_AUTHORIZATION_FAILED], codes


def main():
    users = []
    with concurrent.futures.ThreadPoolExecutor(len(sys.argv)) as threads:
        for command, argument in map(str.split, sys.stdin):
            if command == "denied":
                User(argument).expect_denials()
            else:
                users = users or [User(name) for name in sys.argv[2:]]
                list(threads.map(User.exchange, users, [argument] * len(users)))
            print("done", flush=True)


if __name__ == "__main__":
    main()
