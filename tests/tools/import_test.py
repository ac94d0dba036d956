"""`squall import` on Strimzi manifests and compose files. import_test.py SQUALL [CLASS]"""

import json
import pathlib
import subprocess
import sys
import tempfile
import tomllib
import unittest

SQUALL = str(pathlib.Path(sys.argv.pop(1)).resolve())

KAFKA = """apiVersion: kafka.strimzi.io/v1
kind: Kafka
metadata: {name: shop}
spec:
  kafka:
    rack: {topologyKey: topology.kubernetes.io/zone}
    config:
      min.insync.replicas: 2
      log.retention.ms: 6.048e+09
      ssl.key.password: hunter2
  cruiseControl: {}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaNodePool
metadata: {name: all, labels: {strimzi.io/cluster: shop}}
spec:
  replicas: 3
  roles: [controller, broker]
  resources: {limits: {memory: 4Gi, cpu: 1500m}}
  storage:
    type: jbod
    volumes:
      - {id: 0, type: persistent-claim, size: 100Gi, class: gp3}
      - {id: 1, type: persistent-claim, size: 50G}
---
apiVersion: v1
kind: Secret
stringData: {password: hunter2}
"""
TOPIC = """---
apiVersion: kafka.strimzi.io/v1
kind: KafkaTopic
metadata: {name: orders, labels: {strimzi.io/cluster: shop}}
spec: {partitions: 3, replicas: %d}
"""
BROKER = """services:
  broker:
    image: confluentinc/cp-kafka:7.6.0
    container_name: bus
    ports: ["19092:19092"]
    environment:
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://broker:29092
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1
      KAFKA_MESSAGE_MAX_BYTES: 2000000
  setup:
    image: confluentinc/cp-kafka:7.6.0
    entrypoint: [sh, -c]
    command:
      - |
        kafka-topics --bootstrap-server broker:29092 --create --topic in \\
          --partitions 2 --replication-factor 1
        kafka-topics --bootstrap-server broker:29092 --create --topic=state --config cleanup.policy=compact
  ui:
    image: provectuslabs/kafka-ui
"""
WORKER = """import os
from confluent_kafka import Consumer
consumer = Consumer({"bootstrap.servers": os.environ["BUS"], "group.id": "g", "auto.offset.reset": "earliest",
                     "enable.auto.commit": False, "session.timeout.ms": 6000})
consumer.subscribe(["in"])
with open(os.environ["SQUALL_SHARED"] + "/done.txt", "ab", 0) as done:
    while True:
        if (record := consumer.poll(1)) and not record.error():
            if os.environ["ORDER"] == "commit-first":
                consumer.commit(record, asynchronous=False)
            done.write(record.value() + b"\\n")
            if os.environ["ORDER"] == "write-first":
                consumer.commit(record, asynchronous=False)
"""


