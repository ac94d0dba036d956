"""Applies a unified diff by content, so that a patch survives file moves and reformatting.

Each run of changed lines is one edit. Its removed lines are searched for in all C++ sources as a token sequence, which ignores
whitespace and comments. An insertion is searched for by the line on each side. Line numbers are never used. A match needs some of
the adjacent context, or a mutant whose code was rewritten could move to a similar line elsewhere. Among several matches, the one
with the most matching context wins, and then the one in the file that the patch names.
"""

import functools
import itertools
import re
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from lint_files import source_files

TOKEN = re.compile(r"""//.*|/\*[\s\S]*?\*/|(R"(\w*)\([\s\S]*?\)\2"|"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])+'|\d[\w'.]*|\w+|\S)""")
# Fewer words of context, such as `return false;`, occur by chance and cannot identify a place.
WORDS_MIN = 3

Tokens = list[str]


def tokens_of(text: str) -> Tokens:
    return [token for token, _ in TOKEN.findall(text) if token]


def word_count(tokens: Tokens) -> int:
    return sum(len(token) > 1 or token.isalnum() for token in tokens)


@dataclass
class Edit:
    path: str
    line: int  # in the patch
    removed: Tokens
    added: str
    before: list[Tokens]  # the other lines of the unpatched hunk, nearest first
    after: list[Tokens]


class Source:
    def __init__(self, name: str, text: str) -> None:
        self.name = name
        self.text = text
        self.tokens = tokens_of(text)
        self.vocabulary = set(self.tokens)

    @functools.cached_property
    def spans(self) -> list[tuple[int, int]]:
        return [token.span() for token in TOKEN.finditer(self.text) if token[1]]

    def has(self, tokens: Tokens, at: int) -> bool:
        return at >= 0 and self.tokens[at:at + len(tokens)] == tokens

    def find(self, tokens: Tokens) -> list[int]:
        if not self.vocabulary.issuperset(tokens):
            return []
        return [at for at, token in enumerate(self.tokens) if token == tokens[0] and self.has(tokens, at)]


@dataclass
class Match:
    source: Source
    at: int  # index of the first removed token
    edit: Edit

    def context_words(self) -> int:
        """The number of words in the adjacent context lines that still match."""
        words, begin, end = 0, self.at, self.at + len(self.edit.removed)
        for line in self.edit.before:
            begin -= len(line)
            if not self.source.has(line, begin):
                break
            words += word_count(line)
        for line in self.edit.after:
            if not self.source.has(line, end):
                break
            end += len(line)
            words += word_count(line)
        return words

    def rank(self) -> tuple[int, bool, bool]:
        name, path = self.source.name, self.edit.path
        return self.context_words(), name == path, Path(name).name == Path(path).name

    def span(self) -> tuple[int, int]:
        """The characters to replace."""
        spans = self.source.spans
        begin = spans[self.at][0] if self.at < len(spans) else len(self.source.text)
        return begin, spans[self.at + len(self.edit.removed) - 1][1] if self.edit.removed else begin

    def __str__(self) -> str:
        line = self.source.text.count("\n", 0, self.span()[0]) + 1
        return f"{self.source.name}:{line}"


def read_sources(root: Path) -> dict[str, Source]:
    """The C++ files outside tests/, by name."""
    paths = [path for path in source_files(root) if path.suffix in (".cc", ".h") and path.parts[0] != "tests"]
    return {str(path): Source(str(path), (root / path).read_text()) for path in paths}


def hunks_of(patch: str) -> Iterator[tuple[str, int, list[str]]]:
    """The path, first line number and lines of each hunk. The counts in a hunk header are ignored, so hunks are easy to edit."""
    path, lines = "", patch.splitlines()
    for number, line in enumerate(lines, 1):
        if line.startswith("+++ "):
            path = line[4:].split("\t")[0].removeprefix("b/")
        elif line.startswith("@@"):
            body = itertools.takewhile(lambda text: text[:1] in " +-\\" and text != "-- " and not text.startswith("--- "), lines[number:])
            yield path, number + 1, [text for text in body if not text.startswith("\\")]


def edits_of(patch: str) -> Iterator[Edit]:
    def unpatched(lines: list[str]) -> list[Tokens]:
        return [tokens for line in lines if not line.startswith("+") and (tokens := tokens_of(line[1:]))]

    for path, number, lines in hunks_of(patch):
        for run in re.finditer("[+-]+", "".join(line[:1] or " " for line in lines)):
            changed = lines[run.start():run.end()]
            removed = tokens_of("\n".join(line[1:] for line in changed if line[0] == "-"))
            added = "\n".join(line[1:] for line in changed if line[0] == "+")
            if removed != tokens_of(added):
                yield Edit(path, number + run.start(), removed, added, unpatched(lines[:run.start()])[::-1], unpatched(lines[run.end():]))


def locate(edit: Edit, sources: dict[str, Source]) -> Match:
    """The one place where an edit applies. Raises ValueError if there is none or more than one."""
    prefix = edit.before[0] if edit.before and not edit.removed else []
    wanted = edit.removed or prefix + (edit.after[0] if edit.after else [])
    if not wanted:
        raise ValueError(f"line {edit.line}: an insertion needs context lines")
    matches = [Match(source, at + len(prefix), edit) for source in sources.values() for at in source.find(wanted)]
    words_min = min(WORDS_MIN, sum(map(word_count, [*edit.before, *edit.after])))
    ranked = [(match.rank(), match) for match in matches if match.context_words() >= words_min]
    if not ranked:
        raise ValueError(f"line {edit.line}: does not apply to the tree: no source file contains `{' '.join(wanted)[:120]}` "
                         f"next to its context lines (it was in {edit.path}); update the patch to the current code")
    best_rank = max(rank for rank, _ in ranked)
    best = [match for rank, match in ranked if rank == best_rank]
    if len(best) > 1:
        raise ValueError(f"line {edit.line}: is ambiguous: it matches {', '.join(map(str, best[:5]))}; add context lines or correct the path")
    return best[0]


def apply_patch(patch: str, sources: dict[str, Source]) -> dict[str, str]:
    """The patched text of each file that changes, by name. Raises ValueError if the patch does not apply."""
    matches = [locate(edit, sources) for edit in edits_of(patch)]
    if not matches:
        raise ValueError("changes no code")
    texts: dict[str, str] = {}
    unchanged: dict[str, int] = {}  # length of the prefix that no edit has touched yet
    for match in sorted(matches, key=Match.span, reverse=True):
        name, (begin, end) = match.source.name, match.span()
        text = texts.get(name, match.source.text)
        if end > unchanged.get(name, end):
            raise ValueError(f"line {match.edit.line}: overlaps another edit at {match}; add context lines")
        texts[name] = f"{text[:begin]}\n{match.edit.added}\n{text[end:]}"
        unchanged[name] = begin
    return texts
