"""An in-memory S3 on loopback that verifies nothing. `hook(request)` sees each request first, and returns True if it has responded."""

import contextlib
import hashlib
import http.server
import socket
import threading
import time
import urllib.parse
import uuid


class Request(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def reply(self, status, body=b"", headers=None, pause=0):
        """With a pause, the body is sent byte by byte."""
        self.send_response(status)
        for name, value in {"Content-Length": len(body), **(headers or {})}.items():
            self.send_header(name, value)
        self.end_headers()
        for piece in [bytes([byte]) for byte in body] if pause else [body]:
            time.sleep(pause)
            self.wfile.write(piece)
        return True

    def document(self, root, content="", status=200, **options):
        return self.reply(status, f"<{root}>{content}</{root}>".encode(), **options)

    def error(self, status, code, **options):
        return self.document("Error", f"<Code>{code}</Code>", status, **options)

    def join_parts(self):
        parts = self.server.uploads.pop(self.upload)
        self.server.objects[self.key] = b"".join(parts[number] for number in sorted(parts))

    def respond(self):
        target = urllib.parse.urlsplit(self.path)
        self.query = dict(urllib.parse.parse_qsl(target.query, keep_blank_values=True))
        self.key = urllib.parse.unquote(target.path).removeprefix("/b/")
        self.upload = (self.key, self.query.get("uploadId"))
        self.body, size = bytearray(), int(self.headers.get("content-length", 0))
        while len(self.body) < size:
            if not (piece := self.rfile.read(min(1 << 16, size - len(self.body)))):
                return
            self.body += piece
            self.server.ended.wait(self.server.read_pause)
        with_query = {"GET": "list", "PUT": "part", "POST": "create" if "uploads" in self.query else "complete", "DELETE": "abort"}
        self.operation = with_query[self.command] if self.query else self.command.lower()
        self.server.operations.append(self.operation)
        if not self.server.hook(self):
            self.apply()

    do_GET = do_PUT = do_POST = do_DELETE = respond

    def apply(self):
        objects, uploads = self.server.objects, self.server.uploads
        if "uploadId" in self.query and self.upload not in uploads:
            return self.error(404, "NoSuchUpload")
        match self.operation:
            case "put":
                objects[self.key] = self.body
            case "part":
                uploads[self.upload][int(self.query["partNumber"])] = self.body
            case "abort":
                del uploads[self.upload]
            case "delete":
                objects.pop(self.key, None)
            case "create":
                uploads[self.key, (name := uuid.uuid4().hex)] = {}
                return self.document("InitiateMultipartUploadResult", f"<UploadId>{name}</UploadId>", headers=self.server.create_headers)
            case "complete":
                self.join_parts()
                return self.document("CompleteMultipartUploadResult")
            case "list" if "list-type" in self.query:
                return self.document("ListBucketResult", "".join(
                    f"<Contents><Key>{key}</Key><Size>{len(body)}</Size><LastModified>2026-01-01T00:00:00Z</LastModified></Contents>"
                    for key, body in sorted(objects.items()) if key.startswith(self.query["prefix"])))
            case "list":  # as MinIO does: for one key, or all
                return self.document("ListMultipartUploadsResult", "".join(
                    f"<Upload><Key>{key}</Key><UploadId>{name}</UploadId></Upload>"
                    for key, name in uploads if self.query.get("prefix", key) == key))
            case "get" if self.key not in objects:
                return self.error(404, "NoSuchKey")
            case "get":
                first, last = map(int, self.headers["range"].removeprefix("bytes=").split("-"))
                if not (body := objects[self.key][first:last + 1]):
                    return self.error(416, "InvalidRange")
                return self.reply(206, body, {"Content-Range": f"bytes {first}-{first + len(body) - 1}/{len(objects[self.key])}"})
        return self.reply(200, headers=self.server.put_headers(self)) if self.command == "PUT" else self.reply(204)

    def log_message(self, *_):
        pass


def md5_etag(request):
    return {"ETag": f'"{hashlib.md5(request.body).hexdigest()}"'}


class S3Mock(http.server.ThreadingHTTPServer):
    request_queue_size = 64

    def __init__(self):
        super().__init__(("127.0.0.1", 0), Request)
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 17)
        self.objects, self.uploads, self.operations = {}, {}, []
        self.hook = lambda _: False
        self.put_headers = md5_etag
        self.create_headers = {}
        self.read_pause = 0  # seconds after each 64 KiB of a request
        self.ended = threading.Event()
        self.properties = {"storage.s3.bucket.name": "b", "storage.s3.endpoint.url": f"http://127.0.0.1:{self.server_port}",
                           "storage.aws.access.key.id": "ID", "storage.aws.secret.access.key": "the-secret"}
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def finish_request(self, request, client_address):
        with contextlib.suppress(ConnectionError):  # the client has timed out
            super().finish_request(request, client_address)

    def __exit__(self, *_):
        self.ended.set()
        self.shutdown()
        self.server_close()
