"""The Dockerfile's image starts its programs as user 999 only for mounts of that user.

Each case installs the wrappers on an overlay of this system, in its own mount namespace. That needs root.
"""

import subprocess
import sys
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
key() { install -o 999 -g 999 -m "$2" /dev/null "$1/key.pem" && mount -o remount,ro "$1"; }
"""


def start(mounts, *options, program="/usr/bin/squall-broker"):
    with tempfile.TemporaryDirectory() as work:
        command = f"setpriv --reuid 1000 --regid 0 --clear-groups {' '.join(options)} env TMPDIR=/scratch {program} 'a b'"
        return subprocess.run(["unshare", "--mount", "sh", "-ec", f"{SYSTEM}\n{mounts}\n{command}", "-", work, INSTALL],
                              capture_output=True, text=True, cwd="/", check=False)


class VolumeOwner(unittest.TestCase):
    def test_only_a_mount_that_needs_the_former_user_selects_it(self):
        for mounts, user in (("", 1000),
                             ("volume /var/lib/squall uid=999,gid=0,mode=775", 1000),
                             ("volume /var/lib/squall uid=998,gid=999,mode=750", 1000),
                             ("volume /var/keys uid=999,gid=999,mode=755; key /var/keys 644", 1000),
                             ("volume /var/lib/squall uid=999,gid=999,mode=750", 999),
                             ("volume /var/lib/squall mode=777; install -d -o 999 -g 999 /var/lib/squall/data", 999),
                             ("volume '/var/data 1' uid=999,gid=999,mode=755", 999),
                             ("volume /var/keys mode=755; key /var/keys 600", 999)):
            with self.subTest(mounts):
                run = start(mounts)
                self.assertEqual((run.stdout, run.stderr), (f"{user} /usr/libexec/squall-broker a b /scratch\n", ""))

    def test_each_program_is_wrapped(self):
        for name in ("squall", "squall-cluster"):
            self.assertIn(f"999 /usr/libexec/{name} ", start("volume /var/data uid=999,gid=999,mode=750", program=f"/usr/bin/{name}").stdout)

    def test_a_container_that_may_not_change_its_user_gets_the_remedy(self):
        run = start("volume /var/lib/squall uid=999,gid=999,mode=750", "--no-new-privs")
        self.assertRegex(run.stderr, "^squall-broker: /var/lib/squall belongs to user 999.* --user 999\n$")
        self.assertTrue(run.stdout.startswith("1000 "), run.stdout)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as folder:
        probe = subprocess.run(["unshare", "--mount", "sh", "-ec", SYSTEM, "-", folder, "true"], capture_output=True, text=True, check=False)
    if probe.returncode:
        print(f"LEFT OUT: this test needs root and overlay mounts: {probe.stderr.strip()}")
        sys.exit(77)
    unittest.main()
