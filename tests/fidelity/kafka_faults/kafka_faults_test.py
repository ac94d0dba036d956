#!/usr/bin/python3
"""Compares the simulator with Apache Kafka under every fault of cases.py. Kafka's results are in kafka.json."""

import argparse
import hashlib
import json
import pathlib
import re
import statistics
import subprocess
import sys
import tempfile

from cases import AGREEING_MIN, APPLICATION_STEPS, EXPLAINED, FIRST_FAULT_S, LAYOUTS, REPEATED_KINDS, SERIES, scenario, start_times

STORED = pathlib.Path(__file__).with_name("kafka.json")
FIGURES = ("write_s", "read_s")
METHOD = "kafka_faults_test.py --measure, with seed 1 unless the key names another. Each outage is the case's longest; null is below 0.5 s."


def run(squall, text, *options):
    with tempfile.NamedTemporaryFile("w", suffix=".toml") as file:
        file.write(text)
        file.flush()
        return subprocess.run([squall, "run", file.name, *options], capture_output=True, text=True, check=False)


def report_of(squall, text, *options):
    done = run(squall, text, "--json", *options)
    report = json.loads(done.stdout or "{}")
    if done.returncode:
        sys.exit(f"{text}\nthe run with {options} did not pass: {report.get('findings') or report.get('gates') or report} {done.stderr}")
    return report


def workload_start(report):
    return next(entry["at_s"] for entry in report["timeline"] if entry["kind"] == "phase")


def outcomes(report, layout, start, end):
    """The outages and causes of loss of each role, for a case between these times of the workload."""
    start, end = (workload_start(report) + time for time in (start, end))
    topics = LAYOUTS[layout]["topics"]
    found = {role: {"write_s": None, "read_s": None, "loss": []} for role, _, _ in topics.values()}
    for outage in report["impact"]["outages"]:
        if start < outage["end_s"] and outage["begin_s"] < end - 1:  # a read outage counts from the last fetch before a fault
            one, figure = found[topics[outage["partition"].split("/")[0]][0]], outage["kind"] + "_s"
            one[figure] = max(one[figure] or 0, round(outage["end_s"] - outage["begin_s"], 2))
    for loss in report["impact"]["losses"]:
        if start - 1 <= loss["last_acked_s"] < end - 1:
            one = found[topics[loss["partition"].split("/")[0]][0]]
            one["loss"] = sorted({*one["loss"], loss["cause"]})
    return found


def has_recovered(report, layout, time):
    """Whether Kafka had no outage, full ISRs and its preferred leaders at this time of the workload."""
    time += workload_start(report)
    healthy = {}
    for entry in (entry for entry in report["timeline"] if entry["at_s"] < time):
        if isr := re.fullmatch(r"(\S+): ISR becomes .*, (\d) of (\d) replicas.*", entry["text"]):
            healthy[isr[1]] = isr[2] == isr[3]
        elif elected := re.match(r"(\w+)/(\d): elected leader", entry["text"]):
            replicas = LAYOUTS[layout]["topics"][elected[1]][1].split(",")[int(elected[2]):]
            healthy[elected[0]] = not replicas or entry["node"] == f"broker-{replicas[0][0]}"
    return all(healthy.values()) and not any(one["begin_s"] < time - 1 and one["end_s"] > time for one in report["impact"]["outages"])


def digest(series, layout, case):
    return hashlib.sha256(scenario(series, layout, [case]).encode()).hexdigest()[:8]


def first_fault_s(seed, seeds=3):
    """The seeds meet the timers at different phases."""
    return round(FIRST_FAULT_S + 3.5 * (seed - 1) / seeds, 1)


def kafka_seeds(case, layout):
    return (1, 2, 3) if case.kind in REPEATED_KINDS[layout] else (1,)


def key_of(case, layout, seed):
    return f"{case.name} on {layout}" + (f", seed {seed}" if seed > 1 else "")


def kafka_results(report, series, layout, cases, seed):
    """Leaves out a case that did not start on a healthy cluster, or whose effects lasted into the next one."""
    if report["server_programs"]["unfired_faults"]:
        sys.exit(f"some faults did not fire: {report['server_programs']['unfired_faults']}")
    times = start_times(cases, first_fault_s(seed))
    return {key_of(case, layout, seed): {"program": report["server_programs"]["programs"][0], "scenario": digest(series, layout, case),
                                         **outcomes(report, layout, start, end)}
            for case, start, end in zip(cases, times, times[1:], strict=False)
            if has_recovered(report, layout, start) and (case is cases[-1] or has_recovered(report, layout, end))}


def measure(arguments, series, layout, cases, seed):
    text = scenario(series, layout, cases, first_fault_s(seed))
    report = report_of(arguments.squall, text, "--seed", str(seed), "--target", f"kafka-sim:{arguments.measure}")
    results = kafka_results(report, series, layout, cases, seed)
    for case in cases:
        if len(cases) > 1 and key_of(case, layout, seed) not in results:
            results |= measure(arguments, series, layout, [case], seed)
    return results


def store(results):
    rows = (f"{json.dumps(name)}: {json.dumps(row)}" for name, row in sorted((results | {"_method": METHOD}).items()))
    STORED.write_text("{\n" + ",\n".join(rows) + "\n}\n")


