"""Finds every place in the server code where a mutation operator applies.

The operators work on tokens, and rely on clang-format's spacing to tell a comparison from a template bracket. A mutated expression
keeps all its operands, so it has no unused variables and keeps its side effects.
"""

import hashlib
import re
from collections import Counter
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path

import planting
from hunks import TOKEN, Source

INCLUDED = ("raft/", "broker/", "core/log/", "broker/zookeeper/")
# Configuration parsing, metrics, files of assertions, and the ZooKeeper client and codec.
OMITTED = ("broker/config/", "broker/metrics/", "broker/monitoring/", "broker/storage/format_options.",
           "raft/quorum/invariants.", "raft/metadata/image_checks.",
           "broker/zookeeper/client/", "broker/zookeeper/wire/", "broker/zookeeper/config_file.")
# Assertions, logging, coverage probes, metrics and cost accounting.
OBSERVER = re.compile(r"SQUALL_ASSERT|static_assert|assert_failed|check_invariants|emit|reached|charge|metrics_?|counters?_?")
SYNC = re.compile(r"sync(_\w+)?|flush(_until|_round)?")
# Here a flush sends batched messages, and a sync is a SyncGroup request.
WITHOUT_DISK = ("broker/zookeeper/controller/", "broker/zk_mode/", "broker/groups/", "broker/handlers/", "broker/api_tables.")
EPOCH = re.compile(r"(\w+_)?(epoch|generation)(_id|_)?")
COMPARISONS = {"<": "<=", "<=": "<", ">": ">=", ">=": ">"}
OPERATOR = re.compile(r"&&|\|\||<=>|<<=?|>>=|[<>=!+\-*/|&^%]=|->|\+\+|--|::")
CLOSERS = {"(": ")", "[": "]", "{": "}"}

Range = tuple[int, int]  # token indexes; the end is exclusive
Mutation = tuple[Range, str]  # the tokens to replace, and the new text


@dataclass(frozen=True)
class Site:
    operator: str
    file: str
    function: str
    begin: int  # character offsets in the file
    end: int
    original: str
    mutated: str
    occurrence: int  # among equal changes in this function

    def digest(self) -> str:
        """Identifies the site by content: it survives reformatting, and edits elsewhere."""
        parts = (self.operator, Path(self.file).name, self.function, self.original, self.mutated, str(self.occurrence))
        return hashlib.sha256("".join("|".join(parts).split()).encode()).hexdigest()

    def name(self) -> str:
        return f"{self.operator}-{Path(self.file).stem}-{self.digest()[:6]}"


