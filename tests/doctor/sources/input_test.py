#!/usr/bin/python3
"""The sources of `squall doctor` on odd and bad input: metrics files, and mock HTTP and Kafka servers on loopback."""

import base64
import gzip
import os
import pathlib
import ssl
import subprocess
import tempfile
import time
import unittest

from mock_servers import HttpHandler, OldRestrictedBroker, serving
from run_doctor import blind_spots, rejection, report

# isort: split
from ports import free_port
from prometheus_server import running_prometheus

START = 1_700_000_000


def series(step, cluster="one"):
    """One scrape of a broker whose partition gets 50 records/s, ten seconds after the previous step."""
    return [(f'squall_node_info{{cluster_id="{cluster}",node_id="1",roles="broker"}}', 1),
            ('squall_partition_info{partition="0",replicas="1",topic="orders"}', 1),
            ('squall_partition_high_watermark{partition="0",topic="orders"}', 1000 + 500 * step),
            ('squall_group_committed_offset{group="billing",partition="0",topic="orders"}', 993 + 500 * step)]


def openmetrics(steps=4, stamp=lambda seconds: seconds):
    scrapes = [[f"{name} {value} {stamp(START + 10 * step)}\n" for name, value in series(step)] for step in range(steps)]
    return "".join(line for lines in zip(*scrapes, strict=True) for line in lines) + "# EOF\n"


def scrape():
    return "".join(f"{name} {value}\n" for name, value in series(0))


def figures(result):
    return [one["records_per_second"] for one in result["load"]], [(one["group"], one["records"]) for one in result["lag"]]


EXPECTED = ([50], [("billing", 7)])


class WithDirectory(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="squall-test-")))

    def write(self, content):
        path = self.directory / "m.txt"
        path.write_bytes(content.encode() if isinstance(content, str) else content)
        return path


class Files(WithDirectory):
    def test_every_spelling_gives_the_same_figures(self):
        text = openmetrics()
        spellings = {
            "plain": text,
            "BOM and CRLF": "\ufeff" + text.replace("\n", "\r\n"),
            "gzip": gzip.compress(text.encode()),
            "milliseconds without EOF": openmetrics(stamp=lambda seconds: seconds * 1000).removesuffix("# EOF\n"),
            "fractions, and no last line feed": openmetrics(stamp=lambda seconds: f"{seconds}.250").rstrip(),
            "blanks and commas": text.replace('"} ', '", }\t ').replace("{", " { ").replace("\n", " \n\n"),
            "exemplars": openmetrics(stamp=lambda seconds: f'{seconds} # {{trace_id="a b"}} 0.5 {seconds}'),
            "exponents and quoted names": text.replace(" 1500 ", " +1.5e3 ").replace("squall_partition_info{", '{"squall_partition_info",'),
            "NaN and other exporters": f"# HELP x y\nsquall_x NaN {START}\nsquall_y -Inf {START}\nnode_load1 1\n" + text,
            "longer than a buffer": "# padding\n" * 26200 + text,
        }
        for name, content in spellings.items():
            with self.subTest(name):
                result = report("--metrics", self.write(content))
                self.assertEqual(figures(result), EXPECTED)
                self.assertNotIn("truncated", blind_spots(result))

    def test_label_values_are_unescaped(self):
        result = report("--metrics", "-", input=openmetrics().replace("billing", r'a\"} #,\\ü\n'))
        self.assertEqual(figures(result)[1], [('a"} #,\\ü\n', 7)])

    def test_one_scrape_without_timestamps_has_lag_but_no_rates(self):
        self.assertEqual(figures(report("--metrics", self.write(scrape()))), ([None], EXPECTED[1]))

    def test_a_truncated_file_gives_a_partial_result(self):
        text = openmetrics()
        cuts = {"line 16: the last line has no line feed": text[:text.rindex(" 2493") + 3],
                "line 16: OpenMetrics text must end with '# EOF'": text.removesuffix("# EOF\n"),
                "the gzip data is truncated": gzip.compress(text.encode())[:-4]}
        for reason, content in cuts.items():
            with self.subTest(reason):
                result = report("--metrics", self.write(content))
                self.assertIn(reason, blind_spots(result))
                self.assertNotIn("offset-rewind", [one["cause"] for one in result["findings"]])

    def test_a_malformed_line_is_named(self):
        errors = {"squall_x{a=b} 1": "needs quotes", 'squall_x{a="b} 1': "closing quote", "squall_x 1,5": "expected a number, found '1,5'",
                  "squall_x": "expected a number", 'squall_x{a="1",a="2"} 1': "appears twice", "squall_x 1 2026-01-01": "Unix timestamp",
                  f"squall_x 1 {START}000000000": "Unix timestamp", f"squall_x 1 {START} 2": "after the timestamp",
                  "<html>": "expected a metric name", "squall_x 1": "all samples or none", "squall_x 1\rsquall_y 1": "carriage return",
                  f"{series(0)[2][0]} 1 {START}": "sort the samples", f"{series(0)[2][0]} 1 {START + 30}": "`instance` label"}
        for line, message in errors.items():
            with self.subTest(line):
                error = rejection("--metrics", self.write(openmetrics() + line + "\n"))
                self.assertIn("m.txt:18: invalid metrics text: ", error)
                self.assertIn(message, error)

    def test_a_file_that_is_not_of_one_cluster_is_rejected(self):
        text = openmetrics()
        corrupt = bytearray(gzip.compress(text.encode()))
        corrupt[-8] ^= 1
        other = text.replace("{", '{instance="b",').replace('"one"', '"two"')
        errors = {"those of clients": "kafka_consumer_fetch_manager_records_lag 9\n",
                  "no samples": "", "no metrics of Squall": "node_load1 1\n", "UTF-16": text.encode("utf-16"), "corrupt": bytes(corrupt),
                  "longer than 1 MiB": bytes(2 << 20), "appears twice": scrape() * 2, "several clusters (one, two)": text + other}
        for message, content in errors.items():
            with self.subTest(message):
                self.assertIn(message, rejection("--metrics", self.write(content)))
        self.assertIn("Is a directory", rejection("--metrics", self.directory))
        self.assertIn("No such file", rejection("--metrics", self.directory / "missing"))

    def test_kafkas_names_are_translated(self):
        """Broker 1 has the exporter's default names, and broker 2 lower-case ones. Broker 2 leads, and restarts at the third scrape."""
        lines = []
        for step in range(4):
            partition, end = 'topic="orders",partition="0"', 1000 + 500 * step
            lines += [f"{line} {(START + 10 * step) * 1000}\n" for line in (
                'kafka_server_app_info_start_time_ms{instance="a",id="1"} 5',
                'kafka_server_ReplicaManager_Value{instance="a",name="PartitionCount"} 1',
                f'kafka_cluster_Partition_Value{{instance="a",name="ReplicasCount",{partition}}} 0',
                f'kafka_log_Log_Value{{instance="a",name="LogEndOffset",{partition}}} {end - 3}',
                'kafka_server_replicamanager_partitioncount{instance="b",broker_id="2"} 1',
                f'kafka_cluster_partition_replicascount{{instance="b",{partition}}} 2',
                f'kafka_log_log_logendoffset{{instance="b",{partition}}} {end}',
                f'kafka_log_log_size{{instance="b",{partition}}} 4096',
                f'kafka_server_brokertopicmetrics_bytesin_total{{instance="b",topic="orders"}} {[7000, 9000, 2000, 4000][step]}')]
        result = report("--metrics", self.write("".join(lines)))
        self.assertEqual(result["cluster"]["software"], "kafka")
        self.assertEqual([(node["id"], node["instance"]) for node in result["cluster"]["nodes"]], [(1, "a"), (2, "b")])
        self.assertEqual([(one["leader"], one["records_per_second"], one["size_bytes"]) for one in result["load"]], [(2, 50, 4096)])
        self.assertEqual([one["bytes_per_second"] for one in result["flows"]], [200])


