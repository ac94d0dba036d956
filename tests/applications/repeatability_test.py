"""Runs each seed twice in virtual time. Both runs must have the same trace and output, and other seeds must differ."""

import argparse
import concurrent.futures
import contextlib
import os
import pathlib
import subprocess
import sys
import tempfile

import round_trips

SECONDS = 2
FAULT = """[[fault]]
at = "uniform(100ms, 1500ms)"
restart = { node = "leader(events/0)" }
"""


@contextlib.contextmanager
def busy_cores(count):
    """Each process also ends when this one dies."""
    spin = f"import os\nwhile os.getppid() == {os.getpid()}: pass"
    processes = [subprocess.Popen([sys.executable, "-c", spin]) for _ in range(count)]
    try:
        yield
    finally:
        for process in processes:
            process.kill()
            process.wait()


def check(runtime, folder, seeds, options):
    scenario = round_trips.write_scenario(runtime, folder, SECONDS, FAULT)
    if runtime == "java" and options.class_archive:
        round_trips.use_class_archive(scenario)

    def run_twice(seed):
        reports = [round_trips.run(scenario, seed, SECONDS) for _ in range(2)]
        return [(report["trace"], report["applications"]["output_hash"]) for report in reports]

    with concurrent.futures.ThreadPoolExecutor(options.jobs) as pool:
        pairs = dict(zip(seeds, pool.map(run_twice, seeds), strict=True))
    diverged = [seed for seed, (first, second) in pairs.items() if first != second]
    distinct = min(len({first[part] for first, _ in pairs.values()}) for part in (0, 1))
    print(f"{runtime}: {len(seeds) - len(diverged)} of {len(seeds)} seeds repeated, {distinct} distinct", flush=True)
    for seed in diverged[:10]:
        print(f"  seed {seed} (trace, output): {pairs[seed]}")
    return not diverged and distinct == len(seeds)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--runtime", nargs="+", choices=round_trips.RUNTIMES, default=["python", "go", "java", "node"])
    parser.add_argument("--seeds", type=int, default=2, help="number of seeds for each runtime")
    parser.add_argument("--first-seed", type=int, default=int(os.environ.get("SQUALL_TEST_SEED", "1")))
    parser.add_argument("--jobs", type=int, default=len(os.sched_getaffinity(0)))
    parser.add_argument("--busy", action="store_true", help="keep every core busy meanwhile")
    parser.add_argument("--class-archive", action="store_true", help="start the JVM from a class data archive")
    options = parser.parse_args()
    if options.seeds < 1:
        parser.error("--seeds must be at least 1")
    seeds = range(options.first_seed, options.first_seed + options.seeds)
    skipped = os.environ.get("SQUALL_TEST_SKIP", "").split(",")
    runtimes = [one for one in options.runtime if round_trips.DOWNLOADS.get(one) not in skipped]
    if not runtimes:
        print("SKIPPED on request")
        return 77
    with tempfile.TemporaryDirectory() as folder, busy_cores(len(os.sched_getaffinity(0)) if options.busy else 0):
        results = [check(runtime, pathlib.Path(folder), seeds, options) for runtime in runtimes]
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
