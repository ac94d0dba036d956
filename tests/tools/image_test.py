"""Applications that run from saved images. image_test.py SQUALL [CLASS]"""

import gzip
import json
import os
import pathlib
import re
import shutil
import subprocess
import tarfile
import unittest

from saved_images import Image, base_layer, digest_of, docker_archive, entry, hard_link, oci_files, program, python_layer, symlink, tar_of
from scratch_case import ScratchCase

BASE = base_layer()
BROKER = """name: shop
services:
  broker:
    image: apache/kafka
    container_name: bus
    environment: {KAFKA_CREATE_TOPICS: "in:2:1"}
"""
WORKER = """import os, socket
from confluent_kafka import Consumer
consumer = Consumer({"bootstrap.servers": open("/etc/worker/brokers").read(), "group.id": "g", "auto.offset.reset": "earliest",
                     "enable.auto.commit": False, "session.timeout.ms": 6000})
consumer.subscribe(["in"])
while True:
    if (record := consumer.poll(1)) and not record.error():
        if os.environ["ORDER"] == "commit-first":
            consumer.commit(record, asynchronous=False)
        with socket.create_connection((b"store.local", 7000)) as store:
            store.sendall(record.value() + b"\\n")
            assert store.recv(2) == b"ok"
        if os.environ["ORDER"] == "store-first":
            consumer.commit(record, asynchronous=False)
"""
STORE = """#!/bin/sh
read -r line && echo "$line" >> /data/stored.txt && echo ok
"""


def shell(line):
    return json.dumps(["sh", "-ec", line])


def job(line=None, keys="", image="image.tar"):
    command = f"command = {shell(line)}\n" if line else ""
    return f'[[application]]\nname = "job"\nimage = "{image}"\n{command}runs = "to-completion"\nrestart = "never"\n{keys}\n'


class ImageCase(ScratchCase):
    def save(self, *entries, **config):
        self.write("image.tar", docker_archive(Image("job:1", [BASE, tar_of(*entries)], config)))

    def run_text(self, scenario, *options, code=0):
        self.write("scenario.toml", 'title = "t"\nexpect.requests_min = 0\nrun.duration = "5s"\n' + scenario)
        return self.squall(code, "run", "scenario.toml", "--verbose", *options)

    def said(self, scenario):
        """The rest of each line of output that starts with `=`."""
        return re.findall(r"(?m)^ *[\d.]+ s +job[\w-]+ +\| = (.*)$", self.run_text(scenario))

    def cache(self):
        return sorted(path.name for path in self.folder.glob("cache/squall/images/*") if path.is_dir())


