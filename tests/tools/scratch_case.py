"""A test case that runs squall, which the first argument names, in a folder of its own."""

import os
import pathlib
import subprocess
import sys
import tempfile
import tomllib
import unittest

SQUALL = str(pathlib.Path(sys.argv.pop(1)).resolve())


class ScratchCase(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        self.options = {"cwd": self.folder, "env": os.environ | {"XDG_CACHE_HOME": str(self.folder / "cache"), "OF_HOST": "1"}}
        self.program = SQUALL

    def write(self, name, content):
        """A dictionary stands for a directory."""
        if isinstance(content, dict):
            for inner, data in content.items():
                self.write(f"{name}/{inner}", data)
            return
        (self.folder / name).parent.mkdir(parents=True, exist_ok=True)
        (self.folder / name).write_bytes(content if isinstance(content, bytes) else content.encode())

    def squall(self, code, *arguments):
        done = subprocess.run([self.program, *arguments], capture_output=True, text=True, check=False, **self.options)
        self.assertEqual(done.returncode, code, (done.stdout + done.stderr)[-4000:])
        return done.stdout + done.stderr

    def imported(self, text, *more, code=0):
        self.write("in.yaml", text)
        return self.squall(code, "import", "in.yaml", *more, "--out", "out")

    def scenario(self):
        return tomllib.loads((self.folder / "out/compose.toml").read_text())

    def applications(self):
        return {one.pop("name"): one for one in self.scenario()["application"]}
