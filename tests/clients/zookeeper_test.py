#!/usr/bin/python3
"""The same conversations with a real ZooKeeper and with `squall-broker zookeeper`: whatever a client can see must be the same.

Each `talk_*` tells what it saw, zxids and times aside. What it says to the real server is what it must say to ours.
"""

import pathlib
import shutil
import struct
import subprocess
import tempfile
import threading
import time
import unittest

from harness import PROGRAM, needs
from zookeeper_servers import JAR, OPEN, TICK_MS, OurServer, RawClient, RealServer, buffer, create, request, text

needs(JAR, JAR.exists(), "install the package zookeeper")
try:
    from kazoo.client import KazooClient
    from kazoo.exceptions import KazooException, NodeExistsError
except ImportError:
    needs("kazoo", False, "install the package python3-kazoo")


def session(server, seconds=15, **options):
    client = KazooClient(hosts=server if isinstance(server, str) else server.address, timeout=seconds, **options)
    client.start(timeout=60)
    return client


def seen(stat):
    """What of a znode's metadata does not depend on when and where."""
    return {"version": stat.version, "cversion": stat.cversion, "aversion": stat.aversion, "ephemeral": stat.ephemeralOwner != 0,
            "length": stat.dataLength, "children": stat.numChildren, "unchanged": stat.czxid == stat.mzxid,
            "childless since": stat.pzxid == stat.czxid}


def tried(call, *arguments, **options):
    """Its result, or the name of what it raises."""
    try:
        return call(*arguments, **options)
    except KazooException as error:
        return type(error).__name__


class Watcher:
    """Collects what watches tell."""

    def __init__(self):
        self.events = []
        self.news = threading.Condition()

    def __call__(self, event):
        with self.news:
            self.events.append((event.type, event.path))
            self.news.notify_all()

    def wait(self, count):
        with self.news:
            self.news.wait_for(lambda: len(self.events) >= count, timeout=20)
            return list(self.events)


# ---- conversations ----


def talk_znodes(server):
    zk = session(server)
    yield sorted(zk.get_children("/")), sorted(zk.get_children("/zookeeper"))
    yield seen(zk.exists("/"))
    yield zk.create("/a", b"one"), tried(zk.create, "/a", b"two"), tried(zk.create, "/none/b", b"")
    yield zk.get("/a")[0], seen(zk.get("/a")[1])
    yield seen(zk.set("/a", b"longer")), zk.get("/a")[0]
    yield zk.exists("/b"), tried(zk.get, "/b"), tried(zk.set, "/b", b""), tried(zk.delete, "/b"), tried(zk.get_children, "/b")
    for name in ("x", "y", "z"):
        zk.create("/a/" + name, name.encode())
    yield sorted(zk.get_children("/a")), seen(zk.exists("/a")), tried(zk.delete, "/a")
    zk.delete("/a/y")
    children, stat = zk.get_children("/a", include_data=True)
    yield sorted(children), seen(stat)
    yield tried(zk.delete, "/zookeeper/quota"), tried(zk.delete, "/")
    path, stat = zk.create("/a/stat", b"1234", include_data=True)
    yield path, seen(stat)
    zk.delete("/a", recursive=True)
    yield zk.exists("/a"), zk.sync("/")
    zk.stop()


def talk_commands(server):
    yield server.say("ruok"), server.say("isro")
    stat = server.say("stat").splitlines()
    yield stat[1], "Mode: standalone" in stat
    conf = dict(line.split("=", 1) for line in server.say("conf").splitlines())
    yield conf["clientPort"] == str(server.port), [conf[key] for key in ("tickTime", "maxClientCnxns", "maxSessionTimeout", "serverId")]


def talk_versions(server):
    zk = session(server)
    zk.create("/v", b"0")
    yield [zk.set("/v", b"x", version=i).version for i in range(3)]
    yield tried(zk.set, "/v", b"", version=1), tried(zk.set, "/v", b"", version=4), seen(zk.set("/v", b"", version=-1))
    yield tried(zk.delete, "/v", version=3), tried(zk.delete, "/v", version=4), zk.exists("/v")
    zk.stop()


