"""What `squall import` masks, replaces and leaves out of a compose file. import_compose_test.py SQUALL [CLASS]"""

import json
import unittest

from scratch_case import ScratchCase

BROKER = "services:\n  kafka: {image: apache/kafka}\n"
APP = "  app: {build: ., command: 'true', depends_on: [%s]}\n"
POSTGRES = """  db:
    image: postgres:16
    environment: {POSTGRES_USER: shop, POSTGRES_DB: orders, POSTGRES_PASSWORD: hunter2, POSTGRES_INITDB_ARGS: --data-checksums}
    volumes: ["./rows.txt:/docker-entrypoint-initdb.d/2.sql", "./table.sql:/docker-entrypoint-initdb.d/1.sql", "./grant.sh:/docker-entrypoint-initdb.d/3.sh"]
"""
INIT_FILES = {"table.sql": "create table t (n int);", "rows.txt": "insert into t values (41), (1);", "grant.sh": ""}


class Compose(ScratchCase):
    def install(self, name):
        """The import only looks for the program."""
        self.write(f"bin/{name}", "")
        (self.folder / "bin" / name).chmod(0o755)
        self.options["env"]["PATH"] = f"{self.folder}/bin:/usr/bin:/bin"

    def notes(self, text, kind):
        return "\n".join(note["text"] for note in json.loads(self.imported(text, "--json"))[kind])

    def test_secrets_in_urls_are_masked_and_other_addresses_stay(self):
        secrets = {"SECRET_URL": "https://vault.example/hunter", "slackWebhookUri": "https://chat.example/hunter", "A": "https://hooks.slack.com/services/T0/hunter",
                   "B": "https://discord.com/api/webhooks/1/hunter", "C": "postgres://u:a,hunter@db/x", "D": "postgres://u:123/hunter@db/x",
                   "E": "https://u:12/hunter@api:8080/x", "F": "redis://:1,hunter@cache", "G": "https://blob.example/a?sv=1&sig=hunter",
                   "H": "run --webhook-url https://chat.example/hunter", "I": "http://a:80,http://u:hunter,1@b:80",
                   "N": "postgres://app:p@ss?hunter@db/x?user=me@corp", "P": 'postgres://app:"hunter"@db/x', "Q": '{"dsn":"postgres://app:a\\",hunter@db/x"}',
                   "R": "https://u:hunter@api.example/x?me@corp.com", "S": "postgres://app:p@s/s?hunter@db/x", "T": 'url="postgres://db:5432";pw="p@hunter"'}
        plain = {"TOKEN_URL": "https://login.example/token", "WEBHOOK_URL": "http://api:8080/events", "SECRET_SERVICE_URL": "http://vault:8200",
                 "J": "http://api:8080/users/me@example.com", "K": "postgres://db:5432/x?user=me@corp", "L": "mongodb://a:1,b:2/x", "M": "http://npm:4873/@shop/a",
                 "O": '{"url":"http://api:8080","mail":"ops@shop.io"}', "U": 'url="http://api:8080";mail="ops@shop.io"'}
        report = self.imported(BROKER + f"  app: {{build: ., command: 'true', environment: {json.dumps(secrets | plain)}}}")
        self.assertNotIn("hunter", report + (self.folder / "out/compose.toml").read_text())
        env = self.applications()["app"]["env"]
        self.assertEqual({name: env[name] for name in plain}, plain)
        self.assertRegex(env["D"], r"^postgres://u:[\w-]+@db/x$")
        self.assertRegex(env["R"], r"^https://u:[\w-]+@api.example/x\?me@corp.com$")
        self.assertRegex(env["N"], r"^postgres://app:[\w-]+@db/x\?user=me@corp$")
        self.assertRegex(env["I"], r"^http://a:80,http://u:[\w-]+@b:80$")

    def test_a_mounted_script_creates_the_only_topics(self):
        self.write("topics.sh", "#!/bin/bash\nKT=/opt/kafka-topics.sh\n$KT --create --topic logs\n$KT --create --topic orders --partitions 5\n"
                                "# $KT --create --topic old, on each node first\n")
        job = "  init: {image: apache/kafka, entrypoint: [bash, /topics.sh], volumes: ['./topics.sh:/topics.sh']}\n"
        self.imported(BROKER.replace("}", ", environment: {KAFKA_AUTO_CREATE_TOPICS_ENABLE: 'false'}}") + job + APP % "init")
        self.assertEqual([(topic["name"], topic["partitions"]) for topic in self.scenario()["topic"]], [("logs", 3), ("orders", 5)])
        self.assertEqual(list(self.applications()), ["app"])
        self.assertEqual(str(self.scenario()["cluster"]["config"]["auto.create.topics.enable"]).lower(), "false")

    def test_a_script_that_starts_a_program_is_no_topic_job(self):
        self.write("run.sh", "kafka-topics --create --topic a\n./worker\n")
        self.imported(BROKER + "  app: {image: worker, command: [bash, /run.sh], volumes: ['./run.sh:/run.sh'], depends_on: [kafka]}\n")
        self.assertEqual(list(self.applications()), ["app"])

    def test_paths_in_variables_and_the_names_of_the_registry_work_in_a_run(self):
        self.write("shared/names.py", "REGISTRY = 'http://ms-registry:8081/subjects'")
        self.write("certs/ca.pem", "")
        self.write("app/main.py", "import names, os, urllib.request\nopen(os.environ['CA_FILE'])\nopen(os.environ['DB'], 'w')\n"
                                  "print('got', urllib.request.urlopen(names.REGISTRY).read())")
        self.write("Dockerfile", 'FROM python\nWORKDIR /app\nCOPY app .\nCOPY shared /lib/shared\nENV PYTHONPATH=/lib/shared:${PYTHONPATH} TAG=a:$TAG_BASE\n'
                                 'CMD ["/usr/bin/python3", "main.py"]')
        text = (BROKER + "  registry: {image: confluentinc/cp-schema-registry, container_name: ms-registry}\n"
                "  app: {build: ., volumes: ['./certs:/pem', 'db:/db'], environment: {CA_FILE: /pem/ca.pem, DB: /db/a, URL_PATH: /app}}\n")
        self.assertIn("the variable TAG in the Dockerfile of app", self.notes(text, "ignored"))
        self.assertEqual(self.applications()["app"]["env"]["URL_PATH"], "/app")
        self.assertIn("got b'[]'", self.squall(0, "run", "out/compose.toml", "--verbose", "--time", "virtual", "--set", "expect.requests_min=0"))

    def test_a_worker_has_no_port_and_its_volume_stays_in_the_run(self):
        self.write("Dockerfile", 'FROM debian\nEXPOSE 8000\nCMD ["true"]')
        text = (BROKER + "  api: {build: ., volumes: ['logs:/var/log/api']}\n"
                "  worker: {build: ., command: 'true', volumes: ['data:/data'], environment: {DB: 'sqlite:////data/a.db', DIR: /data, URL: 'http://data/a'}}\n")
        self.assertIn("Does api write to /var/log/api?", self.imported(text))
        api, worker = self.applications().values()
        self.assertEqual((api["port"], worker.get("port")), (8000, None))
        self.assertEqual(worker["env"], {"DB": "sqlite:///${SQUALL_SHARED}/volumes/data/a.db", "DIR": "${SQUALL_SHARED}/volumes/data", "URL": "http://data/a"})

    def test_a_malformed_topic_is_listed(self):
        text = "services:\n  kafka: {image: wurstmeister/kafka, environment: {KAFKA_CREATE_TOPICS: 'a:2:1,b:two:1,c:1:1 d:1:1,e:1:1:compact'}}\n" + APP % ""
        self.assertRegex(self.notes(text, "ignored"), r"the entry b:two:1 of KAFKA_CREATE_TOPICS.*\nthe entry c:1:1 d:1:1 of")
        self.assertEqual([topic["name"] for topic in self.scenario()["topic"]], ["a", "e"])

    def test_the_other_work_of_a_setup_job_is_listed(self):
        job = BROKER + APP % "" + """  setup:
    image: apache/kafka
    command:
      - bash
      - -c
      - |
        # wait; then create
        until /opt/kafka/bin/kafka-topics.sh --list >/dev/null 2>&1; do echo 'not up; waiting'; sleep 1; done
        kafka-topics.sh --create \\
          --topic in
"""
        self.assertEqual(self.notes(job, "ignored"), "")
        more = "        echo 1 | kafka-console-producer.sh --topic in && kafka-acls.sh --add\n"
        self.assertEqual(self.notes(job + more, "ignored"), "the work of setup besides creating topics: kafka-acls.sh, kafka-console-producer.sh")

    def test_settings_that_the_file_lacks_are_assumed(self):
        three = "services:\n" + "".join(f"  k{n}: {{image: apache/kafka, environment: {{%s}}}}\n" for n in range(3)) + APP % ""
        self.assertRegex(self.notes(three.replace("%s", ""), "assumed"), "min.insync.replicas=2, num.partitions=3.*not Kafka's defaults")
        own = self.notes(three.replace("%s", "KAFKA_MIN_INSYNC_REPLICAS: 1, KAFKA_NUM_PARTITIONS: 1"), "assumed")
        self.assertNotRegex(own, r"min\.insync|[ ]num\.partitions")
        self.assertEqual([self.scenario()["cluster"]["config"][key] for key in ("min.insync.replicas", "num.partitions")], [1, 1])

    def test_postgresql_runs_the_sql_files_by_relative_paths(self):
        self.install("postgres")
        self.write(".", INIT_FILES)
        self.assertIn("the init script 3.sh, POSTGRES_INITDB_ARGS, POSTGRES_PASSWORD of db", self.notes(BROKER + APP % "db" + POSTGRES, "ignored"))
        database = self.applications()["db"]
        self.assertRegex(database["setup"][2], r"--username=shop .* -- orders .* -f table.sql && .* -f rows.txt &&")
        self.assertEqual((database["directory"], database["port"]), ("..", 5432))
        self.assertNotIn(str(self.folder), (self.folder / "out/compose.toml").read_text())

    def test_postgresql_loses_options_that_name_files_of_the_container(self):
        self.install("postgres")
        text = BROKER + APP % "db" + "  db: {image: postgres, command: postgres -c config_file=/etc/pg.conf -c wal_level=logical}\n"
        self.assertIn("the option config_file=/etc/pg.conf of db", self.notes(text, "ignored"))
        self.assertEqual(self.applications()["db"]["command"][-3:], ["--fsync=off", "-c", "wal_level=logical"])

    def test_a_link_is_a_dependency_with_an_alias(self):
        self.imported(BROKER + "  app: {image: worker, command: 'true', links: ['kafka:bus']}\n"
                               "  other: {build: ., command: 'true', environment: {BROKERS: 'bus:9092'}}\n")
        self.assertEqual(set(self.applications()), {"app", "other"})
        self.assertNotIn("bus", self.applications()["other"]["env"]["BROKERS"])

    def test_redis_keeps_its_options(self):
        text = BROKER + APP % "cache" + "  cache: {image: redis, command: redis-server /etc/r.conf --maxmemory 9mb, environment: [REDIS_ARGS=x]}\n"
        self.install("redis-server")
        self.assertIn("REDIS_ARGS, the file /etc/r.conf of cache", self.imported(text))
        cache = self.applications()["cache"]
        self.assertEqual((cache["command"][1:5], cache["port"]), (["--maxmemory", "9mb", "--port", "${PORT}"], 6379))

    def test_a_missing_server_is_required(self):
        self.options["env"]["PATH"] = str(self.folder)
        report = json.loads(self.imported(BROKER + "  cache: {image: redis}\n  app: {build: ., command: /bin/true, depends_on: [cache]}\n", "--json", code=1))
        self.assertRegex(report["required"][0]["text"], "Install .*(?i:redis).* and import again")

    def test_a_published_port_leads_to_a_question_about_requests(self):
        api = "  api: {build: ., command: 'true', ports: ['80:8000']}\n"
        self.assertIn("--http-request 'POST http://api/PATH'", self.notes(BROKER + api, "questions"))
        self.assertNotIn("--http-request", self.notes(BROKER + APP % "kafka", "questions"))

    def test_redpanda_becomes_the_cluster(self):
        report = self.imported("""services:
  panda: {image: docker.redpanda.com/redpandadata/redpanda:v24.1.1, command: [redpanda, start, --advertise-kafka-addr, "internal://panda:29092"]}
  console: {image: docker.redpanda.com/redpandadata/console}
  setup: {image: redpandadata/redpanda, entrypoint: "rpk topic create in -p 5 -X brokers=panda:29092"}
  app: {build: ., command: "true", environment: {BROKERS: "panda:29092", KAFKA_PORT: 29092}}
""")
        self.assertEqual(self.scenario()["topic"], [{"name": "in", "partitions": 5, "replication": 3}])
        ((name, app),) = self.applications().items()
        self.assertEqual((name, app["env"], app["hosts"]), ("app", {"BROKERS": "kafka:9092", "KAFKA_PORT": "9092"}, {"panda": "kafka"}))
        self.assertIn("exporters: console", report)
        self.assertNotIn("besides creating topics", report)

    def test_too_many_services_get_a_remedy_that_works(self):
        text = BROKER + "".join(f"  s{n:02}: {{build: ., command: 'true', profiles: [{'more' * (n > 29)}]}}\n" for n in range(34))
        self.write(".env", "COMPOSE_PROFILES=more\n")
        self.assertRegex(self.imported(text, code=2), "in.yaml:35:8: 34 services .* remove more from COMPOSE_PROFILES in .env, which leaves 30, or add .* to 2 or more")
        self.write("less.yaml", "services: {s00: {profiles: [unused]}, s33: {profiles: [unused]}}")
        self.imported(text, "less.yaml")
        self.assertEqual(len(self.applications()), 32)
        self.write(".env", "")
        self.imported(text)
        self.assertEqual(len(self.applications()), 30)

    def test_other_spellings_of_a_flag_count(self):
        self.imported(BROKER + "  app: {build: ., command: 'true', healthcheck: {test: 'true', disable: True}, env_file: [{path: absent, required: no}]}")
        self.assertNotIn("ready", self.applications()["app"])

    def test_an_invisible_syntax_error_is_named(self):
        text = BROKER + "  app:\n    build: .\n    command: 'true'\n"
        for form, remedy in (text.replace("    ", "\t"), "not with tabs"), (text.replace("build: ", "build:\xa0"), "no-break space"), (f"```\n{text}```", "Markdown"):
            self.assertRegex(self.imported(form, code=2), rf"in.yaml:\d+:\d+: .*{remedy}")


class Servers(ScratchCase):
    def test_an_application_reads_the_rows_of_the_init_files(self):
        self.write(".", INIT_FILES)
        query = "psql -h db -U shop -d orders -Atc 'select chr(61) || sum(n) from t'"
        self.imported(BROKER + f"  app: {{build: ., command: {json.dumps(query)}, depends_on: [db]}}\n" + POSTGRES)
        self.assertIn("=42", self.squall(0, "run", "out/compose.toml", "--verbose", "--set", "expect.requests_min=0"))


unittest.main()
