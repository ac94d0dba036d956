"""The fixture `kafka`: a simulated cluster for each test. It runs `squall` from PATH, or the program that SQUALL names."""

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

    def __init__(self, ready: dict[str, Any]) -> None:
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
               "--ready-file", str(ready), "--bundle", str(tmp_path / "bundle.json"), "--timeout", "10m"]
    with report.open("w") as output, subprocess.Popen(command, stdout=output, stderr=output) as squall:
        try:
            while not ready.exists():
                assert squall.poll() is None, report.read_text()
                time.sleep(0.01)
            yield Cluster(json.loads(ready.read_text()))
        finally:
            squall.terminate()
    assert squall.returncode == 0, report.read_text()
