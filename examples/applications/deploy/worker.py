"""A consumer that needs 5 s to start. MEMBERSHIP chooses how it takes part in its group."""

import os
import signal
import threading
import time

from confluent_kafka import Consumer  # type: ignore

MEMBERSHIPS: dict[str, dict[str, str]] = {
    "eager": {"partition.assignment.strategy": "range"},
    "cooperative": {"partition.assignment.strategy": "cooperative-sticky"},
    "static": {"partition.assignment.strategy": "range", "group.instance.id": f"worker-{os.environ['SQUALL_REPLICA']}"},
    "kip-848": {"group.protocol": "consumer"},
}


def main() -> None:
    stopping = threading.Event()
    signal.signal(signal.SIGTERM, lambda _number, _frame: stopping.set())
    time.sleep(5)  # a real program loads its configuration and fills its caches
    consumer = Consumer({"bootstrap.servers": os.environ["BOOTSTRAP_SERVERS"], "group.id": "workers", "auto.offset.reset": "earliest",
                         "auto.commit.interval.ms": 500} | MEMBERSHIPS[os.environ["MEMBERSHIP"]])
    # A real program restores the state of each partition that it gets.
    consumer.subscribe(["jobs"], on_assign=lambda _consumer, partitions: time.sleep(0.5 * len(partitions)))
    while not stopping.is_set():
        record = consumer.poll(0.2)
        if record is not None and not record.error():
            print(record.value().decode())
    consumer.close()


main()
