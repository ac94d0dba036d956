"""Uses files, process ids and Unix sockets, and prints one line for each case. Linux and virtual time must print the same.

`isolation_cases.py create` first gives each case a directory with the same files.
"""

import ctypes
import errno
import fcntl
import mmap
import os
import shutil
import signal
import socket
import sqlite3
import struct
import subprocess
import sys
import threading
from pathlib import Path

libc = ctypes.CDLL(None)
libc.shmat.restype = ctypes.c_void_p


def sh(line):
    return subprocess.run(line, shell=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False).stdout


def child(function):
    if (pid := os.fork()) == 0:
        os._exit(function() or 0)
    return pid


def unix(name, kind=socket.SOCK_DGRAM):
    made = socket.socket(socket.AF_UNIX, kind)
    made.bind(name)
    return made


# Each is the body of a function, whose result and remaining files are printed.
CASES = r"""
open('file', 'a').write('+'); open('dir/deep/leaf', 'w').write('new'); os.truncate('dir/a', 1)
open('link/a', 'r+').write('X'); open('dangling', 'w').write('made'); open('link/deep/../../new', 'x')
open('file', 'x')
open('file/', 'w')
open('missing/new', 'w')
open('loop')
os.open('link', os.O_NOFOLLOW)
os.unlink('file'); os.mkdir('file'); os.unlink('link'); return os.path.lexists('link')
os.unlink('dir')
os.unlink('file/')
os.mkdir('dir')
os.rmdir('dir')
os.rmdir('file')
os.rmdir('empty/.')
shutil.rmtree('dir'); os.mkdir('dir'); os.rmdir('empty/')
os.rename('dir', 'moved'); open('moved/deep/leaf', 'a').write('+'); os.rename('moved/deep', 'empty'); os.mkdir('dir')
os.rename('dir/deep', 'dir/other'); os.rename('file', 'dir/a'); os.rename('dir', 'dir')
os.rename('empty', 'dir')
os.rename('dir', 'dir/deep/in')
os.rename('missing', 'file')
return libc.renameat2(-100, b'dir', -100, b'file', 2), libc.renameat2(-100, b'empty', -100, b'file', 1)
os.chdir('dir/deep'); os.rename('../../dir', '../../moved'); return os.getcwd(), os.listdir(), os.readlink('/proc/self/cwd')
d = os.open('dir', 0); os.rename('dir', 'moved'); os.unlink('a', dir_fd=d); return os.listdir(d), os.listdir(d)
os.chdir('empty'); os.rmdir('../empty'); os.getcwd()
os.link('file', 'second'); open('second', 'a').write('+'); return os.path.samefile('file', 'second')
before = os.stat('file'); os.chmod('file', 0o600); return os.path.samestat(before, os.stat('file'))
f = os.open('file', 0); os.read(f, 1); os.fchmod(f, 0o600); os.utime(os.open('dir/a', 0)); return os.read(f, 9)
f = open('file'); f.read(); open('file', 'a').write('more'); return f.read()
f = open('dir/a'); os.rename('dir', 'd'); open('d/a', 'a').write('+'); os.fchmod(f.fileno(), 0o600); return f.read()
f = open('file'); os.unlink('file'); open('file', 'w').write('other'); return f.read()
f = open('file'); open(f'/dev/fd/{f.fileno()}', 'a').write('+'); return os.readlink(f'/proc/self/fd/{f.fileno()}')
f = open('file'); fcntl.flock(f, fcntl.LOCK_EX); fcntl.flock(open('file', 'a'), fcntl.LOCK_EX | fcntl.LOCK_NB)
os.symlink(os.path.abspath('dir'), 'whole'); open('whole/b', 'w'); return os.path.realpath('whole/b'), os.readlink('whole')
n = libc.inotify_init(); libc.inotify_add_watch(n, b'dir', 0x100); open('dir/b', 'w'); return os.read(n, 99)[16:17]
n = libc.inotify_init(); libc.inotify_add_watch(n, b'dir', 0x3c6); open('dir/a', 'a').write('+'); os.unlink('dir/a'); return list(struct.iter_unpack('iII4x16s', os.read(n, 999)))
[os.mknod(f'empty/{n:0200}') for n in range(200)]; return len([os.unlink(one) for one in os.scandir('empty')])
d = sqlite3.connect('db'); d.executescript('pragma journal_mode=wal; create table t(x)'); d.close(); os.truncate('db', 16)
return sh('./script a "b c"; cp script copy; PATH=.:$PATH copy d; ./file; ./dir; echo e > /dev/stdout')
return sh('cp /bin/echo tool; printf "#!$PWD/tool  one two \n" > script; ./script 3; rm tool; ./script; mv dir d; cp -a d e; rm -r d')
p = child(lambda: os.getpid() % 251); return os.waitpid(p, 0) == (p, p % 251 << 8)
me = os.getpid(); p = child(lambda: os.getppid() == me); i = os.waitid(os.P_PID, p, os.WEXITED); return i.si_pid == p, i.si_status
p = child(signal.pause); os.setpgid(p, p); same = os.getpgid(p) == p; os.killpg(p, 15); return same, os.waitpid(-p, 0)[1]
p = child(int); os.waitid(os.P_PID, p, os.WEXITED | os.WNOWAIT); os.kill(p, 0); os.wait(); return os.path.exists(f'/proc/{p}')
p = child(signal.pause); signal.pidfd_send_signal(os.pidfd_open(p), 15); return os.wait()[1]
signal.pthread_sigmask(0, [10]); signal.raise_signal(10); return signal.sigwaitinfo([10]).si_pid == os.getpid()
t = threading.Timer(9, int); t.start(); os.setgid(os.getgid()); ids = os.listdir('/proc/self/task'); t.cancel(); t.join(); return str(t.native_id) in ids
s = open(f'/proc/{os.getpid()}/stat').read().split(); return [int(s[n]) for n in (0, 3, 4)] == [os.getpid(), os.getppid() or 1, os.getpgrp()]
m = (ctypes.c_char * 64).from_buffer(mmap.mmap(-1, 64)); m[16] = 0x90; child(lambda: libc.pthread_mutex_lock(m)); os.wait(); return libc.pthread_mutex_lock(m)
i = libc.shmget(0, 9, 0o1600); child(lambda: ctypes.memset(libc.shmat(i, 0, 0), 65, 2) and 0); os.wait(); return ctypes.string_at(libc.shmat(i, 0, 0)), libc.shmctl(i, 0, 0)
i = libc.semget(0, 1, 0o1600); libc.semop(i, struct.pack('3h', 0, 3, 0), 1); return libc.semctl(i, 0, 12), libc.semctl(i, 0, 0), libc.semctl(i, 0, 12)
s = unix('s' * 100, 1); s.listen(); c = socket.socket(1); c.connect('s' * 100); return c.getpeername(), s.accept()[1], c.getsockopt(1, 17, 12)[:4] == struct.pack('i', os.getpid())
a, b = unix('a'), unix('dir/b'); os.rename('dir', 'd'); a.sendto(b'1', 'd/b'); b.sendmsg([b'2'], [], 0, 'a'); return b.recvfrom(9), a.recv(9)
a, b = unix(''), unix(''); a.sendto(b'1', b.getsockname()); return b.recvfrom(9)[1] == a.getsockname()
a = unix(''); unix(a.getsockname())
unix('file')
unix('s').close(); unix('c').connect('s')
""".strip().splitlines()


