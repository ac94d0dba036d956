"""STS, a container agent and IMDSv2 in one server on loopback, and an HTTP proxy that reaches only loopback."""

import contextlib
import http.server
import json
import select
import socket
import threading
import time
import urllib.parse

ROLES = "/latest/meta-data/iam/security-credentials/"


class LoopbackServer(http.server.ThreadingHTTPServer):
    def __init__(self, handler):
        super().__init__(("127.0.0.1", 0), handler)
        self.url, self.seen = f"http://127.0.0.1:{self.server_port}", []
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()


class Handler(http.server.BaseHTTPRequestHandler):
    def reply(self, status, text=""):
        self.send_response(status)
        self.send_header("Content-Length", len(text))
        self.end_headers()
        self.wfile.write(text.encode())

    def log_message(self, *_):
        pass


class RoleRequest(Handler):
    def respond(self):
        form = dict(urllib.parse.parse_qsl(self.rfile.read(int(self.headers.get("content-length", 0))).decode()))
        compared = ("authorization", "x-aws-", "x-amz-", *(["content-type"] if form else []))
        headers = {name.lower(): value for name, value in self.headers.items() if name.lower().startswith(compared)}
        self.server.seen.append((self.command, self.path, headers, form))
        if self.server.failure:
            return self.reply(*self.server.failure)
        if (self.command, self.path) == ("PUT", "/latest/api/token"):
            return self.reply(200, "imds-token==")
        if self.path.startswith(ROLES) and headers.get("x-aws-ec2-metadata-token") != "imds-token==":
            return self.reply(401)
        if self.path == ROLES:
            return self.reply(200, "kafka+role")
        self.server.issued += 1
        fields = {"AccessKeyId": f"ROLE{self.server.issued}", "SecretAccessKey": "hunter2/key",
                  "SessionToken" if form else "Token": f"hunter2/session{self.server.issued}",
                  "Expiration": time.strftime("%FT%TZ", time.gmtime(time.time() + self.server.lifetime))}
        if not form:
            return self.reply(200, json.dumps(fields))
        content = "".join(f"<{name}>{value}</{name}>" for name, value in fields.items())
        action = form["Action"]
        return self.reply(200, f'<{action}Response xmlns="https://sts.amazonaws.com/doc/2011-06-15/">'
                               f"<{action}Result><Credentials>{content}</Credentials></{action}Result></{action}Response>")

    do_GET = do_PUT = do_POST = respond


class RoleMock(LoopbackServer):
    def __init__(self):
        self.issued, self.lifetime, self.failure = 0, 3600, None
        super().__init__(RoleRequest)


class ProxyRequest(Handler):
    """Needs the user `me` with the password `p@ss`. Records the method and the port of each connection."""

    rbufsize = 0

    def respond(self):
        if self.headers["Proxy-Authorization"] != "Basic bWU6cEBzcw==":
            self.reply(407)
            return
        target = urllib.parse.urlsplit(f"//{self.path}" if self.command == "CONNECT" else self.path)
        self.server.seen.append((self.command, target.port))
        with socket.create_connection(("127.0.0.1", target.port)) as upstream, contextlib.suppress(ConnectionError):
            if self.command == "CONNECT":
                self.wfile.write(b"HTTP/1.1 200 OK\r\n\r\n")
            else:
                upstream.sendall(f"{self.requestline}\n{self.headers}".replace("\n", "\r\n").encode())
            while (ready := select.select([upstream, self.connection], [], [], 60)[0]) and (data := ready[0].recv(1 << 16)):
                (self.connection if ready[0] is upstream else upstream).sendall(data)

    do_CONNECT = do_DELETE = do_POST = respond