class Case(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def write(self, name, text):
        (self.folder / name).parent.mkdir(parents=True, exist_ok=True)
        (self.folder / name).write_bytes(text if isinstance(text, bytes) else text.encode())

    def squall(self, code, *arguments):
        done = subprocess.run([SQUALL, *arguments], cwd=self.folder, capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, code, (done.stdout + done.stderr)[-3000:])
        return done.stdout + done.stderr

    def imported(self, text, *more, code=0):
        self.write("in.yaml", text)
        return self.squall(code, "import", "in.yaml", *more, "--out", "out")

    def scenario(self, name):
        return tomllib.loads((self.folder / "out" / f"{name}.toml").read_text())

    def all_output(self):
        return "".join(path.read_text() for path in sorted((self.folder / "out").rglob("*.toml")))


class Strimzi(Case):
    def test_the_cluster_is_that_of_the_manifests(self):
        report = self.imported(KAFKA + TOPIC % 3)
        self.assertEqual(self.scenario("zone-loss")["cluster"], {
            "emulate": "kafka", "brokers": 3, "controllers": 3, "combined": True, "racks": 3, "hardware": "cloud-ssd", "disks": 2, "disk_size": "50GB",
            "disk": {"volume": "gp3"}, "heap": "2GiB", "memory": "4GiB", "cpu_quota": 1.5, "config": {"log.retention.ms": 6_048_000_000, "min.insync.replicas": 2}})
        self.assertRegex(report, r"(?s)assumed\n.*size of the smallest.*ignored\n.*Secret.*cruiseControl.*questions\n.*rates")
        self.assertNotIn("hunter2", report + self.all_output())

    def test_the_suite_fails_only_for_a_topic_with_too_few_replicas(self):
        self.imported(KAFKA + TOPIC % 3)
        self.assertIn("passed: 6 of 6", self.squall(0, "sweep", "out", "--failures", "0"))
        self.imported(KAFKA + TOPIC % 2)
        self.assertRegex(self.squall(1, "run", "out/zone-loss.toml"), r"(?s)loss of a zone must not stop writes.*outage_max.*orders/\d")

    def test_pods_keep_their_grace_period_and_lose_ephemeral_volumes(self):
        pool = "{replicas: 3, roles: [broker], storage: {type: ephemeral}, template: {pod: {terminationGracePeriodSeconds: 120}}}"
        resources = [("Kafka", "k", "{kafka: {livenessProbe: {initialDelaySeconds: 5}}}"), ("KafkaNodePool", "b", pool),
                     ("KafkaNodePool", "c", "{replicas: 3, roles: [controller]}"), ("KafkaTopic", "t", "{partitions: 3, replicas: 1}")]
        report = self.imported("\n---\n".join(f"{{apiVersion: kafka.strimzi.io/v1, kind: {kind}, metadata: {{name: {name}}}, spec: {spec}}}"
                                              for kind, name, spec in resources))
        self.assertRegex(report, r"(?s)ignored\n.*livenessProbe")
        self.assertEqual(self.scenario("node-drain")["kubernetes"], {"grace_period": "120s", "volumes": "ephemeral", "dns_delay": "5s"})
        self.assertIn("lost_max", self.squall(1, "run", "out/rolling-update.toml", "--set", "expect.outage_max=10m"))

    def test_without_rack_awareness_a_zone_can_hold_two_replicas(self):
        six = KAFKA + TOPIC % 3 + "---\n{apiVersion: kafka.strimzi.io/v1, kind: KafkaNodePool, metadata: {name: more}, spec: {replicas: 3, roles: [broker]}}"
        self.imported(six)
        self.squall(0, "run", "out/zone-loss.toml")
        self.imported(six.replace("rack: {topologyKey: topology.kubernetes.io/zone}", "template: {pod: {topologySpreadConstraints: [{topologyKey: a/zone}]}}"))
        self.assertIn("outage_max", self.squall(1, "run", "out/zone-loss.toml"))

    def test_zookeeper_mode_without_topics(self):
        report = self.imported("{apiVersion: kafka.strimzi.io/v1beta2, kind: Kafka, metadata: {name: old}, spec: {kafka: {replicas: 2}, zookeeper: {replicas: 3}}}")
        self.assertEqual((self.scenario("broker-loss")["cluster"]["ensemble"], self.scenario("broker-loss")["topic"][0]["replication"]), (3, 1))
        self.assertRegex(report, r"(?s)several zones\?.*Which topics")

    def test_other_forms_of_a_file_give_the_same_suite(self):
        text = KAFKA + TOPIC % 3
        self.imported(text)
        wanted = self.all_output()
        in_list = "apiVersion: v1\nkind: List\nitems:\n" + "".join("  - " + part.strip().replace("\n", "\n    ") + "\n" for part in text.split("---\n"))
        for form in text.replace("\n", "\r\n"), "\ufeff" + text, text.encode("utf-16"), "---\n# Source: chart\n---\n" + text + "...\n", in_list:
            self.imported(form)
            self.assertEqual(self.all_output(), wanted)

    def test_edits_are_kept_and_old_questions_are_removed(self):
        self.imported(KAFKA)
        self.write("out/broker-loss.toml", "# mine")
        self.assertIn("may have your edits", self.imported(KAFKA.replace("    rack:", "    x-rack:")))
        self.assertEqual((self.folder / "out/broker-loss.edited-1.txt").read_text(), "# mine")
        self.assertFalse((self.folder / "out/zone-loss.toml").exists())

    def test_bad_input_names_the_place_and_the_remedy(self):
        aliases = "a0: &a0 [x, x]\n" + "".join(f"a{n}: &a{n} [*a{n - 1}, *a{n - 1}]\n" for n in range(1, 60))
        for text, message in [
            (KAFKA + TOPIC % 4, r"in.yaml:33:7: the topic orders has 4 replicas.*lower `replicas`"),
            (KAFKA.replace("replicas: 3", "replicas: {{ .Values.n }}"), r"in.yaml:17:.*helm template"),
            (KAFKA.replace("100Gi", "lots"), r"in.yaml:23:.*such as 100Gi"),
            (KAFKA.split("---")[0], "add the files of its KafkaNodePool"),
            (TOPIC % 1, "add the file that defines the cluster"),
            (KAFKA + "kind: Kafka\n", r"in.yaml:29:1: this key appears twice"),
            (aliases, "aliases expanded"),
            ("[" * 100 + "]" * 100, "deeper than 64"),
            ("a0: &a0 x\n" + "".join(f"a{n}: &a{n} [*a{n - 1}]\n" for n in range(1, 99)), "deeper than 64"),
            ("#" * (9 << 20), "in.yaml"),
            ("", "helm template"),
        ]:
            with self.subTest(message):
                self.assertRegex(self.imported(text, code=2), message)
                self.assertFalse((self.folder / "out").exists())


class Compose(Case):
    def test_services_become_applications(self):
        self.write(".env", "MODE=fast # a comment\n")
        self.write("api/src/main.py", "")
        self.write("api/Dockerfile", 'FROM python\nWORKDIR /srv\nCOPY src/ \\\n  .\nENV LEVEL=1\nEXPOSE 80\nCMD ["python3", "/srv/main.py"]\n')
        self.write("more.yaml", "services: {worker: {environment: [EXTRA=1], deploy: {replicas: 2}}}")
        report = self.imported("x-common: &common {restart: unless-stopped, stop_grace_period: 1m30s}\n" + BROKER + """
  api:
    build: api
    hostname: shop.local
    healthcheck: {test: [CMD, "true"]}
  worker:
    <<: *common
    image: python
    command: sleep "${SECONDS:-99}"
    depends_on: {api: {condition: service_healthy}, broker: {condition: service_started}, search: {condition: service_started}}
    environment:
      BUS: bus:29092,host.docker.internal:19092
      API: http://shop.local:8000/v1
      MODE:
      PRICE: $$5
  search:
    image: elasticsearch
""", "more.yaml")
        scenario = self.scenario("compose")
        api, worker = scenario["application"]
        self.assertEqual(api, {"name": "api", "command": ["python3", "./main.py"], "directory": "../api/src", "port": 8000, "ready": {"command": ["true"]},
                               "stop_timeout": "10s", "env": {"LEVEL": "1"}, "hosts": {"broker": "kafka", "bus": "kafka", "shop.local": "api"}})
        self.assertEqual(worker, {"name": "worker", "command": ["sleep", "99"], "directory": "..", "after": ["api"], "replicas": 2, "restart": "always",
                                  "hosts": {"broker": "kafka", "bus": "kafka"},
                                  "stop_timeout": "90s", "env": {"API": "http://api:8000/v1", "BUS": "kafka:9092", "EXTRA": "1", "MODE": "fast", "PRICE": "$5"}})
        self.assertEqual(scenario["topic"], [{"name": "in", "partitions": 2, "replication": 3},
                                             {"name": "state", "partitions": 3, "replication": 3, "config": {"cleanup.policy": "compact"}}])
        self.assertEqual(scenario["cluster"]["config"]["message.max.bytes"], 2_000_000)
        self.assertRegex(report, r"(?s)in place of 1 broker.*exporters: ui.*Is search needed")

    def test_no_secret_is_copied(self):
        self.write(".env", "DB_PASSWORD=hunter1\n")
        self.write("app.env", "STRIPE_API_KEY='hunter2'\n")
        report = self.imported(BROKER + """
  app:
    image: python
    env_file: app.env
    command: [env, --token, hunter3, --password=hunter4, "${DB_PASSWORD}", sh, -c, "run --secret hunter5"]
    healthcheck: {test: "env curl -H 'Authorization: Bearer hunter6'"}
    environment:
      BUS: broker:29092
      PGPASSWORD: hunter7
      DB: postgres://shop:hunter7@db/shop
      JDBC: jdbc:postgresql://db/shop?user=shop&password=hunter8
      JAVA_OPTS: -Xmx1g -Dssl.keystore.password=hunter9
      TOKEN_URL: http://login/token
""")
        self.assertNotIn("hunter", report + self.all_output())
        env = self.scenario("compose")["application"][0]["env"]
        self.assertEqual((env["DB"], env["TOKEN_URL"]), (f"postgres://shop:{env['PGPASSWORD']}@db/shop", "http://login/token"))

    def test_each_form_of_a_secret_is_masked_and_other_values_stay(self):
        secrets = {"authToken": "hunter1", "REDIS_PW": "hunter2", "OPENAI_API_KEY_2": "hunter3", "A": "user:hunter2", "B": "password='a hunter;b hunter'",
                   "C": '{"password" : "a hunter"}', "D": "-Dpassword=a,hunter", "E": "postgres://me@corp:/hunter@db", "F": "redis-cli -a hunter ping",
                   "G": "curl -u admin:hunter x", "H": "mysql -u root -phunter", "I": "jdbc:oracle:thin:scott/hunter@db:1521"}
        plain = {"J": "http://api:8080/users/me@example.com", "KAFKA_PARTITION_KEY": "user_id", "KAFKA_AUTH": "none", "MAX_TOKEN": "512", "K": "use basic mode",
                 "KAFKA_METRICS_PORT": "9404", "KAFKA_KEY_SERIALIZER": "String", "L": "token-service:8080"}
        others = {"BUS": "bus:29092", "KAFKA_PORT": "29092", "DB_DSN": "host=db password=hunter6 user=u", "MQ": "amqp://u:hunter5@a:1,amqp://u:hunter5@b:1"}
        self.write("app.env", 'PRIVATE_KEY="-----BEGIN\nhunter4=\n-----END"\nNEXT=1\n')
        self.write("Dockerfile", "FROM x\nARG API_TOKEN=hunter\nENV HOOK=https://h/$API_TOKEN\nCMD true\n")
        report = self.imported(BROKER + f"  app: {{build: ., env_file: app.env, environment: {json.dumps(secrets | plain | others)}}}")
        self.assertNotIn("hunter", report + self.all_output())
        env = self.scenario("compose")["application"][0]["env"]
        self.assertEqual({name: env[name] for name in [*plain, "NEXT", "KAFKA_PORT"]}, plain | {"NEXT": "1", "KAFKA_PORT": "9092"})
        self.assertRegex(env["DB_DSN"], r"^host=db password=[\w-]+ user=u$")
        self.assertRegex(report, "secrets of app, in A, B")
        self.assertRegex(env["MQ"], r"^amqp://u:([\w-]+)@a:1,amqp://u:\1@b:1$")

    def test_a_shell_line_gets_local_paths_and_expands_its_own_variables(self):
        self.write("app.py", "")
        self.imported(BROKER + """  app:
    image: me/order-exporter
    volumes: [".:/app"]
    mem_limit: 0
    command: sh -c 'cat /app/app.py /app/app.py && cd /app && echo $${BUS} broker:29092'
""")
        self.assertEqual(self.scenario("compose")["application"][0]["command"][2], "cat ./app.py ./app.py && cd . && echo ${BUS-} kafka:9092")

    def test_a_missing_program_needs_an_edit(self):
        self.write("Dockerfile", "FROM golang AS build\nFROM scratch\nCOPY --from=build /out/relay /relay\nENTRYPOINT [\"/relay\"]\n")
        report = json.loads(self.imported(BROKER + "  relay: {build: .}\n", "--json", code=1))
        self.assertRegex(report["required"][0]["text"], "Set `command` of relay.*/relay is not on this machine")

    def test_bad_input_names_the_place_and_the_remedy(self):
        for text, message in [
            (BROKER, "no service has a `build` or connects to it"),
            ("services: {app: {image: python}}", r"in.yaml:1:17: no service is a Kafka broker"),
            (BROKER + "  app: {build: ., depends_on: [db]}", r"in.yaml:20:.*depends on db, which no file defines"),
            (BROKER + "  app: {build: ., command: 'run ${MODE:?}'}", r"in.yaml:20:.*needs the variable MODE; set it in the file .env"),
            (BROKER + "  app: {extends: setup}", "docker compose config"),
            (BROKER + "  app: {build: ., profiles: [all]}", "in.yaml:20:.*COMPOSE_PROFILES"),
            (BROKER + "  app: !reset null", "!reset is not supported"),
        ]:
            with self.subTest(message):
                self.assertRegex(self.imported(text, code=2), message)


class Verdicts(Case):
    def test_an_imported_service_loses_records_only_if_it_commits_first(self):
        self.write("worker.py", WORKER)
        self.write("Dockerfile", f'FROM python\nWORKDIR /app\nCOPY . .\nCMD ["{sys.executable}", "worker.py"]\n')
        for order, code, text in ("commit-first", 1, "outcome_at_least_once"), ("write-first", 0, "passed"):
            self.imported(BROKER + f"  worker: {{build: ., environment: {{BUS: 'broker:29092', ORDER: {order}}}}}\n")
            options = "--jobs 1 --rounds 1 --shrink-budget 0s --rate 2/s --faults kill-after-commit".split()
            self.assertIn(text, self.squall(code, "test", "out/compose.toml", *options))


unittest.main()
