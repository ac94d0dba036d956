"""The fixture `kafka`: a simulated cluster for each test. It runs `squall` from PATH, or the program that SQUALL names.

Copy it with cluster.toml into a project that does not install the plugin. test_orders.py uses the plugin instead.
"""

import json
import os
import subprocess
import time
import urllib.error
import urllib.request
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest


class Cluster:
    """A running `squall serve`, and a client of its control API."""

    def __init__(self, ready: dict[str, Any], squall: subprocess.Popen[bytes], report: Path) -> None:
        self.allow_idle_faults = False
        self._squall, self._report, self._finished = squall, report, False
        self.bootstrap_servers: str = ready["bootstrap_servers"]
        self._url: str = ready["squall_control"]
        self._http = urllib.request.build_opener(urllib.request.ProxyHandler({}))

    def inject(self, **fault: Any) -> Any:  # noqa: ANN401
        """Takes the keys of a [[fault]] table. The fault is in place when this returns."""
        return self._call("/inject", fault)

    def heal(self, name: str | None = None) -> None:
        self._call("/heal", {} if name is None else {"name": name})

    def state(self) -> Any:  # noqa: ANN401
        return self._call("/state")

    def impact(self) -> Any:  # noqa: ANN401
        return self._call("/impact")

    def finish(self) -> None:
        """Stops the cluster. Fails the test if the run fails, or if a fault had no effect."""
        if self._finished:
            return
        self._finished = True
        idle = self.impact()["application"]["idle_faults"] if self._squall.poll() is None else []
        self._squall.terminate()
        if self._squall.wait() != 0:
            text = self._report.read_text()
            verdict = [line for line in text.splitlines() if line.startswith(("FAILED", "INCONCLUSIVE"))]
            pytest.fail("\n".join([*verdict, "", text]), pytrace=False)
        if idle and not self.allow_idle_faults:
            pytest.fail("\n".join([*idle, "Set kafka.allow_idle_faults = True if that is intended."]), pytrace=False)

    def _call(self, path: str, body: dict[str, Any] | None = None) -> Any:  # noqa: ANN401
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request(self._url + path, data, {"Content-Type": "application/json"})
        try:
            with self._http.open(request, timeout=60) as response:
                return json.load(response)
        except urllib.error.HTTPError as error:
            raise RuntimeError(json.load(error)["error"]) from None


@pytest.fixture
def kafka(tmp_path: Path) -> Iterator[Cluster]:
    """Fails the test if the run fails, for example because an acknowledged record was lost."""
    ready, report = tmp_path / "ready.json", tmp_path / "report.txt"
    # With --timeout the cluster ends even if pytest is killed.
    command = [os.environ.get("SQUALL", "squall"), "serve", str(Path(__file__).with_name("cluster.toml")),
               "--ready-file", str(ready), "--bundle", str(tmp_path / "bundle.json"), "--timeout", "10m", "--brief"]
    with report.open("w") as output, subprocess.Popen(command, stdout=output, stderr=output) as squall:
        try:
            while not ready.exists():
                assert squall.poll() is None, report.read_text()
                time.sleep(0.01)
            cluster = Cluster(json.loads(ready.read_text()), squall, report)
            yield cluster
            cluster.finish()
        finally:
            squall.terminate()


@pytest.hookimpl(trylast=True)  # type: ignore[misc]
def pytest_runtest_call(item: pytest.Item) -> None:
    """Judges the run as part of the test, unless another fixture may need the cluster for its teardown."""
    if not isinstance(item, pytest.Function) or not isinstance(cluster := item.funcargs.get("kafka"), Cluster):
        return
    fixtures = item._fixtureinfo.name2fixturedefs.values()  # noqa: SLF001
    if not any("kafka" in definitions[-1].argnames for definitions in fixtures):
        cluster.finish()
