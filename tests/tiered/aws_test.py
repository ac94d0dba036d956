#!/usr/bin/python3
"""IAM roles, proxies, encryption and storage classes against mocks on loopback. botocore is the reference for the requests."""

import os
import pathlib
import re
import shutil
import ssl
import subprocess
import sys
import unittest
import urllib.request
from unittest import mock

from aws_mock import LoopbackServer, ProxyRequest, RoleMock
from s3_mock import S3Mock
from s3_server import MOTO, needs_server
from store_driver import DriverTest, on_loopback

sys.path += [str(pathlib.Path(__file__).resolve().parents[1] / "security"), str(MOTO)]

from certificates import Identity  # noqa: E402
from harness import PROGRAM, Broker, consume, free_port, produce  # noqa: E402

ENCRYPTION = "x-amz-server-side-encryption"


def allow_only_loopback(event, arguments):
    """Stops botocore before the name lookup, should it ever ignore an endpoint variable."""
    if event == "socket.getaddrinfo" and arguments[0] != "127.0.0.1":
        raise SystemExit(f"a test tried to reach {arguments[0]}")


def botocore_session():
    import botocore.session

    return botocore.session.Session()


class AwsTest(DriverTest):
    def setUp(self):
        super().setUp()
        self.s3, self.roles = self.enterContext(S3Mock()), self.enterContext(RoleMock())
        self.properties = {name: value for name, value in self.s3.properties.items() if ".aws." not in name}
        self.properties["storage.s3.retry.backoff.ms"] = 1
        self.requests = []
        self.s3.hook = self.record
        self.token = pathlib.Path(self.file(b"hunter2.a+b/c="))
        self.keys = {"AWS_ACCESS_KEY_ID": "VARIABLE", "AWS_SECRET_ACCESS_KEY": "the-secret"}
        self.web = {"AWS_WEB_IDENTITY_TOKEN_FILE": str(self.token), "AWS_ROLE_ARN": "arn:aws:iam::123456789012:role/kafka",
                    "AWS_ROLE_SESSION_NAME": "broker-1", "AWS_ENDPOINT_URL_STS": self.roles.url}
        self.container = {"AWS_CONTAINER_CREDENTIALS_FULL_URI": f"{self.roles.url}/v1/hunter2?a=b", "AWS_CONTAINER_AUTHORIZATION_TOKEN": "Basic x"}
        self.pod = {**self.container, "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE": str(self.token)}
        self.instance = {"AWS_EC2_METADATA_SERVICE_ENDPOINT": self.roles.url, "AWS_METADATA_SERVICE_TIMEOUT": "30"}

    def record(self, request):
        self.requests.append((request.operation, {name.lower(): value for name, value in request.headers.items()}))

    def last_key(self):
        headers = self.requests[-1][1]
        return re.search(r"Credential=(\w+)", headers["authorization"])[1], headers.get("x-amz-security-token")

    def botocore_environment(self, variables):
        common = {"HOME": str(self.directory), "BOTO_CONFIG": os.devnull, "AWS_DEFAULT_REGION": "us-east-1",
                  "AWS_ENDPOINT_URL": self.properties["storage.s3.endpoint.url"]}
        return mock.patch.dict(os.environ, on_loopback(common | variables), clear=True)


