"""Checks that a run in virtual time is isolated, also under the limits of Docker and of GitHub's runners (restricted.py)."""

import json
import os
import select
import socket
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

import isolation_cases
from round_trips import BUILD

HERE = Path(__file__).resolve().parent
PYTHON = ["/usr/bin/python3", "-ISu"]


def application(command, name="app", **keys):
    keys = {"name": name, "command": ["sh", "-c", command] if isinstance(command, str) else command, "restart": "never", **keys}
    return "[[application]]\n" + "".join(f"{key} = {json.dumps(value)}\n" for key, value in keys.items())


def output(report, node="app-1"):
    return [line["text"] for line in report["applications"]["output"] if line["node"] == node]


def problems(report):
    return json.dumps(report["applications"]["problems"])


class Case(unittest.TestCase):
    limits = "docker+nobody"

    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory(dir="/tmp"))).resolve()
        self.folder.chmod(0o777)

    def command(self, *words, limits=None):
        return [sys.executable, "-IS", HERE / "restricted.py", limits or self.limits, BUILD / "tools" / "squall", *words]

    def squall(self, *words, code=0, limits=None):
        done = subprocess.run(self.command(*words, "--json", limits=limits), cwd=self.folder, capture_output=True, text=True, timeout=300, check=False)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return json.loads(done.stdout)

    def write(self, text):
        (self.folder / "s.toml").write_text('title = "t"\ncluster.brokers = 1\nrun.duration = "3s"\nexpect.requests_min = 0\n' + text)

    def run_scenario(self, text, *words, **options):
        self.write(text)
        return self.squall("run", "s.toml", *words, **options)


