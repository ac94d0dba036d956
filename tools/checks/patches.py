#!/usr/bin/python3
"""Patch check: every mutant in tests/bugs applies to the tree, changes only function bodies and has a `Bug:` line.

Subfolders are included.
"""

import re
import sys

from common import root_from_arguments, tell
from hunks import read_sources
from planting import changed_bodies


def check(root, sources, patch):
    name = patch.relative_to(root)
    if not re.search(r"^Bug: \S", patch.read_text(), re.M):
        yield f"{name}: no line `Bug: ...`"
    try:
        list(changed_bodies(sources, patch))
    except ValueError as error:
        yield f"{name}: {error}"


def main():
    root = root_from_arguments(__doc__)
    patches = sorted((root / "tests" / "bugs").rglob("*.patch"))
    sources = read_sources(root)
    findings = [finding for patch in patches for finding in check(root, sources, patch)]
    return tell(findings, len(patches), "patches")


if __name__ == "__main__":
    sys.exit(main())