class Running(ImageCase):
    def check_configuration(self):
        script = '#!/bin/sh\necho = "$0" "$@" $MODE $EXTRA ${OF_HOST-unset} $(pwd) $(id -u) $(id -g) $HOME $(readlink /proc/$$/exe) $(cat /proc/$$/comm)\n'
        self.save(entry("opt/tools/start", script), Entrypoint=["start", "first"], Cmd=["${MODE}"], WorkingDir="/srv/new", User="shop",
                  Env=["PATH=/opt/tools:/bin", "MODE=image", "EXTRA=image"])
        self.assertEqual(self.said(job(keys='env = { EXTRA = "own-${MODE}" }')),
                         ["/opt/tools/start first ${MODE} image own-image unset /srv/new 4321 4322 /home/shop /usr/bin/busybox sh"])

    def test_the_configuration_of_the_image_applies(self):
        self.check_configuration()
        self.assertEqual(self.said(job("echo = $(pwd) $(id -u):$(id -g) $HOME", 'directory = "/etc"\nuser = "77:staff"')), ["/etc 77:50 /"])

    def test_it_needs_no_root(self):
        if os.geteuid() == 0:
            self.folder.chmod(0o777)
            self.program = shutil.copy(self.program, self.folder)
            self.options |= {"user": 65534, "group": 65534, "extra_groups": []}
        self.check_configuration()
        self.save(entry("locked", kind=tarfile.DIRTYPE, mode=0o500), entry("locked/file", "old", mode=0))
        line = ("echo new >> /locked/file; chown shop /locked; "
                "start-stop-daemon -S -c shop -n none -a /bin/sh -- -c 'echo = $(id -u) $(stat -c %u /locked)'; echo = $(id -u) $(cat /locked/file)")
        self.assertEqual(self.said(job(line)), ["4321 4321", "0 oldnew"])

    def test_layers_hide_and_replace_files_in_each_format(self):
        lower = tar_of(entry("d/gone"), entry("d/kept", "kept"), entry("d/file", "file"), entry("d/tree/leaf"), entry("o/old"), entry("o/sub/old"))
        upper = tar_of(entry("d/.wh.gone"), entry("d/.wh.tree"), entry("d/file", kind=tarfile.DIRTYPE), entry("./d/file/größe", "ü"), entry("o/sub/new"),
                       entry("o/.wh..wh..opq"), hard_link("o/hard", "d/kept"), symlink("o/soft", "/d/kept"), entry("o/null", kind=tarfile.CHRTYPE))
        image = Image("job:1", [BASE, lower, tar_of(), upper, tar_of()])
        other = Image("job:1", [tar_of(entry("arm"))], architecture="arm64")
        self.write("image.tar", docker_archive(image))
        self.write("both.tar.gz", gzip.compress(docker_archive(Image("other", [BASE]), image), 1))
        self.write("layout", oci_files(other, image))
        self.write("oci.tar", tar_of(*(entry(name, data) for name, data in oci_files(image, other, compression="+zstd").items())))
        for name in "image.tar", "both.tar.gz#docker.io/library/job:1", "layout", "oci.tar":
            with self.subTest(name):
                shutil.rmtree(self.folder / "cache", ignore_errors=True)
                self.assertEqual(self.said(job("echo = /d/* /o/* /o/sub/* $(cat /o/hard /o/soft /d/file/größe)", image=name)),
                                 ["/d/file /d/kept /o/hard /o/soft /o/sub /o/sub/new keptkeptü"])

    def test_changes_are_private_to_the_run_and_the_replica(self):
        self.save(entry("app/state", "image"), entry("app/modules/own", "own"), entry("app/hidden"))
        self.write("conf", {"state": "local", "modules/local": ""})
        self.write("one.txt", "one")
        line = ("echo = /app/* /app/modules/* $(cat /app/state /new/deep/file); echo $SQUALL_REPLICA >> /app/state; echo x >> /new/deep/file; "
                "echo x >> /etc/passwd; mkdir /made /tmp/made; rm /bin/ls; touch /shared/$SQUALL_REPLICA; sleep 1; echo = $(cat /app/state) /shared/*")
        keys = """replicas = 2
                  mounts = { "/app" = "conf", "/app/modules" = "image:", "/new/deep/file" = "one.txt", "/shared" = "${SQUALL_SHARED}/v" }"""
        first = "/app/modules /app/state /app/modules/own localone"
        for _ in range(2):
            self.assertEqual(sorted(self.said(job(line, keys))), [first, first, "local1 /shared/1 /shared/2", "local2 /shared/1 /shared/2"])
        self.assertEqual([(self.folder / name).read_text() for name in ("conf/state", "one.txt")], ["local", "one"])
        (root,) = self.cache()
        self.assertNotIn("\nx\n", (self.folder / "cache/squall/images" / root / "etc/passwd").read_text())

    def test_all_commands_run_in_the_image_and_see_the_machine(self):
        self.save(symlink("etc/resolv.conf", "/nowhere"))
        scenario = f"""[[application]]
            name = "job"
            image = "image.tar"
            setup = {shell("echo set > /state")}
            command = {shell("test ! -e /usr/bin/python3; echo = $(hostname) $(grep -c nameserver /etc/resolv.conf) $(grep -c ' bus$' /etc/hosts) "
                             "$(cat /sys/fs/cgroup/memory.max /dev/null) $(ls /dev/shm); echo up >> /state; exec sleep 999")}
            ready = {{ command = ["grep", "-q", "up", "/state"] }}
            liveness = {{ command = ["grep", "-q", "up", "/state"], period = "100ms" }}
            check = {shell("echo = $(cat /state) $(ls -d $SQUALL_SHARED)")}
            hosts = {{ bus = "kafka" }}
            """
        self.assertEqual(self.said(scenario), ["job-1 1 1 max", "set up /run/squall/shared"])

    def test_a_client_reaches_a_broker_by_its_compose_name_and_the_run_repeats(self):
        self.write("image.tar", docker_archive(Image("job", [BASE, tar_of(*program("usr/bin/kcat", "kcat"))])))
        scenario = '[[topic]]\nname = "t"\n' + job("echo hello | kcat -P -b bus:29092 -t t; echo = $(kcat -C -b bus:29092 -t t -c 1 -q)", 'hosts = { bus = "kafka" }')
        self.assertEqual(self.said(scenario), ["hello"])
        self.run_text(scenario, "--verify")

    def test_parallel_runs_unpack_once(self):
        self.save()
        self.run_text(job("true"))
        (root,) = self.cache()
        images = self.folder / "cache/squall/images"
        (images / root).rename(images / f"{root}.partial")
        self.write(f"cache/squall/images/{root}.partial/stale", "")
        runs = [subprocess.Popen([self.program, "run", "scenario.toml"], stdout=subprocess.DEVNULL, **self.options) for _ in range(3)]
        self.assertEqual([run.wait() for run in runs], [0, 0, 0])
        self.assertEqual((self.cache(), (images / root / "stale").exists()), ([root], False))


