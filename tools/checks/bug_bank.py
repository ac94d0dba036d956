#!/usr/bin/python3
"""Mutation tests: checks that the shipped scenarios catch every mutant in tests/bugs.

Builds one `squall` that contains all mutants, in BUILD/bug-bank, and enables one mutant per process. A mutant is caught when a check
fails in a run that passes without it. With no mutant enabled, every scenario must pass with the same trace hash as in BUILD.

A mutant is a unified diff that starts with a line `Bug: one sentence`. An optional line `Tried first: scenarios/x.toml, scenarios/y.toml`
orders the search: those scenarios run with 20 seeds, and then all scenarios run seed by seed.
"""

import argparse
import concurrent.futures
import dataclasses
import filecmp
import json
import os
import pathlib
import re
import shutil
import statistics
import subprocess
import sys
import tempfile
import time

import planting
from mutant_page import MutantPage

ROOT = pathlib.Path(__file__).resolve().parents[2]
PRODUCT = ("base", "runtime", "protocol", "log", "raft", "client", "zookeeper", "broker", "sim", "harness", "reports", "tools")
JOBS = os.cpu_count() or 1
FIRST_SEEDS = 20  # of the scenarios that are tried first
SEEDS = 100
RUN_SECONDS = 120  # of processor time, however busy the machine is
# Prepended to unity units that contain a mutant: they compile faster, and the trace hash is the same.
QUICKLY = "#pragma GCC optimize 1\n"


@dataclasses.dataclass
class Run:
    scenario: str
    seed: int
    code: int
    said: dict
    cpu_s: float

    def finding(self):
        """Which check failed first (a failed assert is one of `nothing_asserts`), and when. A run that did too little has none."""
        return (self.said.get("findings") or [None])[0]


@dataclasses.dataclass
class Shrunk:
    """What `squall shrink` made of a failure."""
    lines: int  # of faults and workloads
    wall_s: float
    same: bool  # it fails the same check, and none without the bug


@dataclasses.dataclass
class Search:
    caught: Run | None = None
    shrunk: Shrunk | None = None
    runs: int = 0
    cpu_s: float = 0


