"""outcome_consumer.py MODE...: stores the id of each record of `in` in a file, a topic, a database or its output."""

import json
import os
import pathlib
import sqlite3
import sys
import time

from confluent_kafka import Consumer, KafkaException, Producer

MODES = sys.argv[1:]
SERVERS = {"bootstrap.servers": os.environ["BOOTSTRAP_SERVERS"], "topic.metadata.refresh.interval.ms": 2000}
consumer = Consumer({**SERVERS, "group.id": "g", "auto.offset.reset": "earliest", "enable.auto.commit": False,
                     "session.timeout.ms": 6000, "isolation.level": "read_uncommitted" if "dirty" in MODES else "read_committed"})
producer = Producer({**SERVERS, "enable.idempotence": True}) if "topic" in MODES else None


def store(record):
    name = json.loads(record.value())["id"]
    if "filters" in MODES and record.offset() == 3:
        return
    if producer is not None:
        producer.produce("out", key=record.key(), value=json.dumps({"for": name}))
        producer.flush()
    elif "sqlite" in MODES:
        with sqlite3.connect(pathlib.Path(os.environ["SQUALL_SHARED"], "db")) as database:
            database.execute("create table if not exists paid (id text primary key)")
            database.execute("insert or ignore into paid values (?)", (name,))
    elif "print" in MODES:
        print("paid", name, flush=True)
    else:
        with pathlib.Path(os.environ["SQUALL_SCRATCH"], "paid.txt").open("ab", buffering=0) as file:
            file.write(f"{name},".encode())
            file.write(b"paid\n")


def commit(record):
    try:
        consumer.commit(record, asynchronous=False)
    except KafkaException as error:
        print(error, file=sys.stderr)


if "drops" in MODES:
    kept_open = sqlite3.connect(pathlib.Path(os.environ["SQUALL_SHARED"], "db"))
    kept_open.executescript("pragma journal_mode = wal; drop table if exists paid")
consumer.subscribe(["in"])
left = 15 if "short" in MODES else sys.maxsize
queued = []
while left > 0:
    message = consumer.poll(12 if queued else 1)
    if message is None and queued:
        if "stalls" not in MODES or len(queued) > 15:
            store(queued.pop(0))
    elif message is not None and not message.error():
        left -= 1
        for step in (commit, store) if "early" in MODES else (queued.append if "slow" in MODES else store, commit):
            step(message)
            time.sleep(0.005)
consumer.close()
