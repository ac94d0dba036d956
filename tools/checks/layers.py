#!/usr/bin/python3
"""Layer check: each folder includes only what layers.toml allows.

Whatever that file says, the pure folders never include core/runtime/, and only commands and tests include core/runtime/linux/.
"""

import re
import sys
import tomllib

from common import CODE, COMMAND_FOLDERS, FOLDERS, files, is_under, root_from_arguments, tell
from subsystems import TABLE, check_subsystems, listed_folder

# These libraries do no I/O, and include only each other.
PURE = ("core/base", "core/protocol", "raft")
# Pure cores inside a folder that is not: they include themselves and these folders alone.
PURE_PARTS = {
    "broker/groups/core/": ("core/base/", "core/protocol/", "broker/coordinator/record.h"),
    "broker/transactions/core/": ("core/base/", "core/protocol/", "broker/coordinator/record.h", "broker/coordinator/slice.h"),
    "broker/zk_mode/migration/": ("core/base/", "core/protocol/", "raft/", "broker/zookeeper/controller/", "broker/zookeeper/wire/"),
    "broker/link/mirror/core/": ("core/base/", "core/protocol/"),
    "broker/partition/core/": ("core/base/", "core/protocol/"),
    "broker/replication/core/": ("core/base/", "core/protocol/", "broker/partition/core/"),
    "broker/zookeeper/controller/": ("core/base/", "core/protocol/", "broker/zookeeper/wire/"),
    "broker/zookeeper/ensemble/": ("core/base/", "broker/zookeeper/wire/"),
    "broker/zookeeper/wire/": ("core/base/",),
}
# Which declared library an external include belongs to; fmt, nlohmann_json and standard headers are always allowed.
LIBRARIES = {
    "boost/beast": "boost_beast",
    "boost/context": "boost_context", "boost/program_options": "boost_program_options", "isa-l": "isal",
    "zlib.h": "zlib", "lz4": "lz4", "zstd": "zstd", "snappy": "snappy", "xxhash": "xxhash", "CLI/": "cli11", "elfutils/": "elfutils",
    "toml++/": "tomlplusplus", "sqlite3.h": "sqlite", "re2/": "re2", "httplib.h": "cpp_httplib", "openssl/": "openssl",
    "expat.h": "expat", "yaml.h": "yaml", "archive.h": "libarchive", "archive_entry.h": "libarchive", "avro.h": "avro", "google/protobuf/": "protobuf",
}
# The world outside: only the real world and the programs may see it.
SYSTEM = re.compile(r"^(sys/(?!types)|unistd\.h|fcntl\.h|netdb\.h|netinet/|arpa/|poll\.h|pthread\.h|signal\.h|csignal|thread|"
                    r"condition_variable|future|semaphore|latch|barrier|filesystem|fstream|ctime|time\.h|random|linux/)")
SYSTEM_ALLOWED = ("core/runtime/linux/", "reports/", "tools/doctor/reports/", "sim/features/applications/")
# Memory, not the outside: the pool of fiber stacks maps guard pages.
SYSTEM_EXCEPTIONS = {("core/runtime/stack_pool.cc", "sys/mman.h"), ("core/runtime/stack_pool.cc", "unistd.h")}
# Causes are measured from typed facts, so these files neither read nor write message text.
WORDLESS = ("sim/record/", "sim/causes/", "sim/analysis/causes.", "sim/analysis/harm_scope.", "sim/analysis/waits.", "sim/analysis/wait_settings.", "sim/verdict/impact/journal.",
            *(f"sim/features/applications/outcome/{name}." for name in ("record_path", "place_traffic", "input_fates", "input_delay")))
MESSAGE_TEXT = re.compile(r"\bfmt(::|/)|\b(Timeline\w*|timeline)\b|\.(description|what)\b")
INCLUDE = re.compile(r'^\s*#\s*include\s*[<"]([^">]+)[">]')


def library_of(include):
    for prefix, library in LIBRARIES.items():
        if include.startswith(prefix):
            return library
    return None


def check_include(name, folder, include, libraries):
    """What is wrong with one include of a file of the library `folder`; None if nothing is."""
    top = include.split("/")[0]
    if top in FOLDERS:
        target = listed_folder(include, libraries) or top
        if include.startswith("core/runtime/linux/") and not name.startswith("core/runtime/linux/"):
            return "only the programs know the real world"
        if folder in PURE and target == "core/runtime":
            return "a pure core never includes the seam"
        if folder in PURE and target not in PURE:
            return "a pure core includes pure folders only"
        part = next((part for part in PURE_PARTS if name.startswith(part)), None)
        if part and not include.startswith((part, *PURE_PARTS[part])):
            return f"the pure cores of {part} include {' and '.join(PURE_PARTS[part])} only"
    else:
        target = library_of(include)
    if target and target != folder and target not in libraries[folder]:
        return f"{TABLE} does not let {folder} use {target}"
    if SYSTEM.match(include) and not name.startswith(SYSTEM_ALLOWED) and (name, include) not in SYSTEM_EXCEPTIONS:
        return "reaches past the seam"
    return None


def check_tree(root):
    table = tomllib.loads((root / TABLE).read_text())
    findings = list(check_subsystems(root, table))
    names = [path.as_posix() for path in files(root, CODE) if not is_under(path.as_posix(), ("tools/", "tests/", *COMMAND_FOLDERS))]
    for name in names:
        folder = listed_folder(name, table["libraries"])
        if folder is None:
            findings.append(f"{name}: its folder is in no library of {TABLE}")
            continue
        for number, line in enumerate((root / name).read_text().splitlines(), 1):
            if name.startswith(WORDLESS) and MESSAGE_TEXT.search(line.split("//")[0]):
                findings.append(f"{name}:{number}: uses message text; record a typed fact, and word it in reports/")
            include = INCLUDE.match(line)
            wrong = include and check_include(name, folder, include.group(1), table["libraries"])
            if wrong:
                findings.append(f"{name}:{number}: includes {include.group(1)}: {wrong}")
    return findings, len(names)


if __name__ == "__main__":
    sys.exit(tell(*check_tree(root_from_arguments(__doc__)), "layers"))
