"""Finds the C++ files that clang-tidy need not read again, because their code is the same as at a commit that passed it."""

import io
import re
import subprocess
import tarfile
from pathlib import Path

LINTED_COMMIT = Path("tools/checks/linted_commit.txt")
# A move changes only these lines.
INCLUDE_OR_COMMENT = re.compile(rb"^[ ]*(#include .*|//(?!.*NOLINT).*)?\n", re.M)


def code_of(text: bytes) -> bytes:
    return INCLUDE_OR_COMMENT.sub(b"", text)


def unchanged_files(root: Path, paths: list[Path]) -> set[Path]:
    """Empty if git does not have the commit, or if the rules of clang-tidy have changed since."""
    commit = (root / LINTED_COMMIT).read_text().split()[-1]
    archive = subprocess.run(["git", "archive", commit], cwd=root, capture_output=True)
    if archive.returncode:
        return set()
    with tarfile.open(fileobj=io.BytesIO(archive.stdout)) as tree:
        texts = {member.name: file.read() for member in tree
                 if member.name.endswith((".cc", ".h", ".c", ".clang-tidy")) and (file := tree.extractfile(member))}
    if texts.pop(".clang-tidy") != (root / ".clang-tidy").read_bytes():
        return set()
    passed = set(map(code_of, texts.values()))
    return {path for path in paths if code_of((root / path).read_bytes()) in passed}
