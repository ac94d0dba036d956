#!/usr/bin/python3
"""Patch check: every mutant in tests/bugs applies to the tree, changes only function bodies and has a `Bug:` line.

Subfolders are included. A folder's labels must be complete.
"""

import re
import sys

from common import root_from_arguments, tell
from hunks import read_sources
from mutant_labels import LABELS_FILE, read_sample
from planting import changed_bodies


def check(root, sources, patch):
    name = patch.relative_to(root)
    if not re.search(r"^Bug: \S", patch.read_text(), re.M):
        yield f"{name}: no line `Bug: ...`"
    try:
        list(changed_bodies(sources, patch))
    except ValueError as error:
        yield f"{name}: {error}"


def check_labels(path):
    try:
        read_sample(path.parent)
    except ValueError as error:
        yield str(error)


def main():
    root = root_from_arguments(__doc__)
    patches = sorted((root / "tests" / "bugs").rglob("*.patch"))
    sources = read_sources(root)
    findings = [finding for patch in patches for finding in check(root, sources, patch)]
    findings += [finding for path in sorted((root / "tests" / "bugs").rglob(LABELS_FILE)) for finding in check_labels(path)]
    return tell(findings, len(patches), "patches")


if __name__ == "__main__":
    sys.exit(main())
