"""The pytest fixtures `squall_broker` and `squall_cluster`.

A run can be judged only after the teardown of the fixtures that use the cluster. So that a finding fails the test itself,
the reports of such a test are logged after its teardown, and the verdict is written into the report of its call.
"""

from __future__ import annotations

import contextlib
from dataclasses import dataclass
from typing import Any, Generator, Iterator

import pytest
from _pytest.runner import runtestprotocol

from .broker import Broker
from .cluster import Cluster
from .errors import RunFailed, SquallError


@dataclass
class _Outcome:
    """The result of a test's call, or of its setup if it was not called."""

    report: pytest.TestReport | None = None
    raised: bool = False
    logged: bool = False


_outcomes: dict[pytest.Item, _Outcome] = {}  # for the tests whose cluster is running


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addini("squall_bundles", "directory for the replay bundles of failed tests, relative to rootdir", default="squall-bundles")


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "squall_broker(topics, config): arguments of the squall_broker fixture")
    config.addinivalue_line("markers", "squall_cluster(scenario, brokers, controllers, topics, config, expect, seed, "
                                       "allow_idle_faults, bundles): arguments of the squall_cluster fixture")


def _marker_arguments(item: pytest.Item, name: str) -> dict[str, Any]:
    """A test's marker overrides that of its class or module key by key. One with a scenario replaces them."""
    arguments: dict[str, Any] = {}
    for marker in reversed(list(item.iter_markers(name))):
        given = dict(marker.kwargs)
        if name == "squall_cluster" and len(marker.args) == 1:
            given["scenario"] = marker.args[0]
        elif marker.args:
            raise TypeError('the marker takes keyword arguments, such as topics=["orders"]')
        arguments = given if "scenario" in given else {**arguments, **given}
    if str(arguments.get("scenario")).endswith(".toml"):
        arguments["scenario"] = item.path.parent / arguments["scenario"]
    return arguments


@contextlib.contextmanager
def _short_errors(fixture: str) -> Iterator[None]:
    try:
        yield
    except (SquallError, TypeError, ValueError) as error:
        raise pytest.fail.Exception(f"{fixture}: {error}", pytrace=False) from None


@pytest.fixture
def squall_broker(request: pytest.FixtureRequest) -> Iterator[Broker]:
    """A real single broker for this test. Configure it with @pytest.mark.squall_broker."""
    with _short_errors("squall_broker"):
        broker = Broker(**_marker_arguments(request.node, "squall_broker")).start()
    yield broker
    broker.stop()


@pytest.fixture
def squall_cluster(request: pytest.FixtureRequest) -> Iterator[Cluster]:
    """A simulated cluster for this test, which a finding fails. Configure it with @pytest.mark.squall_cluster."""
    item = request.node
    defaults = {"name": item.name, "bundles": request.config.rootpath / request.config.getini("squall_bundles")}
    with _short_errors("squall_cluster"):
        cluster = Cluster(**{**defaults, **_marker_arguments(item, "squall_cluster")}).start()
    _outcomes[item] = _Outcome()
    yield cluster
    _judge(item, cluster, _outcomes.pop(item))


def _judge(item: pytest.Item, cluster: Cluster, outcome: _Outcome) -> None:
    report = outcome.report
    if report is None or report.when != "call" or outcome.raised:
        cluster.stop(check=False, keep_bundle=report is not None and report.failed)
        if report is not None and report.failed and cluster.report:
            _add_section(report, cluster.report)
        return
    try:
        cluster.stop()
        return
    except RunFailed as failure:
        message = str(failure)
    if outcome.logged:  # the fixture was requested dynamically, or another plugin runs the test
        pytest.fail(message, pytrace=False)
    # The hook applies xfail markers.
    call: pytest.CallInfo[None] = pytest.CallInfo.from_call(lambda: pytest.fail(message, pytrace=False), "call")
    failed = item.ihook.pytest_runtest_makereport(item=item, call=call)
    vars(report).pop("wasxfail", None)
    vars(report).update({key: value for key, value in vars(failed).items() if key in ("outcome", "longrepr", "wasxfail")})


def _add_section(report: pytest.TestReport, text: str) -> None:
    add = getattr(report.longrepr, "addsection", None)
    if add is None:
        report.sections.append(("squall", text))
    else:
        add("squall", text)


def _is_rerun(item: pytest.Item) -> bool:
    """Whether pytest-rerunfailures wants to run the test. It too logs the reports after the teardown."""
    config = item.config
    return config.pluginmanager.hasplugin("rerunfailures") and bool(
        item.get_closest_marker("flaky") or config.getoption("reruns") or config.getini("reruns"))


def pytest_runtest_protocol(item: pytest.Item, nextitem: pytest.Item | None) -> bool | None:
    if "squall_cluster" not in getattr(item, "fixturenames", ()) or _is_rerun(item):
        return None
    item.ihook.pytest_runtest_logstart(nodeid=item.nodeid, location=item.location)
    for report in runtestprotocol(item, log=False, nextitem=nextitem):
        item.ihook.pytest_runtest_logreport(report=report)
    item.ihook.pytest_runtest_logfinish(nodeid=item.nodeid, location=item.location)
    return True


@pytest.hookimpl(hookwrapper=True)  # type: ignore[misc]
def pytest_runtest_makereport(item: pytest.Item, call: pytest.CallInfo[None]) -> Generator[None, Any, None]:
    result = yield
    if item in _outcomes and result.excinfo is None:
        _outcomes[item] = _Outcome(result.get_result(), raised=call.excinfo is not None)


def pytest_runtest_logreport(report: pytest.TestReport) -> None:
    for outcome in _outcomes.values():
        if outcome.report is report:
            outcome.logged = True
