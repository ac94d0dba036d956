#!/usr/bin/python3
"""stamp.py VERSION OUTPUT [KIND]: writes the C++ definition of `build_stamp` for the source tree that holds this script.

It runs in every build, and leaves OUTPUT untouched unless the stamp has changed.
"""

import os
import pathlib
import re
import subprocess
import sys

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[1]


def git(*arguments: str) -> str | None:
    """Returns git's output, or None if git fails or is not installed."""
    # Git sets these for its hooks, where they may point at another repository.
    locations = ("GIT_DIR", "GIT_WORK_TREE", "GIT_INDEX_FILE", "GIT_COMMON_DIR", "GIT_OBJECT_DIRECTORY")
    environment = {name: value for name, value in os.environ.items() if name not in locations}
    try:
        run = subprocess.run(["git", "--no-optional-locks", *arguments], cwd=ROOT, env=environment, capture_output=True, check=True)
    except (OSError, subprocess.CalledProcessError):
        return None
    return os.fsdecode(run.stdout).strip()


def source_state() -> tuple[str, str]:
    """Returns the commit (empty if unknown) and the name of a SourceState."""
    # A prefix means that the sources were unpacked inside an unrelated repository.
    if git("rev-parse", "--show-prefix") == "" and (commit := git("rev-parse", "--verify", "HEAD")):
        changes = git("status", "--porcelain", "--untracked-files=no")
        return commit, "unverified" if changes is None else "dirty" if changes else "clean"
    archived = (HERE / "archive_commit.txt").read_text().strip()  # filled in by `git archive`
    return archived if re.fullmatch("[0-9a-f]{40,64}", archived) else "", "unverified"


def main(version: str, output: pathlib.Path, kind: str = "") -> None:
    commit, state = source_state()
    text = ('#include "core/base/build_stamp.h"\n\n'
            f'const squall::tools::BuildStamp squall::tools::build_stamp{{"{version}", "{commit}", SourceState::{state}, "{kind}"}};\n')
    if not output.exists() or output.read_text() != text:
        output.write_text(text)


if __name__ == "__main__":
    main(sys.argv[1], pathlib.Path(sys.argv[2]), *sys.argv[3:])