class Roles(AwsTest):
    def test_the_order_of_the_sources_and_their_requests_are_those_of_botocore(self):
        file = {"AWS_SHARED_CREDENTIALS_FILE": self.file(b"[default]\naws_access_key_id=FILE\naws_secret_access_key=s\n")}
        variables = {"HOME": str(self.directory)}
        for source, requests in ((self.instance, 3), (self.container, 1), (self.pod, 1), (file, 0), (self.web, 1), (self.keys, 0)):
            variables |= source
            with self.subTest(source):
                self.roles.seen, self.roles.issued = [], 0
                with self.botocore_environment(variables):
                    expected = botocore_session().get_credentials().get_frozen_credentials()
                reference, self.roles.seen, self.roles.issued = self.roles.seen, [], 0
                self.expect("remove a b c d", environment=variables)
                self.assertEqual((len(reference), self.roles.seen), (requests, reference))
                self.assertEqual(self.last_key(), (expected.access_key, expected.token))

    def test_an_upload_continues_after_expired_token_with_the_rotated_token_file(self):
        def expire(request):
            self.record(request)
            pathlib.Path(self.file(b"rotated\n")).replace(self.token)  # in one step, because a refresh may read it meanwhile
            return request.operation == "part" and "ROLE1/" in request.headers["authorization"] and request.error(400, "ExpiredToken")

        self.s3.hook = expire
        self.properties["storage.s3.multipart.upload.part.size"] = 1024
        for source in (self.web, self.pod, self.instance):
            self.token.write_text("first")
            self.roles.issued = 0
            self.expect(f"upload k {self.file(bytes(5000))}", environment=source)
            self.assertEqual((self.s3.objects.pop("k"), self.last_key()), (bytes(5000), ("ROLE2", "hunter2/session2")))
            self.assertEqual("'rotated'" in str(self.roles.seen[-1]), source is not self.instance)

    def test_a_denial_reports_the_failed_refresh(self):
        def expire(request):
            self.roles.failure = (503,)
            return request.error(400, "ExpiredToken")

        self.s3.hook = expire
        self.expect("list", "denied", "ExpiredToken", "the refresh failed: container role", "HTTP 503", environment=self.pod)

    def test_errors_name_the_source_and_no_secret_and_select_no_other_role(self):
        denial = "<ErrorResponse><Error><Code>InvalidIdentityToken</Code><Message>hunter2</Message></Error></ErrorResponse>"
        fields = '{"AccessKeyId": "a", "SecretAccessKey": "hunter2", "Token": '
        for source, failure, phrase in ((self.web, (400, denial), "HTTP 400 InvalidIdentityToken; check AWS_ROLE_ARN"),
                                        (self.web, (200, "<html/>"), "no valid AccessKeyId"),
                                        (self.pod, (200, "[hunter2"), "no valid AccessKeyId"),
                                        (self.pod, (200, fields + r'"a\r\nb"}'), "no valid Token"),
                                        (self.pod, (200, fields + '"t"}'), "no valid Expiration"),
                                        (self.pod, (200, '{"Code": "AssumeRoleUnauthorizedAccess"}'), "AssumeRoleUnauthorizedAccess"),
                                        (self.instance, (200, "a page"), "no IMDSv2 token"), (self.instance, (403,), "hop limit")):
            self.roles.failure, self.roles.seen = failure, []
            self.assertNotIn("hunter2", self.expect("list", "denied", self.roles.url, phrase, environment=self.instance | source))
            self.assertEqual(self.roles.seen, [self.roles.seen[0]] * 3)
        self.token.unlink()
        self.expect("list", "denied", str(self.token), "AWS_WEB_IDENTITY_TOKEN_FILE", environment=self.web)
        self.assertEqual(self.requests, [])

    def test_a_broker_refreshes_in_the_background_and_serves_during_an_outage(self):
        from confluent_kafka.admin import AdminClient, NewTopic

        port, environment = free_port(), on_loopback(self.instance)
        broker = self.enterContext(Broker(self.directory, **{f"rsm.config.{name}": value for name, value in self.properties.items()}))
        broker.properties |= {"remote.log.storage.system.enable": "true", "remote.log.manager.task.interval.ms": 100,
                              "log.retention.check.interval.ms": 100, "rlmm.config.remote.log.metadata.topic.num.partitions": 1,
                              "squall.metrics.port": port}
        subprocess.run([PROGRAM, "--config", broker.write_properties(), "--check-config"], env=environment, capture_output=True, check=True, timeout=60)
        self.assertEqual(self.roles.seen + self.requests, [])
        self.roles.lifetime = 4
        broker.start(env=environment)
        admin = AdminClient({"bootstrap.servers": broker.address})
        admin.create_topics([NewTopic("t", 1, 1, config={"remote.storage.enable": "true", "local.retention.ms": "1"})])["t"].result(60)
        broker.wait_until("refresh", lambda: self.roles.issued >= 2, 60)
        self.roles.failure = (503,)
        broker.wait_for_output("operation=credentials", 60)
        produce(broker, "t", [b"a", b"b"])
        broker.wait_until("local deletion", lambda: not (broker.log_dir / "t-0" / f"{0:020}.log").exists(), 60)
        self.assertEqual(consume(broker, "t"), [b"a", b"b"])
        with urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics", timeout=60) as response:
            page = response.read().decode()
        for sample in (f"refreshes_total {self.roles.issued}", r"errors_total [1-9]\d*", r"expiry_timestamp_seconds \d{10}"):
            self.assertRegex(page, f"\nsquall_broker_remote_credential_{sample}\n")
        self.assertEqual(broker.stop(), 0)
        self.assertNotIn("hunter2", broker.output())