class MockEndpoint(HttpHandler):
    paths = []

    def trickle(self):
        self.wfile.write(b"HTTP/1.0 200 OK\r\n")
        for _ in range(3000):
            self.wfile.write(b"X-Slow: 1\r\n")
            time.sleep(0.05)

    def do_GET(self):
        self.paths.append(self.path)
        body = scrape().encode()
        allowed = self.headers["Authorization"] == "Basic " + base64.b64encode(b"me:se@cret").decode()
        {"/metrics": lambda: self.respond(200, gzip.compress(body), Content_Encoding="gzip"),
         "/charset": lambda: self.respond(200, body, Content_Encoding="UTF-8"),
         "/private": lambda: self.respond(200, body) if allowed else self.respond(401),
         "/moved": lambda: self.respond(302, Location="/target"),
         "/cut": lambda: self.respond(200, body[:-20], Content_Length=len(body)),
         "/html": lambda: self.respond(200, b"<html>\n"),
         "/other": lambda: self.respond(200, b"node_load1 1\n"),
         "/huge": lambda: self.respond(200, gzip.compress(b"\n" * (129 << 20), 1), Content_Encoding="gzip"),
         "/slow": self.trickle}.get(self.path, lambda: self.respond(404))()


class Endpoints(WithDirectory):
    def test_each_failure_is_a_blind_spot_with_its_reason(self):
        reasons = {"/moved": "HTTP 302: redirects are not followed", "/private": "HTTP 401", "/missing": "HTTP 404",
                   "/cut": "the connection broke", "/html": "invalid metrics text at line 1", "/other": "it exports no metrics",
                   "/huge": "the response is larger than 128 MiB"}
        with serving(MockEndpoint) as address:
            closed = f"127.0.0.1:{free_port()}"
            result = report("--duration", "0s", "--timeout", "2m", "--metrics-endpoint", ",".join([address, closed, *(address + path for path in reasons)]))
        self.assertEqual(figures(result)[1], EXPECTED[1])
        self.assertIn(f"metrics of {closed}: cannot connect", blind_spots(result))
        for path, reason in reasons.items():
            self.assertIn(f"metrics of {address}{path}: {reason}", blind_spots(result))
        self.assertNotIn("/target", MockEndpoint.paths)

    def test_a_character_set_as_content_encoding_is_ignored(self):
        with serving(MockEndpoint) as address:
            result = report("--duration", "0s", "--timeout", "1m", "--metrics-endpoint", f"{address}/charset")
        self.assertEqual(figures(result)[1], EXPECTED[1])

    def test_a_response_that_trickles_in_ends_at_the_timeout(self):
        with serving(MockEndpoint) as address:
            started = time.monotonic()
            self.assertIn("no complete response within 300 ms", rejection("--metrics-endpoint", f"{address}/slow", "--timeout", "300ms"))
            self.assertLess(time.monotonic() - started, 100)

    def test_tls_is_verified_and_the_password_is_not_shown(self):
        key, certificate = self.directory / "key.pem", self.directory / "certificate.pem"
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=127.0.0.1",
                        "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", certificate], check=True, capture_output=True)
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(certificate, key)
        with serving(MockEndpoint, tls) as address:
            arguments = ["--duration", "0s", "--timeout", "1m", "--metrics-endpoint", f"https://me:se%40cret@{address}/private"]
            error = rejection(*arguments)
            result = report(*arguments, env={**os.environ, "SSL_CERT_FILE": str(certificate)})
        self.assertIn("certificate is not trusted", error)
        self.assertEqual(result["sources"], [f"https://{address}/private"])
        self.assertNotIn("cret", error + str(result))

    def test_wrong_options_are_rejected(self):
        closed = f"127.0.0.1:{free_port()}"
        for arguments, message in (
                ([], "name a source"), (["--metrics-endpoint", f"ftp://{closed}"], "http:// or https://"),
                (["--metrics-endpoint", "127.0.0.1:99999"], "from 1 to 65535"), (["--metrics-endpoint", f"{closed},{closed}"], "given twice"),
                (["--bootstrap-server", "127.0.0.1"], "HOST:PORT"), (["--bootstrap-server", closed], "no source could be read"),
                (["--prometheus", closed, "--selector", "job=kafka"], "need quotes"), (["--prometheus", closed], "cannot connect"),
                (["--metrics-endpoint", closed, "--selector", 'a="b"'], "needs --prometheus")):
            with self.subTest(message):
                self.assertIn(message, rejection(*arguments))


