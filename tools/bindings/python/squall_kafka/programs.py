"""Finds Squall's programs, and runs them as the wheel's console commands."""

import os
import shutil
import signal
import sys
from pathlib import Path

from .errors import SquallError

BUNDLED = Path(__file__).resolve().parent / "native" / "bin"


def find_program(name: str) -> str:
    """Looks in SQUALL or SQUALL_BROKER, then in the wheel, then on the PATH."""
    variable = name.upper().replace("-", "_")
    wanted = os.environ.get(variable) or (str(BUNDLED / name) if BUNDLED.is_dir() else name)
    found = shutil.which(wanted)
    if found is None:
        raise SquallError(f"{wanted} is missing or not executable; set {variable} to the path of {name}, or install the wheel and unset it")
    return found


def _execute(*command: str) -> None:
    # Python ignores these signals, and the program would inherit that.
    for number in (signal.SIGPIPE, signal.SIGXFSZ):
        signal.signal(number, signal.SIG_DFL)
    try:
        os.execv(command[0], [*command, *sys.argv[1:]])
    except OSError as error:
        sys.exit(f"cannot run {command[0]}: {error.strerror}; install the wheel for this platform again")


def squall() -> None:
    _execute(str(BUNDLED / "squall"))


def squall_broker() -> None:
    _execute(str(BUNDLED / "squall-broker"))


def squall_cluster() -> None:
    if sys.hexversion < 0x03090000:
        sys.exit("squall-cluster needs Python 3.9 or later")
    _execute(sys.executable, str(BUNDLED / "squall-cluster"))
