"""Accepts S3 uploads on loopback and discards them, so that a benchmark sees only the broker's cost. discarding_store.py PORT"""

import http.server
import sys


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    scratch = memoryview(bytearray(1 << 16))

    def respond(self, body=""):
        left = int(self.headers.get("Content-Length", 0))
        while left and (count := self.rfile.readinto(self.scratch[:left])):
            left -= count
        self.send_response(200)
        self.send_header("ETag", '"1"')
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body.encode())

    def do_PUT(self):
        self.respond()

    def do_GET(self):
        self.respond("<ListBucketResult/>" if "list-type=" in self.path else "<ListMultipartUploadsResult/>")

    def do_POST(self):
        created = "<InitiateMultipartUploadResult><UploadId>1</UploadId></InitiateMultipartUploadResult>"
        self.respond("<CompleteMultipartUploadResult/>" if "uploadId=" in self.path else created)

    def log_message(self, *_):
        pass


if __name__ == "__main__":
    http.server.ThreadingHTTPServer(("127.0.0.1", int(sys.argv[1])), Handler).serve_forever()
