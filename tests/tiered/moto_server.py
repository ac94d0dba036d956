"""moto_server.py PORT KEY_ID SECRET: moto's S3 on loopback, with the checks of S3 that moto omits.

Signatures are verified with botocore's signer, and the checksums of bodies with Python's own.
"""

import base64
import hashlib
import io
import logging
import re
import sys
import threading

from botocore.auth import S3SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials
from moto.moto_server.werkzeug_app import create_backend_app
from werkzeug.serving import make_server
from werkzeug.wrappers import Request, Response

AUTHORIZATION = re.compile(r"AWS4-HMAC-SHA256 Credential=([^/]+)/\d+/([^/]+)/s3/aws4_request, ?SignedHeaders=([^,]+), ?Signature=(\w+)")
CRC_BYTES_MAX = 1 << 16  # the CRC is computed in Python, at about 1 MB/s


def signature_error(request, key_id, secret):
    found = AUTHORIZATION.fullmatch(request.headers.get("authorization", ""))
    if not found:
        return "AccessDenied"
    if found[1] != key_id:
        return "InvalidAccessKeyId"
    signed = found[3].split(";")
    if any(name.lower().startswith("x-amz-") and name.lower() not in signed for name in request.headers.keys()):
        return "AccessDenied"
    # botocore encodes the decoded parameters again, so a wrong encoding changes the signature.
    copy = AWSRequest(request.method, f"http://{request.host}{request.environ['RAW_URI'].partition('?')[0]}",
                      {name: request.headers.get(name, "") for name in signed}, params=request.args.to_dict())
    copy.context["timestamp"] = request.headers["x-amz-date"]
    signer = S3SigV4Auth(Credentials(key_id, secret), "s3", found[2])
    expected = signer.signature(signer.string_to_sign(copy, signer.canonical_request(copy)), copy)
    return None if found[4] == expected else "SignatureDoesNotMatch"


def crc32c(data):
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (crc & 1) * 0x82F63B78
    return crc ^ 0xFFFFFFFF


def digest_error(headers, body):
    if headers["x-amz-content-sha256"] != "UNSIGNED-PAYLOAD" and headers["x-amz-content-sha256"] != hashlib.sha256(body).hexdigest():
        return "XAmzContentSHA256Mismatch"
    if "content-md5" in headers and base64.b64decode(headers["content-md5"]) != hashlib.md5(body).digest():
        return "BadDigest"
    crc = headers.get("x-amz-checksum-crc32c")
    if crc and len(body) <= CRC_BYTES_MAX and base64.b64decode(crc) != crc32c(body).to_bytes(4, "big"):
        return "BadDigest"
    return None


def serve(port, key_id, secret):
    moto = create_backend_app("s3")
    one_at_a_time = threading.Lock()  # moto's objects share a file position

    def application(environ, start_response):
        request = Request(environ)
        body = request.get_data()
        environ["wsgi.input"] = io.BytesIO(body)
        denial = signature_error(request, key_id, secret)
        if code := denial or digest_error(request.headers, body):
            return Response(f"<Error><Code>{code}</Code></Error>", 403 if denial else 400)(environ, start_response)
        with one_at_a_time:
            return moto(environ, start_response)

    logging.getLogger("werkzeug").setLevel(logging.WARNING)
    make_server("127.0.0.1", port, application, threaded=True).serve_forever()


if __name__ == "__main__":
    serve(int(sys.argv[1]), *sys.argv[2:])
