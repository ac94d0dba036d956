"""Builds record batches byte by byte, including ones that no client library would send."""

import gzip
import struct

from wire_codec import varint

TIMESTAMP = 1_700_000_000_000
NONE, GZIP, SNAPPY, LZ4, ZSTD = range(5)
LOG_APPEND_TIME, TRANSACTIONAL, CONTROL = 8, 16, 32


def _crc_entry(crc):
    for _ in range(8):
        crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
    return crc


_CRC_TABLE = [_crc_entry(byte) for byte in range(256)]


def crc32c(data):
    crc = 0xFFFFFFFF
    for byte in data:
        crc = _CRC_TABLE[(crc ^ byte) & 0xFF] ^ crc >> 8
    return crc ^ 0xFFFFFFFF


def zigzag(number):
    return varint(number << 1 ^ number >> 63)


def record(delta, value=b"value", key=b"key", time_delta=0):
    def sized(data):
        return zigzag(-1) if data is None else zigzag(len(data)) + data
    body = b"\0" + zigzag(time_delta) + zigzag(delta) + sized(key) + sized(value) + zigzag(0)
    return zigzag(len(body)) + body


def lz4_frame(data, linked=False):
    """A frame with one stored block. The last byte of each header is its checksum."""
    header = b"\x04\x22\x4d\x18" + (b"\x40\x40\xc0" if linked else b"\x60\x40\x82")
    return header + struct.pack("<I", len(data) | 1 << 31) + data + bytes(4)


def batch(records=None, *, attributes=NONE, payload=None, timestamp=TIMESTAMP, producer=(-1, -1, -1), **header):
    """`producer` is (id, epoch, first sequence). `header` overrides base_offset, magic, last_delta, count or crc."""
    records = [record(0), record(1)] if records is None else records
    if payload is None:
        payload = {GZIP: lambda data: gzip.compress(data, mtime=0), LZ4: lz4_frame}.get(attributes & 7, bytes)(b"".join(records))
    checked = struct.pack(">hiqqqhii", attributes, header.get("last_delta", len(records) - 1), timestamp, timestamp, *producer,
                          header.get("count", len(records))) + payload
    return struct.pack(">qiibI", header.get("base_offset", 0), len(checked) + 9, -1, header.get("magic", 2),
                       header.get("crc", crc32c(checked))) + checked
