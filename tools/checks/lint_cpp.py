"""Runs clang-tidy on combined translation units: most of its time goes into library headers, which a unit reads once."""

import json
import re
import shlex
import subprocess
import tempfile
from collections import defaultdict
from pathlib import Path

# Zab and the ZooKeeper controller each define `Tick`. The clash would cost several passes over the libraries.
CLASHING = {"sim/features/zookeeper/nodes/zab_observer.cc"}
# A test program, or a preloaded library that replaces functions of the C library.
OWN_PROGRAM = re.compile(r'^int main\(|^extern "C" \{', re.M)


def preprocessor_flags(build: Path) -> list[str]:
    """The macros and include directories of all targets of a build."""
    flags: dict[str, str] = {}
    for entry in json.loads((build / "compile_commands.json").read_text()):
        for flag in shlex.split(entry["command"]):
            if flag.startswith(("-D", "-I")) and not flag.endswith(".p"):  # *.p: a target's object directory
                flags.setdefault(flag.partition("=")[0], flag)
    return list(flags.values())


def translation_units(root: Path, paths: list[Path]) -> list[list[Path]]:
    """One unit each for the tests, the programs and the libraries, and one per C file or test program with its own main; the largest first."""
    units = defaultdict(list)
    for path in paths:
        group = path.parts[0] if path.parts[0] in ("tests", "tools") else "libraries"
        is_alone = path.suffix == ".c" or (group == "tests" and OWN_PROGRAM.search((root / path).read_text(errors="replace")))
        units[str(path) if is_alone or str(path) in CLASHING else group].append(path)
    return sorted(units.values(), key=len, reverse=True)


def clang_tidy(root: Path, build: Path, paths: list[Path]) -> str:
    """The diagnostics for these files; empty if they are clean."""
    is_c = paths[0].suffix == ".c"
    selected = "(^|/)(" + "|".join(re.escape(str(path)) for path in paths) + ")$"
    with tempfile.NamedTemporaryFile("w", suffix=".c" if is_c else ".cc") as unit:
        for index, path in enumerate(paths):
            # Every fuzz target defines this function. A clash would cost a second pass over the whole unit.
            unit.write(f"#undef LLVMFuzzerTestOneInput\n#define LLVMFuzzerTestOneInput fuzz_target_{index}\n")
            unit.write(f'#include "{path}"  // NOLINT(bugprone-suspicious-include)\n')
        unit.flush()
        run = subprocess.run(
            ["clang-tidy-19", "--quiet", f"--config-file={root / '.clang-tidy'}", f"--header-filter={selected}", unit.name,
             "--", "-std=gnu17" if is_c else "-std=c++2b", f"-I{root}", *preprocessor_flags(build)],
            cwd=build, capture_output=True, text=True, errors="replace")
    if run.returncode == 0:
        return ""
    broken = re.findall(r"^(.*?):\d+:\d+: error: .*\[clang-diagnostic-error\]$", run.stdout, re.M)
    if broken and len(paths) > 1:
        # Files of different targets may use the same file-local name. A real compile error remains after the split.
        moved = [path for path in paths if str(root / path) in broken]
        if not 0 < len(moved) < len(paths):
            moved = paths[len(paths) // 2:]
        print(f"lint: compile errors in a combined unit; retrying separately: {' '.join(map(str, moved))}", flush=True)
        return clang_tidy(root, build, [path for path in paths if path not in moved]) + clang_tidy(root, build, moved)
    return run.stdout or f"clang-tidy exited with {run.returncode}\n{run.stderr}"
