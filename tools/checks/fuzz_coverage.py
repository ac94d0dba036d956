#!/usr/bin/python3
"""Reports the line coverage of the product folders, and the probe coverage, that `squall fuzz` reaches within a CPU budget.

Builds an instrumented `squall` with clang in build-coverage/. Workers are forked and leave by _exit, so the counters live in a
memory-mapped file (clang's continuous mode) instead of being written at exit. Such a program also uses the counters as feedback.

Exit codes: 0 the report is complete; 1 the build or a tool failed, or a run did not pass; 2 bad usage.
"""

import argparse
import itertools
import json
import os
import shlex
import subprocess
import sys
import tempfile
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from mutant_build import ROOT, compile_program

FOLDERS = ("core/log", "core/client", "raft", "broker")
BUILD = "build-coverage"
CORPUS = Path("sim/search/feedback/built_in_corpus.inc")
CORPUS_RUNS = 200  # later runs add only a block or two each

Lines = dict[str, dict[int, bool]]  # by file and line number: whether it ran


def compiler_flags(profile_list: Path) -> list[str]:
    """Writes the list that limits instrumentation to the product folders, so that the simulator keeps its speed."""
    profile_list.write_text("".join(f"src:*/{folder}/*\n" for folder in FOLDERS))
    return ["-fprofile-instr-generate", "-fcoverage-mapping", "-mllvm=-runtime-counter-relocation", f"-fprofile-list={profile_list}"]


def build_program() -> Path:
    (ROOT / BUILD).mkdir(exist_ok=True)
    options = ["--buildtype=plain", "--optimization=1", "-Dtests=disabled", "-Dcpp_link_args=-fprofile-instr-generate",
               f"-Dcpp_args={shlex.join([*compiler_flags(ROOT / BUILD / 'instrumented.txt'), '-Wno-unused-command-line-argument'])}"]
    # Meson's compiler check runs an instrumented program, which would leave a profile in the source tree.
    subprocess.run(["bash", "-c", 'source tools/lib/setup.sh && configure "$@"', "bash", BUILD, "clang", *options], cwd=ROOT, check=True,
                   env=os.environ | {"LLVM_PROFILE_FILE": os.devnull})
    return compile_program(ROOT / BUILD)


def measure(program: Path, arguments: list[str], out: Path) -> tuple[dict[str, Any], str]:
    """The JSON of `squall fuzz`, and its coverage in LCOV format. One job, because the shared counters are not atomic."""
    with tempfile.TemporaryDirectory() as folder:
        command = [str(program), "fuzz", *arguments, "--jobs", "1", "--failures", "0", "--out", str(out), "--json"]
        run = subprocess.run(command, env=os.environ | {"LLVM_PROFILE_FILE": f"{folder}/%c%p.profraw"}, capture_output=True, text=True)
        if run.returncode not in (0, 1) or '"runs"' not in run.stdout:
            raise RuntimeError(f"squall fuzz exited with {run.returncode}: {(run.stderr or run.stdout).strip()[-500:]}")
        profiles = list(Path(folder).glob("*.profraw"))
        if not profiles:
            raise RuntimeError(f"{program} is not instrumented; omit --program to build one that is")
        subprocess.run(["llvm-profdata-19", "merge", "-o", f"{folder}/merged", *profiles], check=True)
        lcov = subprocess.check_output(["llvm-cov-19", "export", "--format=lcov", "--skip-functions",
                                        f"--instr-profile={folder}/merged", str(program)], text=True)
    return json.loads(run.stdout), lcov


def product_records(lcov: str, root: Path, kind: str) -> Iterator[tuple[str, list[int]]]:
    """The file and the numbers of each LCOV record of this kind. The last number is an execution count."""
    name = None
    for record in lcov.splitlines():
        label, _, value = record.partition(":")
        if label == "SF":
            path = Path(value).resolve()
            name = str(path.relative_to(root)) if any(path.is_relative_to(root / folder) for folder in FOLDERS) else None
        elif name and label == kind:
            yield name, [0 if field == "-" else int(field) for field in value.split(",")]


def unreached(lcov: str, root: Path, lines: Lines) -> Iterator[str]:
    """Each range of lines that never ran, and each line that ran but has a branch that was never taken. Assertions do not count."""
    one_sided = {(name, numbers[0]) for name, numbers in product_records(lcov, root, "BRDA") if numbers[-1] == 0}
    for name, ran in sorted(lines.items()):
        source = (root / name).read_text().splitlines()
        for has_run, group in itertools.groupby(sorted(ran), ran.get):
            numbers = list(group)
            for number in [one for one in numbers if (name, one) in one_sided] if has_run else numbers[:1]:
                if not (has_run and "SQUALL_ASSERT" in source[number - 1]):
                    what = "branch not taken" if has_run else f"not run, to line {numbers[-1]}"
                    yield f"{name}:{number}: {what}: {source[number - 1].strip()}\n"