class Quick(Case):
    def test_files_ids_and_sockets_behave_as_on_linux_and_the_originals_stay(self):
        command = [*PYTHON, "-c", (HERE / "isolation_cases.py").read_text()]
        subprocess.run([*command, "create"], cwd=self.folder, check=True)
        self.write(application(command))
        before = isolation_cases.files(self.folder)
        report = self.squall("run", "s.toml")
        self.assertEqual(isolation_cases.files(self.folder), before)
        on_linux = subprocess.check_output(command, cwd=self.folder, text=True).splitlines()
        self.assertEqual(output(report), [line for line in on_linux if line])

    def compare_script(self, script, prepare, before=(), **keys):
        """Runs it in virtual time and on Linux, each in a new `work` beside a new `out`. Returns the report."""
        results = []
        for is_virtual in True, False:
            self.folder = Path(self.enterContext(tempfile.TemporaryDirectory(dir="/mnt" if keys else Path.home()))) / "work"
            self.folder.mkdir()
            subprocess.run(["sh", "-ec", "chmod 755 ..; mkdir ../out; " + prepare], cwd=self.folder, check=True)
            command = [*PYTHON, "-c", "import errno, os\nfor line in os.environ['LINES_TO_RUN'].splitlines():\n"
                       " try: print(line, eval(line))\n except OSError as error: print(line, errno.errorcode[error.errno])"]
            if is_virtual:
                report = self.run_scenario(application(command, **{"env.LINES_TO_RUN": script}, **keys), limits="docker")
            lines = output(report) if is_virtual else subprocess.check_output(
                [*before, *command], cwd=self.folder, env=os.environ | {"LINES_TO_RUN": script}, text=True).splitlines()
            results.append((lines, isolation_cases.files(self.folder.parent / "out")))
        self.assertEqual(*results)
        return report

    def test_a_file_of_the_host_is_not_moved_into_the_run(self):
        file = Path(self.enterContext(tempfile.TemporaryDirectory(dir=Path.home()))) / "file"
        file.write_text("kept")
        script = "import os, sys\ntry: os.rename(sys.argv[1], 'moved')\nexcept OSError as error: print(error.errno)"
        report = self.run_scenario(application([*PYTHON, "-c", script, str(file)]), limits="docker")
        self.assertEqual((output(report), file.read_text()), (["18"], "kept"))
        self.assertIn("EXDEV", problems(report))

    def test_renames_out_of_the_working_directory(self):
        report = self.compare_script("""open('new', 'w').write('new'), os.rename('new', '../out/new'), os.path.exists('new')
os.stat('old').st_ino == (os.replace('old', '../out/new'), os.stat('../out/new').st_ino)[1], os.path.exists('old')
os.rename('tree', '../out/full')
os.rename('tree/a', '../out/full')
os.rename('tree', '../out/missing/tree')
open('tree/b', 'w').close(), os.rename('tree', '../out/tree'), os.path.exists('tree')
os.rename(os.path.dirname(os.getcwd()), 'backup')
os.rename('../out/full/.', 'full')
os.rename('../out/new/', 'new')
os.mkdir('tree'), os.listdir('tree')
open('../out/own', 'w').write('own'), os.rename('../out/own', 'back'), open('back').read(), os.path.exists('../out/own')""",
                                     "echo old >old; mkdir -p tree/deep ../out/full; echo a >tree/a; ln -s a tree/deep/link; echo f >../out/full/f")
        self.assertIn("out/new, which outlasts the run", problems(report))

    @unittest.skipUnless(os.geteuid() == 0, "only root can run a program as another user")
    def test_a_user_has_its_own_rights(self):
        self.compare_script("""open('own/file').read(), os.listdir('own'), open('own/file', 'a').write('+'), os.mkdir('own/more')
os.chmod('own/file', 0o400), os.access('own/file', os.W_OK), os.access('own/file', os.R_OK)
open('own/file', 'a')
os.rename('own/file', 'own/more/file'), os.unlink('own/more/file')
open('../out/own/file').read(), open('../out/own/new', 'w').write('new')
open('other/file').read()
os.listdir('other')
os.stat('other/file')
open('public/file').read()
open('public/file', 'a')
open('public/new', 'w')
os.unlink('public/file')
os.chmod('public/file', 0o777)
os.fchmod(os.open('../out/foreign', 0), 0o777)
os.utime('../out/foreign', (1, 1))
os.utime(os.open('../out/foreign', 0))
os.setxattr('../out/foreign', 'user.a', b'1')
os.execv('../out/foreign', ['a'])
os.stat('other/missing')
os.listdir('fixed'), open('fixed/new', 'w')""", "for d in own ../out/own other public; do mkdir -m 700 $d; echo x >$d/file; done; chmod 755 public; "
                            "mkdir -m 555 fixed; install -m 744 /bin/true ../out/foreign; chown -R nobody own fixed ../out/own; chown -R daemon other public ../out/foreign",
                            ["runuser", "-u", "nobody", "--"], user="nobody")

    def test_a_program_reaches_no_process_and_no_socket_of_the_host(self):
        other = self.enterContext(subprocess.Popen(["cat"], stdin=subprocess.PIPE, start_new_session=True))
        listeners = []
        for kind in socket.SOCK_STREAM, socket.SOCK_DGRAM:
            for address in ("127.0.0.1", 0), f"{self.folder}/socket{kind}", "":
                one = self.enterContext(socket.socket(socket.AF_UNIX if isinstance(address, str) else socket.AF_INET, kind))
                one.bind(address)
                if kind == socket.SOCK_STREAM:
                    one.listen()
                listeners.append(one)
        report = self.run_scenario(application([*PYTHON, "-c", f"""
import contextlib, ctypes, os, socket
c, p = ctypes.CDLL(None), {other.pid}
print(os.getpid(), os.getppid(), c.kill(p, 15), c.kill(-p, 15), c.tgkill(p, p, 15), c.sigqueue(p, 15, 0), c.syscall(434, p, 0), c.fcntl(1, 8, p), os.path.exists(f'/proc/{{p}}'))
for family, kind, to in {[(int(one.family), int(one.type), one.getsockname()) for one in listeners]}:
    for use in lambda s: s.connect(to) or s.send(b'x'), lambda s: s.sendto(b'x', to), lambda s: s.sendmsg([b'x'], [], 0, to):
        with contextlib.suppress(OSError): use(socket.socket(family, kind))
"""]), limits=self.limits.removesuffix("+nobody"))  # the kernel itself would stop another user
        self.assertEqual(output(report), ["2 0 -1 -1 -1 -1 -1 -1 False"])
        self.assertEqual((other.poll(), select.select(listeners, [], [], 0)[0]), (None, []))
        self.assertIn("socket1, which is outside the run", problems(report))

    def test_each_replica_has_its_own_temporary_files_and_keeps_them_over_a_restart(self):
        own = f"{self.folder.name}-own"
        line = f"for d in /tmp /var/tmp /dev/shm .; do printf $SQUALL_REPLICA >> $d/{own}; echo $(cat $d/{own}); done; exec sleep 99"
        report = self.run_scenario(application("sleep $SQUALL_REPLICA; " + line, replicas=2, restart="always") +
                                   '[[fault]]\nat = "0s"\ncrash = { node = "application(app/1)", for = "100ms" }')
        self.assertEqual(output(report), ["1", "1", "1", "1", "11", "11", "11", "121"])
        self.assertEqual(output(report, "app-2"), ["2", "2", "2", "12"])
        self.assertFalse(any(Path(top, own).exists() for top in ("/tmp", "/var/tmp", "/dev/shm", self.folder)))

    def test_temporary_files_that_programs_hand_over_are_common(self):
        name = self.folder
        (self.folder / "check.sh").write_text(f"sort {name}-checked")
        line = f"sleep 1; touch {name}-both; echo $(cat {name}-set-up {name}-given/*) $SQUALL_REPLICA >> {name}-checked; echo $SQUALL_REPLICA >> {name}-results"
        (self.folder / "inputs").write_text("1\n2\n")
        report = self.run_scenario(
            application(line, replicas=2, setup=["sh", "-c", f"echo a > {name}-set-up"], check=["sh", "check.sh"]) + application(f"mkdir {name}-given; echo b > {name}-given/b; touch {name}-both", "giver") +
            f'[[outcome]]\ninputs = {{ file = "inputs", id = "value" }}\nresults = {{ file = "{name}-res*", id = "value" }}\npromise = "exactly-once"')
        self.assertEqual(output(report, "app-check"), ["a b 1", "a b 2"])
        self.assertIn("-given of giver-1, which another machine could not see", problems(report))
        self.assertIn("-both of giver, because each replica has its own", problems(report))

    @unittest.skipUnless(os.geteuid() == 0, "chroot needs root")
    def test_chroot_works_as_on_linux(self):
        command = [*PYTHON, "-c", """import os
os.makedirs('jail/own'); os.symlink('/own', 'jail/link'); os.chroot('jail'); os.chdir('/../link')
os.close(os.open('../../own/made', os.O_CREAT))
print(os.getcwd(), os.listdir(), sorted(os.listdir('/')), os.path.exists('/usr'), os.readlink('/link'))"""]
        report = self.run_scenario(application(command), limits="docker")
        self.assertEqual(output(report), subprocess.check_output(command, cwd=self.folder, text=True).splitlines())

    def test_without_ptrace_the_run_falls_back_to_real_time(self):
        mode = self.run_scenario(application("true"), limits="no-ptrace")["applications"]["mode"]
        self.assertRegex(mode, "^real time.*does not allow ptrace")
        self.assertIn("does not allow ptrace", str(self.squall("run", "s.toml", "--time", "virtual", limits="no-ptrace", code=2)))

    def test_a_run_that_random_addresses_change_is_explained(self):
        report = self.run_scenario(application("grep stack /proc/self/maps", check=["false"]), "--bundle", "b.json", limits="docker", code=1)
        self.assertIn("virtual time with random addresses", report["applications"]["mode"])
        for said in report["applications"]["rerun"], self.squall("replay", "b.json", code=1)["replay"], self.squall("run", "s.toml", "--verify", limits="docker", code=2):
            self.assertIn("address randomisation could not be turned off", str(said))


