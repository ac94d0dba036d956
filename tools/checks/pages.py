#!/usr/bin/python3
"""Page check: only the table of releases cites commits, and the README stays short."""

import re
import sys
from pathlib import Path

from common import root_from_arguments, tell

RELEASES = Path("docs/reference/releases.md")
README_WORDS_MAX = 800
# A hash is recognised by its form, because a source archive has no history. Without both a digit and a letter, it needs the word "commit".
HASH = r"(?:[0-9a-f]{7,12}|[0-9a-f]{40})\b"
COMMIT = re.compile(rf"(?:\b[Cc]ommit[ /]`?|\b(?=[a-f]*\d)(?=\d*[a-f]))({HASH})")
# The digest in a run id, a checksum, a salt, a UUID and the placeholder of examples.
OTHER_HEX = re.compile(r"(?:#|\bcrc32c |\bsalt is )[0-9a-f]{8}\b|\b[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}\b|\b0123456789ab\w*")


def check_page(page: Path, text: str) -> list[str]:
    findings = []
    if page == Path("README.md") and (words := len(text.split())) > README_WORDS_MAX:
        findings.append(f"{page}: {words} words, above the limit of {README_WORDS_MAX}; move details to docs/")
    if page != RELEASES:
        for number, line in enumerate(text.splitlines(), 1):
            findings += [f"{page}:{number}: {commit} looks like a commit; name a release from {RELEASES} instead"
                         for commit in COMMIT.findall(OTHER_HEX.sub(" ", line))]
    return findings


def check_tree(root: Path) -> tuple[list[str], int]:
    pages = sorted(page for pattern in ("*.md", "docs/**/*.md", "examples/*/*.md", "tools/bindings/*/*.md") for page in root.glob(pattern))
    return [finding for page in pages for finding in check_page(page.relative_to(root), page.read_text(encoding="utf-8"))], len(pages)


if __name__ == "__main__":
    sys.exit(tell(*check_tree(root_from_arguments(__doc__)), "pages"))
