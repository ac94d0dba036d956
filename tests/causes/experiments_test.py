"""A cause is a claim that an experiment can refute: experiments_test.py SQUALL [SCENARIOS [FIRST_SEED]]

For each `wait` line, the test changes what its longest part names, and expects that the wait changes.
"""

import concurrent.futures
import copy
import json
import os
import re
import subprocess
import sys
import tempfile
import unittest

from generated_runs import generate, toml_text

SQUALL = os.path.abspath(sys.argv[1])
COUNT = int(sys.argv[2]) if len(sys.argv) > 2 else 300
FIRST_SEED = int(sys.argv[3]) if len(sys.argv) > 3 else 1
EXPLAINED_MIN = 0.95
CONFIRMED_MIN = 0.90
CLIENT_KEYS = {
    "request.timeout.ms": "request_timeout", "socket.connection.setup.timeout.ms": "connect_timeout",
    "reconnect.backoff.max.ms": "reconnect_backoff_max", "retry.backoff.max.ms": "retry_backoff_max",
    "metadata.max.age.ms": "metadata_max_age", "session.timeout.ms": "session_timeout", "fetch.max.wait.ms": "max_wait",
    "heartbeat.interval.ms": "heartbeat_interval", "max.poll.interval.ms": "max_poll_interval",
}
CONSUMER_KEYS = {"session_timeout", "max_wait", "heartbeat_interval", "max_poll_interval"}


def waits_of(scenario):
    """Returns the report's waits, and all its outages."""
    with tempfile.NamedTemporaryFile("w", suffix=".toml") as file:
        file.write(toml_text(scenario))
        file.flush()
        done = subprocess.run([SQUALL, "run", file.name, "--seed", "1", "--json"], capture_output=True, text=True, check=False)
    assert done.returncode in (0, 1), done.stdout + done.stderr + toml_text(scenario)
    report = json.loads(done.stdout)
    waits = report["answer"]["waits"]
    for wait in waits:
        begin = wait["begin_s"]
        for part in wait["parts"]:
            part["length"], begin = part["end_s"] - begin, part["end_s"]
    return waits, report["impact"]["outages"]


def milliseconds(text):
    units = {"ms": 1, "s": 1000, "m": 60000}
    return sum(float(number) * units[unit] for number, unit in re.findall(r"([\d.]+)(ms|s|m)", text))


def change_setting(scenario, wait, part):
    key, topics = part["setting"], scenario["topic"]
    if key in ("min.insync.replicas", "unclean.leader.election.enable"):
        for config in [scenario["cluster"]["config"], *(topic.setdefault("config", {}) for topic in topics)]:
            config[key] = 1 if key.startswith("min") else True
    elif key == "flush.messages":
        for topic in topics:
            topic.get("config", {}).pop(key, None)
    elif key == "max.in.flight.requests.per.connection":
        for workload in scenario["workload"]:
            if "produce" in workload:
                workload["in_flight"] = 1 if int(part["value"]) > 1 else 5
    elif key == "replication.factor":
        for topic in topics:
            topic["replication"] += 1
    elif key in CLIENT_KEYS:
        reads = wait["kind"] == "read" or CLIENT_KEYS[key] in CONSUMER_KEYS
        for workload in scenario["workload"]:
            if "consume" in workload if CLIENT_KEYS[key] in CONSUMER_KEYS else reads or "produce" in workload:
                # The wait may end with the fault, and so before the timer. A timer of a fifth of the wait comes first.
                workload[CLIENT_KEYS[key]] = f"{int(min(milliseconds(part['value']), part['length'] * 1000) / 5) + 100}ms"
                if key == "session.timeout.ms":
                    workload["session_timeout"] = "6s"
                if key == "request.timeout.ms" and "consume" in workload:
                    workload["max_wait"] = "100ms"
    else:
        scenario["cluster"]["config"][key] = int(milliseconds(part["value"]) / 2)


def experiments(scenario, wait, part):
    """Yields what the part names, each with a scenario in which that is changed."""
    if part["setting"]:
        changed = copy.deepcopy(scenario)
        change_setting(changed, wait, part)
        yield part["setting"], changed
    resource = (part["obstacle"] or "").split("-")[0]
    if part["awaited"] in ("server", "follower") and resource in ("cpu", "threads", "disk", "network") and not part["fault"]:
        changed = copy.deepcopy(scenario)
        changed["cluster"].pop("costs" if resource in ("cpu", "threads") else resource, None)
        yield resource, changed
        user = max(part["users"], key=lambda one: one["ratio"], default={}).get("workload")
        if user:
            changed = copy.deepcopy(scenario)
            changed["workload"][user - 1] |= {"start": "0s", "stop": "1ms"}
            yield "workload", changed


def has_changed(wait, part, others, outages):
    """Whether no outage at that time still has the part, at about the same length."""

    def is_at_same_time(other):
        return other["kind"] == wait["kind"] and other["begin_s"] < wait["end_s"] and other["end_s"] > wait["begin_s"]

    lengths = [sum(one["length"] for one in other["parts"] if one["awaited"] == part["awaited"]) for other in others if is_at_same_time(other)]
    if not lengths:
        # The report splits only three outages. Any other must have changed as a whole.
        rest = wait["end_s"] - wait["begin_s"] - part["length"]
        lengths = [other["end_s"] - other["begin_s"] - rest for other in outages if is_at_same_time(other)]
    return all(abs(length - part["length"]) >= 0.15 * part["length"] for length in lengths)


def score(seed):
    scenario = generate(seed)
    waits, _ = waits_of(scenario)
    claims = []
    for wait in waits:
        part = max(wait["parts"], key=lambda one: one["length"])
        for named, changed in experiments(scenario, wait, part):
            claims.append((has_changed(wait, part, *waits_of(changed)), f"seed {seed}: {named}: {wait['kind']}s {part['until']}"))
    return [(seed, part) for wait in waits for part in wait["parts"]], claims


class Experiments(unittest.TestCase):
    def test_waits_have_causes_that_hold(self):
        with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
            results = list(pool.map(score, range(FIRST_SEED, FIRST_SEED + COUNT)))
        parts = [one for found, _ in results for one in found]
        claims = [one for _, found in results for one in found]
        unknown = [(seed, part) for seed, part in parts if part["awaited"] == "unknown"]
        total = sum(part["length"] for _, part in parts)
        explained = 1 - sum(part["length"] for _, part in unknown) / total
        confirmed = sum(holds for holds, _ in claims) / len(claims)
        print(*(f"unknown: seed {seed}: {part['length']:.1f} s" for seed, part in unknown), sep="\n")
        print(*(f"refuted: {text}" for holds, text in claims if not holds), sep="\n")
        print(f"{COUNT} scenarios: {explained:.1%} of {total:.0f} s of waits has a cause; {confirmed:.1%} of {len(claims)} claims hold")
        self.assertGreater(len(claims), COUNT / 2)
        self.assertGreaterEqual(explained, EXPLAINED_MIN)
        self.assertGreaterEqual(confirmed, CONFIRMED_MIN)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