class Rejecting(ImageCase):
    def test_links_do_not_lead_out_of_the_image(self):
        self.write("outside", {"kept": "kept"})
        outside = str(self.folder / "outside")
        self.save(symlink("a", outside), entry("a/new", "a"), entry("a/.wh.kept"), symlink("b", "../../../../outside"), entry("b/new", "b"),
                  entry("b/.wh..wh..opq"), symlink("c", f"{outside}/kept"), entry("c", "c"))
        self.assertEqual(self.said(job("echo = $(cat /a/new /outside/new /c)")), ["abc"])
        self.assertEqual({path.name: path.read_text() for path in (self.folder / "outside").iterdir()}, {"kept": "kept"})

    def test_a_bad_image_is_rejected_and_not_cached(self):
        huge = entry("huge")[0]
        huge.size = 40 << 30
        layer = tar_of(entry("file", os.urandom(100_000)))
        for image, message in [
            (Image("a", [tar_of(entry("../../up"))]), r'layer 1 of 1: its entry ../../up has "\.\."'),
            (Image("a", [tar_of(hard_link("link", "/etc/passwd"))]), "hard link to /etc/passwd, which is no file of the image"),
            (Image("a", [tar_of(entry(".wh..."))]), "names no file"),
            (Image("a", [tar_of(symlink("loop", "loop"), entry("loop/file"))]), "a loop of links"),
            (Image("a", [huge.tobuf() + bytes(1024)]), "more than 32 GiB"),
            (Image("a", [tar_of(), layer], diff_ids=[digest_of(tar_of()), digest_of(b"")]), "layer 2 of 2: it does not match its digest"),
            (Image("a", [layer], diff_ids=["sha256:../x"]), "not a SHA-256"),
            (Image("a", [layer[:50_000]]), "cannot be read.*save the image again"),
            (Image("a", [layer], architecture="arm64"), "is for linux/arm64; .*--platform linux/amd64"),
            (docker_archive(Image("a", [layer]))[:50_000], "cannot be read"),
            (docker_archive(Image("a", [layer]), Image("b:2", [tar_of()])), "several images; write FILE#NAME with one of: a:latest, b:2"),
            (layer, "use `docker save`, and not `docker export`"),
        ]:
            with self.subTest(message):
                self.write("image.tar", image if isinstance(image, bytes) else docker_archive(image))
                self.assertRegex(self.run_text(job("true"), code=2), r'scenario.toml:6:.*"job".image.*image.tar: .*' + message)
                self.assertEqual(self.cache(), [])

    def test_a_cache_that_cannot_be_written_is_named(self):
        self.save()
        self.write("cache", "a file")
        self.assertRegex(self.run_text(job("true"), code=2), "cannot write .*/cache/squall/images.*set XDG_CACHE_HOME")

    def test_bad_keys_name_the_remedy(self):
        self.save(entry("foreign", pathlib.Path(shutil.which("true")).read_bytes()))
        self.assertIn("only in virtual time; use --time virtual", self.run_text(job("true"), "--time", "real", code=2))
        local = '[[application]]\nname = "job"\n'
        for scenario, message in [
            (job(), "no Entrypoint and no Cmd; add a `command`"),
            (job(keys='command = ["/foreign"]'), "cannot run /foreign in / of the image.*dynamic loader"),
            (job("true", image="absent.tar"), "no such file; create it with `docker save"),
            (job("true", 'user = "nobody"'), "the image has no user or group nobody"),
            (job("true", 'mounts = { "/a" = "absent" }'), r"mounts.*cannot mount .*/absent"),
            (job("true", 'mounts = { "/etc/passwd/a" = "." }'), "cannot mount at /etc/passwd/a"),
            (job("true", 'mounts = { a = "." }'), "must map absolute paths"),
            (job("true", 'hosts = { bus = "kafak" }'), 'a broker is "kafka"'),
            (job("true", 'hosts = { "bus:9092" = "kafka" }'), "without a port"),
            (job("true", 'hosts = { job-1 = "kafka" }'), "already names another host"),
            (local, "command.*or an `image`"),
            (local + 'command = ["true"]\nmounts = { "/a" = "." }', "applies only to an `image`"),
        ]:
            with self.subTest(message):
                self.assertRegex(self.run_text(scenario, code=2), message)


