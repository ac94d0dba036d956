"""Builds and runs the programs in round_trip/, for the repeatability test and the benchmark."""

import json
import os
import pathlib
import subprocess
import tomllib

SOURCES = pathlib.Path(__file__).resolve().parent / "round_trip"
BUILD = pathlib.Path(os.environ.get("SQUALL_BUILD", SOURCES.parents[2] / "build")).resolve()
DOWNLOADS = {"python": "confluent", "java": "java", "node": "kafkajs"}
RUNTIMES = ["python", "go", "franz-go", "java", "node"]


def prepare(runtime, folder):
    """Returns the command and its variables. Only franz-go downloads anything."""
    client = BUILD / DOWNLOADS.get(runtime, "")
    if not client.exists():
        raise SystemExit(f"{client} is missing: run tests/clients/fetch_{client.name}.sh {client}")
    if runtime == "python":
        return ["/usr/bin/python3", SOURCES / "round_trip.py"], {"PYTHONPATH": client}
    if runtime == "node":
        return ["node", SOURCES / "round_trip.js"], {"NODE_PATH": client / "node_modules"}
    if runtime == "java":
        jars = [jar for name in ("kafka-clients", "slf4j-api", "slf4j-nop") for jar in client.glob(f"4.1.0/{name}-*.jar")]
        path = ":".join(map(str, [folder / "round-trip.jar", *jars]))
        subprocess.run(["javac", "-cp", path, "-d", folder, SOURCES / "RoundTrip.java"], check=True)
        subprocess.run(["jar", "cf", "round-trip.jar", "RoundTrip.class"], cwd=folder, check=True)
        return ["java", "-cp", path, "RoundTrip"], {}
    subprocess.run(["go", "build", "-o", folder / runtime, "main.go"], check=True, env={**os.environ, "CGO_ENABLED": "0"},
                   cwd=SOURCES / ("plain_go" if runtime == "go" else "franz"))
    return [folder / runtime], {}


def write_scenario(runtime, folder, seconds, more=""):
    command, variables = prepare(runtime, folder)
    path = folder / f"{runtime}.toml"
    path.write_text(f"""title = "A producer and a consumer in {runtime}"
[cluster]
brokers = 3
controllers = 3
combined = true
[run]
time = "virtual"
duration = "{seconds}s"
[[topic]]
name = "events"
partitions = 3
replication = 3
[[application]]
name = "app"
command = {json.dumps([str(word) for word in [*command, seconds]])}
env = {{ {", ".join(f"{name} = {json.dumps(str(value))}" for name, value in variables.items())} }}
runs = "to-completion"
[[outcome]]
inputs = {{ topic = "events", id = "value" }}
results = {{ output = "app", id = "word:2" }}
{more}""")
    return path


def use_class_archive(scenario):
    """Makes a Java scenario start from an archive of the classes that it loads, which halves the cost of a short run."""
    text, classes, archive = scenario.read_text(), scenario.with_suffix(".classes"), scenario.with_suffix(".jsa")
    class_path = tomllib.loads(text)["application"][0]["command"][2]
    scenario.write_text(text.replace('["java",', f'["java", "-XX:DumpLoadedClassList={classes}",'))
    subprocess.run([BUILD / "tools" / "squall", "run", scenario, "--time", "real"], capture_output=True, check=True)
    subprocess.run(["java", "-Xshare:dump", "-Xmx1g", f"-XX:SharedClassListFile={classes}",
                    f"-XX:SharedArchiveFile={archive}", "-cp", class_path], capture_output=True, check=True)
    scenario.write_text(text.replace('["java",', f'["java", "-Xshare:on", "-XX:SharedArchiveFile={archive}",'))


def run(scenario, seed, seconds):
    """Returns the report of a run that passed and read every record."""
    done = subprocess.run([BUILD / "tools" / "squall", "run", scenario, "--seed", str(seed), "--json"],
                          capture_output=True, text=True, timeout=300, check=False)
    assert done.stdout, f"{scenario.stem}, seed {seed}: {done.stderr}"
    report = json.loads(done.stdout)
    assert done.returncode == 0, f"{scenario.stem}, seed {seed}: {report['findings']} {report['gates']}"
    outcome = report["applications"]["outcomes"][0]
    assert (outcome["inputs"], outcome["missing"]) == (20 * seconds, 0), f"{scenario.stem}, seed {seed}: {outcome}"
    return report
