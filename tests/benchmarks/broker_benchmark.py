#!/usr/bin/python3
"""Benchmarks Squall and Apache Kafka in turn, with the same loads and properties. docs/reference/benchmarks.md has the method.

Exits with 0 if every measured goal is met, 1 if one is missed, and 3 if a load failed.
"""

import argparse
import contextlib
import dataclasses
import json
import os
import pathlib
import platform
import resource
import shutil
import subprocess
import sys
import tempfile
import time

from brokers import report
from brokers.acl_cost import measure_acl_cost
from brokers.cluster import BenchmarkError, Cluster
from brokers.loads import LOADS
from brokers.measure import measure, measure_bare_loops
from brokers.workloads import create_workload
from kafka_comparison import BUILD, LATEST, PROGRAM

OTHER_LOADS = {"bare": "recv + pwrite and sendfile loops without a broker", "acls": "--acl-load on one node, with and without 10,000 ACLs"}
FAILURES = (BenchmarkError, AssertionError, OSError, subprocess.SubprocessError)


def positive(kind):
    def convert(text):
        if not 0 < (value := kind(text)) < 1e6:
            raise argparse.ArgumentTypeError("must be above 0 and below 1,000,000")
        return value
    convert.__name__ = kind.__name__
    return convert


def read_equal_rates(path: pathlib.Path) -> dict[tuple[int, str], int]:
    return report.equal_rates(json.loads(path.read_text())["results"])


def parse_arguments():
    summaries = {load.name: load.summary + " (Squall only)" * load.squall_only for load in LOADS.values()} | OTHER_LOADS
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter,
                                     epilog="loads:\n" + "\n".join(f"  {name:18}{summary}" for name, summary in summaries.items()))
    add = parser.add_argument
    add("--squall", type=pathlib.Path, default=PROGRAM, metavar="PATH", help="the squall-broker program")
    add("--generator", type=pathlib.Path, default=BUILD / "tests/benchmarks/kafka_load", metavar="PATH", help="the kafka_load program")
    add("--brokers", nargs="+", choices=("squall", "kafka"), default=["squall", "kafka"])
    add("--nodes", nargs="+", type=positive(int), default=[1, 3], metavar="N", help="cluster sizes; every node has every partition (1 3)")
    add("--loads", nargs="+", choices=summaries, default=list(summaries), metavar="LOAD", help="loads to run (all)")
    add("--skip", nargs="+", choices=summaries, default=[], metavar="LOAD", help="loads to leave out")
    add("--acl-load", default="single", choices=["single", "single-5", "produce"], help="the load of 'acls' (single)")
    add("--seconds", type=positive(float), default=2, metavar="S", help="measured time of each load (2)")
    add("--round-seconds", type=positive(float), default=0.7, metavar="S", help="maximum time of a round (0.7)")
    add("--round-megabytes", type=positive(int), default=1500, metavar="N", help="maximum data that a round writes, with all replicas (1500)")
    add("--first-warm-up", type=positive(float), default=90, metavar="S", help="cap on the warm-up of Kafka's first load (90)")
    add("--warm-up", type=positive(float), default=8, metavar="S", help="cap on the warm-up of each later load (8)")
    add("--set", action="append", default=[], metavar="KEY=VALUE", help="a server property for both brokers; may be repeated")
    add("--directory", type=pathlib.Path, default=pathlib.Path("/var/tmp"), metavar="PATH", help="where the logs go; not a tmpfs (/var/tmp)")
    add("--json", type=pathlib.Path, metavar="FILE", help="also write the results here, after each load")
    add("--equal-load", type=pathlib.Path, metavar="FILE",
        help="compare p99: repeat the produce loads of this --json file as open loops, at 70%% of the slower broker's rate")
    options = parser.parse_args()
    options.loads = [name for name in summaries if name in options.loads and name not in options.skip]
    if options.equal_load:
        try:
            measured = {name for nodes, name in read_equal_rates(options.equal_load) if nodes in options.nodes}
        except (OSError, ValueError, KeyError, TypeError) as error:
            parser.error(f"cannot read the results in {options.equal_load}: {error}")
        options.loads = [name for name in options.loads if name in measured]
        if not options.loads:
            parser.error(f"{options.equal_load} has none of the selected produce loads")
    if any("=" not in setting for setting in options.set):
        parser.error("--set needs KEY=VALUE")
    for program in [options.generator, *([options.squall] if "squall" in options.brokers else [])]:
        if not program.is_file():
            parser.error(f"{program} does not exist; build it with `meson compile -C build`")
    if "kafka" in options.brokers and not (BUILD / "kafka" / LATEST / "complete").exists():
        parser.error(f"Apache Kafka is missing; run tests/kafka/fetch_kafka.sh {BUILD / 'kafka'}, or pass --brokers squall")
    if not options.directory.is_dir() or shutil.disk_usage(options.directory).free < 4e6 * options.round_megabytes:
        parser.error(f"{options.directory} must be a directory with {4 * options.round_megabytes} MB free; see --directory")
    options.squall, options.generator = options.squall.resolve(), options.generator.resolve()
    return options


