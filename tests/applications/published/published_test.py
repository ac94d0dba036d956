"""Runs the default `squall test` search on the affected and the fixed version of each bug in bugs.toml.

The verdicts are `found` (a failure with the bug's signature), `other` (any other failure), `passed` and `error`.
An affected version's failure is `other` too if the fixed version fails in the same way in the same scenario.
A search of the set `unseen` goes on after a failure, and finds its bug if any failure does. For the other sets, only the first failure is scored.
"""

import argparse
import hashlib
import json
import os
import pathlib
import re
import subprocess
import sys
import tomllib

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent))
import install  # noqa: E402

SQUALL = pathlib.Path(os.environ.get("SQUALL_BIN", install.BUILD / "tools")).resolve() / "squall"
SIDES = ["affected", "fixed"]
# The source and id of the inputs and of the results, by the last word of the mode.
OUTCOMES = {"producer": [("output", r"regex:^sent (\S+)"), ("topic:out", "value")],
            "consumer": [("topic:in", "json:id"), ("output", r"regex:^got (\S+)")],
            "relay": [("topic:orders", "json:id"), ("topic:receipts", "json:id")],
            "transactional": [("topic:in", "json:id"), ("topic:out", "json:id")]}
CLUSTER = """[cluster]
brokers = 3
controllers = 1
emulate = "kafka"
costs = { network_hop = "2ms" }
[cluster.config]
"min.insync.replicas" = 2
"offsets.topic.num.partitions" = 3
"transaction.state.log.num.partitions" = 3
"""


def squall(variables, verb, *arguments):
    done = subprocess.run(["timeout", "1h", SQUALL, verb, "--json", "--time", "virtual", *map(str, arguments)],
                          env=os.environ | variables, capture_output=True, text=True, check=False)
    if not done.stdout or (verb == "run" and done.returncode > 1):
        raise RuntimeError(f"squall {verb} exited with {done.returncode}: {done.stderr or done.stdout[:1000]}")
    return json.loads(done.stdout)


def evidence(report):
    """Returns the text that signatures match. See bugs.toml."""
    programs = report["applications"]
    lines = [f"check {found['check']}: {found['what']}" for found in report["findings"]]
    lines += [f"finding {found['name']}: {found['summary']}" for found in report["application"]["findings"]]
    lines += [f"error {error['name']} {error['count']}" for error in report["impact"]["errors"]]
    lines += [f"difference {one['name']}" for one in report["known_differences"]]
    events = [(line["at_s"], f"output {line['text']}") for line in programs["output"]]
    events += [(sent["at_s"], f"request {sent['api']} {sent['error'] or 'NONE'} {sent['detail']}") for sent in programs["requests"]]
    events += [(start["ended_s"], f"exit {start['end']} code {start.get('code')} signal {start.get('signal')}")
               for replica in programs["replicas"] for start in replica["starts"] if start.get("ended_s")]
    return "\n".join(lines + [text for _, text in sorted(events, key=lambda event: event[0])]) + "\n"


def run(bug, side, scenario, folder):
    """Runs a scenario with this side's program, and judges it."""
    command, variables = program(bug, side)
    path = folder / f"{side}.toml"
    path.write_text(re.sub(r"(?m)^command = .*", lambda _: f"command = {json.dumps(command)}", scenario))
    report = squall(variables, "run", path)
    text = evidence(report)
    path.with_suffix(".txt").write_text(text)
    path.with_suffix(".json").write_text(json.dumps(report))
    matches = all(re.search(pattern, text, re.MULTILINE) for pattern in bug["signature"])
    verdict = {"held": "passed", "failed": "found" if matches else "other"}.get(report["verdict"], "error")
    return {"verdict": verdict, "signature": matches, "checks": sorted({found["check"] for found in report["findings"]})}


def program(bug, side):
    command, variables = install.program(HERE / "programs" / bug["program"], *bug["packages"].format(bug[side]).split())
    return command + bug.get("arguments", [bug["mode"], bug.get("settings", "{}")]), variables | bug.get("variables", {})


def confirm(bug, side, folder, _limits):
    outcome = OUTCOMES[bug["mode"].split("-")[-1]]
    text = f"title = 'A published bug'\n{bug['scenario']}\n{CLUSTER}[[application]]\nname = 'app'\ncommand = []\n"
    text += f"state_topics = {bug.get('state_topics', [])}\n"
    text += f"restart = '{bug.get('restart', 'always')}'\n[[outcome]]\npromise = {bug.get('promise', ['at-least-once'])}\n"
    rest = f"[expect]\nforbid_findings = {bug.get('forbid', [])}\n"
    for key, (source, field) in zip(["inputs", "results"], outcome, strict=True):
        kind, _, topic = source.partition(":")
        text += f"{key} = {{ {kind} = '{topic or 'app'}', id = '{field}' }}\n"
        if topic:
            rest += f"[[topic]]\nname = '{topic}'\npartitions = 3\nreplication = 3\n"
        if topic and key == "inputs":
            rest += f"[[workload]]\nfeed = '{topic}'\nrate = '10/s'\n"
    return [run(bug, side, text + rest, folder)]


