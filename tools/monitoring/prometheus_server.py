"""A temporary Prometheus server on loopback, for try-alerts and the tests."""

import contextlib
import json
import re
import subprocess
import tempfile
import time
import urllib.error
import urllib.parse
import urllib.request
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

LIFETIME_S = 900  # the server stops even if its parent is killed
TIMEOUT_S = 120


class PrometheusError(Exception):
    """Prometheus or promtool rejected its input, or did not start."""


def promtool(*arguments: str | Path) -> str:
    """Returns the standard output."""
    run = subprocess.run(["promtool", *arguments], capture_output=True, text=True, errors="replace", timeout=LIFETIME_S, check=False)
    if run.returncode:
        raise PrometheusError((run.stdout + run.stderr).strip())
    return run.stdout


class Prometheus:
    """A client of the HTTP API."""

    def __init__(self, url: str) -> None:
        self.url = url
        self.opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))

    def is_ready(self) -> bool:
        try:
            self.opener.open(f"{self.url}/-/ready", timeout=TIMEOUT_S).close()
        except OSError:
            return False
        return True

    def api(self, path: str, **parameters: str | float) -> Any:
        """Returns the `data` member of the response."""
        try:
            with self.opener.open(f"{self.url}/api/v1/{path}?{urllib.parse.urlencode(parameters)}", timeout=TIMEOUT_S) as response:
                return json.load(response)["data"]
        except urllib.error.HTTPError as error:
            raise PrometheusError(f"{path} {parameters}: {error.read().decode(errors='replace')}") from error

    def query(self, expression: str) -> Any:
        return self.api("query", query=expression)["result"]

    def rules(self) -> list[Any]:
        return [rule for group in self.api("rules")["groups"] for rule in group["rules"]]


def wait_until_ready(process: "subprocess.Popen[bytes]", log: Path) -> Prometheus:
    deadline = time.monotonic() + TIMEOUT_S
    while process.poll() is None and time.monotonic() < deadline:
        address = re.search(r'"Listening on".* address=(127\.0\.0\.1:[1-9]\d*)\s', log.read_text(errors="replace"))
        if address and (server := Prometheus(f"http://{address[1]}")).is_ready():
            return server
        time.sleep(0.05)
    raise PrometheusError(f"Prometheus did not start:\n{log.read_text(errors='replace')[-2000:]}")


@contextlib.contextmanager
def running_prometheus(*, targets: Sequence[str] = (), rules: Sequence[Path] = (), metrics: Path | None = None,
                       job: str = "squall", lookback_s: int = 300, interval_s: int = 1) -> Iterator[Prometheus]:
    """Runs a server that scrapes `targets` (host:port) every `interval_s`, and has the samples of the OpenMetrics file `metrics`."""
    with tempfile.TemporaryDirectory(prefix="squall-prometheus-") as name:
        directory = Path(name)
        if metrics:
            promtool("tsdb", "create-blocks-from", "openmetrics", "--quiet", metrics.resolve(), directory / "data")
        for number, path in enumerate(rules):  # Prometheus would read a name as a glob pattern
            (directory / f"rules-{number}.yml").write_bytes(path.read_bytes())
        (directory / "prometheus.yml").write_text(json.dumps({
            "global": {"scrape_interval": f"{interval_s}s", "evaluation_interval": "1s"},
            "rule_files": ["rules-*.yml"],
            "scrape_configs": [{"job_name": job, "static_configs": [{"targets": list(targets)}]}],
        }))
        command = ["timeout", str(LIFETIME_S), "prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=data",
                   "--storage.tsdb.retention.time=100y", "--web.listen-address=127.0.0.1:0", f"--query.lookback-delta={lookback_s}s"]
        with (directory / "log").open("wb") as log:
            process = subprocess.Popen(command, cwd=directory, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        try:
            yield wait_until_ready(process, directory / "log")
        finally:
            process.terminate()
            process.wait()
