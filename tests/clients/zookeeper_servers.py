"""ZooKeeper servers of one's own on loopback: Debian's real one, and squall-broker's. Both are told the same zoo.cfg."""

import pathlib
import socket
import struct

from harness import PROGRAM, free_port
from server_process import ServerProcess

JAR = pathlib.Path("/usr/share/java/zookeeper.jar")
TICK_MS = 1000


class Server(ServerProcess):
    keeps_earlier_output = True

    def __init__(self, directory, number=1, servers=()):
        super().__init__(directory)
        self.data.mkdir(parents=True, exist_ok=True)
        self.port = free_port()
        self.address = f"127.0.0.1:{self.port}"
        lines = [f"tickTime={TICK_MS}", "initLimit=10", "syncLimit=5", f"dataDir={self.data}", f"clientPort={self.port}",
                 "clientPortAddress=127.0.0.1", "4lw.commands.whitelist=*", "admin.enableServer=false", *servers]
        if servers:
            (self.data / "myid").write_text(f"{number}\n")
        self.config = self.directory / "zoo.cfg"
        self.config.write_text("\n".join(lines) + "\n")

    def launch(self):
        self.spawn(self.command(), cwd=self.directory)

    def start(self, seconds=60):
        self.launch()
        self.wait_until_serving(seconds)
        return self

    def say(self, word):
        """The answer to a four-letter word; empty while nobody answers."""
        try:
            with socket.create_connection(("127.0.0.1", self.port), timeout=5) as stream:
                stream.sendall(word.encode())
                answer = b""
                while part := stream.recv(4096):
                    answer += part
                return answer.decode()
        except OSError:
            return ""

    def mode(self):
        for line in self.say("srvr").splitlines():
            if line.startswith("Mode: "):
                return line.removeprefix("Mode: ")
        return None

    def wait_until_serving(self, seconds=60):
        self.wait_until("response to srvr", self.mode, seconds)


class RealServer(Server):
    def command(self):
        (self.directory / "log4j.properties").write_text(
            "log4j.rootLogger=INFO, out\nlog4j.appender.out=org.apache.log4j.ConsoleAppender\n"
            "log4j.appender.out.layout=org.apache.log4j.SimpleLayout\n")
        return ["java", "-Xmx256m", "-XX:TieredStopAtLevel=1", "-cp", f"{self.directory}:{JAR}",
                "org.apache.zookeeper.server.quorum.QuorumPeerMain", str(self.config)]


class OurServer(Server):
    def command(self):
        return [str(PROGRAM), "zookeeper", "--config", str(self.config)]


class RawClient:
    """Speaks the protocol by hand, so that it can say what no client would."""

    def __init__(self, server, timeout=20):
        self.stream = socket.create_connection(("127.0.0.1", server.port), timeout=timeout)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.stream.close()

    def send(self, *bodies):
        self.stream.sendall(b"".join(struct.pack(">i", len(body)) + body for body in bodies))

    def exactly(self, count):
        got = b""
        while len(got) < count:
            part = self.stream.recv(count - len(got))
            if not part:
                return None
            got += part
        return got

    def frame(self):
        """The next frame; None when the server has closed the connection."""
        try:
            head = self.exactly(4)
            return head and self.exactly(struct.unpack(">i", head)[0])
        except ConnectionError:
            return None

    def connect(self, timeout_ms=10_000, session=0, password=bytes(16), seen=0):
        """(timeout, session, password), or None."""
        self.send(struct.pack(">iqiq", 0, seen, timeout_ms, session) + buffer(password) + b"\0")
        answer = self.frame()
        if answer is None:
            return None
        _, timeout, session, length = struct.unpack(">iiqi", answer[:20])
        return timeout, session, answer[20 : 20 + length]

    def reply(self):
        """(xid, error, body) of the next frame, or None."""
        answer = self.frame()
        if answer is None:
            return None
        xid, _, error = struct.unpack(">iqi", answer[:16])
        return xid, error, answer[16:]

    def ask(self, xid, operation, body=b""):
        self.send(request(xid, operation, body))
        return self.reply()


def buffer(value):
    return struct.pack(">i", len(value)) + value


def text(value):
    return buffer(value.encode())


def request(xid, operation, body=b""):
    return struct.pack(">ii", xid, operation) + body


OPEN = struct.pack(">ii", 1, 31) + text("world") + text("anyone")


def create(path, data=b"", flags=0, acl=OPEN):
    return text(path) + buffer(data) + acl + struct.pack(">i", flags)
