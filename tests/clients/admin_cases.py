"""Administrative requests to which Squall and Apache Kafka 4.4 respond alike. tests/kafka/admin_test.py runs them on Kafka."""

import concurrent.futures
import contextlib
import pathlib

from ports import free_port
from server_process import until
from wire_codec import Client, squall_messages

MESSAGES = squall_messages()
TOPIC, BROKER, LOGGER, METRICS, GROUP = 2, 4, 8, 16, 32
SET, DELETE, APPEND = 0, 1, 2
INVALID_REPLICATION_FACTOR, INVALID_ASSIGNMENT, INVALID_CONFIG, INVALID_REQUEST, TOKEN_REQUEST_NOT_ALLOWED = 38, 39, 40, 42, 64
RELEASE_4_4 = {"metadata.version": 33, "kraft.version": 1, "transaction.version": 2, "group.version": 1,
               "eligible.leader.replicas.version": 1, "share.version": 2, "streams.version": 1}

# Keys, each with a valid value and then invalid ones.
BROKER_VALUES = {
    "num.replica.fetchers": ["2", "0", "5"], "num.recovery.threads.per.data.dir": ["4", "x", "9"],
    "remote.log.manager.follower.thread.pool.size": ["3", "0"], "metric.reporters": ["", "com.example.Reporter"],
    "errors.deadletterqueue.auto.create.topics.enable": ["true", "yes"], "errors.deadletterqueue.topic.name.prefix": ["dead."],
    "sasl.kerberos.kinit.cmd": ["/bin/kinit"], "sasl.kerberos.min.time.before.relogin": ["58000", "x"],
    "sasl.kerberos.principal.to.local.rules": ["DEFAULT"], "sasl.kerberos.service.name": ["kafka"],
    "sasl.kerberos.ticket.renew.jitter": ["0.1", "x"], "sasl.kerberos.ticket.renew.window.factor": ["0.7", "x"],
    "sasl.login.refresh.buffer.seconds": ["200", "32768"], "sasl.login.refresh.min.period.seconds": ["30", "x"],
    "sasl.login.refresh.window.factor": ["0.7", "x"], "sasl.login.refresh.window.jitter": ["0.1", "x"],
    "listener.name.other.sasl.kerberos.service.name": ["other"], "listener.name.other.num.network.threads": ["4", "0"],
    "listener.name.plaintext.max.connections": ["100", "-1"], "listener.name.plaintext.max.connection.creation.rate": ["1000", "-1"],
    **{f"{kind}.coordinator.cached.buffer.max.bytes": ["524288", "524287"] for kind in ("group", "share")},
    **{f"group.{kind}.assignment.interval.ms": ["15000", "15001", "-1"] for kind in ("consumer", "share", "streams")},
    **{f"group.{kind}.assignor.offload.enable": ["false", "no"] for kind in ("consumer", "share", "streams")},
}
GROUP_VALUES = {
    "share.auto.offset.reset": ["by_duration:P1DT2.5S", "none", "by_duration", "by_duration:PT", "by_duration:-PT1H", "Earliest"],
    "share.isolation.level": ["read_committed", "all"], "share.renew.acknowledge.enable": ["false", "no"],
    "share.delivery.count.limit": ["10", "11", "1"], "share.record.lock.duration.ms": ["15000", "14999", "60001"],
    "share.partition.max.record.locks": ["4000", "4001", "99"], "streams.assignor.name": ["sticky", "other"],
    "streams.rack.aware.assignment.tags": ["a,b", "a,a", "a,,b"], "streams.initial.rebalance.delay.ms": ["0", "-1"],
    "streams.num.standby.replicas": ["2", "3"], "streams.num.warmup.replicas": ["20", "21"],
    "streams.acceptable.recovery.lag": ["9999999999", "-1"], "streams.task.offset.interval.ms": ["15000", "14999"],
    "errors.deadletterqueue.topic.name": ["dlq.a", "__a"], "errors.deadletterqueue.copy.record.enable": ["true", "1"],
    **{f"{kind}.{key}": values for kind in ("consumer", "share", "streams") for key, values in {
        "assignment.interval.ms": ["0", "-1", "15001"], "assignor.offload.enable": ["false", "no"],
        "session.timeout.ms": ["60000", "60001", "44999"], "heartbeat.interval.ms": ["15000", "15001", "4999"]}.items()},
}
METRICS_VALUES = {"interval.ms": ["100", "x"], "metrics": ["a.,b.", "a,,b"],
                  "match": ["client_id=a.*,client_source_port=1", "client_id", "client_id=", "other=a", "client_id=(", "client_id=a=b"]}


