"""Reads the last minute of single metrics from a file of `squall run --metrics`, as an alert rule would."""

import re
from collections import defaultdict
from collections.abc import Iterator
from itertools import pairwise
from pathlib import Path
from typing import TypeAlias

WINDOW_S = 60
LABEL = re.compile(r'(\w+)="((?:[^"\\]|\\.)*)"')
Values: TypeAlias = dict[str, float]


class Samples:
    """Results are keyed by the values of the labels in `by`, joined with "/". The label `node` is the instance's node id."""

    def __init__(self, path: Path) -> None:
        self.text = path.read_text()
        self.families: dict[str, tuple[int, int]] = {}
        at = self.text.find("# TYPE ")
        while at >= 0:
            end = self.text.find("\n# TYPE ", at) + 1
            self.families[self.text[at:at + 200].split()[2]] = (at, end or len(self.text))
            at = end or -1
        self.nodes = {labels["instance"]: labels["node_id"] for labels, _ in self.series("squall_node_info")}
        self.end = max((points[-1][0] for _, points in self.series("up")), default=0.0)

    def series(self, name: str) -> Iterator[tuple[dict[str, str], list[tuple[float, float]]]]:
        """The labels and the (time, value) pairs of each series."""
        start, end = self.families.get(name) or self.families.get(name.rpartition("_")[0]) or (0, 0)
        points = defaultdict(list)
        for labels, value, at in re.compile(rf"\n{name}\{{(.*)\}} (\S+) (\S+)").findall(self.text, start, end):
            points[labels].append((float(at), float(value)))
        for labels, pairs in points.items():
            yield dict(LABEL.findall(labels)), pairs

    def select(self, name: str, by: str, where: dict[str, str]) -> Iterator[tuple[str, list[tuple[float, float]]]]:
        for labels, points in self.series(name):
            labels["node"] = self.nodes.get(labels["instance"], "")
            is_internal = labels.get("topic", "").startswith("__")
            if not is_internal and all(re.fullmatch(pattern, labels[key]) for key, pattern in where.items()):
                yield "/".join(labels[label] for label in by.split()), points

    def latest(self, name: str, by: str, /, **where: str) -> Values:
        """The highest value in the last scrape."""
        values: Values = {}
        for key, points in self.select(name, by, where):
            if points[-1][0] == self.end:
                values[key] = max(points[-1][1], values.get(key, points[-1][1]))
        return values

    def increase(self, name: str, by: str, /, **where: str) -> Values:
        """The total increase of counters in the window. A counter that is new or was reset counts from 0."""
        values: Values = defaultdict(float)
        for key, points in self.select(name, by, where):
            values[key] += sum(new - old if new >= old else new
                               for (_, old), (at, new) in pairwise([(0.0, 0.0), *points]) if at > self.end - WINDOW_S)
        return dict(values)

    def rate(self, name: str, by: str, /, **where: str) -> Values:
        return {key: value / WINDOW_S for key, value in self.increase(name, by, **where).items()}

    def mean(self, histogram: str, by: str, /, **where: str) -> Values:
        sums = self.increase(histogram + "_sum", by, **where)
        return {key: sums[key] / count for key, count in self.increase(histogram + "_count", by, **where).items() if count}
