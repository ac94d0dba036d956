#!/usr/bin/python3
"""Writes the fixtures of a release: SQUALL_BUILD=ITS_BUILD generate.py ITS_SCENARIOS_DIRECTORY fixtures/ITS_COMMIT

Existing fixtures are never regenerated. Each release adds a directory, and its name to RELEASES in interfaces.py.
"""

import json
import shutil
import sys
import tarfile
import tempfile
from pathlib import Path

import contents
import features
import interfaces
from deployments import KINDS, Deployment

# Shipped scenarios that cover each metadata mode, consumer groups and most faults, in short runs.
REPLAYED_SUITE = "dense"
JSON_COMMANDS = [
    ["list"], ["list", "events"], ["list", "costs"], ["run", "no-such-file.toml"],
    ["sweep", "own", "--failures", "0"],
    ["compare", "--faults", "broker-loss", "--partitions", "6", "--seeds", "1..1"],
]
WATCHED_SCENARIO = """title = "A topic that grows"
topic = [{{ name = "orders", partitions = {partitions} }}]
workload = [{{ produce = "orders", rate = "5/s" }}]
run = {{ duration = "{seconds}s" }}
"""


def write_archive(directory, members, target):
    def without_owner(info):
        info.uid = info.gid = 0
        info.uname = info.gname = ""
        path = directory / info.name
        # ZooKeeper stores each broker's placements, which name its temporary log directory.
        is_exempt = not info.isfile() or info.name.startswith("zookeeper/")
        assert is_exempt or bytes(directory) not in path.read_bytes(), f"{info.name} contains a local path"
        return info

    with tarfile.open(target, "w:xz") as archive:
        for member in sorted(members):
            archive.add(member, member.relative_to(directory), filter=without_owner)


def generate_data(kind, directory, output):
    deployment = Deployment(kind, directory)
    deployment.format()
    with deployment.running():
        contents.populate(deployment)
        (directory / "metadata.json").write_text(json.dumps(contents.read_metadata(deployment)))
        deployment.shut_down()
    write_archive(directory, [directory / "metadata.json", *directory.glob("*/data")], output / f"{kind}.tar.xz")


def generate_linked(directory, output):
    with features.LinkedClusters(directory).running() as clusters:
        features.populate(clusters)
        (directory / "link.json").write_text(json.dumps(clusters.link("list")))
        clusters.shut_down()
    write_archive(directory, [directory / "link.json", *directory.glob("*/data*")], output / "linked.tar.xz")


def generate_reports(directory, output):
    """Bundles of format versions 1 and 2, and a doctor history with the metrics of its next round."""
    shutil.copytree(Path(__file__).parent / "scenarios", directory)
    (directory / "served.toml").write_text('title = "An outside producer"\ntopic = [{ name = "orders" }]\n')
    client = ["sh", "-c", 'seq 25 | kcat -b "$BOOTSTRAP_SERVERS" -P -t orders']
    served = interfaces.run(directory, "serve", "served.toml", "--bundle", "served.json", "--", *client)
    assert served.returncode == 0, served.stdout + served.stderr
    for name in ("passed", "failed"):
        interfaces.run(directory, "run", f"{name}.toml", "--bundle", f"{name}.json")
    expected = {"bundles": {path.name: interfaces.run_json(directory, "replay", path.name) for path in sorted(directory.glob("*.json"))}}
    for partitions in (1, 2, 3):
        (directory / "watched.toml").write_text(WATCHED_SCENARIO.format(partitions=partitions, seconds=30 * partitions))
        interfaces.run(directory, "run", "watched.toml", "--metrics", "metrics.txt", "--metrics-interval", "15s").check_returncode()
        if partitions < 3:
            interfaces.run_json(directory, "doctor", "--metrics", "metrics.txt", "--history", "history.db")
    expected["journal"] = interfaces.run_json(directory, "doctor", "--history", "history.db", "--journal")[1]["journal"]
    (directory / "expected.json").write_text(json.dumps(expected).replace(str(interfaces.PROGRAMS) + "/", ""))
    write_archive(directory, [path for path in directory.iterdir() if path.suffix != ".toml"], output / "reports.tar.xz")


def generate_server_bundle(directory, output):
    """A bundle of format version 3, without this machine's paths."""
    shutil.copytree(Path(__file__).parent / "scenarios", directory)
    assert interfaces.run(directory, "run", "failed.toml", "--target", "squall-sim", "--bundle", "bundle.json").returncode == 1
    bundle = json.loads((directory / "bundle.json").read_text())
    bundle["programs"] |= {"directory": "", "inputs": ""}
    (output / "server_bundle.json").write_text(json.dumps(bundle, indent=2) + "\n")


def generate_corpus(directory, output):
    interfaces.run(directory, "fuzz", "--seeds", "1..4", "--save-corpus", output.resolve() / "corpus.jsonl").check_returncode()


def generate_simulator(shipped, directory, output):
    shutil.copytree(Path(__file__).parent / "scenarios", directory / "own")
    for path in filter(Path.is_file, shipped.rglob("*")):
        copy = directory / "shipped" / path.relative_to(shipped)
        copy.parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(path, copy)
    sweep = interfaces.run(directory, "sweep", "own", "--failures", "0", "--timelines", "--label", output.name, "--results", "results.db")
    assert sweep.returncode == 1, sweep.stderr
    names = [f"own/{path.name}" for path in sorted(directory.glob("own/*"))]
    names += [f"{REPLAYED_SUITE}/{path.stem}" for path in sorted((shipped / REPLAYED_SUITE).glob("*.toml"))]
    runs = [interfaces.run_json(directory, "run", name) for name in names]
    failure = next(result["id"] for _, result in runs if result["verdict"] == "failed")
    expected = {
        "options": sorted(interfaces.options(directory)),
        "runs": runs,
        "commands": [[command, *interfaces.run_json(directory, *command)] for command in [*JSON_COMMANDS, ["shrink", failure]]],
    }
    (directory / "expected.json").write_text(json.dumps(expected, indent=1).replace(str(interfaces.PROGRAMS) + "/", ""))
    write_archive(directory, [directory / name for name in ("own", "shipped", "results.db", "expected.json")], output / "simulator.tar.xz")


def main():
    if len(sys.argv) != 3 or Path(sys.argv[2]).exists():
        sys.exit(__doc__)
    shipped, output = map(Path, sys.argv[1:])
    output.mkdir(parents=True)
    with tempfile.TemporaryDirectory() as temporary:
        generate_simulator(shipped, Path(temporary, "simulator"), output)
        generate_reports(Path(temporary, "reports"), output)
        generate_server_bundle(Path(temporary, "servers"), output)
        generate_corpus(Path(temporary), output)
        generate_linked(Path(temporary, "linked"), output)
        for kind in KINDS:
            generate_data(kind, Path(temporary, kind), output)


if __name__ == "__main__":
    main()