class Bank:
    """A copy of the tree with all bugs planted in it, and the program that is built there."""

    def __init__(self, build, patches):
        self.plain = build / "tools/squall"
        self.tree = build / "bug-bank"
        self.build = self.tree / "build"
        self.program = self.build / "tools/squall"
        planted = planting.plant(ROOT, patches)
        commands = self.build / "build.ninja"
        if not commands.exists() or not filecmp.cmp(commands, build / "build.ninja", shallow=False):
            self.copy(build)
        self.update(build, planted)
        jobs = subprocess.check_output(["bash", "-c", "source tools/lib/setup.sh && compile_jobs"], cwd=ROOT, text=True).strip()
        run = subprocess.run(["ninja", "-j", jobs, "-C", str(self.build), "tools/squall"], capture_output=True, text=True)
        if run.returncode:
            raise RuntimeError("the mutant build failed:\n" + run.stdout[-5000:])

    def copy(self, build):
        """The sources and what is built of the product, with their times, so that only what a bug touches is built again."""
        shutil.rmtree(self.tree, ignore_errors=True)
        self.tree.mkdir()
        for path in ROOT.iterdir():
            if (path / "build.ninja").exists() or path.name in (".git", "build-logs"):
                continue
            if path.is_dir():
                shutil.copytree(path, self.tree / path.name, symlinks=True)
            else:
                shutil.copy2(path, self.tree)
        self.build.mkdir()
        for path in build.iterdir():
            if path.name in PRODUCT or path.name in ("meson-private", "meson-info"):
                shutil.copytree(path, self.build / path.name, symlinks=True)
            elif path.is_file():
                shutil.copy2(path, self.build)
        for name, text in self.several_as_one(build, {}):
            times = (build / name).stat()
            (self.build / name).write_text(text)
            os.utime(self.build / name, ns=(times.st_atime_ns, times.st_mtime_ns))

    def several_as_one(self, build, planted):
        """The files of a build with --unity=on that include others, by their whole paths."""
        for folder in PRODUCT:
            for path in (build / folder).rglob("*-unity*.cpp"):
                text = path.read_text().replace(f"{build}/", f"{self.build}/")
                yield path.relative_to(build), QUICKLY * any(f"/{name}>" in text for name in planted) + text

    def update(self, build, planted):
        """Writes what is not as it should be, and nothing else."""
        wanted = {path.relative_to(ROOT): path.read_bytes() for folder in PRODUCT for path in (ROOT / folder).rglob("*")
                  if path.is_file() and path.name != "meson.build"}
        wanted |= {pathlib.Path(name): text.encode() for name, text in planted.items()}
        wanted |= {self.build / name: text.encode() for name, text in self.several_as_one(build, planted)}
        for name, content in wanted.items():
            path = self.tree / name
            if not path.exists() or path.read_bytes() != content:
                path.parent.mkdir(parents=True, exist_ok=True)
                path.write_bytes(content)

    def run(self, bug, scenario, seed, program=None):
        args = ["prlimit", f"--cpu={RUN_SECONDS}", str(program or self.program), "run", scenario, "--seed", str(seed), "--json"]
        with tempfile.TemporaryFile() as out, tempfile.TemporaryFile() as err:
            child = subprocess.Popen(args, cwd=self.tree, env=os.environ | {"SQUALL_PLANTED": bug}, stdout=out, stderr=err)
            _, status, used = os.wait4(child.pid, 0)
            child.returncode = os.waitstatus_to_exitcode(status)
            out.seek(0)
            err.seek(0)
            try:
                said = json.loads(out.read())
            except ValueError:
                said = {"error": err.read().decode().strip()[-300:]}
        return Run(scenario, seed, child.returncode, said, used.ru_utime + used.ru_stime)

    def wrong_without_bug(self, scenario):
        """What a run says that fails without any bug, or is another one than in the build without bugs; else nothing."""
        run, plain = self.run("", scenario, 1), self.run("", scenario, 1, self.plain)
        if run.code != 0:
            return f"{scenario} fails without a mutant: {run.said.get('findings') or run.said}"
        return None if run.said["trace"] == plain.said.get("trace") else f"{scenario} has a different trace hash in the mutant build"

    def search(self, patch, cpu_s_max):
        """Goes on until a check fails with the bug, and none does without it."""
        search = Search()
        for scenario, seed in runs_for(patch):
            run = self.run(patch.stem, scenario, seed)
            search.runs += 1
            search.cpu_s += run.cpu_s
            if run.finding() and self.run("", scenario, seed).code == 0:
                search.caught = run
            if search.caught or search.cpu_s >= cpu_s_max:
                break
        return search

    def shrink(self, patch, caught, seconds):
        run = subprocess.run([str(self.program), "shrink", caught.said["id"], "--seconds", str(seconds), "--json"], cwd=self.tree,
                             env=os.environ | {"SQUALL_PLANTED": patch.stem}, stdout=subprocess.PIPE, text=True)
        said = json.loads(run.stdout)
        if "after" not in said:
            return Shrunk(0, seconds, False)
        small = self.tree / "small" / f"{patch.stem}.toml"
        small.parent.mkdir(exist_ok=True)
        small.write_text(said["scenario"])
        with_bug, without = self.run(patch.stem, str(small), said["seed"]), self.run("", str(small), said["seed"])
        same = (with_bug.finding() or {}).get("check") == caught.finding()["check"] and not without.finding()
        return Shrunk(said["after"]["lines_of_faults_and_workloads"], said["wall_s"], same)


def header(patch, word):
    found = re.search(rf"^{word}: (.*)$", patch.read_text(), re.M)
    return found.group(1).strip() if found else None


def scenarios():
    """All but those that measure: they break nothing, and the longest takes as long as a hundred others."""
    every = (path.relative_to(ROOT) for path in (ROOT / "scenarios").rglob("*.toml"))
    return sorted(str(path) for path in every if path.parent.name != "benchmarks")


def runs_for(patch):
    """Every scenario with every seed; those that the patch names go first."""
    first = [name.strip() for name in (header(patch, "Tried first") or "").split(",") if name.strip()]
    yield from ((scenario, seed) for seed in range(1, FIRST_SEEDS + 1) for scenario in first)
    every = ((scenario, seed) for seed in range(1, SEEDS + 1) for scenario in scenarios())
    yield from ((scenario, seed) for scenario, seed in every if scenario not in first or seed > FIRST_SEEDS)