class Profiles(AwsTest):
    KEY = "aws_access_key_id = BASE\naws_secret_access_key = the-secret\n"
    ROLE = "role_arn = arn:aws:iam::123456789012:role/kafka\nrole_session_name = broker-1\n"

    def home(self, config, credentials=""):
        (self.directory / ".aws").mkdir(exist_ok=True)
        (self.directory / ".aws/config").write_text(config)
        (self.directory / ".aws/credentials").write_text(credentials)
        return {"HOME": str(self.directory), "AWS_ENDPOINT_URL_STS": self.roles.url}

    def take_requests(self):
        seen, self.roles.seen, self.roles.issued = self.roles.seen, [], 0
        return [(path, form, re.findall(r"Credential=(\w+)/\d+/(.*?),", headers.get("authorization", "")), headers.get("x-amz-security-token"))
                for _, path, headers, form in seen]

    def check_config(self, variables, code=0):
        broker = Broker(self.directory, **{f"rsm.config.{name}": value for name, value in self.properties.items()})
        broker.properties["remote.log.storage.system.enable"] = "true"
        run = subprocess.run([PROGRAM, "--config", broker.write_properties(), "--check-config"], env=on_loopback(variables),
                             capture_output=True, text=True, check=False, timeout=60)
        self.assertEqual(run.returncode, code, run.stderr)
        return run.stderr

    def test_a_profile_gives_the_identity_and_the_requests_of_botocore(self):
        self.properties["storage.aws.config.enabled"] = "true"
        for config, credentials in ((self.KEY, ""),
                                    (self.KEY, "[default]\n" + self.KEY.replace("BASE", "SHARED")),
                                    (self.ROLE + "source_profile = default\nexternal_id = a/b\n", "[default]\n" + self.KEY),
                                    (f"{self.ROLE}source_profile = a\n[profile a]\n{self.ROLE}source_profile = b\n[profile  b]\n{self.KEY}", ""),
                                    (f"{self.ROLE}source_profile = a\n[profile a]\n{self.ROLE}web_identity_token_file = {self.token}\n", ""),
                                    (self.ROLE + "credential_source = EcsContainer\n", ""),
                                    (self.ROLE + "credential_source = Ec2InstanceMetadata\n", "")):
            with self.subTest(config):
                variables = self.home("[default]\n" + config, credentials) | self.container | self.instance
                with self.botocore_environment(variables):
                    expected = botocore_session().get_credentials().get_frozen_credentials()
                reference = self.take_requests()
                self.expect("remove k", environment=variables)
                self.assertEqual((self.take_requests(), self.last_key()), (reference, (expected.access_key, expected.token)))

    def test_a_named_profile_gives_the_region_and_signs_for_sts_as_botocore_does(self):
        from botocore import auth, awsrequest, credentials

        config = f"[profile ops]\r\nregion = eu-west-1 # Ireland\r\ns3 =\r\n  region = wrong\r\n{self.ROLE}source_profile = base\n"
        self.expect("remove k", environment=self.home(config, "[base]\n" + self.KEY) | {"AWS_PROFILE": "ops"})
        self.assertRegex(self.requests[-1][1]["authorization"], r"Credential=ROLE1/\d+/eu-west-1/s3/")
        ((_, path, headers, _),) = self.roles.seen
        request = awsrequest.AWSRequest("POST", self.roles.url + path, {name: headers[name] for name in headers if name.startswith("x-amz")})
        request.context["timestamp"] = headers["x-amz-date"]
        signer = auth.SigV4Auth(credentials.Credentials("BASE", "the-secret"), "sts", "eu-west-1")
        self.assertIn(signer.signature(signer.string_to_sign(request, signer.canonical_request(request)), request), headers["authorization"])

    def test_an_upgraded_node_keeps_its_identity_and_warns(self):
        variables = self.home(f"[default]\nregion = eu-west-1\n{self.ROLE}source_profile = default\n", "[default]\n" + self.KEY)
        self.expect("remove k", environment=variables)
        self.assertRegex(self.requests[-1][1]["authorization"], r"Credential=BASE/\d+/us-east-1/")
        self.assertRegex(self.check_config(variables), "has region and role_arn, .* set rsm.config.storage.aws.config.enabled")
        self.properties["storage.aws.config.enabled"] = "false"
        self.assertNotIn("AWS", self.check_config(variables))
        self.assertIn("release 0.2.0 used the key", self.check_config(variables | self.web))
        self.assertNotIn("0.2.0", self.check_config(self.home("") | self.web))

    def test_an_unusable_profile_is_an_error_and_selects_no_other_identity(self):
        self.properties["storage.aws.config.enabled"] = "true"
        for config, phrase in (("sso_session = a", "sso_session, which is not supported"), (self.ROLE, "needs either source_profile"),
                               (self.ROLE + "source_profile = default", "its own source"), (self.ROLE + "source_profile = a", "'a' is a source"),
                               (self.ROLE + "credential_source = Ec2InstanceMetadata", "not available")):
            self.assertIn(phrase, self.check_config(self.home("[default]\n" + config) | self.container, code=2))


