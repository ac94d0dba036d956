"""A proxy on loopback that injects a scenario's `kafka_error` and `response_delay` faults in front of one real broker.

For a `restart` of the group's coordinator, it presents that coordinator as a second broker until the fault's time.
"""

import contextlib
import io
import math
import socket
import socketserver
import struct
import time

from wire_codec import Codec, squall_messages

MESSAGES = squall_messages()
APIS = {message.key: name.removesuffix("Response") for name, message in MESSAGES.items() if name.endswith("Response")}
CODES = {"OFFSET_OUT_OF_RANGE": 1, "LEADER_NOT_AVAILABLE": 5, "NOT_LEADER_OR_FOLLOWER": 6, "COORDINATOR_LOAD_IN_PROGRESS": 14,
         "NOT_COORDINATOR": 16, "NOT_ENOUGH_REPLICAS": 19, "NOT_ENOUGH_REPLICAS_AFTER_APPEND": 20, "REBALANCE_IN_PROGRESS": 27}
FAILED_PARTITION = {"base_offset": -1, "leader_id": -1, "high_watermark": -1, "records": b""}


def seconds(text):
    return float(text.removesuffix("s"))


def read_frame(stream):
    size = stream.read(4)
    if len(size) < 4:
        raise ConnectionResetError
    return size + stream.read(int.from_bytes(size, "big"))


def rewritten(api, version, frame, change, *arguments):
    message = MESSAGES[api + "Response"]
    codec = Codec(message, version)
    start = 8 + codec.flexible
    data = frame[4:start] + codec.encode(message.fields, change(api, codec.decode(message.fields, io.BytesIO(frame[start:])), *arguments))
    return struct.pack(">i", len(data)) + data


def with_second_broker(api, body):
    return body | ({"brokers": [body["brokers"][0] | {"node_id": node} for node in (1, 2)]} if api == "Metadata" else {"node_id": 2})


def with_error(api, body, code):
    """A coordinator's error replaces the response, and any other is set on each partition."""
    if api in ("Produce", "Fetch", "Metadata"):
        for topic in body.get("topics", body.get("responses")):
            for part in topic.get("partitions", topic.get("partition_responses")):
                part.update({key: value for key, value in FAILED_PARTITION.items() if key in part}, error_code=code)
    elif "groups" in body:
        body = {"groups": [{"group_id": group["group_id"], "error_code": code} for group in body["groups"]]}
    else:
        body = {"error_code": code}
    return body


def with_invalid_acks(version, frame):
    """Rewrites a Produce request so that the broker appends nothing."""
    message = MESSAGES["ProduceRequest"]
    codec = Codec(message, version)
    start = 14 + max(0, *struct.unpack_from(">h", frame, 12)) + codec.flexible
    return frame[:start] + codec.encode(message.fields, codec.decode(message.fields, io.BytesIO(frame[start:])) | {"acks": 2})


class Proxy(socketserver.ThreadingTCPServer):
    """Fault times count from `origin`. Only Produce requests can be rejected; the broker carries out all others."""

    daemon_threads = True
    request_queue_size = 64

    def __init__(self, broker_port):
        super().__init__(("127.0.0.1", 0), None)
        self.broker_port, self.faults, self.origin = broker_port, [], math.inf

    def has_second_broker(self):
        return any("restart" in fault and time.monotonic() < self.origin + seconds(fault["at"]) for fault in self.faults)

    def next_error(self, api):
        for fault in self.faults:
            error = fault.get("kafka_error") or fault.get("response_delay", {})
            age = 0 if fault["at"] == "launch" else time.monotonic() - self.origin - seconds(fault["at"])
            if error.get("api") == api and 0 <= age < seconds(error.get("for", "inf")) and fault.get("hits", 0) < (error.get("count", 1) or math.inf):
                fault["hits"] = fault.get("hits", 0) + 1
                return error
        return None

    def finish_request(self, client, _address):
        with (contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", self.broker_port)) as broker,
              client.makefile("rb") as requests, broker.makefile("rb") as responses):
            while True:
                request = read_frame(requests)
                key, version = struct.unpack_from(">hh", request, 4)
                error = self.next_error(api := APIS.get(key, ""))
                if error and "by" in error:
                    time.sleep(seconds(error["by"]))
                    error = None
                is_rejected = error and error["api"] == "Produce" and error.get("effect") != "applied"
                broker.sendall(with_invalid_acks(version, request) if is_rejected else request)
                response = read_frame(responses)
                if error and error["error"] == "NETWORK_EXCEPTION":
                    return
                if self.has_second_broker() and (api == "Metadata" or (api == "FindCoordinator" and request.endswith(b"app\0"))):
                    response = rewritten(api, version, response, with_second_broker)
                client.sendall(rewritten(api, version, response, with_error, CODES[error["error"]]) if error else response)
