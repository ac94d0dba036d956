#!/usr/bin/python3
"""Runs clang-tidy on sources, including those that tools/lint exempts. Each directory is checked as one translation unit."""

import argparse
import concurrent.futures
import math
import os
import pathlib
import shutil
import subprocess
import sys
import time

from lint_cpp import clang_tidy

PRODUCT = ("core", "raft", "broker", "sim", "tools")


def sources():
    """The folders of PRODUCT that hold sources."""
    root = pathlib.Path(__file__).resolve().parents[2]
    return [root / folder for folder in PRODUCT]


def lint(build, path):
    if path.is_dir():
        root = next((folder for folder in path.parents if (folder / ".clang-tidy").exists()), path)
        files = sorted(one.relative_to(root) for one in path.rglob("*.cc"))
        return clang_tidy(root, build.resolve(), files) if files else f"{path}: no .cc file"
    run = subprocess.run(["clang-tidy-19", "--quiet", "-p", str(build), str(path)], capture_output=True, text=True)
    return f"{run.stdout}{path}: clang-tidy exited with {run.returncode}" if run.returncode else ""


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("build", type=pathlib.Path)
    parser.add_argument("--seconds", type=float, default=math.inf, help="fail if files are left after this time (default: no limit)")
    parser.add_argument("file", nargs="*", type=pathlib.Path, help="files or directories (default: all but tests and reports)")
    options = parser.parse_intermixed_args()
    if not shutil.which("clang-tidy-19"):
        print("clang-tidy-19 is not installed")
        return 1
    paths = [path.resolve() for path in options.file] or sources()
    begun = time.monotonic()

    def one(path):
        return lint(options.build, path) if time.monotonic() - begun < options.seconds else None

    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        said = list(pool.map(one, paths))
    for text in filter(None, said):
        print(text)
    bad, left_out = sum(1 for text in said if text), sum(1 for text in said if text is None)
    print(f"clang-tidy: {len(paths)} files or directories, {bad} failed{f', {left_out} not checked within --seconds' if left_out else ''}")
    return 1 if bad or left_out or not paths else 0


if __name__ == "__main__":
    sys.exit(main())
