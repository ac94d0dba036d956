#!/usr/bin/python3
"""Kafka's transactions tool works against Squall, and transactions in every state survive a change of server on one directory."""

import re
import tempfile
import unittest

import differential
import transaction_cases
from apache_kafka import BUILD, LATEST, Node, run_tool
from differential import wait_for
from wire_codec import kafka_messages

PRODUCER_FENCED = 90
TOPIC = "payments"


class Transactions(unittest.TestCase):
    def start(self, server):
        directory = self.enterContext(tempfile.TemporaryDirectory(prefix="squall-test-"))
        self.node = self.enterContext(Node(directory, differential.PROPERTIES))
        self.node.format()
        messages = kafka_messages(BUILD / "kafka" / LATEST / f"kafka-clients-{LATEST}.jar")
        self.session = transaction_cases.Session(server(self.node), messages)
        self.addCleanup(self.session.client.close)
        self.session.use_new_topic(TOPIC)

    def prepare(self, state):
        """Returns the values that identify the new transaction."""
        self.session.prepare(state)
        return dict(self.session.bound)

    def tool(self, *arguments):
        """Runs kafka-transactions, and returns the rows of its table."""
        output = run_tool("org.apache.kafka.tools.TransactionsCommand", "--bootstrap-server", self.node.address, *arguments).stdout
        rows = [[cell.strip() for cell in line.split("\t")] for line in output.splitlines()]
        return [dict(zip(rows[0], row, strict=True)) for row in rows[1:]]

    def last_stable_offset(self):
        wanted = {"name": TOPIC, "partitions": [{"timestamp": -1}]}
        return self.session.call("ListOffsets", 2, replica_id=-1, isolation_level=1, topics=[wanted])["topics"][0]["partitions"][0]["offset"]

    def create_hanging_transaction(self):
        """Writes a transactional batch that the coordinator does not know of, which needs verification to be off."""
        setting = {"name": "transaction.partition.verification.enable", "value": "false"}
        self.session.succeed("IncrementalAlterConfigs", 1, resources=[{"resource_type": 4, "resource_name": "", "configs": [setting]}])
        self.session.wait_for_metadata()
        hanging = self.prepare("empty")
        self.session.produce("old")
        return hanging

    def test_the_transactions_tool(self):
        self.start(Node.start_squall)
        hanging = self.create_hanging_transaction()
        committed, ongoing = self.prepare("old committed"), self.prepare("new open")
        hanging_start, ongoing_start = 4, 9
        self.assertEqual({row["TransactionalId"]: (int(row["ProducerId"]), row["TransactionState"]) for row in self.tool("list")},
                         {one["$id"]: (one["$producer"], state)
                          for one, state in ((hanging, "Empty"), (committed, "CompleteCommit"), (ongoing, "Ongoing"))})
        (described,) = self.tool("describe", "--transactional-id", ongoing["$id"])
        self.assertEqual([described[name] for name in ("CoordinatorId", "ProducerEpoch", "TransactionState", "TransactionTimeoutMs")],
                         ["1", "2", "Ongoing", "900000"])
        self.assertCountEqual(described["TopicPartitions"].split(","), [f"{TOPIC}-0", "__consumer_offsets-0"])
        partition = ["--topic", TOPIC, "--partition", 0]
        starts = {int(row["ProducerId"]): row["CurrentTransactionStartOffset"] for row in self.tool("describe-producers", *partition)}
        self.assertEqual([starts[one["$producer"]] for one in (hanging, committed, ongoing)], [str(hanging_start), "None", str(ongoing_start)])

        found = self.tool("find-hanging", "--broker-id", 1)
        self.assertEqual([(row["Topic"], int(row["ProducerId"]), int(row["StartOffset"])) for row in found],
                         [(TOPIC, hanging["$producer"], hanging_start)])
        self.assertEqual(self.last_stable_offset(), hanging_start)
        self.tool("abort", *partition, "--start-offset", hanging_start)
        self.assertEqual(self.last_stable_offset(), ongoing_start)

        self.tool("forceTerminateTransaction", "--transactionalId", ongoing["$id"])
        self.session.stable_state()
        self.assertEqual(self.last_stable_offset(), self.session.end_offsets()[0])
        self.assertEqual(self.session.call("EndTxn", 5, **self.session.producer(), committed=True)["error_code"], PRODUCER_FENCED)

    def observe(self, transaction):
        self.session.bound = transaction
        observed = self.session.observe(None)
        observed["transaction"]["topics"].sort(key=lambda topic: topic["topic"])
        return observed

    def hand_over(self, stop, server):
        """The next server must describe every transaction as this one does, and commit the open ones."""
        transactions = {state: self.prepare(state) for state in transaction_cases.STATES}
        before = {state: self.observe(one) for state, one in transactions.items()}
        stable = self.last_stable_offset()
        stop(self.node)
        self.session.client.close()
        server(self.node)
        self.session.wait_for_coordinators()
        wait_for(lambda: min(self.session.end_offsets()) >= 0)
        self.assertEqual({state: self.observe(one) for state, one in transactions.items()}, before)
        self.assertEqual(self.last_stable_offset(), stable)
        for state, version in (("old open", 4), ("new open", 5)):
            self.session.bound = transactions[state]
            self.session.produce(state.split()[0])
            self.session.succeed("EndTxn", version, **self.session.producer(), committed=True)
            after = self.observe(transactions[state])
            self.assertEqual((after["transaction"]["transaction_state"], after["offset"]), ("CompleteCommit", [0, 5]))
        self.assertEqual(self.last_stable_offset(), self.session.end_offsets()[0])

    def decoded_states(self):
        files = ",".join(map(str, sorted(self.node.data.glob("__transaction_state-0/*.log"))))
        result = run_tool("org.apache.kafka.tools.DumpLogSegments", "--transaction-log-decoder", "--files", files)
        self.assertNotRegex(result.stdout + result.stderr, r"Error at offset|Exception|[Uu]nknown|isvalid: false")
        return set(re.findall(r'"transactionStatus":"(\w+)"', result.stdout))

    def test_each_server_continues_the_transactions_of_the_other(self):
        self.start(Node.start_squall)
        for state in transaction_cases.STATES[2:4]:
            self.prepare(state)
        self.assertEqual(self.decoded_states(), {"Empty", "Ongoing", "PrepareCommit", "CompleteCommit", "PrepareAbort", "CompleteAbort"})
        self.hand_over(Node.kill, Node.start_kafka)
        self.assertEqual([line for line in self.node.output().splitlines() if "] ERROR " in line], [])
        self.hand_over(Node.stop, Node.start_squall)


if __name__ == "__main__":
    unittest.main()
