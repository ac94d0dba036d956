"""Settings of nodes that have no plaintext listener and an authorizer, and the logins of their users. Apache Kafka accepts them too.

CLIENT offers every SASL mechanism over TLS. MUTUAL and CONTROLLER require a certificate. Brokers use SCRAM between them.
"""

import pathlib
import secrets
import socket
import subprocess

from certificates import Identity
from sasl_peers import BEARER_MODULE, PLAIN_MODULE, SCRAM_MODULE, TOKEN_LOGIN, SaslClient, salted_password, validator_properties

# isort: split
from acl_cluster import AUTHORIZER, wait_for
from cluster_harness import Cluster
from ports import free_port

SHA_256, SHA_512 = "SCRAM-SHA-256", "SCRAM-SHA-512"
SCRAM_IDS = {SHA_256: 1, SHA_512: 2}
# Each user has one way to log in. None is a client certificate.
MECHANISMS = {"plain": "PLAIN", "scram256": SHA_256, "scram512": SHA_512, "token": "OAUTHBEARER", "certificate": None,
              "stranger": "PLAIN", "node": SHA_512, "admin": None}


def run(*command, check=True):
    result = subprocess.run(list(map(str, command)), stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=240, check=False)
    assert not (check and result.returncode), result
    return result


class SecuredClient(SaslClient):
    """Raw requests on one TLS connection."""

    def __init__(self, port, context):
        super().__init__(port)
        self.socket = context.wrap_socket(socket.create_connection(("127.0.0.1", port), timeout=60), server_hostname="127.0.0.1")
        self.stream = self.socket.makefile("rb")


class Credentials:
    """The certificates and random passwords of one test. `provider` is a running IdentityProvider."""

    def __init__(self, directory, provider):
        self.directory, self.provider = pathlib.Path(directory), provider
        self.ca = Identity(directory)
        self.identities = {name: self.ca.issue(f"CN={name},O=example") for name in ("node", "admin", "certificate")}
        self.passwords = {name: secrets.token_hex(12) for name in (*MECHANISMS, "store")}
        provider.secrets["token"] = self.passwords["token"]
        self.token_url, self.keys_url = provider.url + "/token", provider.url + "/keys"
        self.java_option = f"-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls={self.token_url},{self.keys_url}"
        self.format_options = ["--add-scram", f"{SHA_512}=[name=node,password={self.passwords['node']}]"]

    def jaas(self, user):
        module = PLAIN_MODULE if MECHANISMS[user] == "PLAIN" else SCRAM_MODULE
        return f'{module} username="{user}" password="{self.passwords[user]}";'

    def server_properties(self, client_port, mutual_port, controller_port):
        """Without the stores."""
        users = " ".join(f'user_{user}="{self.passwords[user]}"' for user, mechanism in MECHANISMS.items() if mechanism == "PLAIN")
        return {
            "listeners": f"CLIENT://127.0.0.1:{client_port},MUTUAL://127.0.0.1:{mutual_port},CONTROLLER://127.0.0.1:{controller_port}",
            "listener.security.protocol.map": "CLIENT:SASL_SSL,MUTUAL:SSL,CONTROLLER:SSL", "inter.broker.listener.name": "CLIENT",
            "ssl.client.auth": "required", "ssl.principal.mapping.rules": "RULE:^CN=([a-z]+),O=example$/$1/",
            "sasl.enabled.mechanisms": f"PLAIN,{SHA_256},{SHA_512},OAUTHBEARER", "sasl.mechanism.inter.broker.protocol": SHA_512,
            "listener.name.client.plain.sasl.jaas.config": f"{PLAIN_MODULE} {users};",
            "listener.name.client.scram-sha-256.sasl.jaas.config": f"{SCRAM_MODULE};",
            "listener.name.client.scram-sha-512.sasl.jaas.config": self.jaas("node"), **validator_properties("CLIENT", self.keys_url),
            "listener.name.client.oauthbearer.sasl.jaas.config": f'{BEARER_MODULE} unsecuredLoginStringClaim_sub="unused";',
            "authorizer.class.name": AUTHORIZER, "super.users": "User:node;User:admin", "auto.create.topics.enable": "false"}

    def client_file(self, user, more=None):
        """Writes Kafka's client properties for a user."""
        mechanism = MECHANISMS[user]
        properties = {"security.protocol": "SASL_SSL", "sasl.mechanism": mechanism, "ssl.truststore.type": "PEM",
                      "ssl.truststore.location": self.ca.trust_store}
        if mechanism is None:
            properties = {"security.protocol": "SSL", **self.identities[user].properties()}
        elif mechanism == "OAUTHBEARER":
            properties |= {"sasl.login.callback.handler.class": TOKEN_LOGIN, "sasl.oauthbearer.token.endpoint.url": self.token_url,
                           "sasl.jaas.config": f'{BEARER_MODULE} clientId="{user}" clientSecret="{self.passwords[user]}";'}
        else:
            properties["sasl.jaas.config"] = self.jaas(user)
        path = self.directory / f"{user}.properties"
        path.write_text("".join(f"{key}={value}\n" for key, value in (properties | (more or {})).items()))
        return path

    def token(self, user):
        return self.provider.keys[0].token(sub=user)

    def connect(self, node, user):
        """A client that has logged in to the node, or None if the node rejected its password or token."""
        mechanism = MECHANISMS[user]
        if mechanism is None:
            return SecuredClient(node.mutual_port, self.ca.client_context(self.identities[user]))
        client = SecuredClient(node.broker_port, self.ca.client_context())
        if mechanism == "PLAIN":
            response = client.plain(user, self.passwords[user])
        elif mechanism == "OAUTHBEARER":
            response = client.bearer(self.token(user))
        else:
            response = client.scram(mechanism, user, self.passwords[user])
        return client.close() if response["error_code"] else client

    def can_log_in(self, node, user):
        if client := self.connect(node, user):
            client.close()
        return client is not None

    def call(self, node, user, api, version, /, **values):
        with self.connect(node, user) as client:
            return client.call(api, version, **values)

    def add_scram_user(self, node, user):
        mechanism, salt = MECHANISMS[user], secrets.token_bytes(16)
        entry = {"name": user, "mechanism": SCRAM_IDS[mechanism], "iterations": 4096, "salt": salt,
                 "salted_password": salted_password(mechanism, self.passwords[user], salt, 4096)}
        results = self.call(node, "admin", "AlterUserScramCredentials", 0, deletions=[], upsertions=[entry])["results"]
        assert [result["error_code"] for result in results] == [0], results