def embedded_corpus(recipes: str) -> str:
    lines = recipes.splitlines(keepends=True)[:CORPUS_RUNS]
    return f'// Written by tools/checks/fuzz_coverage.py --distil.\nR"(\n{"".join(lines)})"\n'


def product_lines(lcov: str, root: Path) -> Lines:
    lines: Lines = defaultdict(dict)
    for name, (number, count) in product_records(lcov, root, "DA"):
        lines[name][number] = lines[name].get(number, False) or count > 0
    if not lines:
        raise RuntimeError(f"the program has no instrumented file under {root}; give the tree that it was built from as --root")
    return lines


def report(fuzz: dict[str, Any], lines: Lines, file_count: int) -> dict[str, Any]:
    def tally(names: list[str]) -> dict[str, int]:
        return {"covered": sum(sum(lines[name].values()) for name in names), "total": sum(len(lines[name]) for name in names)}

    folders = defaultdict(list)
    for name in lines:
        parts = Path(name).parent.parts
        depth = 2 if name.startswith(("core/", "broker/zookeeper/")) else 1
        for folder in {parts[:depth], parts[:depth + 1]}:
            folders["/".join(folder)].append(name)
    incomplete = [name for name in lines if not all(lines[name].values())]
    least = sorted(incomplete, key=lambda name: (sum(lines[name].values()) / len(lines[name]), -len(lines[name]), name))[:file_count]
    return {"runs": fuzz["runs"], "failures": fuzz["failures"], "lines": tally(list(lines)),
            "probes": {"covered": fuzz["points"] - len(fuzz["never_reached"]), "total": fuzz["points"]}, "never_reached": fuzz["never_reached"],
            "folders": {folder: tally(names) for folder, names in sorted(folders.items())}, "least_covered": {name: tally([name]) for name in least}}


def markdown(result: dict[str, Any]) -> str:
    def share(tally: dict[str, int]) -> str:
        return f"{100 * tally['covered'] / max(tally['total'], 1):.1f}% ({tally['covered']} of {tally['total']})"

    text = f"{result['runs']} runs, {len(result['failures'])} not passed. Lines: {share(result['lines'])}. Probes: {share(result['probes'])}.\n"
    for title, key in (("Folder", "folders"), ("Least covered file", "least_covered")):
        text += f"\n| {title} | Lines |\n| --- | --- |\n" + "".join(f"| `{name}` | {share(tally)} |\n" for name, tally in result[key].items())
    if result["never_reached"]:
        text += "\nProbes not reached:\n\n" + "".join(f"- {probe}\n" for probe in result["never_reached"])
    return text


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("--budget", default="10m", metavar="TIME", help="CPU time of the fuzzing (default: 10m)")
    add("--seeds", default="1..1000000", metavar="A..B", help="seeds to fuzz (default: 1..1000000)")
    add("--files", type=int, default=15, metavar="N", help="number of least covered files to list (default: 15)")
    add("--without", metavar="LIST", help="as for squall fuzz")
    add("--distil", action="store_true", help=f"replace {CORPUS} with the most valuable runs of this search")
    add("--build-only", action="store_true", help="build the instrumented program, print its path and exit")
    add("--program", type=Path, metavar="FILE", help="use this instrumented program")
    add("--root", type=Path, default=ROOT, metavar="DIR", help="the source tree that --program was built from")
    add("--out", type=Path, default=ROOT / BUILD / "coverage", metavar="DIR",
        help=f"directory for coverage.json, coverage.lcov, unreached.txt, corpus.jsonl and failing scenarios (default: {BUILD}/coverage)")
    options = parser.parse_args()
    if options.files < 0 or (options.program and options.build_only):
        parser.error("--files must not be negative, and --build-only cannot be combined with --program")
    try:
        program = options.program.resolve() if options.program else build_program()
        if options.build_only:
            print(program)
            return 0
        options.out.mkdir(parents=True, exist_ok=True)
        corpus = options.out / "corpus.jsonl"
        arguments = ["--cpu-budget", options.budget, "--seeds", options.seeds, "--save-corpus", str(corpus)]
        fuzz, lcov = measure(program, arguments + (["--without", options.without] if options.without else []), options.out)
        (options.out / "coverage.lcov").write_text(lcov)
        root = options.root.resolve()
        lines = product_lines(lcov, root)
        (options.out / "unreached.txt").write_text("".join(unreached(lcov, root, lines)))
        if options.distil:
            (root / CORPUS).write_text(embedded_corpus(corpus.read_text()))
        result = report(fuzz, lines, options.files)
        (options.out / "coverage.json").write_text(json.dumps(result, indent=1) + "\n")
    except FileNotFoundError as error:
        print(f"{error.filename} is missing; tools/test installs clang-19 and llvm-19", file=sys.stderr)
        return 1
    except (RuntimeError, OSError, subprocess.CalledProcessError) as error:
        print(error, file=sys.stderr)
        return 1
    print(markdown(result), end="")
    return 1 if result["failures"] else 0


if __name__ == "__main__":
    sys.exit(main())
