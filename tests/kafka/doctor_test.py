#!/usr/bin/python3
"""`squall doctor` on Apache Kafka with the JMX exporter, and the incidents on Squall that take too long for the default tests."""

import json
import sys
import unittest

from apache_kafka import BUILD, QUICK_START, TOP, needs

sys.path.append(str(TOP / "tests" / "doctor" / "sources"))

from real_cluster import Incidents, running_cluster, until  # noqa: E402
from real_squall_test import start_squall  # noqa: E402
from run_doctor import report  # noqa: E402

# isort: split
from prometheus_server import running_prometheus  # noqa: E402

AGENT = BUILD / "kafka" / "jmx-exporter" / "jmx_prometheus_javaagent-1.0.1.jar"
RULES = TOP / "tools" / "monitoring" / "jmx-exporter.yml"


def lower_case_rules():
    """Names such as kafka_server_brokertopicmetrics_bytesin_total. They have neither means nor a node id."""
    attributes = [("PerSec", "Count", "_total", "COUNTER"), ("", "Value", "", "GAUGE"), ("", "Count", "_count", "COUNTER"),
                  ("", r"(\d+)thPercentile", "", "GAUGE")]
    rules = []
    for ending, attribute, suffix, kind in attributes:
        for count in (2, 1, 0):
            labels = {f"${4 + 2 * index}": f"${5 + 2 * index}" for index in range(count)}
            if "Percentile" in attribute:
                labels["quantile"] = f"0.${4 + 2 * count}"
            pattern = rf"^kafka\.(\w+)<type=([^,]+), name=([^,]+){ending}" + ", ([^=]+)=([^,]+)" * count + f"><>{attribute}:"
            rules.append({"pattern": pattern, "name": f"kafka_$1_$2_$3{suffix}", "type": kind, "labels": labels, "cache": True})
    return f"lowercaseOutputName: true\nrules: {json.dumps(rules)}\n"


def start_kafka(node):
    """Each node has other exporter rules: Squall's, none, and lower-case ones."""
    needs("the JMX exporter", AGENT.exists(), f"run tests/kafka/fetch_kafka.sh {BUILD / 'kafka'}")
    # Reading every MBean takes seconds of CPU time for each scrape.
    mbeans = RULES.read_text().partition("\nrules:")[0] + "\n"
    rules = node.directory / "exporter.yml"
    rules.write_text({1: RULES.read_text(), 2: mbeans, 3: mbeans + lower_case_rules()}[node.id])
    node.start_kafka(wait=False, options=(*QUICK_START, f"-javaagent:{AGENT}=127.0.0.1:{node.metrics_port}:{rules}"))


class RealKafka(Incidents, unittest.TestCase):
    interval = "1s"

    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(running_cluster(start_kafka))
        cls.report_when_empty = report("--bootstrap-server", cls.cluster.bootstrap, "--duration", "2s", "--timeout", "30s")
        cls.topics_after_the_doctor = set(cls.cluster.list_topics().topics)
        cls.cluster.start_traffic()

    def test_1_the_doctor_creates_no_topic(self):
        self.assertEqual((len(self.report_when_empty["cluster"]["nodes"]), self.topics_after_the_doctor), (3, set()))

    def test_2_a_healthy_cluster_has_no_findings(self):
        self.check_healthy("kafka", 10)

    def test_3_endpoints_alone_show_a_node_whose_rules_omit_its_id(self):
        one, two, three = self.cluster.endpoints
        unnamed = self.watch(0, ["--metrics-endpoint", f"{one},{two},{three}"])
        self.assertEqual([node["instance"] for node in unnamed["cluster"]["nodes"]], self.cluster.endpoints)
        # A rate needs two scrapes, which a busy machine may not finish in time.
        result = self.eventually(lambda result: all(row["records_per_second"] is not None for row in result["load"] if row["topic"] == "orders"),
                                 4, ["--metrics-endpoint", f"{one},{two},3={three}"])
        self.assertEqual([node["instance"] for node in result["cluster"]["nodes"]], self.cluster.endpoints)
        self.assert_sees_traffic(result)

    def test_3_prometheus_with_the_admin_api(self):
        with running_prometheus(targets=self.cluster.endpoints, job="kafka", interval_s=5) as server:
            until("Prometheus to scrape", lambda: len(server.query("count_over_time(process_cpu_seconds_total[1m]) >= 3")) == 3)
            result = self.watch(4, ["--prometheus", server.url, "--bootstrap-server", self.cluster.bootstrap])
        self.assertEqual([node["instance"] for node in result["cluster"]["nodes"]], self.cluster.endpoints)
        # Only the JMX metrics count bytes.
        self.assertTrue(any(one["topic"] == "orders" and one["bytes_per_second"] for one in result["flows"]), result["flows"])
        self.assert_sees_traffic(result)

    def test_4_hanging_transaction(self):
        self.check_hanging_transaction()

    def test_4_hot_key(self):
        self.check_hot_key(6)

    def test_4_leader_skew(self):
        self.check_leader_skew()

    def test_4_offset_rewind(self):
        self.check_offset_rewind(6)

    def test_4_rebalance_storm(self):
        self.check_rebalance_storm(15)

    def test_4_risky_durability(self):
        self.check_risky_durability()

    def test_4_slow_consumer(self):
        self.check_slow_consumer()

    def test_5_broker_down(self):
        self.check_broker_down(4)


class SlowIncidentsOnSquall(Incidents, unittest.TestCase):
    interval = "1s"

    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(running_cluster(start_squall))
        cls.cluster.start_traffic()

    def test_hanging_transaction(self):
        self.check_hanging_transaction()

    def test_slow_consumer(self):
        self.check_slow_consumer()


if __name__ == "__main__":
    unittest.main()
