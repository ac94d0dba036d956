"""Programs for services_test.py: services_programs.py PROGRAM [ARGUMENT...]"""

import http.server
import json
import os
import signal
import sys
import threading
import time
import uuid

import confluent_kafka

SETTINGS = {"bootstrap.servers": os.environ["BOOTSTRAP_SERVERS"]}
PRODUCER = confluent_kafka.Producer(SETTINGS | {"message.timeout.ms": 0})
STOP = threading.Event()


def send(topic, value):
    PRODUCER.produce(topic, value)
    PRODUCER.flush()


def api(topic):
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            send(topic, self.rfile.read(int(self.headers["Content-Length"])))
            self.send_response(201)
            self.end_headers()

    server = http.server.HTTPServer(("", int(os.environ["PORT"])), Handler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    STOP.wait()


def source(topic, delay="0"):
    PRODUCER.list_topics()
    STOP.wait(float(delay))
    while not STOP.wait(0.5):
        send(topic, json.dumps({"order": str(uuid.uuid4())}))


def stage(topic, output, mode=""):
    """Copies records to topics or to a FILE. An `eager` stage commits each record long before it writes the copy."""
    consumer = confluent_kafka.Consumer(SETTINGS | {"group.id": topic, "auto.offset.reset": "earliest", "enable.auto.commit": False})
    consumer.subscribe([topic])
    while not STOP.is_set():
        if (record := consumer.poll(0.5)) is None or record.error():
            continue
        if mode == "eager":
            consumer.commit(record, asynchronous=False)
            time.sleep(0.3)
        for one in output.split(","):
            if one == "FILE":
                with open(f"{os.environ['SQUALL_SCRATCH']}/orders.txt", "ab") as file:
                    file.write(record.value() + b"\n")
            else:
                send(one, record.value())
        consumer.commit(record, asynchronous=False)
    consumer.close()


def worker(topics, seconds="0", dead_letters=""):
    """Copies orders to `done`. Any other record stops it, unless it has a dead-letter topic."""
    consumer = confluent_kafka.Consumer(SETTINGS | {"group.id": "g", "auto.offset.reset": os.environ.get("OFFSET_RESET", "earliest"),
                                                    "enable.auto.offset.store": False})
    consumer.subscribe(topics.split(","))
    while not STOP.is_set():
        record = consumer.poll(0.5)
        if record is None or record.error():
            continue
        is_order = "order" in json.loads(record.value())
        if not is_order and not dead_letters:
            sys.exit("not an order")
        time.sleep(float(seconds))
        send("done" if is_order else dead_letters, record.value())
        consumer.store_offsets(record)
    consumer.close()


signal.signal(signal.SIGTERM, lambda *_: STOP.set())
globals()[sys.argv[1]](*sys.argv[2:])
