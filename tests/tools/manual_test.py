#!/usr/bin/python3
"""Runs the examples of README.md and docs/guide/: manual_test.py SQUALL SQUALL_BROKER [unittest arguments].

Each page runs in one shell, in a temporary directory that looks like a built checkout. Its fenced blocks are:

  toml, properties  A file. The first line is a comment with its name.
  yaml              Likewise.
  sh                One command per line. It must exit 0, or N if it ends in `# exits N`.
                    A command that installs or builds is marked `# setup`, and is not run.
  text              Consecutive output lines of the preceding sh block. `…` stands for any lines, or for any text within a line.
                    Blank lines and the width of spaces are ignored.

A guide that runs Kafka's scripts belongs to KafkaToolsTest. Only tests/kafka/security_test.py runs that, with the scripts on the PATH.
A guide that runs the jars in build/kafka, or the client in build/confluent, belongs to KafkaJarsTest, which is in the long suite.
"""

import contextlib
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "clients"))
from ports import free_base_port

ROOT = pathlib.Path(__file__).resolve().parents[2]
SQUALL, BROKER = (pathlib.Path(path).resolve() for path in sys.argv[1:3])
PAGE_TIMEOUT_S = 240
SETUP_COMMANDS = ("./tools/quickstart", "./tools/test", "tools/packaging/build-deb", "sudo apt install ")
# The alarm survives exec, so a server stops even if this test is killed.
BROKER_WRAPPER = f"""#!{sys.executable} -S
import os, signal, sys
signal.alarm({PAGE_TIMEOUT_S})
os.execv({str(BROKER)!r}, sys.argv)
"""


def require(condition, message):
    if not condition:
        raise AssertionError(message)


def with_free_ports(text):
    """Replaces the ports of the three-node cluster (from 19092, controllers 100 higher) and the single node (9092 to 9095)."""
    base = free_base_port((0, 1, 2, 3, 100, 101, 102))
    offsets = {"19092": 0, "9092": 3, "9093": 100, "9094": 101, "9095": 102}
    ports = {port: str(base + offset) for port, offset in offsets.items()}
    return "".join(ports.get(word, word) for word in re.split(r"(\w+)", text))


def create_checkout(directory):
    programs = directory / "build/tools"
    programs.mkdir(parents=True)
    (programs / "squall").symlink_to(SQUALL)
    (programs / "squall-broker").write_text(BROKER_WRAPPER)
    (programs / "squall-broker").chmod(0o755)
    (directory / "build/kafka").symlink_to(SQUALL.parents[1] / "kafka")
    (directory / "build/confluent").symlink_to(SQUALL.parents[1] / "confluent")
    (directory / "scenarios").symlink_to(ROOT / "scenarios")
    (directory / "examples").symlink_to(ROOT / "examples")
    shutil.copytree(ROOT / "tools/bindings/python", directory / "tools/bindings/python")
    (directory / "tools/monitoring").symlink_to(ROOT / "tools/monitoring")
    shutil.copy(ROOT / "tools/cluster", directory / "tools")


def extract(text, directory):
    """Writes the page's files. Returns its commands as (line, exit code), and its outputs as (text, command numbers)."""
    commands, outputs, first = [], [], 0
    for language, body in re.findall(r"^ *```(\w*)\n(.*?)^ *```$", text, re.MULTILINE | re.DOTALL):
        if language == "sh":
            first = len(commands)
            for line in filter(None, body.splitlines()):
                is_setup = "# setup" in line
                require(is_setup == line.startswith(SETUP_COMMANDS), f"`# setup` must mark exactly the installs and builds: {line}")
                require("cluster start" not in line or "--base-port" in line, f"the default port may be in use: {line}")
                if not is_setup:
                    code = re.search(r"# exits (\d+)$", line)
                    commands.append((line, int(code[1]) if code else 0))
        elif language == "text":
            outputs.append((body, range(first, len(commands))))
        else:
            name = re.match(rf"# (\w[\w/-]*\.{language})\n", body)
            require(name, f"this block is not a command, an output or a named file:\n{body}")
            (directory / name[1]).parent.mkdir(parents=True, exist_ok=True)
            (directory / name[1]).write_text(body)
    return commands, outputs


