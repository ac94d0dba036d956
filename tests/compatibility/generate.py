#!/usr/bin/python3
"""Writes the fixtures of a release: SQUALL_BUILD=ITS_BUILD generate.py ITS_SCENARIOS_DIRECTORY fixtures/ITS_COMMIT

Existing fixtures are never regenerated. Each release adds a directory.
"""

import json
import shutil
import sys
import tarfile
import tempfile
from pathlib import Path

import contents
import interfaces
from deployments import KINDS, Deployment

# Shipped scenarios that cover each metadata mode, consumer groups and most faults, in short runs.
REPLAYED_SUITE = "dense"
JSON_COMMANDS = [
    ["list"], ["list", "events"], ["list", "costs"], ["run", "no-such-file.toml"],
    ["sweep", "own", "--failures", "0"],
    ["compare", "--faults", "broker-loss", "--partitions", "6", "--seeds", "1..1"],
]


def write_archive(directory, members, target):
    def without_owner(info):
        info.uid = info.gid = 0
        info.uname = info.gname = ""
        path = directory / info.name
        assert not info.isfile() or bytes(directory) not in path.read_bytes(), f"{info.name} contains a local path"
        return info

    with tarfile.open(target, "w:xz") as archive:
        for member in sorted(members):
            archive.add(member, member.relative_to(directory), filter=without_owner)


def generate_data(kind, directory, output):
    deployment = Deployment(kind, directory)
    if kind == "kraft":
        for node in deployment.nodes:
            node.format().check_returncode()
    with deployment.running():
        contents.populate(deployment)
        (directory / "metadata.json").write_text(json.dumps(contents.read_metadata(deployment)))
        deployment.shut_down()
    write_archive(directory, [directory / "metadata.json", *directory.glob("*/data")], output / f"{kind}.tar.xz")


def generate_simulator(shipped, directory, output):
    shutil.copytree(Path(__file__).parent / "scenarios", directory / "own")
    for path in shipped.rglob("*.toml"):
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
        for kind in KINDS:
            generate_data(kind, Path(temporary, kind), output)


if __name__ == "__main__":
    main()