class Benchmark:
    def __init__(self, options, directory):
        self.options, self.directory, self.started = options, directory, time.monotonic()
        self.properties = dict(setting.split("=", 1) for setting in options.set)
        self.rates = read_equal_rates(options.equal_load) if options.equal_load else {}
        self.programs = {broker: options.squall if broker == "squall" else None for broker in options.brokers}
        versions = {broker: subprocess.check_output([program, "--version"], text=True).strip() if program else LATEST
                    for broker, program in self.programs.items()}
        machine = {"cores": len(os.sched_getaffinity(0)), "kernel": platform.release(), "load_average": os.getloadavg()[0]}
        self.run = {"versions": versions, "machine": machine, "options": vars(options), "results": [], "bare_loops": {}, "acl_cost": {},
                    "failures": []}

    def save(self):
        self.run["seconds"] = time.monotonic() - self.started
        self.run["ratios"] = report.kafka_ratios(self.run["results"])
        self.run["projections"] = report.project(self.run["results"])
        self.run["goals"] = report.evaluate_goals(self.run)
        if self.options.json:
            self.options.json.write_text(json.dumps(self.run, indent=1, default=str) + "\n")

    def log(self, text):
        print(f"{time.monotonic() - self.started:5.0f} s  {text}", file=sys.stderr, flush=True)

    def fail(self, step, error):
        self.run["failures"].append(f"{step}: {error}")
        self.log(f"FAILED: {step}: {error}")

    def measure_loads(self, broker, nodes):
        program, options = self.programs[broker], self.options
        loads = [load for load in LOADS.values()
                 if load.name in options.loads and (program or not load.squall_only) and (nodes == 1 or not load.cores)]
        if self.rates:
            loads = [dataclasses.replace(load, rate=self.rates[nodes, load.name]) for load in loads if (nodes, load.name) in self.rates]
        with contextlib.ExitStack() as running:
            cluster = workload = None
            for position, load in enumerate(loads):
                step = f"{broker}, {nodes} node{'s' * (nodes > 1)}, {load.name}"
                try:
                    if cluster and not (program and load.fresh):
                        workload.delete_topics()
                        warm_up_seconds = options.warm_up * load.warm_up_factor
                    else:
                        cluster = None
                        running.close()
                        tls = any(later.tls for later in loads[position:])
                        cluster = running.enter_context(Cluster(self.directory / "cluster", nodes, program, tls, self.properties))
                        warm_up_seconds = options.first_warm_up
                        self.log(f"started {broker}: process ids {' '.join(str(node.process.pid) for node in cluster.nodes)}")
                    workload = create_workload(cluster, load, options)
                    result = measure(workload, warm_up_seconds, options.seconds)
                except FAILURES as error:
                    self.fail(step, error)
                    if not cluster:
                        return
                    cluster = None  # the next load gets a new one
                    continue
                self.run["results"].append({"broker": broker, "nodes": nodes, "load": load.name, "rate": load.rate, **result})
                self.log(f"{step}: {result['records_per_second']:,.0f} records/s")
                self.save()

    def measure_all(self):
        options = self.options
        try:
            for mode in ("produce", "fetch") if "bare" in options.loads else ():
                self.run["bare_loops"][mode] = measure_bare_loops(mode, options, self.directory)
        except FAILURES as error:
            self.fail("bare", error)
        if "acls" in options.loads:
            # Two more JVMs take minutes to warm up, so Kafka runs this load only when it is the only broker.
            broker = "squall" if "squall" in self.programs else "kafka"
            try:
                self.run["acl_cost"][broker] = measure_acl_cost(self.directory, self.programs[broker], self.properties, options)
            except FAILURES as error:
                self.fail(f"{broker}, acls", error)
        for nodes in options.nodes:
            for broker in self.programs:
                self.measure_loads(broker, nodes)


def main():
    options = parse_arguments()
    _, files_max = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    with tempfile.TemporaryDirectory(prefix="squall-benchmark-", dir=options.directory) as directory:
        benchmark = Benchmark(options, pathlib.Path(directory))
        benchmark.save()
        try:
            benchmark.measure_all()
        except KeyboardInterrupt:
            benchmark.fail("the run", "interrupted")
    benchmark.save()
    report.print_report(benchmark.run)
    return 3 if benchmark.run["failures"] else int(any(goal["met"] is False for goal in benchmark.run["goals"]))


if __name__ == "__main__":
    sys.exit(main())
