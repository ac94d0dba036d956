"""Programs for kubernetes_test.py: kubernetes_programs.py PROGRAM [MODE...]"""

import http.server
import json
import os
import pathlib
import signal
import socket
import sys
import threading
import time

import confluent_kafka

MODES = sys.argv[2:]
STATE = {"hung": False}


def settings():
    found = {"bootstrap.servers": os.environ["BOOTSTRAP_SERVERS"]}
    if path := os.environ.get("SQUALL_LIBRDKAFKA_PROPERTIES"):
        found |= dict(line.split("=", 1) for line in pathlib.Path(path).read_text().splitlines())
    if "token-file" in MODES:
        token_file = pathlib.Path(os.environ["KAFKA_OAUTH_TOKEN_FILE"])
        first = token_file.read_text()
        del found["enable.sasl.oauthbearer.unsecure.jwt"]
        found["oauth_cb"] = lambda _: (first if "keeps-token" in MODES else token_file.read_text(), time.time() + 30)
    return found


def is_alive():
    if "probe-sees-hangs" in MODES:
        return not STATE["hung"]
    if "probe-needs-kafka" in MODES:
        host, port = os.environ["BOOTSTRAP_SERVERS"].split(",")[0].split(":")
        with socket.socket() as connection:
            return connection.connect_ex((host, int(port))) == 0
    return "probe-fails" not in MODES


class Health(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200 if is_alive() else 503)
        self.end_headers()

    def log_message(self, *_):
        pass


def copier():
    """Copies `in` to `out`, at least once."""
    if "slow-start" in MODES:
        time.sleep(50)
    if "PORT" in os.environ:
        server = http.server.HTTPServer(("", int(os.environ["PORT"])), Health)
        threading.Thread(target=server.serve_forever, daemon=True).start()
    stop = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: os._exit(0) if STATE["hung"] else stop.set())
    consumer = confluent_kafka.Consumer(settings() | {"group.id": "g", "auto.offset.reset": "earliest", "enable.auto.offset.store": False,
                                                      "session.timeout.ms": 10_000, "max.poll.interval.ms": 86_400_000})
    producer = confluent_kafka.Producer(settings() | {"message.timeout.ms": 0, "topic.metadata.refresh.interval.ms": 30_000})
    consumer.subscribe(["in"])
    seen = set()
    hangs_at = time.monotonic() + 15 if "hangs-once" in MODES and not os.path.exists("hung") else float("inf")
    while not stop.is_set():
        if time.monotonic() > hangs_at:
            pathlib.Path("hung").touch()
            STATE["hung"] = True
            time.sleep(1e6)
        record = consumer.poll(0.5)
        producer.poll(0)
        if record is None or record.error():
            continue
        try:
            name = json.loads(record.value())["id"]
        except (TypeError, ValueError):
            if "skips-bad-input" not in MODES:
                raise
            name = None
        if name is not None and not ("deduplicates" in MODES and name in seen):
            seen.add(name)
            producer.produce("out", record.value())
            while producer.flush(1) > 0:
                if stop.is_set():
                    os._exit(0)
        try:
            consumer.store_offsets(record)
        except confluent_kafka.KafkaException:
            pass  # the partition was revoked
    consumer.close()


def without_acks():
    """Gets no Produce response, so it cannot meet a leadership error."""
    producer = confluent_kafka.Producer(settings() | {"acks": 0})
    while True:
        producer.produce("out", b"x")
        producer.poll(0)
        time.sleep(0.5)


def echo():
    with socket.create_server(("", int(os.environ["PORT"]))) as server:
        while True:
            with server.accept()[0] as connection:
                connection.sendall(socket.gethostname().encode())


def observer():
    """Prints each change of what the first address of a name, and the name itself, lead to."""
    def attempt(action):
        try:
            return action()
        except OSError as error:
            return type(error).__name__

    def ask(host):
        with socket.create_connection((host, int(os.environ["DB_PORT"])), timeout=0.5) as connection:
            return connection.recv(100).decode()

    name = MODES[0]
    first = socket.gethostbyname(name)
    last = None
    while True:
        now = (attempt(lambda: "old" if socket.gethostbyname(name) == first else "new"), attempt(lambda: ask(first)))
        if now != last:
            print(*now)
        last = now
        time.sleep(0.5)


globals()[sys.argv[1]]()
