#!/usr/bin/python3
"""One contract for every object store: a directory, moto, and with `tools/test --full` SeaweedFS."""

import random
import tempfile
import time
import unittest

from s3_server import BUCKET, KEY_ID, SECRET, USES_SEAWEEDFS, S3Server, needs_server
from store_driver import DriverTest

PART = 5 << 20  # S3's minimum
MULTIPART = random.Random(1).randbytes(2 * PART + 1234)
FAR_FUTURE_MS = 2**42


class StoreContract:
    """`stored(key)` reads an object without the code under test."""

    def test_objects_of_any_size_are_stored_and_read(self):
        for size in (0, 1, 40_000, PART + 1):
            with self.subTest(size=size):
                content = MULTIPART[:size]
                self.expect(f"upload topic=a.b/x+y_1.log {self.file(content)}")
                self.assertTrue(self.stored("topic=a.b/x+y_1.log") == content)
                self.expect(f"get topic=a.b/x+y_1.log {size} {self.output}")
                self.assertTrue(self.output.read_bytes() == content)

    def test_a_range_may_span_parts_but_not_pass_the_end(self):
        self.expect(f"upload big {self.file(MULTIPART)}")
        for at, size in ((0, 1), (PART - 7, PART + 100), (len(MULTIPART) - 3, 3)):
            self.expect(f"read big {at} {size} {self.output}")
            self.assertTrue(self.output.read_bytes() == MULTIPART[at:at + size])
        self.expect(f"read big {len(MULTIPART) - 3} 4 {self.output}", "corrupt", "big", f"fewer than {len(MULTIPART) + 1} bytes")
        self.expect(f"read big {len(MULTIPART) + 1} 4 {self.output}", "corrupt", "big")
        self.expect(f"get big 100 {self.output}", "corrupt", "more than 100 bytes")

    def test_a_deleted_object_is_missing_and_can_be_deleted_again(self):
        results = self.drive(f"upload a/b {self.file(b'x')}", "remove a/b", "remove a/b", "list", f"get a/b 9 {self.output}",
                             f"read a/b 0 1 {self.output}")
        self.assertEqual(results[:4], [("ok", "")] * 4)
        for kind, text in results[4:]:
            self.assertEqual(kind, "not_found")
            self.assertRegex(text, "a/b: .*the object is missing")

    def test_a_listing_has_every_object_of_its_prefix_once(self):
        keys = [f"t=1/{number}" for number in range(5)] + ["t=10/0", "u"]
        began = time.time()
        results = self.drive(*(f"upload {key} {self.file(key.encode())}" for key in keys), "list", "list t=1/", "list t=1/3", "list v")
        for (kind, text), expected in zip(results[len(keys):], (keys, keys[:5], keys[3:4], []), strict=True):
            self.assertEqual(kind, "ok", text)
            entries = [entry.split(",") for entry in text.split()]
            self.assertEqual([(key, int(size)) for key, size, _ in entries], [(key, len(key)) for key in expected])
            self.assertTrue(all(began - 2 <= int(ms) / 1000 <= time.time() + 2 for _, _, ms in entries), entries)

    def test_a_failed_upload_keeps_the_old_object_and_leaves_nothing(self):
        self.expect(f"upload d/k {self.file(b'old')}")
        self.expect(f"fail d/k {self.file(MULTIPART)} {PART}", "source_failed", "the source failed")
        self.assertEqual(self.stored("d/k"), b"old")
        self.assertEqual(self.expect(f"abort d/ {FAR_FUTURE_MS}"), "0")

    def test_abandoned_uploads_are_invisible_and_aborted_by_prefix_and_age(self):
        source = self.file(MULTIPART)
        results = self.drive(*(f"abandon {key} {source} 0" for key in ("a/1", "a/2", "a/3", "b/1")), "list", "abort a/ 1000",
                             *(f"abort {prefix} {FAR_FUTURE_MS}" for prefix in ("a/", "a/", "b/")))
        self.assertEqual(results, [("cancelled", "")] * 4 + [("ok", text) for text in ("", "0", "3", "0", "1")])

    def test_a_key_cannot_leave_the_prefix(self):
        self.expect("remove ../other", "rejected", "starts with a dot")


