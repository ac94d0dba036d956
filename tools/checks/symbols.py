#!/usr/bin/python3
"""Symbol check: symbols.py BUILD_DIRECTORY.

1. No archive that squall-broker links, except the Linux runtime and its commands, references a clock, file, socket, thread, entropy or environment
   symbol. Neither do the simulator and the harness engine.
2. squall and squall-broker link the very same archives, apart from the world under them.
3. No symbol of the virtual world is in squall-broker.
4. Neither program contains the switch that selects a mutant (planting.py).
"""

import pathlib
import re
import subprocess
import sys

# By the libraries of tools/build/units.toml.
USES_HOST = re.compile(r"libsquall_(linux|broker)_")
SIMULATOR = re.compile(r"libsquall_simulator_")
BANNED = re.compile(
    r"^(clock_gettime|clock_getres|gettimeofday|time|localtime(_r)?|gmtime(_r)?|nanosleep|clock_nanosleep|usleep|sleep|"
    r"open(at)?(64)?|creat(64)?|f(d|re)?open(64)?|read|pread(v)?(64)?|write|pwrite(v)?(64)?|writev|readv|fsync|fdatasync|rename(at)?|unlink(at)?|"
    r"mkdir(at)?|opendir|readdir(64)?|stat(64)?|fstat(at)?(64)?|flock|fcntl(64)?|ioctl|sendfile(64)?|splice|"
    r"socket|connect|bind|listen|accept4?|send(to|msg)?|recv(from|msg)?|getaddrinfo|gethostbyname|epoll_\w+|poll|select|"
    r"pthread_(create|mutex_\w+|cond_\w+|join|detach)|fork|vfork|execv\w*|system|popen|"
    r"getrandom|getentropy|arc4random\w*|rand(_r)?|srand|random|drand48|getenv|secure_getenv|"
    r"std::random_device::.*|std::chrono::_V2::.*|std::thread::.*|std::this_thread::.*|std::filesystem::.*|"
    r"std::(basic_)?[io]?f(stream|ilebuf).*|std::condition_variable::.*)(\(.*\))?$")


def undefined_symbols(archive):
    out = subprocess.run(["nm", "-C", "--undefined-only", "-A", str(archive)], capture_output=True, text=True, check=True).stdout
    for line in out.splitlines():
        match = re.match(r".*:([^:]+\.o): +[UVWvw] (.*)$", line)
        if match:
            yield match.group(1), re.sub(r"@.*$", "", match.group(2))


def archives_of(build, program):
    """The archives on a program's link line in build.ninja."""
    text = (build / "build.ninja").read_text().replace("$\n", "")
    lines = re.findall(rf"^build {re.escape(program)}: (.*(?:\n [^\n]*)*)", text, re.M)
    return {name for line in lines for name in re.findall(r"[\w/.-]*libsquall_\w+\.a", line)}


def check_archives(build):
    server = {name for name in archives_of(build, "tools/squall-broker") if not USES_HOST.search(name)}
    findings = [] if server else ["build.ninja names no archive of tools/squall-broker"]
    archives = [build / name for name in server]
    archives += [build / name for name in archives_of(build, "tools/squall") if SIMULATOR.search(name)]
    for archive in archives:
        if not archive.exists():
            findings.append(f"{archive.relative_to(build)}: not built")
            continue
        for member, symbol in undefined_symbols(archive):
            if BANNED.match(symbol):
                findings.append(f"{archive.relative_to(build)}({member}): references {symbol}")
    return sorted(set(findings)), len(archives)


def check_programs(build):
    simulator, broker = archives_of(build, "tools/squall"), archives_of(build, "tools/squall-broker")
    findings = [f"tools/squall does not link {name}" for name in sorted(broker - simulator) if not USES_HOST.search(name)]
    findings += [f"tools/squall-broker links {name}" for name in broker if SIMULATOR.search(name)]
    symbols = subprocess.run(["nm", "-C", str(build / "tools/squall-broker")], capture_output=True, text=True, check=True).stdout
    inside = sorted({line for line in symbols.splitlines() if re.search(r"\bsquall::(sim|scenarios)::", line)})
    findings += [f"tools/squall-broker contains {line}" for line in inside[:5]]
    findings += [f"tools/{program} contains mutants" for program in ("squall", "squall-broker")
                 if b"SQUALL_PLANTED" in (build / "tools" / program).read_bytes()]
    return findings


def main(arguments):
    if len(arguments) != 1:
        print(__doc__, file=sys.stderr)
        return 2
    build = pathlib.Path(arguments[0])
    findings, checked = check_archives(build)
    if (build / "tools/squall-broker").exists() and (build / "tools/squall").exists():
        findings += check_programs(build)
        checked += 2
    for finding in findings:
        print(finding)
    print(f"symbols: {checked} checked, {len(findings)} problems")
    return 1 if findings or not checked else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