def talk_sequences(server):
    zk = session(server)
    zk.create("/s")
    yield [zk.create("/s/n-", sequence=True) for _ in range(3)]
    zk.delete("/s/n-0000000001")
    yield zk.create("/s/n-", sequence=True), zk.create("/s/", sequence=True), zk.create("/s/plain")
    yield zk.create("/s/e-", sequence=True, ephemeral=True), seen(zk.exists("/s"))
    zk.stop()


def talk_ephemerals(server):
    owner, other = session(server), session(server)
    owner.create("/e", b"mine", ephemeral=True)
    yield seen(other.exists("/e")), other.exists("/e").ephemeralOwner == owner.client_id[0]
    yield tried(owner.create, "/e/child"), tried(other.create, "/e"), tried(other.create, "/e", ephemeral=True)
    watcher = Watcher()
    other.exists("/e", watch=watcher)
    owner.stop()
    yield watcher.wait(1), other.exists("/e")
    other.stop()


def talk_watches(server):
    zk, other = session(server), session(server)
    data, children, missing = Watcher(), Watcher(), Watcher()
    yield zk.exists("/w", watch=missing)
    other.create("/w", b"")
    yield missing.wait(1)
    zk.get("/w", watch=data)
    zk.get_children("/w", watch=children)
    other.create("/w/c", b"")
    yield children.wait(1), data.events
    other.set("/w", b"1")
    other.set("/w", b"2")  # nobody watches any more
    yield data.wait(1)
    zk.get("/w", watch=data)
    zk.get_children("/w", watch=children)
    other.set("/w/c", b"")  # a child's data is not its parent's
    other.delete("/w/c")
    yield children.wait(2)
    zk.get_children("/w", watch=children)
    other.delete("/w")
    yield data.wait(2), children.wait(3), missing.events
    zk.stop()
    other.stop()


def results(transaction):
    return [type(one).__name__ if isinstance(one, Exception) else seen(one) if hasattr(one, "czxid") else one
            for one in transaction.commit()]


def talk_multi(server):
    zk = session(server)
    good = zk.transaction()
    good.create("/m", b"")
    good.create("/m/a", b"1")
    good.set_data("/m/a", b"22")
    good.check("/m/a", 1)
    good.create("/m/s-", b"", sequence=True)
    good.delete("/m/a", version=1)
    yield results(good), zk.get_children("/m")
    bad = zk.transaction()
    bad.create("/m/b", b"")
    bad.check("/m", 7)
    bad.create("/m/c", b"")
    yield results(bad), zk.get_children("/m")
    late = zk.transaction()
    late.delete("/m/none")
    late.delete("/m")
    yield results(late), results(zk.transaction())
    zk.delete("/m", recursive=True)
    zk.stop()


def talk_acls(server):
    with RawClient(server) as raw:
        raw.connect()
        read_only = struct.pack(">ii", 1, 1) + text("world") + text("anyone")
        yield raw.ask(1, 1, create("/acl", b"", acl=struct.pack(">i", 0)))[:2]
        yield raw.ask(2, 1, create("/acl", b"", acl=struct.pack(">ii", 1, 31) + text("nonsense") + text("x")))[:2]
        yield raw.ask(3, 1, create("/acl", b"data", acl=read_only))
        yield raw.ask(4, 4, text("/acl") + b"\0")[:2], raw.ask(5, 5, text("/acl") + buffer(b"") + struct.pack(">i", -1))[:2]
        yield raw.ask(6, 1, create("/acl/child"))[:2], raw.ask(7, 7, text("/acl") + OPEN + struct.pack(">i", -1))[:2]
        yield raw.ask(8, 6, text("/acl"))[2][: len(read_only)] == read_only
        yield raw.ask(9, 2, text("/acl") + struct.pack(">i", -1))[:2]