class Directory(StoreContract, DriverTest):
    def setUp(self):
        super().setUp()
        self.properties = {"storage.root": self.directory / "root", "key.prefix": "some/prefix"}

    def stored(self, key):
        return (self.directory / "root/some/prefix" / key).read_bytes()

    def test_a_missing_mount_is_an_error(self):
        self.properties["storage.root"] = self.directory / "mount/root"
        for command in (f"upload a {self.file(b'x')}", f"get a 1 {self.output}", "remove a", "list"):
            self.expect(command, "no_bucket", "mount/root does not exist", "rsm.config.storage.root")


class Moto(StoreContract, DriverTest):
    kind = "moto"

    @classmethod
    def setUpClass(cls):
        cls.s3 = cls.enterClassContext(S3Server(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="squall-s3-")), cls.kind))

    def setUp(self):
        super().setUp()
        self.properties = {**self.s3.properties(""), "key.prefix": self._testMethodName, "storage.s3.list.page.size": 2,
                           "storage.s3.multipart.upload.part.size": PART}

    def stored(self, key):
        return self.s3.get(f"{self._testMethodName}/{key}")

    def test_md5_can_replace_crc32c(self):
        self.properties["storage.s3.checksum.algorithm"] = "md5"
        self.expect(f"upload k {self.file(MULTIPART[:PART + 1])}")
        self.assertTrue(self.stored("k") == MULTIPART[:PART + 1])

    def test_encryption_and_storage_class_headers_are_signed_and_applied(self):
        self.properties |= {"storage.s3.sse.algorithm": "aws:kms", "storage.s3.sse.kms.key.id": "alias/kafka"}
        self.properties["storage.s3.storage.class"] = "STANDARD_IA"
        for size in (1, PART + 1):
            self.expect(f"upload k{size} {self.file(MULTIPART[:size])}")
            self.assertTrue(self.stored(f"k{size}") == MULTIPART[:size])
        self.assertEqual(self.s3.request("GET", prefix=self._testMethodName)[1].count(b">STANDARD_IA<"), 2)

    def test_wrong_credentials_are_denied(self):
        commands = (f"upload k {self.file(MULTIPART[:PART])}", f"get k 1 {self.output}", "list", "remove k")
        for name, code in (("secret.access.key", "SignatureDoesNotMatch"), ("access.key.id", "InvalidAccessKeyId")):
            self.properties[f"storage.aws.{name}"] = "very-wrong"
            for command in commands:
                self.assertNotIn("very-wrong", self.expect(command, "denied", f"s3://{BUCKET}/", code, "check the credentials"))

    def test_a_missing_bucket_is_not_a_missing_object(self):
        self.properties["storage.s3.bucket.name"] = "absent"
        for command in (f"get k 1 {self.output}", "list", "remove k"):
            self.expect(command, "no_bucket", "s3://absent/", "NoSuchBucket", "rsm.config.storage.s3.bucket.name")

    def test_the_standard_variables_are_enough(self):
        self.properties = {"storage.s3.bucket.name": BUCKET}
        self.expect("list nothing", environment={"AWS_ENDPOINT_URL": self.s3.endpoint, "AWS_REGION": "us-east-1",
                                                 "AWS_ACCESS_KEY_ID": KEY_ID, "AWS_SECRET_ACCESS_KEY": SECRET})


if USES_SEAWEEDFS:
    class SeaweedFs(Moto):
        kind = "seaweedfs"
        test_encryption_and_storage_class_headers_are_signed_and_applied = None  # it has no KMS here


if __name__ == "__main__":
    needs_server()
    unittest.main()
