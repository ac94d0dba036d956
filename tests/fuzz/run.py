#!/usr/bin/python3
"""Runs one libFuzzer target: run.py PROGRAM CORPUS SECONDS [--runs N] [--full-runs N]. Failing inputs are saved next to the program.

With --runs it tests exactly N inputs, however slow the machine is, and fails if they take longer than SECONDS.
--full-runs replaces that number under tools/test --full.
"""

import argparse
import os
import pathlib
import shutil
import subprocess
import sys


def main(program, corpus, seconds, runs, full_runs):
    if full_runs and os.environ.get("SQUALL_TEST_FULL"):
        runs = full_runs
    program = pathlib.Path(program)
    grown = program.parent / f"{program.name}-corpus"
    shutil.rmtree(grown, ignore_errors=True)
    grown.mkdir()
    seed = os.environ.get("SQUALL_TEST_SEED", "1")
    # A simulation leaves its fibers' fake stacks behind; a million of them are too many.
    environment = {**os.environ, "ASAN_OPTIONS": "detect_stack_use_after_return=0"}
    command = [str(program), f"-seed={seed}", f"-runs={runs}" if runs else f"-max_total_time={seconds}", "-timeout=10", "-rss_limit_mb=2048",
               "-print_final_stats=1", "-verbosity=0", f"-artifact_prefix={program}-finding-", str(grown), corpus]
    try:
        ended = subprocess.run(command, check=False, env=environment, timeout=seconds if runs else None).returncode
    except subprocess.TimeoutExpired:
        print(f"{program.name}: {runs} inputs took longer than {seconds} s", file=sys.stderr)
        return 1
    return 1 if ended else 0  # a finding ends with 77, which would be taken for a skipped test


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program")
    parser.add_argument("corpus")
    parser.add_argument("seconds", type=int)
    parser.add_argument("--runs", type=int, metavar="N")
    parser.add_argument("--full-runs", type=int, metavar="N")
    sys.exit(main(**vars(parser.parse_args())))
