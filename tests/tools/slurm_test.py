#!/usr/bin/python3
"""A sweep as an array of a real Slurm on loopback: slurm_test.py PROGRAM. Needs Debian's slurm-wlm."""

import os
import pathlib
import pwd
import socket
import sqlite3
import subprocess
import sys
import tempfile
import time
import unittest

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "clients"))
from ports import free_port
from sweep_test import QUIET

PROGRAM = os.path.abspath(sys.argv.pop(1))
JOB = pathlib.Path(__file__).resolve().parents[2] / "tools" / "schedulers" / "sweep.sbatch"
CONFIGURATION = """ClusterName=test
SlurmctldHost={host}(127.0.0.1)
SlurmUser={user}
SlurmdUser={user}
AuthType=auth/munge
AuthInfo=socket={folder}/munge/socket
CredType=cred/munge
CommunicationParameters=NoCtldInAddrAny,NoInAddrAny
SlurmctldPort={ports[0]}
SlurmdPort={ports[1]}
StateSaveLocation={folder}/state
SlurmdSpoolDir={folder}/spool
SlurmctldPidFile={folder}/slurmctld.pid
SlurmdPidFile={folder}/slurmd.pid
ProctrackType=proctrack/pgid
TaskPlugin=task/none
SelectType=select/cons_tres
SelectTypeParameters=CR_CPU
MpiDefault=none
SlurmdParameters=config_overrides
NodeName={host} NodeAddr=127.0.0.1 CPUs=2 State=UNKNOWN
PartitionName=all Nodes={host} Default=YES State=UP
"""


class SlurmTest(unittest.TestCase):
    def setUp(self):
        temporary = tempfile.TemporaryDirectory(prefix="squall-slurm-")
        self.addCleanup(temporary.cleanup)
        self.folder = pathlib.Path(temporary.name)
        self.folder.chmod(0o711)  # munge wants every folder above its socket to be open
        for name in ("state", "spool", "munge", "work"):
            (self.folder / name).mkdir(mode=0o711)
        munge = self.folder / "munge"
        (munge / "key").write_bytes(os.urandom(1024))
        (munge / "key").chmod(0o400)
        user = pwd.getpwuid(os.geteuid()).pw_name
        host = socket.gethostname().split(".")[0]
        (self.folder / "slurm.conf").write_text(CONFIGURATION.format(host=host, user=user, folder=self.folder, ports=[free_port(), free_port()]))
        self.environment = {**os.environ, "SLURM_CONF": str(self.folder / "slurm.conf"), "SQUALL": PROGRAM, "PARTS": "3"}
        self.start("munged", "--foreground", "--force", f"--key-file={munge}/key", f"--socket={munge}/socket", f"--pid-file={munge}/pid",
                   f"--log-file={munge}/log", f"--seed-file={munge}/seed")
        self.wait_for("munge", (munge / "socket").exists)
        self.start("slurmctld", "-D")
        self.start("slurmd", "-D")
        self.wait_for("an idle node", lambda: "idle" in self.run_slurm("sinfo", "-h").stdout)

    def start(self, *command):
        log = open(self.folder / f"{command[0]}.log", "w", encoding="utf-8")
        self.addCleanup(log.close)
        process = subprocess.Popen(command, env=self.environment, stdout=log, stderr=log)

        def end():
            process.terminate()
            try:
                process.wait(30)
            except subprocess.TimeoutExpired:
                process.kill()
                process.wait()
        self.addCleanup(end)

    def run_slurm(self, *command):
        return subprocess.run(command, env=self.environment, cwd=self.folder / "work", capture_output=True, text=True, timeout=120)

    def wait_for(self, what, is_there):
        deadline = time.monotonic() + 60
        while not is_there():
            self.assertLess(time.monotonic(), deadline, f"{what}: {self.logs()}")
            time.sleep(0.2)

    def logs(self):
        return "".join(path.read_text()[-2000:] for path in self.folder.glob("*.log"))

    def test_an_array_makes_every_run_once_and_the_page_has_them_all(self):
        work = self.folder / "work"
        (work / "quiet.toml").write_text(QUIET)
        job = self.run_slurm("sbatch", "--wait", "--array=1-3", "--output=%a.txt", str(JOB), "quiet.toml", "--seeds", "1..10")
        said = "".join(path.read_text() for path in sorted(work.glob("*.txt")))
        self.assertEqual(job.returncode, 0, job.stdout + job.stderr + said + self.logs())
        seeds = []
        for part in sorted(work.glob("part-*.db")):
            with sqlite3.connect(part) as results:
                seeds += [row[0] for row in results.execute("SELECT seed FROM run WHERE verdict = 'held'")]
        self.assertEqual(sorted(seeds), list(range(1, 11)), said)
        page = self.run_slurm(PROGRAM, "report", *(path.name for path in work.glob("part-*.db")))
        self.assertIn("10 runs, 0 failed, 0 inconclusive", page.stdout, page.stderr)


if __name__ == "__main__":
    if "slurm" in os.environ.get("SQUALL_TEST_SKIP", "").split(","):
        print("SKIPPED on request: slurm")
        sys.exit(77)
    unittest.main()
