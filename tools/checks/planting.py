"""Compiles all mutants into one program: each function body that a patch changes is duplicated behind a run-time switch.

    if (PLANTED("ack_before_append")) { the mutated body } else { the original body }

The environment variable SQUALL_PLANTED selects the mutant of a process. A patch may therefore change only function bodies.
The switches exist only in a copy of the tree; symbols.py checks that the release programs have none.
Each switch leaves the string `mutant:NAME` in the program, so that scoring can tell which mutants a program contains.
"""

import collections
import re

from hunks import apply_patch, read_sources, tokens_of

SWITCH = "core/base/planted.h"
SWITCH_TEXT = """#pragma once
#include <cstdlib>
#include <string_view>
inline bool is_planted(std::string_view bug) {
  const char* const chosen = std::getenv("SQUALL_PLANTED");
  return chosen != nullptr && bug == chosen;
}
#define PLANTED(bug) \\
  ([] { [[gnu::used]] static const char tag[] = "mutant:" bug; static const bool planted = is_planted(bug); return planted; }())
"""

TOKEN = re.compile(r"""//.*|/\*[\s\S]*?\*/|R"(\\w*)\([\s\S]*?\)\1"|"(?:\\.|[^"\\\n])*"|(?<!\w)'(?:\\.|[^'\\\n])+'|[{};]""")
SCOPE = re.compile(r"\b(namespace|class|struct|union|enum|extern)\b[^()]*$")


def split(text):
    """What is between bodies of functions, and bodies, in turns. As clang-format leaves them, a blank is before a body and none before an
    initialiser."""
    parts, begin, statement = [], 0, 0
    depth, is_body = 0, False  # within a body or an initialiser
    for token in TOKEN.finditer(text):
        sign, at = token.group(), token.start()
        if depth:
            depth += {"{": 1, "}": -1}.get(sign, 0)
            if depth == 0 and is_body:
                parts.append(text[begin:at])
                begin, statement = at, token.end()
        elif sign == "{" and not SCOPE.search(text, statement, at):
            depth, is_body = 1, text[at - 1].isspace() and text[at - 2] != "="
            if is_body:
                parts.append(text[begin:token.end()])
                begin = token.end()
        elif sign in ("{", "}", ";"):
            statement = token.end()
    return parts + [text[begin:]]


def changed_bodies(sources, patch):
    """Yields (file name, index into the file's `split`, mutated body). Raises ValueError if the patch cannot be used."""
    for name, changed in apply_patch(patch.read_text(), sources).items():
        parts, others = split(sources[name].text), split(changed)
        if list(map(tokens_of, parts[::2])) != list(map(tokens_of, others[::2])):
            raise ValueError(f"changes {name} outside function bodies, which a run-time switch cannot select")
        yield from ((name, at, others[at]) for at in range(1, len(parts), 2) if others[at] != parts[at])


def plant(root, patches):
    """The text of each file that differs in the mutant build, by name."""
    sources = read_sources(root)
    bodies = collections.defaultdict(lambda: collections.defaultdict(dict))
    for patch in patches:
        try:
            for name, at, body in changed_bodies(sources, patch):
                bodies[name][at][patch.stem] = body
        except ValueError as error:
            raise ValueError(f"{patch}: {error}") from None
    planted = {SWITCH: SWITCH_TEXT}
    for name, places in bodies.items():
        parts = split(sources[name].text)
        for at, bugs in places.items():
            parts[at] = "".join(f'if (PLANTED("{bug}")) {{{body}}} else ' for bug, body in bugs.items()) + f"{{{parts[at]}}}"
        planted[name] = f'#include "{SWITCH}"\n' + "".join(parts)
    return planted