def talk_bad_paths(server):
    paths = ["", "a", "//", "/a/", "/a//b", "/.", "/a/..", "/a/./b", "/\x01", "/a\0b", "/\x7f", "/\ue000", "/\u00e4", "/...", "/a b"]
    with RawClient(server) as raw:
        raw.connect()
        raw.ask(1, 1, create("/a"))
        for number, path in enumerate(paths, 2):
            yield path, raw.ask(number, 1, create(path))[:2]
        for number, path in enumerate(paths, 100):
            yield path, raw.ask(number, 3, text(path) + b"\0")[:2], raw.ask(number, 5, text(path) + buffer(b"") + struct.pack(">i", 9))[:2]
        for number, path in enumerate(paths, 200):
            yield path, raw.ask(number, 2, text(path) + struct.pack(">i", -1))[:2]


def talk_pipelined(server):
    """Many requests at once: each answer in its turn, and reads see the writes before them."""
    with RawClient(server) as raw:
        raw.connect()
        asked = []
        for number in range(0, 200, 4):
            path = f"/p{number}"
            asked += [request(number, 1, create(path, b"v")), request(number + 1, 4, text(path) + b"\0"),
                      request(number + 2, 2, text(path) + struct.pack(">i", -1)), request(number + 3, 3, text(path) + b"\0")]
        raw.send(*asked)
        yield [raw.reply()[:2] for _ in asked]


def talk_bad_frames(server):
    for bad in (struct.pack(">i", -1), struct.pack(">i", 0x100000), b"GET / HTTP/1.1\r\n\r\n", struct.pack(">i", 3) + b"abc"):
        with RawClient(server) as raw:
            raw.stream.sendall(bad)
            yield raw.frame()
    with RawClient(server) as raw:
        raw.connect()
        yield raw.ask(1, 1, b"\0\0\0\x09/cut")[:2], raw.ask(2, 4, b"\xff\xff\xff\xf0")[:2], raw.ask(3, 3, text("/") + b"\0")[:2]
        yield raw.ask(4, 77), raw.frame()
    with RawClient(server) as raw:
        raw.connect()
        longest = create("/big", bytes(0xFFFFF - 8 - len(create("/big"))))
        yield raw.ask(1, 1, longest)[:2], len(raw.ask(2, 4, text("/big") + b"\0")[2])
        raw.send(request(3, 5, text("/big") + buffer(bytes(0x100000)) + struct.pack(">i", -1)))
        yield raw.frame()


def talk_bad_multis(server):
    def part(operation, body=b"", done=False):
        return struct.pack(">i?i", operation, done, -1) + body

    end, good = part(-1, done=True), part(1, create("/part"))
    with RawClient(server) as raw:
        raw.connect()
        for number, body in enumerate((b"", good, good + end[:5], good + part(99) + end, good + part(1, text("/x")) + end, good + part(14) + end), 1):
            yield raw.ask(number, 14, body)[:2], raw.ask(99, 3, text("/part") + b"\0")[:2]
        yield raw.ask(7, 14, end), raw.ask(8, 1, create("/flags", flags=77))[:2], raw.ask(9, 1, create("/flags", flags=-1))[:2]
        yield raw.ask(10, 14, part(5, text("/") + buffer(b"") + struct.pack(">i", 1 << 30)) + end)
        yield raw.ask(11, 101, b"\0" * 8 + struct.pack(">i", -2))[:2], raw.ask(12, 3, text("/") + b"\0")[:2]


def talk_sessions(server):
    with RawClient(server) as raw:
        yield raw.connect(timeout_ms=1)[0], raw.connect is not None
    with RawClient(server) as raw:
        yield raw.connect(timeout_ms=10_000_000)[0]
    with RawClient(server) as first, RawClient(server) as second, RawClient(server) as third, RawClient(server) as fourth:
        timeout, number, password = first.connect()
        yield first.ask(1, 1, create("/owned", b"", flags=1))[:2], len(password)
        yield third.connect(session=number, password=b"x" * 16), third.frame()
        yield fourth.connect(session=number + 1000, password=password), fourth.frame()
        # It moves, and what it owns stays.
        yield second.connect(session=number, password=password) == (timeout, number, password), first.frame()
        yield second.ask(2, 3, text("/owned") + b"\0")[:2], second.ask(-2, 11)[:2]
        yield second.ask(3, -11), second.frame()
    with RawClient(server) as late:
        yield late.connect(session=number, password=password), late.frame()
    with RawClient(server) as ahead:
        yield ahead.connect(seen=1 << 60)


