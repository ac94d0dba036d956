"""The portable archive for tests. tools/test builds one for all of them, and names it in SQUALL_ARCHIVE."""

import os
import subprocess
from pathlib import Path

BUILD_ARCHIVE = Path(__file__).resolve().parents[2] / "tools/packaging/build-archive"


def archive_of(build, folder):
    command = [BUILD_ARCHIVE, "--from", build, "--out", folder]
    return os.environ.get("SQUALL_ARCHIVE") or subprocess.check_output(command, text=True, timeout=500).splitlines()[-1]


def unpack(archive, folder):
    subprocess.check_call(["tar", "xf", archive, "-C", folder])
    return folder / Path(archive).name.removesuffix(".tar.gz")