def run_commands(commands, directory, timeout_s):
    """Writes N.out and N.status for command N. Stops at the first unexpected exit code, or at the timeout."""
    script = "set -o pipefail\n"
    for number, (line, code) in enumerate(commands):
        script += f"{{ {line}\n}} > {number}.out 2>&1\nstatus=$?; echo $status > {number}.status; [ $status = {code} ] || exit\n"
    environment = {"PATH": f"{directory}/build/tools:{os.environ['PATH']}", "HOME": str(directory), "LANG": "C.UTF-8", "SQUALL_NO_PROGRESS": "1"}
    # Kafka's class archives take long to create.
    environment["XDG_CACHE_HOME"] = os.environ.get("XDG_CACHE_HOME", str(pathlib.Path.home() / ".cache"))
    shell = subprocess.Popen(["timeout", str(timeout_s), "bash", "-c", script], cwd=directory, env=environment,
                             stdin=subprocess.DEVNULL, start_new_session=True)
    try:
        # The shell stays unreaped, so that its process group id cannot be reused before the kill.
        os.waitid(os.P_PID, shell.pid, os.WEXITED | os.WNOWAIT)
    finally:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(shell.pid, signal.SIGKILL)
        shell.wait()
        if (directory / "build/cluster/cluster.json").exists():
            subprocess.run([directory / "tools/cluster", "kill"], env=environment, capture_output=True, timeout=60, check=False)


def normalised_lines(text):
    return [" ".join(line.split()) + "\n" for line in text.splitlines() if line.strip()]


def is_excerpt(shown, output):
    pattern = "".join(r"(?:.*\n)*?" if line == "…\n" else re.escape(line).replace("…", ".*") for line in normalised_lines(shown))
    return re.search("^" + pattern, "".join(normalised_lines(output)), re.MULTILINE) is not None


def check_page(text, timeout_s=PAGE_TIMEOUT_S):
    with tempfile.TemporaryDirectory() as name:
        directory = pathlib.Path(name)
        create_checkout(directory)
        commands, outputs = extract(with_free_ports(text), directory)
        require(commands, "the page has no commands")
        run_commands(commands, directory, timeout_s)
        printed = []
        for number, (line, code) in enumerate(commands):
            status, output = directory / f"{number}.status", directory / f"{number}.out"
            printed.append(output.read_text() if output.exists() else "")
            require(status.exists(), f"`{line}` did not finish:\n{printed[-1]}")
            require(int(status.read_text()) == code, f"`{line}` exited {status.read_text().strip()}, not {code}:\n{printed[-1]}")
            for path in re.findall(r" (?:--page|--csv|--junit|--results|--bundle|--out|-o) (\S+\.\w+)", line):
                require((directory / path).is_file(), f"`{line}` did not write {path}")
        for shown, numbers in outputs:
            output = "".join(printed[number] for number in numbers)
            require(is_excerpt(shown, output), f"the page shows:\n{shown}\nbut the output is:\n{output}")


def requirement_of(text):
    if re.search(r"^kafka-[\w-]+\.sh ", text, re.MULTILINE):
        return "scripts"
    return "jars" if "build/kafka/" in text or "build/confluent" in text else None


def guides(requirement=None):
    pages = [page for page in sorted((ROOT / "docs/guide").glob("*.md")) if requirement_of(page.read_text()) == requirement]
    require(pages, "no guide was found")
    return pages


class KafkaToolsTest(unittest.TestCase):
    def test_examples_work_as_shown(self):
        for page in guides("scripts"):
            with self.subTest(page=page.name):
                check_page(page.read_text())


class KafkaJarsTest(unittest.TestCase):
    def test_examples_work_as_shown(self):
        for page in guides("jars"):
            with self.subTest(page=page.name):
                check_page(page.read_text(), timeout_s=3000)


class ManualTest(unittest.TestCase):
    def test_examples_work_as_shown(self):
        for page in [ROOT / "README.md", *guides()]:
            with self.subTest(page=page.name):
                check_page(page.read_text())

    def test_wrong_examples_are_detected(self):
        for page, message in [
            ("```sh\nsquall run missing.toml\n```", "exited 2, not 0"),
            ("```sh\ntrue # exits 1\n```", "exited 0, not 1"),
            ("```sh\ntrue --page run.html\n```", "did not write"),
            ("```sh\necho 11 lost\n```\n```text\n1 lost\n```", "the page shows"),
            ("```sh\nseq 3\n```\n```text\n3\n…\n1\n```", "the page shows"),
            ("```sh\nfalse # setup\n```", "must mark exactly"),
            ("```bash\nfalse\n```", "not a command"),
            ("Only prose.", "no commands"),
        ]:
            with self.subTest(page=page), self.assertRaisesRegex(AssertionError, message):
                check_page(page)


if __name__ == "__main__":
    unittest.main(defaultTest="ManualTest", argv=[sys.argv[0], *sys.argv[3:]])