def search(bug, side, folder, limits):
    command, variables = program(bug, side)
    (inputs, input_id), (results, result_id) = OUTCOMES[bug["mode"].split("-")[-1]]
    flags = ["--inputs", inputs, "--id", input_id, "--results", results, "--result-id", result_id]
    flags += [f"--{flag}={value}" for flag in ["promise", "forbid"] for value in bug.get(flag, [])]
    flags += ["--restart", bug["restart"]] if "restart" in bug else []
    report = squall(variables, "test", *flags, *limits, "--jobs=1", "--budget=10h", "--shrink-budget=0s", "--out", folder, "--", *command)
    (folder / "report.json").write_text(json.dumps(report))
    effort = {"run": report["runs"], "cpu_s": round(report["cpu_s"])}
    if report["verdict"] != "failed":
        return [{"verdict": "passed" if report["verdict"] == "held" else "error"} | effort]
    return [effort | judge(bug, side, failure, report["patterns"]) for failure in report["failures"]]


def judge(bug, side, failure, patterns):
    path = pathlib.Path(failure["scenario"])
    scenario, folder = path.read_text(), path.with_suffix("")
    folder.mkdir(exist_ok=True)
    scenario = re.sub(r"(?m)^directory = .*", lambda _: f"directory = {json.dumps(str(pathlib.Path.cwd()))}", scenario)
    result = {"run": failure["run"], "check": failure["check"],
              "patterns": [name for name in patterns if re.search(rf'(?m)^name = "{name}\b', scenario)]}
    if failure["origin"] != "application":
        return {"verdict": "error"} | result
    found = run(bug, side, scenario, folder)["signature"]
    if found and side == "affected":
        control = result["fixed_in_same_scenario"] = run(bug, "fixed", scenario, folder)
        # Two crashes fail the same check, but the signature tells them apart.
        found = control["verdict"] != "found" and failure["check"] not in set(control["checks"]) - {"application_runs"}
    return {"verdict": "found" if found else "other"} | result


def resume(action, bug, side, folder, limits):
    """Reuses a recorded result if Squall, the row, its program and the limits are the same."""
    inputs = (SQUALL, SQUALL.stat().st_mtime_ns, bug, (HERE / "programs" / bug["program"]).read_text(), limits)
    key = hashlib.sha256(repr(inputs).encode()).hexdigest()
    record = folder / "result.json"
    if not record.exists() or json.loads(record.read_text())["key"] != key:
        folder.mkdir(parents=True, exist_ok=True)
        try:
            record.write_text(json.dumps({"key": key, "results": action(bug, side, folder, limits)}))
        except RuntimeError as error:
            return [{"verdict": "error", "message": str(error)}]
    return json.loads(record.read_text())["results"]


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("names", nargs="*", help="bugs or sets (default: all)")
    parser.add_argument("--side", choices=SIDES, help="only this version")
    parser.add_argument("--budget", type=int, default=300, help="CPU-seconds for each version (default: 300)")
    parser.add_argument("--confirm", action="store_true", help="run each row's own scenario instead of the search")
    parser.add_argument("--failures", type=int, help="end each search after this many distinct failures; 0: never (default: 1, and 0 for `unseen`)")
    parser.add_argument("--out", type=pathlib.Path, default=install.BUILD / "published", help="the folder for results")
    options = parser.parse_args()
    bugs = tomllib.loads((HERE / "bugs.toml").read_text())
    if unknown := set(options.names) - {*bugs, *(bug["set"] for bug in bugs.values())}:
        parser.error(f"bugs.toml has no bug or set {', '.join(sorted(unknown))}; its bugs are {', '.join(bugs)}")
    if options.budget < 1:
        parser.error("--budget must be at least 1")
    bugs = {name: bug for name, bug in bugs.items() if not options.names or {name, bug["set"]} & set(options.names)}
    bugs = {name: bug for name, bug in bugs.items() if "scenario" in bug or not options.confirm}
    action, good = confirm if options.confirm else search, []
    for side in [options.side] if options.side else SIDES:
        scored = []
        for name, bug in bugs.items():
            scores_all = bug["set"] == "unseen"
            failures = options.failures if options.failures is not None else 0 if scores_all else 1
            limits = [f"--cpu-budget={options.budget}s", f"--failures={failures}"]
            results = resume(action, bug, side, options.out.resolve() / action.__name__ / name / side, limits)
            print(name, side, bug[side], ", then ".join(map(json.dumps, results)), flush=True)
            verdict = "found" if scores_all and any(result["verdict"] == "found" for result in results) else results[0]["verdict"]
            scored.append(verdict)
            if verdict == "error":
                good.append(False)
            elif options.confirm:
                good.append(results[0]["signature"] if side == "affected" else verdict == "passed" and not results[0]["signature"])
            elif "remains" in bug:
                good.append(results[0].get("fixed_in_same_scenario", results[0])["verdict"] == "found")
            elif side == "affected":
                good.append(verdict == "found" or "missed" in bug)
            else:
                good.append(all(result["verdict"] != "found" for result in results))
        print(f"{side} versions:", ", ".join(f"{scored.count(word)} {word}" for word in ["found", "other", "passed", "error"]))
    print(f"{good.count(True)} passed, {good.count(False)} failed")
    return not all(good)


if __name__ == "__main__":
    sys.exit(main())