class Importing(ImageCase):
    def test_services_get_their_images(self):
        api = Image("docker.io/library/shop-api:latest", [tar_of(entry("api"))], {
            "Entrypoint": ["/start"], "Env": ["TOKEN=hunter2"], "StopSignal": "SIGINT", "Healthcheck": {"Test": ["CMD-SHELL", "probe ${PORT}"]}})
        self.write("saved.tar", docker_archive(api, Image("postgres:16", [tar_of()]), Image("postgres:15", [tar_of(entry("old"))])))
        self.write("worker", oci_files(Image("1.0", [tar_of()], {"Entrypoint": ["/work"]}), annotation="org.opencontainers.image.ref.name"))
        self.write("conf/app.ini", "")
        self.write("Dockerfile", "FROM x\nENV OF_DOCKERFILE=1\nCMD wrong\n")
        report = self.imported(BROKER + """
  api: {build: ., hostname: api.local, volumes: ["./conf:/etc/api:ro", "files:/files", /etc/api/cache, "/var/run/docker.sock:/sock"]}
  db: {image: "postgres:16", volumes: ["data:/data"]}
  worker: {image: "ghcr.io/shop/worker:1.0", command: --fast, user: "1000", working_dir: /srv, volumes: ["files:/in"]}
""", "saved.tar", "worker/")
        common = {"stop_timeout": "10s", "hosts": {"broker": "kafka", "bus": "kafka"}}
        self.assertEqual(self.applications(), {
            "api": common | {"image": "../saved.tar#shop-api:latest", "hosts": common["hosts"] | {"api.local": "api"}, "stop_signal": "SIGINT",
                             "ready": {"command": ["sh", "-c", "probe ${PORT-}"]},
                             "mounts": {"/etc/api": "../conf", "/etc/api/cache": "image:", "/files": "${SQUALL_SHARED}/volumes/files"}},
            "db": common | {"image": "../saved.tar#postgres:16", "mounts": {"/data": "image:"}},
            "worker": common | {"image": "../worker", "command": ["/work", "--fast"], "user": "1000", "directory": "/srv",
                                "mounts": {"/in": "${SQUALL_SHARED}/volumes/files"}}})
        self.assertRegex(report, r"(?s)ignored\n.*the image postgres:15 in saved.tar.*the mount of /var/run/docker.sock")

    def test_an_unusable_image_is_rejected(self):
        self.write("arm.tar", docker_archive(Image("app", [tar_of()], architecture="arm64")))
        self.write("one.tar", docker_archive(Image("app", [tar_of()])))
        self.write("two.tar", docker_archive(Image("app", [tar_of(entry("two"))])))
        text = BROKER + "  app: {image: app}\n"
        self.assertRegex(self.imported(text, "arm.tar", code=2), r"in.yaml:7:8: its image in arm.tar is for linux/arm64")
        self.assertRegex(self.imported(text, "one.tar", "two.tar", code=2), "different images named app:latest; import only one")
        self.assertIn("add the compose file", self.squall(2, "import", "one.tar"))


class Verdicts(ImageCase):
    def test_a_system_from_saved_images_loses_records_only_if_it_commits_first(self):
        worker = Image("shop-worker", [BASE, python_layer("confluent_kafka"), tar_of(entry("app/worker.py", WORKER))],
                       {"Cmd": ["python3", "worker.py"], "WorkingDir": "/app", "User": "shop"})
        store = Image("shop/store:2", [BASE, tar_of(entry("store", STORE))], {"Cmd": ["nc", "-ll", "-p", "7000", "-e", "/store"]})
        tail = Image("kcat", [BASE, tar_of(*program("usr/bin/kcat", "kcat"))], {"Entrypoint": ["kcat"]})
        self.write("saved.tar", docker_archive(worker, tail))
        self.write("store", oci_files(store))
        self.write("conf/brokers", "bus:29092")
        for order, code, text in ("commit-first", 1, "outcome_at_least_once"), ("store-first", 0, "passed"):
            self.imported(BROKER + f"""
  store: {{image: "shop/store:2", hostname: store.local, expose: [7000], volumes: ["data:/data"]}}
  topics: {{image: kcat, command: -L -b broker:29092, depends_on: [broker]}}
  worker:
    build: .
    environment: {{ORDER: {order}}}
    volumes: ["./conf:/etc/worker"]
    depends_on: {{store: {{}}, topics: {{condition: service_completed_successfully}}}}
""", "saved.tar", "store")
            options = "--jobs 1 --rounds 1 --shrink-budget 0s --rate 2/s --faults kill-after-commit --results file:/data/stored.txt".split()
            self.assertIn(text, self.squall(code, "test", "out/compose.toml", *options, "--out", "deep/er"))
        self.assertIn("../../saved.tar#shop-worker:latest", (self.folder / "deep/er/scenario.toml").read_text())
        self.squall(0, "run", "deep/er/scenario.toml")


class Limits(ImageCase):
    def test_a_million_entries_are_too_many(self):
        thousand = gzip.compress(entry(".", kind=tarfile.DIRTYPE)[0].tobuf() * 1000)
        self.write("image.tar", docker_archive(Image("a", [thousand * 1001])))
        self.assertIn("1,000,000 files", self.run_text(job("true"), code=2))


unittest.main()
