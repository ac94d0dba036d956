"""Warms up a load, measures it, and reduces its rounds to figures."""

import collections
import contextlib
import json
import os
import statistics
import subprocess
import time

from brokers.cluster import BenchmarkError
from brokers.workloads import command_line

ROUNDS_MIN = 3
RATE_GAIN_MAX = 1.05
JIT_SHARE_MAX = 0.05


def measure_round(workload):
    """The generator's result, with the servers' use of CPU, memory and disk."""
    cluster = workload.cluster
    workload.prepare()
    cluster.reset_peak_memory()
    read_before, before = cluster.disk_read_bytes(), cluster.cpu_times()
    result = workload.run_round()
    after = cluster.cpu_times()
    if not result["requests"]:
        raise BenchmarkError("a round completed no request; raise --round-seconds")
    return result | {"server_cpu_seconds": after.total - before.total, "main_thread_cpu_seconds": after.main_thread - before.main_thread,
                     "jit_cpu_seconds": sum(seconds - before.compilers.get(thread, 0) for thread, seconds in after.compilers.items()),
                     "memory_mib": cluster.peak_memory_mib(), "disk_read_bytes": cluster.disk_read_bytes() - read_before}


def total(rounds, key):
    return sum(one[key] for one in rounds)


def rate(one_round, key="records"):
    return one_round[key] / one_round["seconds"]


def is_stable(rounds):
    """Whether the last two rounds were not faster than the two before them, and the JIT compilers were nearly idle."""
    if len(rounds) < 4:
        return False
    earlier, latest = rounds[-4:-2], rounds[-2:]
    return (sum(map(rate, latest)) <= RATE_GAIN_MAX * sum(map(rate, earlier))
            and total(latest, "jit_cpu_seconds") <= JIT_SHARE_MAX * total(latest, "server_cpu_seconds"))


def warm_up(workload, seconds_max):
    """Squall has no JIT compiler, so one round warms its caches."""
    workload.prepare()
    started, rounds, stable = time.monotonic(), [], False
    while not rounds or (not stable and time.monotonic() - started < seconds_max):
        rounds.append(measure_round(workload))
        stable = bool(workload.cluster.program) or is_stable(rounds)
    return {"seconds": time.monotonic() - started, "seconds_max": seconds_max, "reached_cap": not stable,
            "records_per_second": list(map(rate, rounds))}


def quantile_ms(rounds, quantile):
    """Over the requests of all rounds; None without any."""
    counts = collections.Counter()
    for one in rounds:
        counts.update(dict(one["latency_ns"]))
    remaining = quantile * counts.total()
    for upper_bound_ns, count in sorted(counts.items()):
        remaining -= count
        if remaining <= 0:
            return upper_bound_ns / 1e6
    return None


def summarize(rounds):
    seconds, cpu = total(rounds, "seconds"), total(rounds, "server_cpu_seconds")
    return {
        "records_per_second": statistics.median(map(rate, rounds)),
        "megabytes_per_second": statistics.median(rate(one, "bytes") for one in rounds) / 1e6,
        "cpu_ns_per_byte": cpu * 1e9 / total(rounds, "bytes"), "cpu_us_per_request": cpu * 1e6 / total(rounds, "requests"),
        "p50_ms": quantile_ms(rounds, 0.5), "p99_ms": quantile_ms(rounds, 0.99), "p999_ms": quantile_ms(rounds, 0.999),
        "memory_mib": max(one["memory_mib"] for one in rounds),
        "server_cores": cpu / seconds, "generator_cores": total(rounds, "generator_cpu_seconds") / seconds,
        "main_thread_share": total(rounds, "main_thread_cpu_seconds") / cpu, "jit_share": total(rounds, "jit_cpu_seconds") / cpu,
        **{key: total(rounds, key) for key in ("seconds", "requests", "bytes", "blocked_sends", "disk_read_bytes")},
        "rounds_records_per_second": list(map(rate, rounds)),
    }


@contextlib.contextmanager
def confined(cluster, cores):
    """Restricts the cluster, and the generators that start meanwhile, to a number of cores."""
    allowed = os.sched_getaffinity(0)
    chosen = sorted(allowed)[:cores]
    if cores and len(chosen) < cores:
        raise BenchmarkError(f"the load needs {cores} cores")
    try:
        os.sched_setaffinity(0, chosen)
        cluster.set_affinity(chosen)
        yield
    finally:
        os.sched_setaffinity(0, allowed)
    cluster.set_affinity(allowed)


def measure(workload, warm_up_seconds, seconds):
    idle_memory_mib = workload.cluster.memory_mib()
    with confined(workload.cluster, workload.load.cores), workload:
        warming = warm_up(workload, warm_up_seconds)
        rounds = []
        while len(rounds) < ROUNDS_MIN or total(rounds, "seconds") < seconds * workload.load.round_factor:
            rounds.append(measure_round(workload))
    return summarize(rounds) | {"idle_memory_mib": idle_memory_mib, "warm_up": warming}


def measure_bare_loops(mode, options, directory):
    """Medians for one copy of the data. The first run is not counted, because it touches the memory for the first time."""
    megabytes = options.round_megabytes * (1 if mode == "produce" else 5)
    runs = []
    for _ in range(1 + ROUNDS_MIN):
        run = subprocess.run(command_line(options.generator, f"bare-{mode}", {"directory": directory, "megabytes": megabytes}),
                             capture_output=True, text=True, timeout=300, check=False)
        if run.returncode:
            raise BenchmarkError(run.stderr.strip())
        runs.append(json.loads(run.stdout))
    return {"megabytes_per_second": statistics.median(rate(run, "bytes") for run in runs[1:]) / 1e6,
            "cpu_ns_per_byte": statistics.median(run["server_cpu_seconds"] * 1e9 / run["bytes"] for run in runs[1:])}
