#!/usr/bin/python3
"""Runs clang-tidy, Ruff, mypy, ShellCheck and ESLint on every source file that lint_exempt.txt does not list.

There is no time limit. A linter that is missing or crashes fails the check.
"""

import argparse
import os
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from lint_changes import unchanged_files
from lint_cpp import clang_tidy, translation_units
from lint_files import files_to_lint, language


def run_linter(root: Path, build: Path, command: list[str], paths: list[Path]) -> str:
    """The linter's diagnostics; empty if the files are clean."""
    environment = {**os.environ, "NODE_PATH": str(build / "linters/node_modules")}
    run = subprocess.run([*command, *map(str, paths)], cwd=root, env=environment, capture_output=True, text=True, errors="replace")
    return f"{run.stdout}{run.stderr}{Path(command[0]).name} exited with {run.returncode}\n" if run.returncode else ""


def lint(root: Path, build: Path, paths: list[Path]) -> str:
    """The diagnostics of all linters."""
    def written_in(name: str) -> list[Path]:
        return [path for path in paths if language(root / path) == name]

    commands = [
        ([f"{build}/linters/bin/ruff", "check", "--no-cache", "--output-format=concise"], written_in("python")),
        (["shellcheck", "--external-sources", "--format=gcc"], written_in("shell")),
        ([f"{build}/linters/node_modules/.bin/eslint", "--max-warnings=0", "--config=tools/checks/eslint.config.cjs"],
         written_in("javascript")),
    ]
    # One run per directory, because scripts in different directories may share a module name. Exempt modules have no annotations.
    typed = [path for path in written_in("python") if path.parts[0] != "tests"]
    for directory in sorted({path.parent for path in typed}):
        mypy = ["mypy", "--strict", "--follow-imports=silent", "--allow-untyped-calls", "--scripts-are-modules",
                f"--cache-dir={build / 'mypy-cache' / directory}"]
        commands.append((mypy, [path for path in typed if path.parent == directory]))
    with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        jobs = [pool.submit(clang_tidy, root, build, unit) for unit in translation_units(root, written_in("c++"))]
        jobs += [pool.submit(run_linter, root, build, command, files) for command, files in commands if files]
        return "".join(job.result() for job in jobs)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--root", type=Path, default=Path(__file__).resolve().parents[2], help="the source tree")
    parser.add_argument("--changed", action="store_true", help="omit C++ files whose code is the same as at the commit in linted_commit.txt")
    parser.add_argument("build", type=Path, help="a build directory that tools/lint or tools/test has prepared")
    parser.add_argument("file", type=Path, nargs="*", help="lint only these files")
    options = parser.parse_args()
    root = options.root.resolve()
    for path in options.file:
        if not (path.is_file() and path.resolve().is_relative_to(root) and language(path)):
            parser.error(f"{path} is not a source file in {root}")
    try:
        paths = [path.resolve().relative_to(root) for path in options.file] or files_to_lint(root)
        if options.changed:
            unchanged = unchanged_files(root, [path for path in paths if language(root / path) == "c++"])
            print(f"lint: omitting {len(unchanged)} C++ files that have passed before and are unchanged", flush=True)
            paths = [path for path in paths if path not in unchanged]
        diagnostics = lint(root, options.build.resolve(), paths)
    except FileNotFoundError as error:
        print(f"lint: {error.filename} is missing; tools/lint installs the linters and configures the build", file=sys.stderr)
        return 2
    passed = bool(paths) and not diagnostics
    print(f"{diagnostics}lint: {len(paths)} files, {'passed' if passed else 'failed'}")
    return 0 if passed else 1


if __name__ == "__main__":
    sys.exit(main())
