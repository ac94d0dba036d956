"""Prints a manual page built from the --help output of a program and its commands: man_page.py NAME VERSION PROGRAM [EMULATOR...]"""

import os
import re
import subprocess
import sys

SUMMARIES = {
    "squall": "deterministic simulator and fault-injection harness for Kafka clusters",
    "squall-broker": "Kafka-compatible broker and controller",
    "squall-cluster": "run a cluster of squall-broker processes on loopback",
}
COMMAND_LIST = re.compile(r"^(?:Subcommands:|  COMMAND)\n((?: .*\n)+)", re.M)  # CLI11, argparse


def help_text(name: str, program: str, emulator: tuple[str, ...], *command: str) -> str:
    """The output of --help, with the installed name in the usage line."""
    environment = {**os.environ, "COLUMNS": "1000", "PYTHONDONTWRITEBYTECODE": "1"}
    path = os.path.abspath(program)
    text = subprocess.check_output([*emulator, path, *command, "--help"], env=environment, encoding="utf-8")
    return re.sub(r"(?im)^usage: \S+", f"Usage: {name}", text.replace(path, name))


def escaped(text: str) -> str:
    """Text that roff prints literally."""
    text = text.replace("\\", r"\e").replace("-", r"\-").replace("'", r"\(aq").replace("`", r"\(ga")
    return r"\&" + "".join(character if character.isascii() else rf"\[u{ord(character):04X}]" for character in text)


def to_roff(text: str) -> list[str]:
    """Turns indented lines into a list of terms and descriptions, and other lines into paragraphs."""
    output = []
    for line in filter(str.strip, text.splitlines()):
        indent = len(line) - len(line.lstrip())
        if indent == 0:
            output += [".PP", escaped(line)]
        elif indent <= 4:
            term, _, description = line.strip().partition("  ")
            if not description and re.match(r" [a-z]", line[29:]):  # the term fills CLI11's first column
                term, description = line[:29].strip(), line[30:]
            output += [".TP", rf"\fB{escaped(term)}\fR"]
            if description.strip():
                output.append(escaped(description.strip()))
        else:
            output.append(escaped(line.strip()))
    return output


def man_page(name: str, version: str, program: str, *emulator: str) -> list[str]:
    overview = help_text(name, program, emulator)
    usage = re.search(r"^Usage: (.*)\n", overview, re.M)
    commands = COMMAND_LIST.search(overview)
    if not usage or not commands:
        sys.exit(f"{program} --help has no usage line or no list of commands")
    page = [f'.TH {name.upper()} 1 "" "Squall {version}" "User Commands"', ".nh", ".ad l",
            ".SH NAME", rf"{name} \- {SUMMARIES[name]}",
            ".SH SYNOPSIS", escaped(usage[1]),
            ".SH DESCRIPTION", *to_roff(overview.replace(usage[0], "")),
            ".SH COMMANDS"]
    for command in re.findall(r"^ {2,4}([a-z][\w-]*)", commands[1], re.M):
        page += [f".SS {name} {command}", *to_roff(help_text(name, program, emulator, command))]
    return [*page, ".SH SEE ALSO", ", ".join(rf"\fB{other}\fR(1)" for other in SUMMARIES if other != name),
            ".PP", "The full manual is in share/doc/squall under the installation prefix."]


if __name__ == "__main__":
    print("\n".join(man_page(*sys.argv[1:])))
