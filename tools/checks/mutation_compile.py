"""Finds the mutants that do not compile, with the compiler and flags of a build directory and without generating code."""

import json
import re
import shlex
import subprocess
import tempfile
from collections import defaultdict
from pathlib import Path

import planting


def syntax_command(entry: dict[str, str], include_first: list[Path]) -> list[str]:
    command = shlex.split(re.sub(r" -MD -MQ \S+ -MF \S+| -o \S+| -c \S+| -f(color-diagnostics|diagnostics-color=\w+)", "", entry["command"]))
    flags = next((at for at, word in enumerate(command) if word.startswith("-")), len(command))
    return [*command[:flags], *(f"-I{path}" for path in include_first), *command[flags:], "-fsyntax-only"]


def library_of(file: str, entries: list[dict[str, str]]) -> int:
    """The index of a compile command of the library in the nearest folder above the file."""
    folders = {Path(entry["output"]).parent.parent: index for index, entry in enumerate(entries)}
    for folder in Path(file).parents:
        if folder in folders:
            return folders[folder]
    raise RuntimeError(f"the build has no library for {file}; configure it from this tree")


def blamed_mutants(diagnostics: str) -> dict[str, str]:
    """The first error of each mutant whose body an error points at."""
    return {name: message for name, message in reversed(re.findall(r"^mutant:([^:\s]+):[\d:]+ (?:fatal )?error: (.*)$", diagnostics, re.M))}


def compile_errors(root: Path, build: Path, patches: list[Path]) -> dict[str, str]:
    """The error of each mutant that does not compile, by name. Raises RuntimeError for an error outside the mutants."""
    entries = json.loads((build / "compile_commands.json").read_text())
    errors: dict[str, str] = {}
    libraries: dict[int, list[str]] = defaultdict(list)
    for name in sorted(set(planting.plant(root, patches)) - {planting.SWITCH}):
        # The templates of a header are checked only where they are used.
        users = [path for path in sorted((root / name).parent.rglob("*.cc")) if f'"{name}"' in path.read_text()][:1]
        libraries[library_of(name, entries)] += [name, *(str(path.relative_to(root)) for path in users)]
    pending = sorted(libraries)
    while pending:
        with tempfile.TemporaryDirectory() as folder:
            overlay = Path(folder)
            for name, text in planting.plant(root, [patch for patch in patches if patch.stem not in errors], mark_lines=True).items():
                (overlay / name).parent.mkdir(parents=True, exist_ok=True)
                (overlay / name).write_text(text)
            for index in list(pending):
                (overlay / "unit.cc").write_text("".join(f'#include "{name}"\n' for name in dict.fromkeys(libraries[index])))
                command = [*syntax_command(entries[index], [overlay, root]), "-Wno-shadow", str(overlay / "unit.cc")]
                run = subprocess.run(command, cwd=entries[index]["directory"], capture_output=True, text=True, errors="replace")
                if run.returncode == 0:
                    pending.remove(index)
                elif blamed := blamed_mutants(run.stderr):
                    errors |= blamed
                else:
                    raise RuntimeError(f"{build}: an error outside the mutants; build the programs there first:\n{run.stderr[:3000]}")
    return errors
