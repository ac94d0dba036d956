"""The source code of the programs that application_commands_test.py runs."""

PIPELINE = """import json, os, sys
from confluent_kafka import Consumer, Producer
brokers = {"bootstrap.servers": os.environ["BOOTSTRAP_SERVERS"]}
consumer = Consumer({**brokers, "group.id": "g", "auto.offset.reset": "earliest", "enable.auto.commit": False, "session.timeout.ms": 6000})
producer = Producer({**brokers, "enable.idempotence": True, "max.in.flight": 1})
consumer.subscribe(["in"])
while True:
    batch = [one for one in consumer.consume(50, 0.5) if not one.error()]
    for one in batch:
        record = json.loads(one.value())
        if "filter" not in sys.argv or record["n"] < 400:
            producer.produce("out", record[sys.argv[1]], on_delivery=lambda error, _: error and os._exit(1))
    if "no-flush" not in sys.argv:
        producer.flush()
    if batch:
        consumer.commit(asynchronous=False)
"""
JAVA_JOB = """public class App {
  public static void main(String[] arguments) throws Exception {
    new ProcessBuilder("sh", "-c", "echo x | kcat -P -t t -b $BOOTSTRAP_SERVERS").start().waitFor();
    String options = java.lang.management.ManagementFactory.getRuntimeMXBean().getInputArguments().toString();
    System.exit(options.contains(arguments[0]) && System.getProperty("java.vm.info").contains("sharing") ? 1 : 0);
  }
}
"""
# Prints a digest of the order, times and results of its calls, and whether its C library was patched.
THREADS = """import ctypes, os, select, socket, threading, time, zlib
log, lock = [], threading.Lock()
def talk(end):
    end.setblocking(False)
    events = select.epoll()
    events.register(end, select.EPOLLIN)
    for _ in range(100):
        with lock:
            end.send(b"x")
        log.append((threading.get_native_id(), os.getpid(), events.poll(0) and os.read(end.fileno(), 9), time.monotonic_ns()))
server = socket.create_server(("127.0.0.1", 80))
ends = [*socket.socketpair(), socket.create_connection(("127.0.0.1", 80)), server.accept()[0]]
threads = [threading.Thread(target=talk, args=[end]) for end in ends]
for step in ("start", "join"):
    for thread in threads:
        getattr(thread, step)()
print(len(log), zlib.crc32(repr(log).encode()), ctypes.string_at(ctypes.CDLL(None).getpid, 16) not in open(os.environ["LD_PRELOAD"], "rb").read())
"""
PRODUCER = """import os, sys, time
from confluent_kafka import Producer
producer = Producer({"bootstrap.servers": os.environ["BOOTSTRAP_SERVERS"], "enable.idempotence": sys.argv[1]})
for number in range(50):
    producer.produce("out", f"order {number}")
    time.sleep(0.02)
producer.flush()
"""
REPORTER = """import os, sys, time
from confluent_kafka import Producer
producer = Producer({"bootstrap.servers": os.environ["BOOTSTRAP_SERVERS"], "max.in.flight": 1, "message.timeout.ms": 8000})
def report(error, message):
    if error and "exit" in sys.argv:
        os._exit(1)
    print("failed" if error and "careless" not in sys.argv else "sent", message.value().decode())
    if "log" in sys.argv:
        print(message.value(), file=open("sent.txt", "a"))
for number in range(40):
    print(f"sending order-{number}")
    producer.produce("out", f"order-{number}", on_delivery=report)
    producer.poll(0)
    time.sleep(0.1)
producer.flush()
print("sent 40 orders")
"""
TRANSACTOR = """import os, signal, sys, time
from confluent_kafka import Consumer, KafkaException, Producer
brokers = {"bootstrap.servers": os.environ["BOOTSTRAP_SERVERS"]}
isolation = "read_uncommitted" if "dirty" in sys.argv else "read_committed"
consumer = Consumer({**brokers, "group.id": "g", "auto.offset.reset": "earliest", "enable.auto.commit": False, "isolation.level": isolation, "session.timeout.ms": 6000})
producer = Producer({**brokers, "transactional.id": "t"})
if "listed" in sys.argv and "out" not in producer.list_topics().topics:
    sys.exit("Unknown Topic Or Partition")
producer.init_transactions()
consumer.subscribe(["in"])
signals = []
signal.signal(signal.SIGTERM, lambda *_: signals.append(1))
while not signals:
    batch = [one for one in consumer.consume(10, 1) if not one.error()]
    if not batch:
        continue
    producer.begin_transaction()
    try:
        for one in batch:
            time.sleep(0.02)
            if not (signals and "hasty" in sys.argv):
                producer.produce("out", one.value())
        producer.send_offsets_to_transaction(consumer.position(consumer.assignment()), consumer.consumer_group_metadata())
        producer.commit_transaction()
    except KafkaException:
        producer.abort_transaction()
        if "rewind-if-committed" in sys.argv:
            for position in consumer.committed(consumer.assignment()):
                if position.offset >= 0:
                    consumer.seek(position)
        elif "no-rewind" not in sys.argv:
            raise
consumer.close()
"""
LEDGER = """import json, os, sys, time
from confluent_kafka import Consumer, TopicPartition
consumer = Consumer({"bootstrap.servers": os.environ["BOOTSTRAP_SERVERS"], "group.id": "g", "auto.offset.reset": "earliest", "enable.auto.commit": False})
consumer.subscribe(["in"])
while True:
    batch = [one for one in consumer.consume(500, 0.5) if not one.error()]
    for one in batch[:100] if "overflow" in sys.argv else batch:
        time.sleep(1.5 if "slow" in sys.argv else 0)
        print(json.loads(one.value())["id"], file=open("ledger", "a"))
    try:
        if batch and "low" in sys.argv:
            last = {one.partition(): one.offset() for one in batch}
            consumer.commit(offsets=[TopicPartition("in", *pair) for pair in last.items()], asynchronous=False)
        elif batch and "slow" not in sys.argv:
            consumer.commit(asynchronous=False)
    except Exception:
        sys.exit(0)
"""
ROUTER = """import json, os, sqlite3, sys
from confluent_kafka import Consumer, Producer
brokers = {"bootstrap.servers": os.environ["BOOTSTRAP_SERVERS"]}
consumer = Consumer({**brokers, "group.id": "g", "auto.offset.reset": "earliest", "enable.auto.commit": False, "session.timeout.ms": 6000})
producer = Producer({**brokers, "max.in.flight": 1})
database = sqlite3.connect("orders.db")
database.execute("create table if not exists orders(id)")
consumer.subscribe(["in"])
while True:
    batch = [one for one in consumer.consume(50, 0.5) if not one.error()]
    for one in batch:
        order = json.loads(one.value())
        if order["n"] % 3:
            database.execute("insert into orders values(?)", [order["id"]])
        else:
            producer.produce("rejected", one.value())
    database.commit()
    if "no-flush" not in sys.argv:
        producer.flush()
    if batch:
        consumer.commit(asynchronous=False)
"""
RELAY = """import os, sys, time, uuid
from confluent_kafka import Producer
producer = Producer({"bootstrap.servers": os.environ["BOOTSTRAP_SERVERS"], "message.timeout.ms": 2000})
unsent, errors = [], []
while True:
    unsent.append(str(uuid.uuid4()))
    open(f"outbox/{unsent[-1]}", "w").close()
    time.sleep(1.3)
    for row in [] if errors and "gives-up" in sys.argv else list(unsent):
        producer.produce("out", row, on_delivery=lambda error, _, row=row: errors.append(error) if error else unsent.remove(row))
    producer.flush()
"""
DEAD_WORKER = """import json, os, queue, sys, threading
from confluent_kafka import Consumer
consumer = Consumer({"bootstrap.servers": os.environ["BOOTSTRAP_SERVERS"], "group.id": "g", "auto.offset.reset": "earliest", "enable.auto.commit": sys.argv[1]})
consumer.subscribe(["in"])
work = queue.Queue()
threading.Thread(target=lambda: json.loads(work.get().value())["user"]).start()
while True:
    work.put(consumer.poll())
"""
PUBLISHER = """import os, pathlib, sys, time
from confluent_kafka import Producer
producer = Producer({"bootstrap.servers": os.environ["BOOTSTRAP_SERVERS"], "max.in.flight": 1})
acked = {int(one.name) for one in pathlib.Path("acked").iterdir()}
for row in range(max(acked, default=0) if "highest" in sys.argv else 0, 200):
    if row not in acked:
        note = pathlib.Path("acked", str(row)).touch
        producer.produce("out", f"row-{row}", partition=row % 3, on_delivery=lambda error, _, note=note: error or note())
        time.sleep(0.1)
        producer.poll(0)
producer.flush()
"""
RESTORER = """import os, sys
from confluent_kafka import Consumer, TopicPartition
consumer = Consumer({"bootstrap.servers": os.environ["BOOTSTRAP_SERVERS"], "group.id": "g"})
consumer.assign([TopicPartition("in", number, 0) for number in range(3)])
if consumer.poll(int(sys.argv[1])) is None:
    open("started-empty", "w").close()
while True:
    consumer.poll(1)
"""
