"""Sends every row of acl_rows.py as every kind of principal, and prints the answers as text.

acl_matrix.txt holds Apache Kafka's answers. `tests/kafka/acl_test.py --record` writes it again.
"""

import collections
import io
import pathlib
import re

from acl_cluster import DENY, PREFIXED, RESOURCES, acl, secured_node, wait_for
from acl_rows import ROWS
from wire_codec import Codec

EXPECTED = pathlib.Path(__file__).with_suffix(".txt")
HEADER = """\
# The answers of Apache Kafka 4.4 to acl_rows.py. Written by `tests/kafka/acl_test.py --record`.
# An answer lists the error codes, the authorized operations in hexadecimal, and what the response discloses.
# only-X has the one permission X. not-X has all permissions and a deny rule for X. Principals that are left out get the first answer.
"""
LISTENERS = ("broker", "controller")
DENIALS = {29: "TOPIC", 30: "GROUP", 31: "CLUSTER", 53: "TRANSACTIONAL_ID"}
PERMISSIONS = [(operation, resource) for resource, operations in {
    "Topic": "Read Write Create Delete Alter Describe DescribeConfigs AlterConfigs",
    "Group": "Read Delete Describe DescribeConfigs AlterConfigs",
    "Cluster": "Create Delete Alter Describe ClusterAction DescribeConfigs AlterConfigs IdempotentWrite",
    "TransactionalId": "Write Describe"}.items() for operation in operations.split()]
# These send every version of a request. The other principals send the latest.
ALL_VERSIONS = ("unauthenticated", "ungranted", "denied", "granted", "tenant")


def everything(user, **options):
    return [acl(user, "All", resource, **options) for resource in RESOURCES]


def principals():
    """{user: its ACLs}"""
    found = {
        "unauthenticated": [], "ungranted": [], "denied": everything("denied") + everything("denied", permission=DENY),
        "granted": everything("granted"),
        "tenant": [acl("tenant", "All", "Topic", "ord", pattern=PREFIXED), acl("tenant", "All", "Topic", "pay"),
                   acl("tenant", "All", "Group", "bill", pattern=PREFIXED), acl("tenant", "All", "Group", "readers"),
                   acl("tenant", "All", "TransactionalId", "ledger")],
        "shadowed": [acl("shadowed", "All", "Topic", "orders"), acl("shadowed", "All", "Topic", "o", pattern=PREFIXED, permission=DENY)],
        "this-host": everything("this-host", host="127.0.0.1"), "other-host": everything("other-host", host="192.0.2.1"),
        "this-network": everything("this-network", host="127.0.0.0/9"), "other-network": everything("other-network", host="127.128.0.0/9")}
    for operation, resource in PERMISSIONS:
        only, all_but = f"only-{resource}{operation}", f"not-{resource}{operation}"
        found[only] = [acl(only, operation, resource)]
        found[all_but] = [*everything(all_but), acl(all_but, operation, resource, permission=DENY)]
    return found


def matrix_node(directory):
    # With two replicas automatic creation fails after it is authorized, so it leaves no topic behind.
    return secured_node(directory, principals(), {
        "default.replication.factor": 2, "group.consumer.session.timeout.ms": 900_000, "group.consumer.max.session.timeout.ms": 900_000,
        "share.coordinator.state.topic.num.partitions": 1, "share.coordinator.state.topic.replication.factor": 1,
        "share.coordinator.state.topic.min.isr": 1})


def fields_of(value, suffix):
    if isinstance(value, list):
        return [found for one in value for found in fields_of(one, suffix)]
    if isinstance(value, dict):
        return [found for name, one in value.items() for found in ([one] if name.endswith(suffix) else fields_of(one, suffix))]
    return []


def version_range(versions):
    return f"v{versions[0]}" if len(versions) == 1 else f"v{versions[0]}-{versions[-1]}" if versions[-1] - versions[0] < len(versions) \
        else ",".join(f"v{one}" for one in versions)


def sections(text):
    """{heading: answers}"""
    return dict(re.findall(r"(?m)^(\w.*)\n((?: .*\n)*)", text))


def rows_of(api, listener):
    return [row for row in ROWS if row.api == api and row.listener in (None, listener)]