class Body:
    """The tokens of one function body."""

    def __init__(self, file: str, text: str, begin: int, end: int) -> None:
        self.file = file
        self.source = text
        self.spans: list[tuple[int, int]] = []
        for token in TOKEN.finditer(text, begin, end):
            if token[1] and not (self.spans and token.start() < self.spans[-1][1]):
                self.spans.append((OPERATOR.match(text, token.start()) or token).span())
        self.tokens = [text[start:stop] for start, stop in self.spans]
        self.partner: dict[int, int] = {}  # of each bracket
        stack = []
        for at, word in enumerate(self.tokens):
            if word in CLOSERS:
                stack.append(at)
            elif word in CLOSERS.values():
                opener = stack.pop()
                self.partner |= {opener: at, at: opener}

    def token(self, at: int) -> str:
        return self.tokens[at] if 0 <= at < len(self.tokens) else ";"

    def text(self, tokens: Range) -> str:
        return self.source[self.spans[tokens[0]][0]:self.spans[tokens[1] - 1][1]]

    def is_binary(self, at: int) -> bool:
        begin, end = self.spans[at]
        return self.source[begin - 1].isspace() and self.source[end].isspace()

    def top_level(self, tokens: Range) -> Iterator[int]:
        """The tokens that no bracket inside the range encloses."""
        at = tokens[0]
        while at < tokens[1]:
            yield at
            at = self.partner[at] + 1 if self.tokens[at] in CLOSERS else at + 1

    def split(self, tokens: Range, separator: str) -> list[Range]:
        cuts = [at for at in self.top_level(tokens) if self.tokens[at] == separator]
        return list(zip([tokens[0], *(at + 1 for at in cuts)], [*cuts, tokens[1]], strict=True))

    def extend(self, at: int, stops: tuple[str, ...]) -> Range:
        """The tokens around `at`, up to a stop token or the enclosing bracket, without a leading `if (...)` or block."""
        begin, end = at, at
        while (word := self.token(begin - 1)) not in (*stops, *CLOSERS, ";"):
            if word in CLOSERS.values():
                opener = self.partner[begin - 1]
                is_block = word == "}" and self.source[self.spans[opener][0] - 1].isspace()
                if is_block or self.token(opener - 1) in ("if", "for", "while", "constexpr"):
                    break
                begin = opener + 1
            begin -= 1
        while (word := self.token(end)) not in (*stops, *CLOSERS.values(), ";"):
            end = self.partner[end] + 1 if word in CLOSERS else end + 1
        return begin, end

    def comparison(self, at: int) -> Range:
        return self.extend(at, ("&&", "||", "?", ":", ",", "=", "|=", "&=", "+=", "return", "else"))

    def ifs(self) -> Iterator[tuple[Range, list[Range]]]:
        """The condition of each `if`, without its init-statement, and the statements that it controls."""
        for at, word in enumerate(self.tokens):
            if word == "if" and self.token(at + 1) == "(":
                after = self.partner[at + 1] + 1
                condition = self.split((at + 2, after - 1), ";")[-1]
                if self.token(after) == "{":
                    statements = [(begin, end) for begin, end in self.split((after + 1, self.partner[after]), ";") if begin < end]
                else:
                    statements = self.split((after, len(self.tokens)), ";")[:1]
                yield condition, statements

    def observes(self, statement: Range) -> bool:
        """Whether a statement starts with a call of an observer, such as `world.emit(...)`."""
        head = re.match(r"(\w|\.|->|::|\(\))*", self.text(statement))
        return head is not None and any(OBSERVER.fullmatch(word) for word in re.findall(r"\w+", head[0]))

    def unmutated(self) -> set[int]:
        """The tokens of observers, and of conditions that control only observers."""
        ranges = [self.extend(at, ("else",)) for at, word in enumerate(self.tokens) if OBSERVER.fullmatch(word)]
        ranges = [statement for statement in ranges if self.observes(statement)]
        ranges += [condition for condition, statements in self.ifs() if statements and all(map(self.observes, statements))]
        return {at for tokens in ranges for at in range(*tokens)}


def dropped_guard(body: Body) -> Iterator[Mutation]:
    """One alternative of an early exit never holds, or one of several requirements of another `if` always holds."""
    for condition, statements in body.ifs():
        if not statements or any(body.tokens[at] in ("=", "?") for at in body.top_level(condition)):
            continue
        alternatives, requirements = body.split(condition, "||"), body.split(condition, "&&")
        if body.tokens[statements[-1][0]] in ("return", "continue", "break"):
            yield from ((one, f"(({body.text(one)}) && false)") for one in alternatives)
        elif len(alternatives) == 1 and len(requirements) > 1:
            yield from ((one, f"(({body.text(one)}) || true)") for one in requirements)


def off_by_one(body: Body) -> Iterator[Mutation]:
    """An ordering comparison gains or loses equality. The bounds of `for` loops are left alone: nearly all of those mutants crash at once."""
    loop_headers = {inner for at, word in enumerate(body.tokens) if word == "for" for inner in range(at, body.partner[at + 1])}
    for at, word in enumerate(body.tokens):
        if word in COMPARISONS and body.is_binary(at) and at not in loop_headers:
            begin, end = body.comparison(at)
            yield (begin, end), f"{body.text((begin, at))} {COMPARISONS[word]} {body.text((at + 1, end))}"


def skipped_sync(body: Body) -> Iterator[Mutation]:
    """A sync or flush is not called, and yields a default-constructed result, which means success."""
    for at, word in enumerate(body.tokens):
        if SYNC.fullmatch(word) and body.token(at + 1) == "(" and not body.file.startswith(WITHOUT_DISK):
            begin = body.extend(at, ("=", "return", "else", "?", ":", "!", "&&", "||", ","))[0]
            begin += 3 * (body.tokens[begin:begin + 3] == ["(", "void", ")"])
            call = (begin, body.partner[at + 1] + 1)
            yield call, f"decltype({body.text(call)})()"