class Routes(AwsTest):
    def use_proxy(self, password="p%40ss"):
        proxy = self.enterContext(LoopbackServer(ProxyRequest))
        self.properties["storage.s3.proxy.url"] = f"http://me:{password}@127.0.0.1:{proxy.server_port}"
        return proxy

    def use_tls(self):
        authority = Identity(self.directory)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(authority.issue("CN=aws").key_store)
        for server in (self.s3, self.roles):
            server.get_request = lambda accept=server.get_request: (context.wrap_socket(accept()[0], server_side=True), ("", 0))
        self.properties["storage.s3.endpoint.url"] = f"https://127.0.0.1:{self.s3.server_port}"
        self.web["AWS_ENDPOINT_URL_STS"] = f"https://127.0.0.1:{self.roles.server_port}"
        return str(authority.trust_store)

    def test_s3_and_sts_use_the_proxy_and_metadata_services_do_not(self):
        to_s3, to_sts = ("DELETE", self.s3.server_port), ("POST", self.roles.server_port)
        for source, expected in ((self.web, [to_sts, to_s3]), (self.pod, [to_s3]), (self.instance, [to_s3]),
                                 ({**self.web, "NO_PROXY": f"127.0.0.1:{self.s3.server_port}"}, [to_sts])):
            proxy = self.use_proxy()
            self.expect("remove k", environment={**source, "http_proxy": proxy.url, "ALL_PROXY": proxy.url})
            self.assertEqual(proxy.seen, expected)
        self.use_proxy("wrong")
        self.expect("remove k", "denied", "HTTP 407", "storage.s3.proxy.url", environment=self.keys)

    def test_https_is_tunnelled(self):
        self.properties["storage.s3.ca.file"] = self.use_tls()
        proxy = self.use_proxy()
        self.expect(f"upload k {self.file(b'x')}", environment=self.web)
        self.assertEqual(proxy.seen, [("CONNECT", self.roles.server_port), ("CONNECT", self.s3.server_port)])
        self.assertNotIn("proxy-authorization", self.requests[0][1])
        self.use_proxy("hunter2")
        self.assertNotIn("hunter2", self.expect("list", "unavailable", "the proxy returned HTTP status 407", environment=self.keys))

    def test_an_https_proxy_is_trusted_by_the_ca_file_or_by_the_system(self):
        authority, other, proxy = Identity(self.directory), Identity(self.directory, "CN=other"), self.use_proxy()
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(authority.issue("CN=proxy").key_store)
        proxy.get_request = lambda accept=proxy.get_request: (context.wrap_socket(accept()[0], server_side=True), ("", 0))
        self.properties["storage.s3.proxy.url"] = self.properties["storage.s3.proxy.url"].replace("http:", "https:")
        for own, system, result in ((authority, other, "ok"), (other, authority, "ok"), (other, other, "unknown_outcome")):
            self.expect("remove k", result, environment=self.keys | {"AWS_CA_BUNDLE": str(own.trust_store), "SSL_CERT_FILE": str(system.trust_store)})

    def test_the_variables_of_openssl_name_the_authorities_unless_a_file_is_configured(self):
        trusted, hashed = self.use_tls(), self.directory / "hashed"
        hashed.mkdir()
        shutil.copy(trusted, hashed / "ca.pem")
        subprocess.run(["openssl", "rehash", hashed], check=True, timeout=60)
        self.properties["storage.s3.max.attempts"] = 1
        self.expect("list", "unavailable", "certificate", environment=self.keys)
        other = {"AWS_CA_BUNDLE": str(Identity(self.directory, "CN=other").trust_store)}
        for variable in ({"SSL_CERT_FILE": trusted}, {"SSL_CERT_DIR": str(hashed)}):
            self.expect("list", environment=self.keys | variable)
            self.expect("list", "unavailable", "certificate", environment=self.keys | variable | other)