def median(runs, role):
    return {key: statistics.median_high(one[role][key] or ([] if key == "loss" else 0) for one in runs) for key in (*FIGURES, "loss")}


def simulate(arguments, series, layout, case):
    """Each role's median outcome, and the differences that most reports name."""
    runs, named = [], []
    for seed in range(arguments.seeds):
        start = first_fault_s(seed + 1, arguments.seeds)
        report = report_of(arguments.squall, scenario(series, layout, [case], start, not arguments.no_emulation), "--seed", str(seed + 1))
        runs.append(outcomes(report, layout, start, start + case.seconds))
        named += [one["name"] for one in report.get("known_differences", [])]
    return {role: median(runs, role) for role in runs[0]}, {name for name in named if 2 * named.count(name) > arguments.seeds}


def agree(kafka, squall):
    pairs = ((kafka[key], squall[key]) for key in FIGURES)
    return kafka["loss"] == squall["loss"] and all(abs(theirs - ours) <= max(1, 0.2 * theirs) for theirs, ours in pairs)


def show(outcome):
    return " ".join([*(f"{outcome[key]:5.1f}" if outcome[key] else "    -" for key in FIGURES), *outcome["loss"]])


def uncovered_kinds(squall):
    """The fault kinds that have no case, although server programs support them."""
    listed = json.loads(subprocess.run([squall, "list", "faults", "--json"], capture_output=True, check=True).stdout)["faults"]
    used = "".join(scenario(series, "brokers", cases) for series, cases in SERIES.items())
    others = {one["name"] for one in listed if f"\n{one['name']} = {{" not in used} - APPLICATION_STEPS
    # These need a [store], a [link] or dynamic voters, which the layouts lack. Kafka does not reload the certificates of [security].
    # tests/harness/faults/kubernetes_test.py runs the faults that need [kubernetes] on Kafka.
    rejection = r"this target cannot|\[kubernetes\]|\[store\]|\[link\]|dynamic|\[security\]"
    text = scenario("any", "brokers", []) + '[[fault]]\nat = "1s"\n'
    keys = {"memory_hog": 'bytes = "1GB"'}
    return [kind for kind in sorted(others)
            if not re.search(rejection, run(squall, f"{text}{kind} = {{ {keys.get(kind, '')} }}", "--target", "squall-sim").stderr)]


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("squall")
    parser.add_argument("names", nargs="*", help="only these cases or series")
    parser.add_argument("--measure", metavar="KAFKA", help="run Kafka from this directory instead of reading its stored results")
    parser.add_argument("--store", action="store_true", help="write those results to kafka.json")
    parser.add_argument("--seeds", type=int, default=3, help="simulator runs for each case")
    parser.add_argument("--no-emulation", action="store_true", help="compare Squall's own behaviour")
    arguments = parser.parse_args()
    if unknown := set(arguments.names) - {name for series, cases in SERIES.items() for case in cases for name in (series, case.name)}:
        parser.error(f"cases.py has no case or series {', '.join(sorted(unknown))}")
    kafka = json.loads(STORED.read_text())
    problems = [f"{kind}: add a case to cases.py" for kind in uncovered_kinds(arguments.squall)]
    scores = []
    print(f"{'write and read outage (s), loss':34} {'Kafka':29} Squall")
    for series, layout in ((series, layout) for series in SERIES for layout in LAYOUTS):
        cases = [case for case in SERIES[series] if layout in case.layouts and (not arguments.names or {series, case.name} & {*arguments.names})]
        for seed in sorted({seed for case in cases for seed in kafka_seeds(case, layout) if arguments.measure}):
            kafka |= measure(arguments, series, layout, [case for case in cases if seed in kafka_seeds(case, layout)], seed)
            if arguments.store:
                store(kafka)
        for case in cases:
            measured = [kafka.get(key_of(case, layout, seed), {}) for seed in kafka_seeds(case, layout)]
            if any(one.get("scenario") != digest(series, layout, case) for one in measured):
                problems.append(f"{case.name} on {layout}: Kafka has not run this scenario; use --measure KAFKA --store")
                continue
            ours, named = simulate(arguments, series, layout, case)
            for role, outcome in ours.items():
                theirs = median(measured, role)
                agrees = agree(theirs, outcome)
                scores.append((agrees, any(theirs[key] > 2 for key in FIGURES)))
                print(f"{case.name:22} {role:11} {show(theirs):29} {show(outcome):29}", *([] if agrees else ["differs:", *sorted(named)]))
                if not agrees and not any(case.name in EXPLAINED.get(name, {}).get(role, "").split() for name in named):
                    problems.append(f"{case.name} on a {role}: the report names no difference that explains the result")
    agreeing, severe = sum(agrees for agrees, _ in scores), [agrees for agrees, is_severe in scores if is_severe]
    print(f"{agreeing} of {len(scores)} cases agree, and {sum(severe)} of the {len(severe)} with an outage above 2 s on Kafka")
    if not arguments.names and agreeing < AGREEING_MIN:
        problems.append(f"at least {AGREEING_MIN} cases must agree")
    sys.exit("\n".join(problems) or 0)


if __name__ == "__main__":
    main()