def show(patch, search):
    run, shrunk = search.caught, search.shrunk
    how = f"caught by {run.finding()['check']} in {run.scenario} with seed {run.seed}" if run else "NOT CAUGHT"
    text = f"{patch.stem}: {how}, after {search.runs} runs and {search.cpu_s:.0f} s of CPU time"
    if shrunk:
        text += f"; shrunk to {shrunk.lines} lines in {shrunk.wall_s:.0f} s{'' if shrunk.same else ', BUT TO A DIFFERENT FAILURE'}"
    return text


def show_shrunk(rows):
    every = [search.shrunk for _, search in rows if search.shrunk]
    same = [one for one in every if one.same]
    if same:
        print(f"shrunk: {len(same)} of {len(every)} fail the same check; median {statistics.median(one.lines for one in same)} lines of faults and "
              f"workloads; the longest took {max(one.wall_s for one in every):.0f} s")


def hold_without_bug(bank):
    with concurrent.futures.ThreadPoolExecutor(JOBS) as pool:
        wrong = [one for one in pool.map(bank.wrong_without_bug, scenarios()) if one]
    print("\n".join(wrong) or f"without a mutant: {len(scenarios())} scenarios pass with unchanged trace hashes", flush=True)
    return not wrong and bool(scenarios())


def try_bug(bank, patch, cpu_s_max, shrink_s):
    search = bank.search(patch, cpu_s_max)
    if search.caught and shrink_s:
        search.shrunk = bank.shrink(patch, search.caught, shrink_s)
    return patch, search


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("build", type=pathlib.Path, metavar="BUILD", help="a release build directory")
    parser.add_argument("--bugs", type=pathlib.Path, default=ROOT / "tests" / "bugs", metavar="FOLDER", help="directory of patches (default: tests/bugs)")
    parser.add_argument("--cpu-minutes", type=float, default=10, metavar="N", help="CPU time to search for each mutant; fails if exceeded (default: 10)")
    parser.add_argument("--only", type=lambda names: names.split(","), metavar="NAME,...", help="test only these patches (file names without .patch)")
    parser.add_argument("--shrink", type=float, default=0, metavar="SECONDS", help="shrink each failing run for up to this long")
    parser.add_argument("--write", type=pathlib.Path, metavar="PAGE", help="update this Markdown summary")
    options = parser.parse_args()
    every = sorted(options.bugs.resolve().glob("*.patch"))
    patches = [patch for patch in every if not options.only or patch.stem in options.only]
    unknown = sorted(set(options.only or []) - {patch.stem for patch in every})
    if unknown or not every:
        parser.error(f"{options.bugs} has no patch {', '.join(unknown) or 'files'}")
    begun = time.monotonic()
    try:
        bank = Bank(options.build.resolve(), every)
    except (ValueError, RuntimeError) as error:
        print(error, file=sys.stderr)
        return 1
    print(f"built in {time.monotonic() - begun:.0f} s", flush=True)
    if not options.only and not hold_without_bug(bank):
        return 1
    page = MutantPage(options.write, [patch.stem for patch in every]) if options.write else None
    searches = []
    with concurrent.futures.ThreadPoolExecutor(JOBS) as pool:
        tried = [pool.submit(try_bug, bank, patch, options.cpu_minutes * 60, options.shrink) for patch in patches]
        for one in concurrent.futures.as_completed(tried):
            patch, search = one.result()
            searches.append((patch, search))
            if page:
                page.record(patch.stem, search.caught and search.caught.finding()["check"])
            print(show(patch, search), flush=True)
    show_shrunk(searches)
    missed = [patch.stem for patch, search in searches if not search.caught]
    print(f"mutation tests: {len(searches)} mutants, {len(missed)} not caught{': ' + ', '.join(missed) if missed else ''}; "
          f"{time.monotonic() - begun:.0f} s")
    return 1 if missed or not searches else 0


if __name__ == "__main__":
    sys.exit(main())
