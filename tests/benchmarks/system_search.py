#!/usr/bin/python3
"""Compares the CPU time of `squall test` on a system of several services, for any number of builds.

The default system is a correct pipeline of three Java services. Its search ends when each pattern has run on each service.
"""

import argparse
import json
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "applications"))
import install

HERE = Path(__file__).resolve().parent
TOPICS = "orders", "checked", "paid", "shipped"


def write_pipeline(folder: Path) -> Path:
    jars = install.javac(HERE / "three_services/Stage.java", "org.apache.kafka:kafka-clients:4.1.0")
    lines = ['title = "Three services"', 'cluster = { brokers = 3, controllers = 3, emulate = "kafka" }',
             'workload = [{ feed = "orders", key = "order-{n}", rate = "2/s" }]',
             'outcome = [{ inputs = { topic = "orders", id = "key" }, results = { topic = "shipped", id = "key" } }]']
    for topic in TOPICS:
        lines += ["[[topic]]", f'name = "{topic}"', "partitions = 3", "replication = 3", "config = { min.insync.replicas = 2 }"]
    for source, target in zip(TOPICS, TOPICS[1:], strict=False):
        lines += ["[[application]]", f'name = "to-{target}"', f"command = {json.dumps(['java', '-cp', jars, 'Stage', source, target])}"]
    (folder / "pipeline.toml").write_text("\n".join(lines) + "\n", encoding="utf-8")
    return folder / "pipeline.toml"


def search(squall: Path, options: argparse.Namespace) -> str:
    with tempfile.TemporaryDirectory() as folder:
        scenario = options.scenario or write_pipeline(Path(folder))
        done = subprocess.run([squall.resolve(), "test", scenario, "--json", "--rounds=1", "--budget=2h", f"--jobs={options.jobs}",
                               f"--cpu-budget={options.cpu_budget}", f"--out={folder}/out"], capture_output=True, text=True, check=False)
    if done.returncode not in (0, 1):
        sys.exit(f"{squall} exited with {done.returncode}: {done.stdout}{done.stderr}")
    report = json.loads(done.stdout)
    missing = [name for name, runs in report["patterns"].items() if not runs]
    result = report["failure"]["what"] if report["failure"] else "not survived or not reached: " + (", ".join(missing) or "none")
    return f"{report['cpu_s']:.0f} CPU-s, {report['runs']} runs, {len(report['patterns']) - len(missing)} of {len(report['patterns'])} patterns; {result}"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("builds", type=Path, nargs="+", metavar="SQUALL")
    parser.add_argument("--scenario", type=Path, help="another system")
    parser.add_argument("--cpu-budget", default="10m", help="of each search")
    parser.add_argument("--jobs", type=int, default=1)
    options = parser.parse_args()
    for squall in options.builds:
        print(f"{squall}: {search(squall, options)}", flush=True)


if __name__ == "__main__":
    main()
