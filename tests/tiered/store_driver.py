"""Runs store_driver.cc, which calls an object store directly."""

import pathlib
import subprocess
import sys
import tempfile
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "clients"))

from harness import BUILD  # noqa: E402


def on_loopback(variables):
    """Returns an environment in which no source of credentials has its default address."""
    def is_mocked(name):
        return variables.get(name, "").startswith(("http://127.0.0.1:", "https://127.0.0.1:"))

    assert "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI" not in variables
    assert "AWS_CONTAINER_CREDENTIALS_FULL_URI" not in variables or is_mocked("AWS_CONTAINER_CREDENTIALS_FULL_URI")
    assert "AWS_WEB_IDENTITY_TOKEN_FILE" not in variables or is_mocked("AWS_ENDPOINT_URL_STS")
    return {**variables, "AWS_EC2_METADATA_DISABLED": "false" if is_mocked("AWS_EC2_METADATA_SERVICE_ENDPOINT") else "true"}


class DriverTest(unittest.TestCase):
    """Subclasses set `properties`, the store's settings without their prefix."""

    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="squall-store-")))
        self.output = self.directory / "output"
        self.properties = {}

    def file(self, content):
        with tempfile.NamedTemporaryFile(dir=self.directory, delete=False) as file:
            file.write(content)
        return file.name

    def drive(self, *commands, environment=None):
        """(kind, text) of each command that has ended. The program inherits no variable."""
        arguments = [f"{name}={value}" for name, value in self.properties.items()]
        run = subprocess.run([BUILD / "tests/tiered/store_driver", *arguments], input="".join(f"{line}\n" for line in commands),
                             env=on_loopback(environment or {}), capture_output=True, text=True, timeout=120)
        self.assertEqual(run.returncode, 0, run.stderr)
        return [tuple(line.split(" ", 1)) for line in run.stdout.splitlines()]

    def expect(self, command, kind="ok", *phrases, environment=None):
        ((got, text),) = self.drive(command, environment=environment)
        self.assertEqual(got, kind, text)
        for phrase in phrases:
            self.assertIn(phrase, text)
        return text