class Matrix:
    def __init__(self, clients):
        self.clients, self.messages, self.admin = clients, clients.messages, clients.admin
        self.principals = principals()
        self.doomed = None
        upgrade = {"feature": "metadata.version", "max_version_level": 33}  # for networks as hosts
        assert self.admin("UpdateFeatures", 2, feature_updates=[upgrade])["error_code"] == 0
        clients.grant(*(one for acls in self.principals.values() for one in acls))
        self.ids = {name: clients.create_topic(name, partitions=2) for name in ("orders", "payroll")}
        clients.start_coordinators()
        self.create_groups()
        self.open_transaction()

    def create_groups(self):
        topics = [{"name": name, "partitions": [{"committed_offset": 1}]} for name in self.ids]
        assert not any(fields_of(self.admin("OffsetCommit", 9, group_id="billing", topics=topics), "error_code"))
        join = {"group_id": "readers", "member_id": "reader", "rebalance_timeout_ms": 60_000, "subscribed_topic_names": ["payroll"], "topic_partitions": []}
        wait_for(lambda: (self.admin("ConsumerGroupHeartbeat", 1, **join)["assignment"] or {}).get("topic_partitions"))

    def open_transaction(self):
        def init():
            response = self.admin("InitProducerId", 4, transactional_id="ledger", transaction_timeout_ms=900_000)
            return response["error_code"] == 0 and response
        producer = wait_for(init)
        added = self.admin("AddPartitionsToTxn", 3, v3_and_below_transactional_id="ledger", v3_and_below_producer_id=producer["producer_id"],
                           v3_and_below_producer_epoch=producer["producer_epoch"],
                           v3_and_below_topics=[{"name": name, "partitions": [0]} for name in self.ids])
        assert not any(fields_of(added, "error_code")), added

    def doomed_topic(self):
        """Creates the topic `doomed` unless it exists, and returns its id."""
        topic = {"name": "doomed", "num_partitions": 1, "replication_factor": 1}
        created = self.admin("CreateTopics", 7, topics=[topic], timeout_ms=30_000)["topics"][0]
        self.doomed = self.doomed if created["error_code"] else created["topic_id"]
        return self.doomed

    def answer(self, row, listener, version, user):
        client = self.clients.of(None if user == "unauthenticated" else user, listener)
        response = client.call(row.api, version, **(row.request(self, version) if callable(row.request) else row.request))
        if row.api.startswith("Sasl") or user == "unauthenticated":
            client.close()
        if response is None:
            return "closed"
        if row.api == "Envelope" and response["error_code"] == 0:
            message = self.messages["CreateTopicsResponse"]
            response = Codec(message, 4).decode(message.fields, io.BytesIO(response["response_data"][4:]))
        # Clients read no further than an error of the whole request.
        codes = [response["error_code"]] if response.get("error_code") else [code for code in fields_of(response, "error_code") if code]
        words = sorted(DENIALS.get(code, str(code)) for code in codes if row.exact or code in DENIALS) or ["ok"]
        words += sorted(f"{bits:#x}" for bits in fields_of(response, "authorized_operations") if bits >= 0)
        shown = sorted(map(str, row.shows(response))) if row.shows else []
        return " ".join(words) + (f" [{' '.join(shown)}]" if shown else "")

    def section(self, row, listener, versions):
        users = collections.defaultdict(list)  # by answer
        for user in self.principals:
            sent = versions if user in ALL_VERSIONS else versions[-1:]
            by_answer = collections.defaultdict(list)
            for version in sent:
                by_answer[self.answer(row, listener, version, user)].append(version)
            for answer, some in by_answer.items():
                users[answer].append(user if some == sent else f"{user}({version_range(some)})")
        commonest = max(users, key=lambda answer: len(users[answer]))
        users[commonest] = [user for user in users[commonest] if user.partition("(")[0] in ALL_VERSIONS] + ["..."]
        lines = [f"  {answer}: {' '.join(users[answer])}\n" for answer in sorted(users, key=lambda answer: (answer != commonest, answer))]
        return " ".join(filter(None, (listener, row.api, row.variant, version_range(versions)))) + "\n" + "".join(lines)

    def run(self, served):
        """`served` is {listener: {API name: versions}}."""
        return HEADER + "".join(
            self.section(row, listener, [version for version in served[listener][row.api] if row.since <= version <= row.until])
            for row in ROWS for listener in LISTENERS if row.api in served[listener] and row.listener in (None, listener))
