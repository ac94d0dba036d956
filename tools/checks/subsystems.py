"""The part of the layer check that enforces layers.toml: dependencies between the subfolders of a library."""

import fnmatch
import re
import tomllib
from collections.abc import Iterator
from pathlib import Path, PurePosixPath

from common import CODE, files

TABLE = "layers.toml"
PROJECT_INCLUDE = re.compile(r'^\s*#\s*include\s*"([^"]+)"')
Rules = dict[str, list[str]]


def subsystem_of(path: str, rules: Rules) -> str | None:
    """The innermost listed folder that contains a file."""
    return next((str(folder) for folder in PurePosixPath(path).parents if str(folder) in rules), None)


def expand_patterns(rules: Rules) -> Rules:
    """A name with `*` stands for the matching folders above its line."""
    expanded: Rules = {}
    for folder, allowed in rules.items():
        expanded[folder] = [other for name in allowed for other in (fnmatch.filter(expanded, name) if "*" in name else [name])]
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
        other = subsystem_of(include[1], rules) if include else None
        if include and other and other != own and other not in rules[own]:
            yield f"{path}:{number}: includes {include[1]}: {TABLE} does not let {own} use {other}"


def check_subsystems(root: Path) -> Iterator[str]:
    if not (root / TABLE).exists():
        return
    table = tomllib.loads((root / TABLE).read_text())
    rules = expand_patterns(table["may_include"])
    yield from check_order(root, rules)
    divided = {folder.split("/")[0] for folder in rules if "/" in folder}
    for path in files(root, CODE, sorted({folder.split("/")[0] for folder in rules})):
        own = subsystem_of(path.as_posix(), rules)
        if own is None and path.parts[0] == "tools":
            continue
        if own is None or (own in divided and path.parent != Path(own)):
            yield f"{path}: its folder is not listed in {TABLE}"
        else:
            yield from check_includes(root, path, own, rules)
    for folder, limit in table.get("files_max", {}).items():
        count = sum(path.is_file() for path in (root / folder).iterdir())
        if count > limit:
            yield f"{folder}/ holds {count} files, and {TABLE} allows {limit}; move some into a subsystem"