def create(top):
    for name in "dir/deep", "empty":
        (top / name).mkdir(parents=True)
    for name, text in {"file": "old", "dir/a": "aaa", "dir/deep/leaf": "leaf", "script": '#!/bin/sh -e\necho "$0" "$@" $#'}.items():
        (top / name).write_text(text)
    (top / "script").chmod(0o755)
    for name, target in {"link": "dir", "dangling": "dir/made", "loop": "loop"}.items():
        (top / name).symlink_to(target)


def files(top):
    return {one.name: (oct(one.stat(follow_symlinks=False).st_mode), os.readlink(one) if one.is_symlink() else
                       files(one) if one.is_dir() else one.is_file() and Path(one).read_bytes())
            for one in sorted(os.scandir(top), key=lambda one: one.name)}


def run(top, body):
    os.chdir(top)
    names = {**globals(), **{one.__name__: one for one in (fcntl, mmap, shutil, signal, sqlite3, struct, threading)}}
    exec(f"def case(): {body}", names)
    try:
        result = names["case"]()
    except OSError as error:
        result = errno.errorcode[error.errno]
    print(body, "=>", result, files(top))


if __name__ == "__main__":
    os.umask(0o022)
    start = Path.cwd()
    for number, case in enumerate(CASES):
        create(start / str(number)) if sys.argv[1:] == ["create"] else run(start / str(number), case)