def talk_set_watches(server):
    """What a client says when it has come to another server."""
    with RawClient(server) as raw:
        raw.connect()
        for number, path in enumerate(("/k", "/k/c", "/old"), 1):
            raw.ask(number, 1, create(path))
        raw.ask(5, 5, text("/old") + buffer(b"new") + struct.pack(">i", -1))
        lists = [["/k", "/gone"], ["/k", "/later"], ["/k/c", "/gone"]]
        body = b"".join(struct.pack(">i", len(paths)) + b"".join(map(text, paths)) for paths in lists)
        answers = [raw.ask(-8, 101, struct.pack(">q", 1 << 60) + body)]
        while answers[-1][0] != -8:
            answers.append(raw.reply())
        yield answers
        yield raw.ask(6, 1, create("/later")), raw.reply()[:2]
        raw.send(request(-8, 101, struct.pack(">q", 0) + struct.pack(">i", 1) + text("/old") + struct.pack(">ii", 0, 0)))
        yield raw.reply(), raw.reply()
        for path in ("/k/c", "/k", "/old", "/later"):
            raw.send(request(9, 2, text(path) + struct.pack(">i", -1)))


def talk_expiry(server):
    """A silent client's session ends, not before its time, and takes its ephemeral znodes along."""
    watching = session(server)
    watcher = Watcher()
    with RawClient(server) as raw:
        timeout = raw.connect(timeout_ms=2 * TICK_MS)[0]
        raw.ask(1, 1, create("/silent", b"", flags=1))
        begin = time.monotonic()
        yield timeout, watching.exists("/silent", watch=watcher) is not None
        yield watcher.wait(1), watching.exists("/silent")
        yield time.monotonic() - begin > timeout / 1000 - 0.1, raw.frame()
    watching.stop()


TALKS = {name.removeprefix("talk_"): talk for name, talk in globals().copy().items() if name.startswith("talk_")}


