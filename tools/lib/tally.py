"""Sums up test results: tally.py TESTLOG... prints 'N passed, N failed' and lists the failures on standard error.

Each TESTLOG is Meson's meson-logs/testlog.json (one object a line) or a file of lines 'ok NAME', 'failed NAME' and 'skipped NAME'.
A skipped test, or a skipped case inside a test, is a failure unless the user asked for it (tools/test --skip).
"""

import json
import pathlib
import re
import sys

GOOD = {"OK", "EXPECTEDFAIL"}
SKIPPED_CASE = re.compile(r"^\[  SKIPPED \]|^OK \(.*skipped=", re.M)  # GoogleTest, unittest
REDUCED = re.compile(r"^LEFT OUT: .*", re.M)


def meson_result(test):
    """The (name, outcome) of one entry of Meson's log. Prints any notice of reduced coverage."""
    name, output = test["name"], f"{test.get('stdout', '')}\n{test.get('stderr', '')}"
    for notice in REDUCED.findall(output):
        print(f"REDUCED: {name}: {notice}", file=sys.stderr)
    if test["result"] == "SKIP" and "SKIPPED on request" in output:
        return name, "skipped"
    if test["result"] == "SKIP" or SKIPPED_CASE.search(output):
        return f"{name}: skipped, in whole or in part, without --skip", "failed"
    return name, "passed" if test["result"] in GOOD else "failed"


def results(path):
    """Yields (name, outcome) of one log; outcome is 'passed', 'failed' or 'skipped'."""
    for line in pathlib.Path(path).read_text().splitlines():
        if not line.strip():
            continue
        if line.startswith("{"):
            yield meson_result(json.loads(line))
        else:
            word, name = line.split(" ", 1)
            yield name, {"ok": "passed", "skipped": "skipped"}.get(word, "failed")


def main(paths):
    counts = {"passed": 0, "failed": 0, "skipped": 0}
    for path in paths:
        if not pathlib.Path(path).exists():
            print(f"FAILED: no results in {path}", file=sys.stderr)
            counts["failed"] += 1
            continue
        for name, outcome in results(path):
            counts[outcome] += 1
            if outcome != "passed":
                print(f"{outcome.upper()}: {name} ({path})", file=sys.stderr)
    sys.stderr.flush()
    print(f"{counts['passed']} passed, {counts['failed']} failed")
    return 1 if counts["failed"] or not counts["passed"] else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
