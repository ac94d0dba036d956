#!/usr/bin/python3
"""Mutation tests: scores how many mutants `squall fuzz` catches, with the same command and CPU budget for each.

Builds one `squall` that contains all mutants, in BUILD/bug-bank, and enables one mutant per process. A mutant is caught when fuzz
reports a failure whose scenario file passes without the mutant. A failure that also happens without it is reported as a false
alarm or real bug, and the search continues with other seeds. See docs/internals/mutants.md.

Exit codes: 0 enough mutants were caught; 1 too few were, a run failed without a mutant, or the build failed; 2 bad usage.
"""

import argparse
import hashlib
import math
import os
import sys
import time
from concurrent.futures import ThreadPoolExecutor, as_completed
from pathlib import Path

from mutant_build import ROOT, MutantBuild
from mutant_page import write_page
from mutant_results import Results, Sample, describe, report, survivors
from mutant_search import Program, Score, search, shrink


def parse_options() -> tuple[argparse.Namespace, list[Sample]]:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("build", type=Path, nargs="?", metavar="BUILD", help="a build directory; optional with --program and --out")
    add("--bugs", type=Path, action="append", metavar="FOLDER", help="directory of patches; may be repeated (default: tests/bugs)")
    add("--cpu-minutes", type=float, default=10, metavar="N", help="CPU time to search for each mutant (default: 10)")
    add("--min-caught", type=float, default=100, metavar="PERCENT", help="fail if a smaller share of a folder is caught (default: 100)")
    add("--fuzz-options", default="", metavar="TEXT", help="more options for the search, as in --fuzz-options='--without corpus'")
    add("--first-seed", type=int, default=1, metavar="N", help="the first seed of every search (default: 1)")
    add("--only", type=lambda names: names.split(","), metavar="NAME,...", help="test only these patches (file names without .patch)")
    add("--jobs", type=int, default=len(os.sched_getaffinity(0)), metavar="N", help="mutants searched for at once (default: one per core)")
    add("--build-only", action="store_true", help="build the program with the mutants, print its path and exit")
    add("--program", type=Path, metavar="FILE", help="score with this program, which already contains the mutants")
    add("--out", type=Path, metavar="DIR", help="directory for each folder's results.json and failing scenarios (default: BUILD/mutants)")
    add("--resume", action="store_true", help="skip the mutants that results.json already has")
    add("--shrink", type=float, default=0, metavar="SECONDS", help="shrink each failing run for up to this long")
    add("--write", type=Path, metavar="PAGE", help="update the results in this Markdown page")
    options = parser.parse_args()
    if not options.build and not (options.program and options.out):
        parser.error("give BUILD, or both --program and --out")
    if options.program and options.build_only:
        parser.error("--build-only cannot be combined with --program")
    if not (0 < options.cpu_minutes < math.inf and options.jobs > 0 and options.first_seed >= 0 and 0 <= options.min_caught <= 100):
        parser.error("--cpu-minutes and --jobs must be positive, --first-seed not negative, and --min-caught from 0 to 100")
    options.out = (options.out or options.build / "mutants").resolve()
    samples = [Sample(folder.resolve()) for folder in options.bugs or [ROOT / "tests/bugs"]]
    names = [patch.stem for sample in samples for patch in sample.patches]
    if empty := [str(sample.folder) for sample in samples if not sample.patches]:
        parser.error(f"{', '.join(empty)} has no patch files to score")
    if len(set(names)) < len(names) or len({sample.folder.name for sample in samples}) < len(samples):
        parser.error("the folders of --bugs, and the patches in them, need distinct names")
    if unknown := sorted(set(options.only or []) - set(names)):
        parser.error(f"--only: no scored patch is named {', '.join(unknown)}")
    return options, samples


def is_unchanged_without_mutant(program: Program, release: Program, jobs: int) -> bool:
    """Checks that the switches alone change nothing: each shipped scenario passes with the trace hash of the release build."""
    def problem(scenario: str) -> str:
        run, reference = (one.run("", scenario, "--seed", "1") for one in (program, release))
        if run.code != 0:
            return f"{scenario} fails without a mutant: {run.json.get('findings') or run.stderr or run.json}"
        return "" if run.json["trace"] == reference.json.get("trace") else f"{scenario} has a different trace hash in the mutant build"

    scenarios = sorted(str(path.relative_to(ROOT)) for path in (ROOT / "scenarios").rglob("*.toml") if path.parent.name != "benchmarks")
    with ThreadPoolExecutor(jobs) as pool:
        problems = list(filter(None, pool.map(problem, scenarios)))
    print("\n".join(problems) or f"without a mutant: {len(scenarios)} scenarios pass with unchanged trace hashes", flush=True)
    return bool(scenarios) and not problems


def score_sample(program: Program, sample: Sample, options: argparse.Namespace) -> bool:
    """Scores and reports one folder. Returns whether it passes."""
    names = [patch.stem for patch in sample.patches if not options.only or patch.stem in options.only]
    if not names:
        return True
    binary = program.path.read_bytes()
    if absent := [name for name in names if f"mutant:{name}\0".encode() not in binary]:
        raise ValueError(f"{program.path} does not contain {', '.join(absent)}; build it with --build-only and the same --bugs")
    out, budget_s = options.out / sample.folder.name, options.cpu_minutes * 60
    results = Results(out / "results.json", sample, hashlib.sha256(binary + options.fuzz_options.encode()).hexdigest(), options.first_seed)
    if options.resume and results.is_outdated:
        raise ValueError(f"{results.path} is from another program or --first-seed or --fuzz-options; omit --resume to start again")

    def score_mutant(name: str) -> tuple[str, Score]:
        (out / name).mkdir(parents=True, exist_ok=True)
        score = search(program, name, budget_s, options.first_seed, out / name)
        if score.check and options.shrink:
            score.shrunk = shrink(program, name, score, options.shrink)
        return name, score

    pool = ThreadPoolExecutor(options.jobs)
    try:
        pending = [name for name in names if not (options.resume and results.is_scored(name, budget_s))]
        for future in as_completed([pool.submit(score_mutant, name) for name in pending]):
            results.record(*future.result())
            print(describe(*future.result()), flush=True)
    finally:
        pool.shutdown(cancel_futures=True)
    scores = {name: results.scores[name] for name in names}
    print("\n".join(report(sample, scores)), flush=True)
    if options.write:
        write_page(options.write, results)
    caught = len(scores) - len(survivors(scores))
    return 100 * caught >= options.min_caught * len(scores) and not any(score.false_alarms or score.error for score in scores.values())


def main() -> int:
    options, samples = parse_options()
    try:
        if options.program:
            program = Program(options.program.resolve())
        else:
            start, build = time.monotonic(), options.build.resolve()
            program = Program(MutantBuild(build).compile([patch for sample in samples for patch in sample.patches]))
            print(f"built {program.path} in {time.monotonic() - start:.0f} s", flush=True)
            if options.build_only:
                return 0
            if not options.only and not is_unchanged_without_mutant(program, Program(build / "tools/squall"), options.jobs):
                return 1
        program.fuzz_options = options.fuzz_options.split()
        passed = [score_sample(program, sample, options) for sample in samples]
    except (ValueError, RuntimeError, OSError) as error:
        print(error, file=sys.stderr)
        return 1
    except KeyboardInterrupt:
        print("interrupted; continue with --resume", file=sys.stderr)
        return 130
    return 0 if all(passed) else 1


if __name__ == "__main__":
    sys.exit(main())