class ZooKeeperTest(unittest.TestCase):
    maxDiff = None

    def setUp(self):
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="squall-test-"))
        self.servers = []

    def tearDown(self):
        for server in self.servers:
            server.kill()
        shutil.rmtree(self.directory, ignore_errors=True)

    def start(self, kind, name):
        server = kind(self.directory / name)
        self.servers.append(server)
        return server.start()

    def ensemble(self, count=3):
        from harness import free_port

        lines = [f"server.{number}=127.0.0.1:{free_port()}:{free_port()}" for number in range(1, count + 1)]
        servers = [OurServer(self.directory / str(number), number, lines) for number in range(1, count + 1)]
        self.servers += servers
        for server in servers:
            server.launch()
        for server in servers:
            server.wait_until_serving()
        return servers

    def test_one_server_says_what_zookeeper_says(self):
        real, ours = self.start(RealServer, "real"), self.start(OurServer, "ours")
        for name, talk in TALKS.items():
            with self.subTest(name):
                expected, got = list(talk(real)), list(talk(ours))
                self.assertGreater(len(expected), 0)
                self.assertEqual(expected, got)
        self.assertEqual(ours.stop(), 0, ours.output())

    def test_a_bad_config_is_named_by_file_and_line(self):
        config = self.directory / "zoo.cfg"
        cases = {"dataDir=/tmp/x\ntickTime=soon\n": "zoo.cfg:2: tickTime: 'soon' is not a number",
                 "dataDir=/tmp/x\n\nserver.1=here:2888\n": "zoo.cfg:3: server.1: 'here:2888' is not host:port:port",
                 f"dataDir=/tmp/x\ndynamicConfigFile={self.directory}/none\n": "dynamicConfigFile: cannot read",
                 "clientPort=1\n": "zoo.cfg: dataDir is missing",
                 f"dataDir={self.directory}\ninitLimit=1\nsyncLimit=1\nserver.1=a:1:2\nserver.2=b:1:2\n": "myid"}
        for text_, complaint in cases.items():
            config.write_text(text_)
            ended = subprocess.run([PROGRAM, "zookeeper", "--config", config], capture_output=True, text=True, timeout=60)
            self.assertEqual(ended.returncode, 2, ended.stderr)
            self.assertIn(complaint, ended.stderr)

    def test_check_config_neither_serves_nor_writes(self):
        config, members, data = (self.directory / name for name in ("zoo.cfg", "members", "data"))
        data.mkdir()
        (data / "myid").write_text("1\n")
        members.write_text("server.1=127.0.0.1:1:2\nserver.2=127.0.0.1:3:4\n")
        valid = f"dataDir={data}\ninitLimit=1\nsyncLimit=1\nclientPort=0\nclientPortAddress=127.0.0.1\ndynamicConfigFile={members}\n"
        for line, code, message in (("dataLogDir=/log", 0, "dataLogDir: ignored"), ("tickTime=soon", 2, "'soon' is not a number")):
            config.write_text(f"{valid}{line}\n")
            ended = subprocess.run([PROGRAM, "zookeeper", "--config", config, "--check-config"], capture_output=True, text=True, timeout=60)
            self.assertEqual(ended.returncode, code, ended.stderr)
            self.assertIn(message, ended.stderr)
        self.assertEqual([path.name for path in data.iterdir()], ["myid"])

    def test_a_dynamic_file_makes_one_ensemble_and_never_of_standalone_data(self):
        from harness import free_port

        members = self.directory / "members"
        servers = [OurServer(self.directory / str(number), number, [f"dynamicConfigFile={members}"]) for number in (1, 2, 3)]
        self.servers += servers
        members.write_text("version=100000000\n" + "".join(
            f"server.{number}=127.0.0.1:{free_port()}:{free_port()}:participant;127.0.0.1:{server.port}\n"
            for number, server in enumerate(servers, 1)))
        for server in servers:
            lines = server.config.read_text().splitlines(keepends=True)
            server.config.write_text("".join(line for line in lines if not line.startswith(("clientPort", "4lw"))) + "4lw.commands.whitelist=ruok\n")
            server.launch()
        for server in servers:
            server.wait_until_serving()
        self.assertEqual(sorted(server.mode() for server in servers), ["follower", "follower", "leader"])
        first = servers[0]
        self.assertEqual(first.stop(), 0)
        self.assertEqual(first.start().stop(), 0)
        (first.directory / "data" / "ensemble-member").unlink()
        ended = subprocess.run(first.command(), capture_output=True, text=True, timeout=60)
        self.assertEqual(ended.returncode, 2, ended.stderr)
        self.assertIn("may be from a standalone server", ended.stderr)

    def test_three_servers_lose_their_leader_and_nothing_else(self):
        servers = self.ensemble()
        client = session(",".join(server.address for server in servers), command_retry={"max_tries": -1, "max_delay": 0.2})
        number = client.client_id[0]
        client.create("/kept", b"", ephemeral=True)
        client.create("/written")
        written = []
        for turn in range(3):
            leader = next(server for server in servers if server.mode() == "leader")
            for at in range(50):
                written.append(f"{turn}-{at}")
                try:
                    client.retry(client.create, f"/written/{written[-1]}")
                except NodeExistsError:
                    self.assertEqual(at, 26, "only what was under way may be there when it is asked for again")
                if at == 25:
                    leader.kill()
            leader.start()
        for server in servers:
            own = session(server)
            own.sync("/")
            self.assertEqual(sorted(own.get_children("/written")), sorted(written), server.output())
            self.assertEqual(own.exists("/kept").ephemeralOwner, number)
            own.stop()
        client.stop()
        for server in servers:
            self.assertEqual(server.stop(), 0, server.output())


if __name__ == "__main__":
    needs(PROGRAM, PROGRAM.exists(), "build it")
    unittest.main(verbosity=2, warnings="ignore")  # kazoo leaves its sockets to the garbage collector