def extend(node):
    """Gives the node two log directories and a listener named OTHER, whose port it returns."""
    port = free_port()
    node.properties |= {"log.dirs": f"{node.data}/a,{node.data}/b", "listeners": f"{node.properties['listeners']},OTHER://127.0.0.1:{port}",
                        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,OTHER:PLAINTEXT",
                        "listener.name.other.max.connections": 1, "broker.heartbeat.interval.ms": 100}
    return port


def resource(kind, name, key, value, operation=SET):
    return {"resource_type": kind, "resource_name": name, "configs": [{"name": key, "value": value, "config_operation": operation}]}


class Requests:
    """For a TestCase with a `client`."""

    def connect(self, port):
        return self.enterContext(contextlib.closing(Client(port, MESSAGES)))

    def wait_for(self, condition):
        self.assertTrue(until(condition, 60, 0.02))

    def alter(self, *change, **fields):
        return self.client.call("IncrementalAlterConfigs", 1, resources=[resource(*change)], **fields)["responses"][0]["error_code"]

    def describe(self, kind, name):
        """{key: (value, source)}, or the error code."""
        result = self.client.call("DescribeConfigs", 4, resources=[{"resource_type": kind, "resource_name": name}])["results"][0]
        return result["error_code"] or {one["name"]: (one["value"], one["config_source"]) for one in result["configs"]}

    def create(self, name, validate_only=False, **fields):
        topic = {"name": name, "num_partitions": 4, "replication_factor": 1} | fields
        return self.client.call("CreateTopics", 7, topics=[topic], timeout_ms=30_000, validate_only=validate_only)["topics"][0]["error_code"]

    def upgrade(self, levels, **fields):
        updates = [{"feature": name, "max_version_level": level} for name, level in levels.items()]
        return self.client.call("UpdateFeatures", 2, feature_updates=updates, **fields)["error_code"]

    def features(self):
        response = self.client.call("ApiVersions", 4, client_software_name="a", client_software_version="1")
        return {one["name"]: one["max_version_level"] for one in response["finalized_features"]}


