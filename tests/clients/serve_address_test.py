#!/usr/bin/python3
"""--listen, --advertise and --control-port of `squall serve`, in private network namespaces that stand for containers."""

import contextlib
import http.client
import json
import socket
import ssl
import subprocess
import tempfile
import time
import unittest

import namespaces
from confluent_kafka import Producer
from ports import free_port
from serve_session import SQUALL, ServeCase

SINGLE = 'title = "one node"\n[[topic]]\nname = "orders"\n'
TLS = SINGLE + '[security]\nprotocol = "SASL_SSL"\nmechanism = "PLAIN"\n'


def status_of(host, **headers):
    with contextlib.closing(http.client.HTTPConnection(host, CONTROL_PORT, timeout=60)) as connection:
        connection.request("GET", "/state", headers=headers)
        return connection.getresponse().status


class AddressCase(ServeCase):
    needs_client = False

    def launch(self, scenario, *arguments, prefix=()):
        self.write(scenario)
        self.output = self.enterContext(tempfile.TemporaryFile("w+"))
        command = [*prefix, SQUALL, "serve", "s.toml", "--json", "--timeout=4m", "--ready-file=ready.json", "--bundle=b.json",
                   f"--port={BROKER_PORT}", f"--control-port={CONTROL_PORT}", *arguments]
        self.process = self.enterContext(subprocess.Popen(command, cwd=self.folder, stdout=self.output, stderr=subprocess.PIPE, bufsize=0))
        self.addCleanup(self.process.kill)
        self.assertRegex(self.process.stderr.readline(), b"^ready: ")
        self.ready = json.loads((self.folder / "ready.json").read_text())

    def assert_serves_tls_as(self, host):
        self.assertEqual((self.ready["bootstrap_servers"], self.ready["squall_control"]), (f"{host}:{BROKER_PORT}", f"http://{host}:{CONTROL_PORT}"))
        with open(self.ready["squall_librdkafka_properties"]) as file:
            config = dict(line.strip().split("=", 1) for line in file)
        context = ssl.create_default_context(cafile=config["ssl.ca.location"])
        context.wrap_socket(socket.create_connection((host, BROKER_PORT), 60), server_hostname=host).close()
        producer = Producer({**config, "bootstrap.servers": f"{host}:{BROKER_PORT}", "log_level": 0})
        self.assertEqual(producer.list_topics("orders", 60).brokers[1].host, host)
        producer.produce("orders", "1")
        self.assertEqual(producer.flush(60), 0)


class Containers(AddressCase):
    @classmethod
    def setUpClass(cls):
        network = namespaces.Network()
        cls.container_address = network.join("container")
        cls.in_container = network.command("container")
        hosts = namespaces.SCRATCH / "hosts"
        hosts.write_text(f"127.0.0.1 localhost\n{cls.container_address} squall-1\n")
        subprocess.run(["mount", "--bind", hosts, "/etc/hosts"], check=True)

    def test_another_container_connects_by_name_and_the_bundle_replays(self):
        self.launch(TLS, "--listen", "0.0.0.0", "--advertise", "Squall-1", prefix=self.in_container)
        self.squall(0, "ctl", "--url", self.ready["squall_control"], "inject", "response_delay", "api=Produce", "by=1ms")
        self.assert_serves_tls_as("squall-1")
        for headers in ({"Host": f"page.invalid:{CONTROL_PORT}"}, {"Host": f"squall-1.invalid:{CONTROL_PORT}"}, {"Host": f"0.0.0.0:{CONTROL_PORT}"},
                        {"Origin": f"http://squall-1:{CONTROL_PORT}"}, {"Sec-Fetch-Site": "cross-site"}):
            self.assertEqual(status_of("squall-1", **headers), 403, headers)
        self.assertEqual(self.stop_and_replay()["impact"]["records_acked"], 1)
        self.assertIn(b"the control API has no authentication", self.errors)

    def test_all_interfaces_advertise_loopback_for_published_ports(self):
        self.launch(SINGLE, "--listen", "0.0.0.0", prefix=self.in_container)
        self.assertEqual(self.ready["brokers"], [{"id": 1, "host": "127.0.0.1", "port": BROKER_PORT}])
        self.assertEqual(status_of(self.container_address, Host=f"localhost:{CONTROL_PORT}"), 200)

    def test_advertising_alone_opens_nothing(self):
        self.launch(SINGLE, "--advertise", "squall-1", prefix=self.in_container)
        for port in (CONTROL_PORT, BROKER_PORT):
            self.assertRaises(ConnectionRefusedError, socket.create_connection, ("squall-1", port), 60)
        self.stop()
        self.assertIn(b"add --listen 0.0.0.0", self.errors)

    def test_the_address_of_another_machine_is_rejected(self):
        self.assertIn("give --listen an address of this machine", self.serve(2, SINGLE, "--listen", self.container_address).stderr)


class Loopback(AddressCase):
    def test_one_address_is_advertised_and_certified(self):
        self.launch(TLS, "--listen", "127.0.0.7")
        url = self.ready["squall_control"]
        self.squall(0, "ctl", "--url", url, "inject", "crash", "for=100ms")  # the port must reopen on the same address
        while not json.loads(self.squall(0, "ctl", "--url", url, "state", "--json").stdout)["nodes"][0]["ready"]:
            time.sleep(0.1)
        self.assert_serves_tls_as("127.0.0.7")
        self.assertEqual(status_of("127.0.0.7"), 200)
        self.assertRaises(ConnectionRefusedError, status_of, "127.0.0.1")
        self.stop()
        self.assertNotIn(b"authentication", self.errors)

    def test_a_request_does_not_wait_for_idle_connections_to_time_out(self):
        self.launch(SINGLE)
        idle = [self.enterContext(socket.create_connection(("127.0.0.1", CONTROL_PORT), 60)) for _ in range(100)]
        self.assertEqual(status_of("127.0.0.1"), 200)
        for connection in idle:
            connection.sendall(f"GET /state HTTP/1.1\r\nHost: localhost:{CONTROL_PORT}\r\n\r\n".encode())
        self.assertEqual({connection.recv(12) for connection in idle}, {b"HTTP/1.1 200"})

    def test_bad_values_name_the_option(self):
        cases = [(("--listen", value), "is not an IPv4 address") for value in ("", "::", "kafka", "0.0.0.0:1")]
        cases += [(("--advertise", value), "--advertise: clients cannot") for value in ("0.0.0.0", "a:1", "a,b", "1.2.3", "a" * 254)]
        cases += [(("--port", str(BROKER_PORT), "--control-port", str(BROKER_PORT)), "choose another --control-port")]
        for arguments, message in cases:
            self.assertIn(message, self.serve(2, SINGLE, "--timeout=1s", *arguments).stderr)


if __name__ == "__main__":
    refusal = namespaces.enter()
    if refusal:
        print(f"LEFT OUT: addresses other than loopback: {refusal}")
    else:
        subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    BROKER_PORT, CONTROL_PORT = free_port(), free_port()
    unittest.main(defaultTest="Loopback" if refusal else None)
