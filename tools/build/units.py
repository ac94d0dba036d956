#!/usr/bin/python3
"""Divides the C++ sources into the translation units of units.toml. Meson runs it."""

import argparse
import fnmatch
import os
import tomllib
from dataclasses import dataclass, field, replace
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
X86_ONLY = "sim/programs/virtual/"
# In a build directory: the files that `tools/test FILE` has taken out of their units, one per line.
EDITED = "edited.txt"


@dataclass
class Unit:
    library: str
    name: str
    sources: list[str]
    level: str
    header: str = ""
    files: list[str] = field(default_factory=list)


def match_depth(pattern: str, file: str) -> int:
    """The number of names in the pattern if it matches the file or one of its folders, else 0."""
    wanted, names = pattern.split("/"), file.split("/")
    return len(wanted) if len(wanted) <= len(names) and all(map(fnmatch.fnmatchcase, names, wanted)) else 0


def walk(units: list[Unit]) -> dict[str, list[str]]:
    """The .cc files of each folder that may hold sources."""
    folders = {}
    for top in sorted({pattern.split("/")[0] for unit in units for pattern in unit.sources}):
        for path, children, names in os.walk(ROOT / top):
            children[:] = sorted(set(children) - {"__pycache__", "node_modules", "fixtures", "corpus"})
            folder = os.path.relpath(path, ROOT)
            folders[folder] = [f"{folder}/{name}" for name in sorted(names) if name.endswith(".cc") and not name.startswith(".")]
    return folders


def edited_files(build: Path) -> list[str]:
    return (build / EDITED).read_text().splitlines() if (build / EDITED).exists() else []


def read_units(build: Path, processor: str = "x86_64") -> list[Unit]:
    """The units of the table, and then one unoptimised unit for each edited file."""
    table = tomllib.loads((ROOT / "tools/build/units.toml").read_text())
    units = [Unit(library, f"{library}_{name}", **row) for library, rows in table.items() for name, row in rows.items()]
    patterns = sorted(((pattern, unit) for unit in units for pattern in unit.sources), key=lambda pair: -pair[0].count("/"))

    def unit_of(file: str) -> Unit | None:
        return next((unit for pattern, unit in patterns if pattern[0] == file[0] and match_depth(pattern, file)), None)

    edited = {file: replace(unit, name=f"{unit.library}_edited_{index}", level="test", files=[])
              for index, file in enumerate(edited_files(build)) if (unit := unit_of(file))}
    for files in walk(units).values():
        for file in files:
            owner = edited.get(file) or unit_of(file)
            if not owner and file.endswith("_test.cc"):
                raise SystemExit(f"{file} is in no unit; add its folder to tools/build/units.toml")
            if owner and (processor == "x86_64" or not file.startswith(X86_ONLY)):
                owner.files.append(file)
    return units + list(edited.values())


def write_if_changed(path: Path, text: str) -> None:
    if not path.exists() or path.read_text() != text:
        path.write_text(text)


def write_units(units: list[Unit], out: Path) -> None:
    for unit in units:
        write_if_changed(out / f"{unit.name}.cc", "".join(f'#include "{file}"\n' for file in unit.files))
    # A folder's time changes when a file is added or removed, and Ninja then runs this script again.
    folders = " ".join(os.path.relpath(ROOT / folder).replace(" ", "\\ ") for folder in walk(units))
    (out / "units.d").write_text(f"{out / units[0].name}.cc: {folders}\n")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=Path)
    parser.add_argument("processor")
    parser.add_argument("--out", type=Path, help="write the units there, instead of listing them")
    options = parser.parse_args()
    units = read_units(options.build, options.processor)
    if options.out:
        write_units(units, options.out)
    else:
        for unit in units:
            print(unit.library, unit.name, unit.level, unit.header, " ".join(unit.files), sep="|")


if __name__ == "__main__":
    main()