class Cases(Requests):
    """For a TestCase with a running `node` at release 4.4, and the `other_port` that `extend` returned."""

    def setUp(self):
        self.client = self.connect(self.node.port)

    def test_harmless_settings_are_validated_stored_and_described(self):
        for kind, name, source, values in ((BROKER, "1", 2, BROKER_VALUES), (GROUP, "g", 8, GROUP_VALUES), (METRICS, "m", 7, METRICS_VALUES)):
            for key, (valid, *invalid) in values.items():
                with self.subTest(key):
                    for value in invalid:
                        self.assertIn(self.alter(kind, name, key, value), (INVALID_CONFIG, INVALID_REQUEST) if kind == BROKER else (INVALID_CONFIG,), value)
                    self.assertEqual(self.alter(kind, name, key, valid), 0)
                    # Kafka rejects a listener's setting while its broker has not applied the previous change.
                    self.assert_stored(kind, name, source, {key: [valid]})
            self.assert_stored(kind, name, source, values)

    def assert_stored(self, kind, name, source, values):
        expected = {key: (valid, source) for key, (valid, *_) in values.items()}
        last = list(expected)[-1]
        self.wait_for(lambda: self.describe(kind, name).get(last) == expected[last])
        self.assertEqual(expected.items() - self.describe(kind, name).items(), set())

    def test_invalid_requests(self):
        for change in ((BROKER, "", "sasl.kerberos.service.name", "a"), (BROKER, "", "cordoned.log.dirs", "*"),
                       (BROKER, "1", "cordoned.log.dirs", "/none"), (BROKER, "1", "cordoned.log.dirs", f"*,{self.node.data}/a"),
                       (METRICS, "", "metrics", "a"), (METRICS, "m", "other", "1"), (METRICS, "m", "interval.ms", "99"),
                       (LOGGER, "2", "root", "INFO"), (LOGGER, "", "root", "INFO"), (LOGGER, "1", "root", None),
                       (LOGGER, "1", "root", None, DELETE), (LOGGER, "1", "root", "INFO", APPEND)):
            self.assertEqual(self.alter(*change), INVALID_REQUEST, change)
        for logger, level in (("root", "info"), ("root", "OFF"), ("no.such.logger", "INFO")):
            self.assertEqual(self.alter(LOGGER, "1", logger, level), INVALID_CONFIG, level)
        for kind, name in ((LOGGER, ""), (LOGGER, "2"), (METRICS, "")):
            self.assertEqual(self.describe(kind, name), INVALID_REQUEST)
        legacy = self.client.call("AlterConfigs", 2, resources=[{"resource_type": LOGGER, "resource_name": "1"}])
        self.assertEqual(legacy["responses"][0]["error_code"], INVALID_REQUEST)

    def test_one_request_changes_loggers_and_other_resources(self):
        for port, version, level in ((self.node.port, 0, "WARN"), (self.node.controller_port, 1, "INFO")):
            changes = [resource(LOGGER, "1", "root", level), resource(METRICS, "mixed", "metrics", level), resource(GROUP, "g", "x", "1")]
            results = self.connect(port).call("IncrementalAlterConfigs", version, resources=changes)["responses"]
            self.assertEqual({one["resource_type"]: one["error_code"] for one in results}, {LOGGER: 0, METRICS: 0, GROUP: INVALID_CONFIG})
            self.assertEqual(self.alter(LOGGER, "1", "root", "FATAL", validate_only=True), 0)
            self.assertEqual(self.describe(LOGGER, "1")["root"], (level, 6))
        self.wait_for(lambda: self.describe(METRICS, "mixed")["metrics"] == ("INFO", 7))

    def test_an_invalid_broker_setting_fails_only_its_resource(self):
        changes = [resource(BROKER, "1", "num.replica.fetchers", "64"), resource(METRICS, "kept", "metrics", "a")]
        results = self.client.call("IncrementalAlterConfigs", 1, resources=changes)["responses"]
        self.assertEqual({one["resource_type"]: one["error_code"] for one in results}, {BROKER: INVALID_REQUEST, METRICS: 0})
        self.wait_for(lambda: self.describe(METRICS, "kept")["metrics"] == ("a", 7))

    def test_a_full_listener_makes_connections_wait(self):
        key = "listener.name.other.max.connections"
        pool = self.enterContext(concurrent.futures.ThreadPoolExecutor())
        first = self.connect(self.other_port)
        self.assertTrue(first.call("ApiVersions", 0))
        for make_room in (first.close, lambda: self.alter(BROKER, "", key, "2"), lambda: self.alter(BROKER, "1", key, "3")):
            response = pool.submit(self.connect(self.other_port).call, "ApiVersions", 0)
            self.assertRaises(TimeoutError, response.result, 0.3)
            self.assertTrue(self.connect(self.node.port).call("ApiVersions", 0))
            make_room()
            self.assertTrue(response.result(60))

    def test_cordoned_directories_get_no_replicas(self):
        def cordon(value, expected):
            self.assertEqual(self.alter(BROKER, "1", "cordoned.log.dirs", value), 0)
            self.wait_for(lambda: {one["log_dir"] for one in self.client.call("DescribeLogDirs", 5)["results"] if one["is_cordoned"]} == expected)
        first, second = self.node.properties["log.dirs"].split(",")
        cordon(second, {second})
        self.assertEqual(self.create("placed"), 0)
        self.wait_for(lambda: len(list(pathlib.Path(first).glob("placed-*"))) == 4)
        moved = self.client.call("AlterReplicaLogDirs", 2, dirs=[{"path": second, "topics": [{"name": "placed", "partitions": [0]}]}])
        self.assertEqual(moved["results"][0]["partitions"][0]["error_code"], INVALID_ASSIGNMENT)
        cordon("*", {first, second})
        self.wait_for(lambda: self.create("next", validate_only=True) == INVALID_REPLICATION_FACTOR)
        self.assertEqual(self.create("next", num_partitions=-1, replication_factor=-1, assignments=[{"broker_ids": [1]}]), INVALID_ASSIGNMENT)
        cordon("", set())
        self.wait_for(lambda: self.create("next") == 0)

    def test_token_requests_need_authentication(self):
        for api in (f"{verb}DelegationToken" for verb in ("Create", "Renew", "Expire", "Describe")):
            for version in MESSAGES[api + "Request"].versions:
                self.assertEqual(self.client.call(api, version)["error_code"], TOKEN_REQUEST_NOT_ALLOWED)

    def test_details_that_clients_rely_on(self):
        self.wait_for(lambda: self.client.call("FindCoordinator", 2, key="g")["error_code"] == 0)
        self.assertEqual(self.client.call("FindCoordinator", 2, key="g")["error_message"], "NONE")
        self.assertEqual(self.client.call("FindCoordinator", 4, coordinator_keys=["g"])["coordinators"][0]["error_message"], "")
        self.assertEqual(list(self.describe(TOPIC, "__consumer_offsets"))[::12],
                         ["compression.type", "follower.replication.throttled.replicas", "message.timestamp.type", "segment.index.bytes"])
