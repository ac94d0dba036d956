"""The Markdown results that `bug_bank.py --write` maintains: one marked block per sample, inside a page that is otherwise edited as usual."""

import html
import re
from pathlib import Path

from mutant_results import Results, summary, survivors

END = "<!-- end of results -->"


def label(name: str) -> str:
    """The number that a patch's name starts with, or else the whole name."""
    return re.sub(r"^(\d+)-.*", r"\1", name)


def escaped(text: str) -> str:
    return re.sub(r"([|\[\]*`\\])", r"\\\1", html.escape(" ".join(text.split()), quote=False))


def results_text(results: Results) -> str:
    scores = results.scores
    text = summary(scores)
    if unscored := len(results.names) - len(scores):
        text += f" Not scored yet: {unscored}."
    if false_alarms := sum(len(score.false_alarms) for score in scores.values()):
        text += f" Failures that also happen without a mutant: {false_alarms}."
    if missed := survivors(scores):
        text += f"\nNot caught: {', '.join(escaped(label(name)) for name in missed)}."
    return text


def write_page(path: Path, results: Results) -> None:
    """Replaces the sample's block, or appends one."""
    name = results.sample.folder.name
    begin = f"<!-- results: {name} -->"
    page = path.read_text() if path.exists() else "# Mutation tests\n"
    if begin not in page:
        page += f"\n### {name}\n\n{begin}\n{END}\n"
    before, _, rest = page.partition(begin)
    if END not in rest:
        raise ValueError(f"{path}: add the line {END} after {begin}")
    path.write_text(f"{before}{begin}\n{results_text(results)}\n\n{rest[rest.index(END):]}")
