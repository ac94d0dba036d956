"""HTTP inputs and stubs, with real servers and clients."""

import json
import os
import pathlib
import subprocess
import tempfile
import unittest

import install

PROGRAMS = pathlib.Path(__file__).resolve().parent / "http_programs"
EXAMPLES = PROGRAMS.parents[2] / "examples/applications/http"
RELAY = [install.PYTHON, str(PROGRAMS / "relay.py")]
INTAKE = ["--", install.PYTHON, EXAMPLES / "intake.py"]
WEBHOOK = ["--", install.PYTHON, EXAMPLES / "webhook.py"]
HEAD = 'title = "HTTP"\ncluster = { brokers = 1 }\nexpect = { requests_min = 0 }\n'
LOST_RESPONSE = 'mode = "reset", recorded = true'
FAILURES = {  # with Python's error
    "status = 500": "HTTP Error 500",
    "status = 429": "HTTP Error 429",
    'mode = "refuse"': "Connection refused",
    'mode = "hang"': "timed out",
    'mode = "reset"': "Connection reset",
    LOST_RESPONSE: "Connection reset",
}


def relay(command, failures, workload='path = "/orders/{uuid}"'):
    """The faults overlap, and each fails one request."""
    faults = "".join(f'[[fault]]\nat = "{500 + at}ms"\nhttp_error = {{ {one}, count = 1 }}\n' for at, one in enumerate(failures))
    return f"""{HEAD}run = {{ duration = "4s" }}\n{faults}[[stub]]
[[workload]]\nhttp = "app"\nrate = "4/s"\n{workload}
[[outcome]]\ninputs = {{ requests = "app" }}\nresults = {{ stub = "stub" }}\npromise = "exactly-once"\nforbid = "unknown"
[[application]]\nname = "app"\nport = 8080\ncommand = {json.dumps(command)}
"""


class Case(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def squall(self, code, *arguments, **variables):
        done = subprocess.run([install.BUILD / "tools/squall", *arguments], cwd=self.folder, env=os.environ | variables,
                              capture_output=True, text=True, timeout=900, check=False)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return " ".join((done.stdout + done.stderr).split())

    def run_text(self, code, text, *options, **variables):
        (self.folder / "s.toml").write_text(text)
        return self.squall(code, "run", "s.toml", *options, **variables)

    def wire(self, time):
        text = self.run_text(0, f"""{HEAD}[[stub]]\nstatus = 201\nbody = "{{line}}"
[[application]]\nname = "app"\ncommand = ["{install.PYTHON}", "{PROGRAMS}/wire.py"]\nruns = "to-completion"
check = ["sh", "-c", "test $(grep -c hi $SQUALL_SHARED/stub.jsonl) = 16"]""", "--time", time)
        self.assertIn("exceeds the limit of 16 MiB", text)


class Quick(Case):
    def test_the_stub_reads_each_form_of_request(self):
        self.wire("virtual")

    def test_a_request_that_fails_needs_no_result_but_may_have_one(self):
        text = self.run_text(0, relay(RELAY, FAILURES), "--verbose")
        for error in FAILURES.values():
            self.assertIn(error, text)

    def test_an_accepted_request_needs_a_result(self):
        text = self.run_text(1, relay([*RELAY, "lies"], ["status = 500", LOST_RESPONSE], 'path = "/a?id={uuid}"\nbody = ""'))
        self.assertRegex(text, "1 input without a result.*ended with status 500")

    def test_bad_options_are_rejected(self):
        for options, message in [
            (["--http-request", "orders"], "such as 'POST /orders'"),
            (["--http-request", "/{nope}"], "--http-request: "),
            (["--http-request", "/", "--http-header", "a"], "NAME: VALUE"),
            (["--http-stub", "https://localhost"], "no TLS"),
            (["--http-stub", "http://localhost:9000", "--time", "real"], "only in virtual time"),
        ]:
            self.assertIn(message, self.squall(2, "test", *options, "--", "true"))


class Long(Case):
    def test_real_time(self):
        self.wire("real")
        self.run_text(0, relay(RELAY, FAILURES), "--time", "real")

    def test_a_retry_needs_an_idempotency_key(self):
        self.assertIn("Idempotency-Key", self.run_text(1, relay([*RELAY, "retries"], [LOST_RESPONSE])))
        self.run_text(0, relay([*RELAY, "retries", "idempotent"], [LOST_RESPONSE]))

    def test_a_service_must_answer_after_the_heal(self):
        (self.folder / "a.csv").write_text("id,city\n" + "".join(f"order-{n},São Paulo\n" for n in range(6)))
        from_file = 'file = "a.csv"\npath = "/{csv:city}"'
        used_up = self.run_text(0, relay(RELAY, ["status = 500"], from_file))
        self.assertIn("app accepted 5 of 6", used_up)
        self.assertIn("whether it accepts them again was not checked", used_up)
        self.assertIn("app accepted 3 of 4", self.run_text(0, relay(RELAY, ["status = 500"], "count = 3")))  # the last is repeated
        for workload in ("", from_file):
            self.assertIn("app-1 accepted no HTTP", self.run_text(1, relay([*RELAY, "hangs"], ["status = 500"], workload)))

    def test_other_servers_and_clients(self):
        for command, variables in [install.program(PROGRAMS / "flask_relay.py", "flask==3.1.0", "requests==2.32.3"),
                                   (["node", str(PROGRAMS / "relay.js")], {}), (["java", str(PROGRAMS / "Relay.java")], {})]:
            with self.subTest(command[0]):
                self.assertIn("0 missing", self.run_text(0, relay(command, FAILURES) + "replicas = 2", **variables))

    def test_only_the_fixed_examples_pass(self):
        for options, cause in [(["--http-request", "POST /orders", *INTAKE], "responded with status 202 and was killed"),
                               (["--http-stub", "WEBHOOK_URL=/hook", *WEBHOOK], "and app did not repeat it")]:
            self.assertIn(cause, self.squall(1, "test", "--runs", "1", "--jobs", "1", *options, FIXED=""))
            self.assertIn("this is the same run", self.squall(1, "replay", "squall-test/failure.json", FIXED=""))
            self.assertIn("at-least-once, from", self.squall(0, "test", "--runs", "3", "--jobs", "1", *options, FIXED="true"))

    def test_requests_go_to_the_only_application_with_a_port(self):
        (self.folder / "s.toml").write_text('title = "t"\n[[application]]\nname = "idle"\ncommand = ["sh", "-c", "echo up; exec sleep 9999"]\nready.output = "up"\n'
                                            f'[[application]]\nname = "api"\nport = 8080\ncommand = {json.dumps([str(word) for word in INTAKE[1:]])}\n')
        self.assertIn("api accepted", self.squall(0, "test", "s.toml", "--http-request", "POST /orders", "--runs", "1", "--jobs", "1", FIXED="true"))

    def test_hints_name_the_options(self):
        self.assertRegex(self.squall(2, "test", *INTAKE, PORT="5000"), "listens on port 5000.*--http-request")
        self.assertIn("status 501", self.squall(2, "test", "--http-request", "PUT /", "--", "env", "PORT=5000", *INTAKE[1:]))
        fixed_address = {"WEBHOOK_URL": "http://hooks.invalid:9000/a", "FIXED": "true"}
        self.assertIn("--http-stub", self.squall(2, "test", "--time", "virtual", "--runs", "1", *WEBHOOK, **fixed_address))
        self.squall(0, "test", "--http-stub", "http://hooks.invalid:9000", "--runs", "1", *WEBHOOK, **fixed_address)


if __name__ == "__main__":
    unittest.main()