class ObjectHeaders(AwsTest):
    def take_headers(self):
        requests, self.requests = self.requests, []
        return [(operation, {name: value for name, value in headers.items() if name.startswith((ENCRYPTION, "x-amz-storage"))})
                for operation, headers in requests]

    def test_only_new_objects_get_the_headers_of_botocore_and_a_kms_etag_is_no_md5(self):
        self.s3.create_headers = {ENCRYPTION: "aws:kms"}
        self.s3.put_headers = lambda request: {"ETag": f'"{"0" * 32}"', ENCRYPTION: "aws:kms",
                                               "x-amz-checksum-crc32c": request.headers.get("x-amz-checksum-crc32c", "")}
        with self.botocore_environment(self.keys):
            client = botocore_session().create_client("s3")
            for call in (client.put_object, client.create_multipart_upload):
                call(Bucket="b", Key="k", ServerSideEncryption="aws:kms", SSEKMSKeyId="alias/k", BucketKeyEnabled=True, StorageClass="GLACIER_IR")
            client.close()
        reference = self.take_headers()
        self.properties |= {"storage.s3.sse.algorithm": "aws:kms", "storage.s3.sse.kms.key.id": "alias/k", "storage.s3.storage.class": "GLACIER_IR",
                            "storage.s3.sse.bucket.key.enabled": "TRUE", "storage.s3.multipart.upload.part.size": 1024}
        for size in (10, 2000):
            self.expect(f"upload k {self.file(bytes(size))}", environment=self.keys)
        self.assertEqual(self.take_headers(), [*reference, ("part", {}), ("part", {}), ("complete", {}), ("get", {})])

    def test_a_store_that_ignores_or_rejects_a_header_fails_the_upload(self):
        self.properties["storage.s3.sse.algorithm"] = "AES256"
        upload = f"upload k {self.file(b'x')}"
        self.expect(upload, "rejected", "did not confirm the encryption", environment=self.keys)
        self.properties["storage.s3.multipart.upload.part.size"] = 1024
        self.expect(f"upload k {self.file(bytes(2000))}", "rejected", "did not confirm the encryption", environment=self.keys)
        for code, setting in (("KMS.NotFoundException", "storage.s3.sse."), ("InvalidStorageClass", "storage.s3.storage.class")):
            self.s3.hook = lambda request, code=code: request.error(400, code)
            self.expect(upload, "rejected", code, setting, environment=self.keys)


if __name__ == "__main__":
    needs_server()
    sys.addaudithook(allow_only_loopback)
    unittest.main()