def stale_epoch(body: Body) -> Iterator[Mutation]:
    """A comparison of epochs acts as if they were equal, or an epoch is not assigned or not incremented. Generations are epochs too."""
    def is_epoch(tokens: Range) -> bool:
        names = [body.tokens[at] for at in body.top_level(tokens) if body.tokens[at].isidentifier() and body.tokens[at] != "value"]
        return bool(names and EPOCH.fullmatch(names[-1]))

    for at, word in enumerate(body.tokens):
        if word in ("==", "!=", *COMPARISONS) and body.is_binary(at):
            begin, end = body.comparison(at)
            if is_epoch((begin, at)) or is_epoch((at + 1, end)):
                yield (begin, end), f"(({body.text((begin, end))}) {'|| true' if word in ('==', '<=', '>=') else '&& false'})"
        elif word in ("=", "++"):
            begin, end = body.extend(at, ("else",))
            target = (begin, at) if word == "=" else (at + 1, end)
            is_statement = body.token(end) == ";" and body.token(begin - 1) != "(" and (word == "=" or at == begin)
            # A declaration has a space between its type and its name, and a designated initialiser starts with a dot.
            if is_statement and is_epoch(target) and re.fullmatch(r"[\w*(]\S*", body.text(target)):
                yield (begin, end), f"false ? (void)({body.text((begin, end))}) : (void)0"
            elif word == "++" and at != begin and EPOCH.fullmatch(body.token(at + 1)):
                yield (at, at + 2), body.tokens[at + 1]
        elif word == "+" and body.token(at + 1) == "1":
            begin = body.extend(at, ("=", "==", "!=", *COMPARISONS, "&&", "||", "?", ":", ",", "+", "return"))[0]
            if is_epoch((begin, at)):
                yield (begin, at + 2), f"{body.text((begin, at))} + 0"


OPERATORS: dict[str, Callable[[Body], Iterator[Mutation]]] = {
    one.__name__: one for one in (dropped_guard, off_by_one, skipped_sync, stale_epoch)}


def function_name(preceding: str) -> str | None:
    """The name in the signature that ends the text; None for a function that cannot hold a run-time switch."""
    code = re.sub(r"//.*|^\s*#.*", "", preceding, flags=re.M)
    signature = re.split(r";|^\s*\}|(?:namespace|struct|class)[^(){;]*\{", code, flags=re.M)[-1]
    name = re.search(r"((?:\w+::)*(?:operator(?:\(\)|[^\w\s(]+)|~?\w+))\(", signature)
    return name[1] if name and not re.search(r"\b(constexpr|consteval)\b", signature) else None


def sites_in(source: Source) -> Iterator[Site]:
    parts = planting.split(source.text)
    seen: Counter[tuple[str, str]] = Counter()
    end = 0
    for preceding, text in zip(parts[::2], parts[1::2], strict=False):
        begin = end + len(preceding)
        end = begin + len(text)
        function = function_name(preceding)
        if not function or "\\\n" in text or OBSERVER.fullmatch(function.split("::")[-1]):
            continue
        body = Body(source.name, source.text, begin, end)
        taken: set[str] = set()
        unmutated = body.unmutated()
        # In reverse, so that a guard that compares epochs is listed once, as a stale epoch.
        for operator, mutations in reversed(OPERATORS.items()):
            for tokens, mutated in mutations(body):
                if tokens[0] not in unmutated and (key := f"{tokens}{mutated}") not in taken:
                    taken.add(key)
                    change = (function, "".join(mutated.split()))
                    seen[change] += 1
                    yield Site(operator, source.name, function, body.spans[tokens[0]][0], body.spans[tokens[1] - 1][1], body.text(tokens), mutated,
                               seen[change])


def all_sites(sources: dict[str, Source]) -> list[Site]:
    return [site for name, source in sources.items() if name.startswith(INCLUDED) and not name.startswith(OMITTED) for site in sites_in(source)]
