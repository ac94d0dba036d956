"""Runs store_driver.cc, which calls an object store directly."""

import pathlib
import subprocess
import sys
import tempfile
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "clients"))

from harness import BUILD  # noqa: E402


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
        """(kind, text) of each command that has ended. The program gets no variable but those of `environment`."""
        arguments = [f"{name}={value}" for name, value in self.properties.items()]
        run = subprocess.run([BUILD / "tests/tiered/store_driver", *arguments], input="".join(f"{line}\n" for line in commands),
                             env=environment or {}, capture_output=True, text=True, timeout=120)
        self.assertEqual(run.returncode, 0, run.stderr)
        return [tuple(line.split(" ", 1)) for line in run.stdout.splitlines()]

    def expect(self, command, kind="ok", *phrases, environment=None):
        ((got, text),) = self.drive(command, environment=environment)
        self.assertEqual(got, kind, text)
        for phrase in phrases:
            self.assertIn(phrase, text)
        return text
