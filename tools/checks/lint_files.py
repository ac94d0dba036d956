"""Selects the files to lint. Uses no git history, so a shallow clone or a tarball gives the same result."""

import os
import re
from collections import Counter
from pathlib import Path

EXEMPT_LIST = Path("tools/checks/lint_exempt.txt")
LANGUAGES = {".cc": "c++", ".cpp": "c++", ".h": "c++", ".c": "c++", ".py": "python", ".sh": "shell",
             ".js": "javascript", ".cjs": "javascript", ".mjs": "javascript"}


def language(path: Path) -> str | None:
    """The language of a file, by its suffix or its #! line."""
    if path.suffix in LANGUAGES:
        return LANGUAGES[path.suffix]
    with path.open("rb") as file:
        interpreter = re.match(rb"#!.*\b(python3?|bash|sh)\b", file.readline(100))
    if not interpreter:
        return None
    return "python" if interpreter[1].startswith(b"python") else "shell"


def is_ignored(root: Path, directory: Path) -> bool:
    """Whether a directory holds build output, downloads or a tool's state."""
    name = directory.name
    return (name == "node_modules" or (name.startswith(".") and name != ".ci")
            or (directory.parent == root and name.startswith("build"))
            or (directory / "meson-private").exists() or (directory / "pyvenv.cfg").exists())


def source_files(root: Path) -> list[Path]:
    """All source files, relative to root."""
    found = []
    for parent, directories, names in os.walk(root):
        directories[:] = [name for name in directories if not is_ignored(root, Path(parent, name))]
        found += [Path(parent, name) for name in names]
    return sorted(path.relative_to(root) for path in found if path.is_file() and language(path))


def files_to_lint(root: Path) -> list[Path]:
    """Source files that are not exempt. An exempt file that moved to another directory is recognised by its name."""
    exempt = {Path(line) for line in (root / EXEMPT_LIST).read_text().splitlines() if line and not line.startswith("#")}
    unlisted = [path for path in source_files(root) if path not in exempt]
    removed = Counter(path.name for path in exempt if not (root / path).exists())
    added = Counter(path.name for path in unlisted)
    return [path for path in unlisted if added[path.name] > removed[path.name]]