class Long(Quick):
    limits = "ubuntu"

    def test_a_program_seems_to_be_its_user_and_sees_the_files_below_run(self):
        report = self.run_scenario(application("id -u; touch a; stat -c %u a; uname -n; ls -A /run", user="nobody"), limits="docker")
        self.assertEqual(output(report)[:3], [str(os.geteuid() or 65534)] * 2 + ["app-1"])
        self.assertEqual(set(output(report)[3:]), {"squall", *(one.name for one in Path("/run").iterdir() if not one.name.endswith((".pid", ".lock")) and (one.is_symlink() or not one.is_socket()))})

    def test_mappings_repeat_with_random_addresses_and_leave_room_for_a_memory_limit(self):
        script = "import resource, threading; resource.setrlimit(resource.RLIMIT_AS, (2**30, 2**30)); print(threading.get_ident() % 2**32, len(bytes(10**7)))"
        report = self.run_scenario(application([*PYTHON, "-c", script], replicas=2), limits="docker")
        self.assertEqual(output(report)[0], output(report, "app-2")[0])

    def test_no_process_outlives_a_killed_squall(self):
        self.write(application([*PYTHON, "-c", "import os\nif os.fork(): os.wait()\nos.setsid()\nwhile True: pass"]))
        with subprocess.Popen(self.command("run", "s.toml", limits="docker"), cwd=self.folder, stdout=subprocess.DEVNULL) as run:
            family = []
            while len(family) < 4 and run.poll() is None:  # with the clean-up process
                family = [str(run.pid)]
                for parent in family:
                    family += subprocess.run(["pgrep", "-P", parent], capture_output=True, text=True, check=False).stdout.split()
            handles = [self.enterContext(open(os.pidfd_open(int(one)), "rb")) for one in family]
            store = Path(os.readlink(f"/proc/{family[-1]}/cwd").removesuffix(f"/0{self.folder}"))
            self.assertTrue(store.name.startswith("squall-files-"))
            run.kill()
        self.assertTrue(all(select.select([one], [], [], 60)[0] for one in handles))
        self.assertFalse(store.exists())


if __name__ == "__main__":
    unittest.main()
