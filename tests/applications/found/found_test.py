#!/usr/bin/python3
"""Each bug of bugs.toml occurs with its faults, and its program is sound without them."""

import argparse
import contextlib
import pathlib
import re
import sys
import tomllib

HERE = pathlib.Path(__file__).resolve().parent
sys.path += [str(HERE.parent / "published"), str(HERE.parents[1] / "kafka"), str(HERE.parents[1] / "clients")]
import on_kafka  # noqa: E402
import published_test  # noqa: E402


def simulate(bug, folder):
    signature = [*bug["signature"], bug.get("prints", "")]
    [result] = published_test.confirm(bug | {"signature": signature}, "current", folder, None)
    if result["signature"] and "pattern" in bug:
        return published_test.search(bug, "current", folder, ["--runs=1", f"--faults={bug['pattern']}"])[0]["verdict"]
    return "found" if result["signature"] else result["verdict"]


def main():
    bugs = tomllib.loads((HERE / "bugs.toml").read_text())
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("names", nargs="*", help=f"default: {' '.join(bugs)}")
    parser.add_argument("--kafka", action="store_true", help="run without Squall: in real time, on Apache Kafka behind a proxy")
    parser.add_argument("--out", type=pathlib.Path, default=published_test.install.BUILD / "found")
    options = parser.parse_args()
    if unknown := set(options.names) - set(bugs):
        parser.error(f"bugs.toml has no {', '.join(sorted(unknown))}")
    good = []
    with on_kafka.runner() if options.kafka else contextlib.nullcontext(simulate) as run:
        for name in options.names or bugs:
            bug = bugs[name] | {"program": HERE / bugs[name]["program"], "current": ""}
            if "signature" not in bug and not options.kafka:
                print(f"not run: {name} needs --kafka")
                continue
            for kind, scenario, expected in [("faults", bug["scenario"], "found"), ("control", re.sub(r"(?s)fault =.*", "", bug["scenario"]), "passed")]:
                folder = options.out.resolve() / name / kind
                folder.mkdir(parents=True, exist_ok=True)
                verdict = run(bug | {"scenario": scenario}, folder)
                good.append(verdict == expected)
                print(f"ok     {name}, {kind}" if good[-1] else f"FAILED {name}, {kind}: {verdict}; see {folder}", flush=True)
    print(f"{good.count(True)} passed, {good.count(False)} failed")
    return not all(good)


if __name__ == "__main__":
    sys.exit(main())
