"""The part of the layer check that covers the dependencies between the subfolders of a library."""

import fnmatch
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from common import CODE, files

TABLE = "layers.toml"
PROJECT_INCLUDE = re.compile(r'^\s*#\s*include\s*"([^"]+)"')
Rules = dict[str, list[str]]


def listed_folder(path: str, rules: Rules) -> str | None:
    """The innermost listed folder that is this path or contains it."""
    while path and path not in rules:
        path = path.rpartition("/")[0]
    return path or None


def expand_patterns(rules: Rules, libraries: Rules) -> Rules:
    """A name with `*` stands for the matching folders above its line. If it names a library, it matches only folders of that library."""
    expanded: Rules = {}

    def matches(pattern: str) -> list[str]:
        library = listed_folder(pattern, libraries)
        return [folder for folder in fnmatch.filter(expanded, pattern) if library in (None, listed_folder(folder, libraries))]

    for folder, allowed in rules.items():
        expanded[folder] = [other for name in allowed for other in (matches(name) if "*" in name else [name])]
    return expanded


def check_order(root: Path, rules: Rules) -> Iterator[str]:
    """A folder may depend only on folders above it in the table, which rules out cycles."""
    earlier: set[str] = set()
    for folder, allowed in rules.items():
        if not (root / folder).is_dir():
            yield f"{TABLE}: {folder}/ does not exist; remove its line"
        for other in allowed:
            if other not in earlier:
                yield f"{TABLE}: {folder} depends on {other}, which is not listed above it; dependencies must go one way"
        earlier.add(folder)


def check_includes(root: Path, path: Path, own: str, rules: Rules) -> Iterator[str]:
    for number, line in enumerate((root / path).read_text().splitlines(), 1):
        include = PROJECT_INCLUDE.match(line)
        other = listed_folder(include[1], rules) if include else None
        if include and other and other != own and other not in rules[own]:
            yield f"{path}:{number}: includes {include[1]}: {TABLE} does not let {own} use {other}"


def check_subsystems(root: Path, table: dict[str, Any]) -> Iterator[str]:
    libraries = table["libraries"]
    rules = expand_patterns(table.get("may_include", {}), libraries)
    yield from check_order(root, rules)
    # A library that lists one of its subfolders must list all of them.
    divided = {listed_folder(folder, libraries) for folder in rules if folder not in libraries} - {None}
    for path in files(root, CODE):
        own = listed_folder(path.as_posix(), rules)
        is_unlisted = own is None or (own in divided and path.parent != Path(own))
        if is_unlisted and listed_folder(path.as_posix(), libraries) in divided:
            yield f"{path}: its folder is not listed in {TABLE}"
        elif own:
            yield from check_includes(root, path, own, rules)
    for folder, limit in table.get("files_max", {}).items():
        count = sum(path.is_file() for path in (root / folder).iterdir())
        if count > limit:
            yield f"{folder}/ holds {count} files, and {TABLE} allows {limit}; move some into a subsystem"