class SecuredCluster(Cluster):
    """Three combined nodes. The MUTUAL listener has its key in the properties, and the others have an encrypted key store."""

    def __init__(self, credentials):
        super().__init__(credentials.directory, combined=3)
        self.credentials, self.format_options, self.start_seconds = credentials, credentials.format_options, 120
        self.config = {"default.replication.factor": 3, "min.insync.replicas": 2, "offsets.topic.num.partitions": 3,
                       "group.initial.rebalance.delay.ms": 0, "broker.heartbeat.interval.ms": 300, "broker.session.timeout.ms": 3000,
                       "replica.fetch.backoff.ms": 100}
        own, password = credentials.identities["node"], credentials.passwords["store"]
        stores = {"ssl.truststore.type": "PEM", "ssl.truststore.location": own.trust_store, "listener.name.mutual.ssl.keystore.type": "PEM",
                  "listener.name.mutual.ssl.keystore.key": own.key_text().replace("\n", " "),
                  "listener.name.mutual.ssl.keystore.certificate.chain": own.chain_text().replace("\n", " ")}
        for prefix in ("listener.name.client.ssl.keystore", "listener.name.controller.ssl.keystore"):
            stores |= {f"{prefix}.location": own.pkcs12(password), f"{prefix}.password": password}
        for node in self.nodes:
            node.mutual_port, node.metrics_port = free_port(), free_port()
            node.properties = {**credentials.server_properties(node.broker_port, node.mutual_port, node.controller_port), **stores,
                               "squall.metrics.port": node.metrics_port}

    def bootstrap_of(self, user):
        return ",".join(f"127.0.0.1:{node.broker_port if MECHANISMS[user] else node.mutual_port}" for node in self.nodes)

    def admin(self, api, version, /, node=None, **values):
        return self.credentials.call(node or next(one for one in self.nodes if one.alive), "admin", api, version, **values)

    def is_whole(self, topic=None, partitions=0):
        assert all(node.alive for node in self.nodes), self.last_words()
        try:
            views = [self.admin("Metadata", 12, node=node, topics=None) for node in self.nodes]
        except OSError:
            return False
        return all(view and len(view["brokers"]) == 3
                   and sum(len(one["partitions"]) for one in view["topics"] if one["name"] == topic) == partitions
                   and all(len(partition["isr_nodes"]) == 3 for one in view["topics"] for partition in one["partitions"]) for view in views)

    def active_controller(self):
        def leader():
            quorum = self.admin("DescribeQuorum", 0, topics=[{"topic_name": "__cluster_metadata", "partitions": [{"partition_index": 0}]}])
            return [self.node(one["leader_id"]) for topic in quorum["topics"] for one in topic["partitions"] if one["leader_id"] > 0]
        return wait_for(leader)[0]