class Prometheus(WithDirectory):
    def test_a_selector_and_a_time_range_choose_the_samples(self):
        steps = 720
        names = [[name.replace("{", f'{{instance="{cluster}:9404",job="{cluster}",') for name, _ in series(0, cluster)] for cluster in ("one", "two")]
        lines = [f"{names[cluster][index]} {series(step * (cluster + 1))[index][1]} {START + 10 * step}\n"
                 for index in range(4) for cluster in (0, 1) for step in range(steps)]
        with running_prometheus(metrics=self.write("".join(lines) + "# EOF\n")) as server:
            end = START + 10 * (steps - 1)
            source = ["--prometheus", server.url + "/", "--end", end, "--timeout", "1m"]
            result = report(*source, "--selector", 'job="one"', "--range", "5m")
            self.assertEqual(figures(result), EXPECTED)
            self.assertEqual(result["window"], {"from_ms": (end - 300) * 1000, "to_ms": end * 1000})
            self.assertNotIn("newest sample", blind_spots(result))
            stale = report("--prometheus", server.url, "--end", end + 600, "--timeout", "1m", "--selector", 'job="one"')
            self.assertIn("the newest sample in Prometheus is 600 s older", blind_spots(stale))
            thinned = report(*source, "--selector", '{job=~"t.o"}', "--range", "80m")
            self.assertAlmostEqual(figures(thinned)[0][0], 100, delta=5)
            self.assertIn("several clusters (one, two)", rejection(*source))
            self.assertIn("that match --selector", rejection(*source, "--selector", 'job="three"'))
            self.assertIn("the query was rejected", rejection(*source, "--selector", 'job=="one"'))


class AdminApi(unittest.TestCase):
    def test_missing_apis_and_permissions_are_blind_spots_and_the_rest_is_read(self):
        with serving(OldRestrictedBroker) as address:
            result = report("--bootstrap-server", f"127.0.0.1:{free_port()},{address}", "--duration", "0s", "--timeout", "1m")
        self.assertEqual((figures(result)[1], result["cluster"]["active_controller"]), (EXPECTED[1], 1))
        self.assertIn("settings of broker 1: it returned CLUSTER_AUTHORIZATION_FAILED", blind_spots(result))
        self.assertIn("log directories of broker 1: it does not support DescribeLogDirs", blind_spots(result))
        self.assertEqual([request for api, request in OldRestrictedBroker.requests if api == "Metadata"],
                         [{"topics": None, "allow_auto_topic_creation": False}])


if __name__ == "__main__":
    unittest.main()
