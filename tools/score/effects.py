"""Reads from the report of `squall run --json` whether clients or servers felt an incident. The doctor has no part in this."""

from typing import Any, TypeAlias

Report: TypeAlias = dict[str, Any]

# A healthy run stays below both limits, and an incident that is about latency or lag reaches its limit.
SLOW_PRODUCE_S = 0.1
LAG_S = 20.0


def produce_p99(report: Report) -> float:
    return float(report["impact"]["produce_latency"]["p99_s"])


def is_slow(report: Report) -> bool:
    return produce_p99(report) >= SLOW_PRODUCE_S or write_outage(report) >= 5


def write_outage(report: Report) -> float:
    return float(report["impact"]["outage_s"])


def stalls_writes(report: Report, since: float) -> bool:
    """Whether at least three write outages of 500 ms or more start after a time."""
    return len([row for row in report["impact"]["outages"] if row["kind"] == "write" and row["begin_s"] >= since]) >= 3


def group_row(report: Report, group: str) -> Report:
    return next(row for row in report["impact"]["consumers"] if row["consumer"] == group)


def redelivered(report: Report, group: str) -> int:
    return int(group_row(report, group)["records_redelivered"])


def is_lagging(report: Report, group: str) -> bool:
    return bool(group_row(report, group)["lag_s"] >= LAG_S)


def event_count(report: Report, event: str) -> int:
    return int(report["product_events"].get(event, 0))


def event_bursts(report: Report, event: str, since: float) -> int:
    """The number of bursts of an event in the timeline. A burst ends after 3 seconds without one."""
    times = [entry["at_s"] for entry in report["timeline"] if entry["text"].startswith(event + " ") and entry["at_s"] >= since]
    return sum(1 for index, at in enumerate(times) if index == 0 or at - times[index - 1] > 3)


def fault_effects(report: Report, kind: str) -> int:
    return sum(fault["effects"] for fault in report["faults"] if fault["kind"] == kind)


def client_errors(report: Report) -> int:
    return sum(row["count"] for row in report["impact"]["errors"])


def rebalances(report: Report, group: str) -> int:
    return sum(row["count"] for row in report["impact"]["rebalances"] if row["group"] == group)


def partition_values(report: Report, topic: str, key: str) -> dict[str, float]:
    """A column of the impact by partition, such as {"orders/0": 403}."""
    return {row["partition"]: row[key] for row in report["impact"]["partitions"] if row["partition"].startswith(topic + "/")}


def outlier(values: dict[str, float]) -> str | None:
    """The key whose value is at least twice every other."""
    highest = max(values, key=lambda key: values[key])
    return highest if all(values[highest] >= 2 * value for key, value in values.items() if key != highest) else None


def is_healthy(report: Report) -> bool:
    impact = report["impact"]
    return not is_slow(report) and impact["lag_s"] < LAG_S and impact["records_lost"] + impact["records_failed"] == 0
