"""librdkafka clients for the tests that alternate between Apache Kafka and Squall."""

import contextlib
import logging
import sys
import time

from apache_kafka import BUILD, needs

needs("confluent", (BUILD / "confluent" / "confluent_kafka").exists(), f"run tests/clients/fetch_confluent.sh {BUILD / 'confluent'}")
sys.path.insert(0, str(BUILD / "confluent"))  # Debian's version lacks the consumer protocol

import confluent_kafka  # noqa: E402
from confluent_kafka import admin  # noqa: E402

TIMEOUT = 90
# Servers stop on purpose in these tests, so connection errors are not worth printing.
QUIET = logging.Logger("librdkafka")
QUIET.addHandler(logging.NullHandler())


def settings(bootstrap, more=None):
    return {"bootstrap.servers": bootstrap, "logger": QUIET, "reconnect.backoff.max.ms": 500, **(more or {})}


def admin_client(bootstrap):
    return admin.AdminClient(settings(bootstrap))


def producer(bootstrap, more=None):
    return confluent_kafka.Producer(settings(bootstrap, {"enable.idempotence": True, **(more or {})}))


def transactional_producer(bootstrap, transactional_id, more=None):
    client = producer(bootstrap, {"transactional.id": transactional_id, **(more or {})})
    client.list_topics(timeout=TIMEOUT)  # without a connection, librdkafka looks for the coordinator only after half a second
    client.init_transactions(TIMEOUT)
    return client


def consumer(bootstrap, group, more=None):
    defaults = {"group.id": group, "enable.auto.commit": False, "auto.offset.reset": "earliest", "check.crcs": True, "fetch.wait.max.ms": 50}
    return contextlib.closing(confluent_kafka.Consumer(settings(bootstrap, {**defaults, **(more or {})})))


def results(futures):
    return [future.result(TIMEOUT) for future in futures.values()]


def until(what, condition, seconds=TIMEOUT):
    """The first true result of `condition`. A client error counts as false, because a node may still be loading."""
    deadline = time.monotonic() + seconds
    error = None
    while time.monotonic() < deadline:
        try:
            if result := condition():
                return result
        except confluent_kafka.KafkaException as caught:
            error = caught
        time.sleep(0.2)
    raise AssertionError(f"timed out waiting for {what}; last error: {error}")


def assert_eventually(expected, read, seconds=TIMEOUT):
    deadline = time.monotonic() + seconds
    while (found := read()) != expected:
        assert time.monotonic() < deadline, f"expected {expected}, found {found}"
        time.sleep(0.05)


def read_partition(bootstrap, topic, partition, more=None):
    """All messages that a consumer gets. It is read_committed unless the settings in `more` say otherwise."""
    messages = []
    with consumer(bootstrap, "reader", {"enable.partition.eof": True, **(more or {})}) as client:
        client.assign([confluent_kafka.TopicPartition(topic, partition, confluent_kafka.OFFSET_BEGINNING)])
        while True:
            message = client.poll(TIMEOUT)
            assert message is not None, f"{topic}-{partition}: nothing after {len(messages)} records"
            if not message.error():
                messages.append(message)
            elif message.error().code() == confluent_kafka.KafkaError._PARTITION_EOF:
                return messages
            else:
                raise confluent_kafka.KafkaException(message.error())


def read_after_roll(bootstrap, topic, more=None):
    """Reads partition 0 after writing a filler record, which closes an old active segment so that it can be cleaned. Leaves out the fillers."""
    client = producer(bootstrap, {"enable.idempotence": False})
    client.list_topics(topic, TIMEOUT)  # otherwise librdkafka may take a second to look the topic up
    client.produce(topic, b"filler", b"filler", partition=0)
    assert client.flush(TIMEOUT) == 0
    return [message for message in read_partition(bootstrap, topic, 0, more) if message.key() != b"filler"]


def committed_offset(bootstrap, group, topic, partition=0):
    """Does not wait for open transactions."""
    with consumer(bootstrap, group, {"isolation.level": "read_uncommitted"}) as client:
        partitions = [confluent_kafka.TopicPartition(topic, partition)]
        return until(f"the offsets of {group}", lambda: client.committed(partitions, TIMEOUT))[0].offset


def set_config(client, resource_type, name, key, value):
    entry = admin.ConfigEntry(key, value, incremental_operation=admin.AlterConfigOpType.SET)
    results(client.incremental_alter_configs([admin.ConfigResource(resource_type, name, incremental_configs=[entry])]))


def topic_config(client, topic):
    (config,) = results(client.describe_configs([admin.ConfigResource("topic", topic)]))
    return {key: entry.value for key, entry in config.items()}
