"""services.py ROLE [FLAW]: one service of a chain. front writes requests to "orders", relay copies them to "paid", and worker stores them.

With a store, worker sends them to it over HTTP instead.
"""

import http.client
import http.server
import itertools
import os
import signal
import socket
import sys
import time
import uuid

from confluent_kafka import Consumer, Producer

ROLE, FLAW = [*sys.argv[1:], ""][:2]
BROKERS = {"bootstrap.servers": os.environ["BOOTSTRAP_SERVERS"]}


def front():
    producer = Producer({**BROKERS, "enable.idempotence": True})

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            errors = []
            producer.produce("orders", self.rfile.read(int(self.headers["Content-Length"])), key="k", on_delivery=lambda error, _: errors.append(error))
            producer.flush()
            self.send_response(503 if errors[0] else 201)
            self.end_headers()

        def log_message(self, *_):
            pass

    http.server.HTTPServer(("127.0.0.1", int(os.environ["PORT"])), Handler).serve_forever()


def values_of(topic):
    group = str(uuid.uuid4()) if FLAW == "own-group" else ROLE
    consumer = Consumer({**BROKERS, "group.id": group, "session.timeout.ms": 6000, "auto.offset.reset": "latest" if FLAW == "latest" else "earliest"})
    consumer.subscribe([topic])
    if FLAW == "leaves":
        signal.signal(signal.SIGTERM, lambda *_: (consumer.close(), os._exit(0)))
    while True:
        message = consumer.poll(0.1)
        if message is not None and not message.error():
            is_chosen = message.offset() % 5 == 2
            yield from [message.value()] * ({"drops": 0, "repeats": 2}.get(FLAW, 1) if is_chosen else 1)


def relay():
    producer = Producer({**BROKERS, "enable.idempotence": True})
    values = values_of("orders")
    if FLAW == "swaps":
        values = itertools.chain([next(values), next(values)][::-1], values)
    for count, value in enumerate(values):
        if FLAW == "stalls" and count == 10:
            time.sleep(20)
        producer.produce("unread" if FLAW == "misroutes" and count % 5 == 2 else "paid", value)
        producer.flush()


def done_file():
    return open(os.environ["SQUALL_SHARED"] + "/done.txt", "ab", 0)


def store():
    seen = []

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            body = self.rfile.read(int(self.headers["Content-Length"]))
            is_chosen = body not in seen and len(seen) == 10
            seen.append(body)
            if not (is_chosen and FLAW in ("rejects", "drops")):
                with done_file() as done:
                    done.write(body + b"\n")
            if is_chosen:
                time.sleep({"slow": 2, "hangs": 20}.get(FLAW, 0))
            if is_chosen and FLAW == "garbles":
                self.wfile.write(b"HTTP/1.1 fine\r\n\r\n")
                self.close_connection = True
                return
            self.send_response(503 if is_chosen and FLAW == "rejects" else 200)
            self.send_header("Content-Length", "0")
            self.end_headers()

        def do_HEAD(self):
            self.send_response(200)
            self.send_header("Content-Length", "1000")
            self.end_headers()

        def log_message(self, *_):
            pass

    Handler.protocol_version = "HTTP/1.1"
    http.server.ThreadingHTTPServer(("127.0.0.1", int(os.environ["PORT"])), Handler).serve_forever()


def call_store(value):
    backoff = 1
    while True:
        connection = http.client.HTTPConnection(os.environ["STORE_HOST"], int(os.environ["STORE_PORT"]), timeout=1 if FLAW == "retries" else None)
        try:
            connection.request("HEAD", "/")
            connection.getresponse().read()
            connection.request("POST", "/", value)
            return connection.getresponse().status
        except TimeoutError:
            continue
        except ConnectionError:
            time.sleep(backoff)
            backoff *= 4
        except http.client.BadStatusLine:
            return None
        finally:
            connection.close()


def worker():
    # Its connection to another service touches a gap of virtual time, which cannot explain a missing result.
    with socket.create_connection((os.environ["FRONT_HOST"], int(os.environ["FRONT_PORT"]))):
        pass
    with done_file() as done:
        for value in values_of("paid"):
            if "STORE_HOST" in os.environ:
                call_store(value)
            else:
                done.write(value + b"\n")


{"front": front, "relay": relay, "worker": worker, "store": store}[ROLE]()
