"""The Dockerfile's image starts its programs as user 999 only for mounts of that user.

Each case installs the wrappers on an overlay of this system, in its own mount namespace. That needs root.
"""

import os
import pty
import subprocess
import tempfile
import unittest
from pathlib import Path

INSTALL = Path(__file__).resolve().parents[2] / "tools/packaging/docker/install-wrappers"
SYSTEM = r"""
mount -t tmpfs none "$1"
for folder in /usr /var; do
  mkdir "$1$folder" "$1$folder.work"
  mount -t overlay none -o "lowerdir=$folder,upperdir=$1$folder,workdir=$1$folder.work" $folder
done
rm -rf /var/lib/squall
for name in squall squall-broker squall-cluster; do
  printf '#!/bin/sh\necho "$(id -u) $0 $1 $TMPDIR"\n' >/usr/bin/$name
  chmod 755 /usr/bin/$name
done
"$2" >/dev/null
volume() { mkdir -p "$1" && mount -t tmpfs -o "$2" none "$1"; }
data() { install -d -o "$2" "$1" && install -o "$2" /dev/null "$1/meta.properties"; }
key() { install -o 999 -g 999 -m "$2" /dev/null "$1/key.pem" && mount -o remount,ro "$1"; }
"""
SHELL_ON_OLD_VOLUME = "cp /bin/bash /usr/libexec/squall-broker; volume /var/lib/data uid=999,mode=755"


def start(mounts, *options, program="/usr/bin/squall-broker", argument="'a b'", stdin=None):
    with tempfile.TemporaryDirectory() as work:
        command = f"setpriv --reuid 1000 --regid 0 --groups 999 {' '.join(options)} env TMPDIR=/scratch {program} {argument}"
        return subprocess.run(["unshare", "--mount", "sh", "-ec", f"{SYSTEM}\n{mounts}\n{command}", "-", work, INSTALL],
                              stdin=stdin, capture_output=True, text=True, cwd="/", check=False)


class VolumeOwner(unittest.TestCase):
    def test_other_mounts_keep_the_user(self):
        for mounts in ("",
                       "volume /var/lib/squall uid=999,gid=0,mode=775",
                       "volume /var/lib/squall uid=999,gid=0,mode=775,ro",
                       "volume /var/lib/squall uid=998,gid=999,mode=750",
                       "volume /var/lib/keys uid=999,gid=999,mode=755; key /var/lib/keys 644",
                       "volume /var/lib/keys mode=755; key /var/lib/keys 640",
                       "volume /var/lib/keys mode=755; ln -s absent /var/lib/keys/link; chown -h 999 /var/lib/keys/link",
                       "volume /var/lib/other uid=999,gid=999,mode=755; volume /var/lib/data uid=1000; data /var/lib/data/logs 1000",
                       "volume /var/lib/project uid=1000; install -d -o 999 /var/lib/project/redis; install -d -o 999 -m 700 /var/lib/project/db"):
            with self.subTest(mounts):
                run = start(mounts)
                self.assertEqual((run.stdout, run.stderr), ("1000 /usr/libexec/squall-broker a b /scratch\n", ""))

    def test_a_mount_that_needs_the_former_user_selects_it(self):
        for mounts, path in (("volume /var/lib/squall uid=999,gid=999,mode=750", "/var/lib/squall"),
                             ("volume /var/lib/squall mode=777; data /var/lib/squall/data 999", "/var/lib/squall/data"),
                             ("volume /var/lib/data mode=755; data /var/lib/data/logs 999", "/var/lib/data/logs"),
                             ("volume /var/lib/data mode=755; install -d -o 999 /var/lib/data/logs", "/var/lib/data/logs"),
                             ("volume /var/lib/project uid=1000; data /var/lib/project/logs 999; chmod 700 /var/lib/project/logs",
                              "/var/lib/project/logs"),
                             ("volume /var/lib/squall uid=999,mode=750; volume /var/lib/project uid=1000; data /var/lib/project/logs 1000",
                              "/var/lib/squall"),
                             ("volume '/var/lib/data 1' uid=999,gid=999,mode=755", "/var/lib/data 1"),
                             ("volume /var/lib/data uid=999,mode=755; volume /var/lib/scenarios uid=1000,mode=755", "/var/lib/data"),
                             ("volume /var/lib/keys mode=755; key /var/lib/keys 600", "/var/lib/keys/key.pem")):
            with self.subTest(mounts):
                run = start(mounts)
                self.assertEqual(run.stdout, "999 /usr/libexec/squall-broker a b /scratch\n")
                self.assertEqual(run.stderr, f"squall-broker: running as user 999, the owner of {path}\n")

    def test_the_program_keeps_its_name_and_variables(self):
        shell = "cp /bin/bash /usr/libexec/squall-broker; ln -s /usr/bin/squall-broker /var/kafka"
        command = "KAFKA_SCRAM-SHA-512=x UID=999 name=y PATH=/opt /var/kafka -c 'echo $EUID $0 $name $PATH; /usr/bin/printenv KAFKA_SCRAM-SHA-512'"
        for owner in (1000, 999):
            run = start(f"{shell}; volume /var/lib/data uid={owner},mode=755", program=command, argument="")
            self.assertEqual(run.stdout, f"{owner} squall-broker y /opt\nx\n", run.stderr)

    def test_the_starting_user_can_stop_the_program(self):
        for signal in ("TERM", "INT", "HUP"):
            script = f"""-c 'trap "echo stopped; exit 7" {signal}; cat; for n in {{1..200}}; do sleep 0.1; done' <<END\nread\nEND"""
            run = start(SHELL_ON_OLD_VOLUME, program=f"timeout --foreground --preserve-status -s {signal} 3 squall-broker", argument=script)
            self.assertEqual((run.returncode, run.stdout), (7, "read\nstopped\n"), run.stderr)

    def test_a_terminal_does_not_hide_an_interrupt(self):
        terminal, stdin = pty.openpty()
        self.addCleanup(os.close, terminal)
        self.addCleanup(os.close, stdin)
        script = """-c 'trap "exit 7" INT; for n in {1..200}; do sleep 0.1; done'"""
        run = start(SHELL_ON_OLD_VOLUME, program="timeout --foreground --preserve-status -s INT 3 squall-broker", argument=script, stdin=stdin)
        self.assertEqual(run.returncode, 7, run.stderr)

    def test_the_program_does_not_outlive_a_kill(self):
        script = "-c 'echo started; for n in {1..100}; do sleep 0.1; done; echo alive'"
        run = start(SHELL_ON_OLD_VOLUME, program="timeout --foreground -s KILL 3 squall-broker", argument=script)
        self.assertEqual(run.stdout, "started\n", run.stderr)

    def test_each_program_is_wrapped(self):
        for name in ("squall", "squall-cluster"):
            self.assertIn(f"999 /usr/libexec/{name} ", start("volume /var/lib/data uid=999,gid=999,mode=750", program=f"/usr/bin/{name}").stdout)

    def test_a_container_that_may_not_change_its_user_gets_the_remedy(self):
        run = start("volume /var/lib/squall uid=999,gid=999,mode=750", "--no-new-privs")
        self.assertRegex(run.stderr, "^squall-broker: /var/lib/squall belongs to user 999.* --user 999\n$")
        self.assertTrue(run.stdout.startswith("1000 "), run.stdout)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as folder:
        probe = subprocess.run(["unshare", "--mount", "sh", "-ec", SYSTEM, "-", folder, "true"], capture_output=True, text=True, check=False)
    if probe.returncode:
        print(f"LEFT OUT: this test needs root and overlay mounts: {probe.stderr.strip()}")
    else:
        unittest.main()
