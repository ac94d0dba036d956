"""Packs a finished build and all its libraries, glibc included: archive.py BUILD_DIRECTORY OUTPUT_DIRECTORY"""

import json
import os
import shutil
import sys
import tempfile
from pathlib import Path
from typing import Any

from debian_root import DebianRoot, Package, PackagingError, needed_libraries, output_of

PROGRAMS = ("squall", "squall-broker")
# No program names these. The host's name service modules need the last four, which must belong to the same glibc as the rest.
LOADED_LATER = ["libcurl.so.4", "ossl-modules/legacy.so", "libdl.so.2", "libpthread.so.0", "libresolv.so.2", "librt.so.1"]
# Compiled into the programs, or copied as data.
EMBEDDED_PACKAGES = ("ca-certificates", "libarchive-dev", "libcli11-dev", "libjs-chart.js", "nlohmann-json3-dev")
# The host's glibc is not used. This is the oldest supported system, for the tag of the wheel.
OLDEST_GLIBC = "2.28"
NOTICE = """Third-party software in this archive

These are Debian 12's packages, unmodified. Each has its copyright and licence notice in PACKAGE.txt, and common-licenses/ has the
texts that those refer to. You may replace the shared libraries in lib/. The launchers in bin/ are linked statically with libc6 and
libstdc++6; launcher.cc is their source. On Debian, `apt-get source SOURCE=VERSION` downloads a package's source.

PACKAGE SOURCE=VERSION
"""


def introspect(build: Path, topic: str) -> Any:
    return json.loads((build / f"meson-info/intro-{topic}.json").read_text())


def install(build: Path, work: Path) -> Path:
    # `ninja uninstall` reads this log, which must keep describing the user's own installation.
    log = build / "meson-logs/install-log.txt"
    saved = log.read_bytes() if log.exists() else b""
    try:
        output_of("meson", "install", "-C", build, "--no-rebuild", "--quiet", "--destdir", work / "installed")
    finally:
        log.write_bytes(saved)
    prefix: str = next(option["value"] for option in introspect(build, "buildoptions") if option["name"] == "prefix")
    return work / "installed" / prefix.lstrip("/")


def add_libraries(tree: Path, build: Path, root: DebianRoot) -> list[Path]:
    """Puts each program behind a launcher, and returns the files taken from `root`."""
    shutil.rmtree(tree / "lib")  # the systemd unit, which has an absolute path
    (tree / "lib/ossl-modules").mkdir(parents=True)
    (tree / "libexec").mkdir()
    libraries = root.with_dependencies(LOADED_LATER + [name for program in PROGRAMS for name in needed_libraries(tree / "bin" / program)])
    (loader,) = (name for name in libraries if name.startswith("ld-linux"))
    for name, file in libraries.items():
        if name != loader:
            shutil.copyfile(file, tree / "lib" / name)
    strip = f"{root.architecture}-linux-gnu-strip"
    for program in PROGRAMS:
        output_of(strip, "-o", tree / "libexec" / program, tree / "bin" / program)
        output_of(strip, "-o", tree / "bin" / program, build / "tools/packaging/launcher")
        shutil.copy(libraries[loader], tree / "lib" / program)
    return list(libraries.values())


def add_trust_roots(tree: Path) -> None:
    """Mozilla's roots only: /etc/ssl may also have the private authorities of the machine that builds."""
    roots = sorted(Path("/usr/share/ca-certificates/mozilla").glob("*.crt"))
    if not roots:
        raise PackagingError("there are no trust roots; install ca-certificates")
    (tree / "share/squall/cacert.pem").write_text("".join(file.read_text().strip() + "\n" for file in roots))


def add_notices(folder: Path, packages: set[Package]) -> None:
    shutil.copytree("/usr/share/common-licenses", folder / "common-licenses")
    shutil.copyfile(Path(__file__).with_name("launcher.cc"), folder / "launcher.cc")
    for package in packages:
        shutil.copyfile(package.copyright, folder / f"{package.name}.txt")
    (folder / "README.txt").write_text(NOTICE + "".join(f"{one.name} {one.source}={one.version}\n" for one in sorted(packages)))


def build_archive(build: Path, out: Path) -> Path:
    host = DebianRoot(Path("/"), os.uname().machine)
    root = DebianRoot(build / "sysroot", "aarch64") if (build / "sysroot").is_dir() else host
    version = introspect(build, "projectinfo")["version"]
    name = f"squall-{version}-linux-{root.architecture}"
    out.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(prefix=".squall-", dir=out) as directory:
        work = Path(directory)
        tree = install(build, work).rename(work / name)
        packages = root.packages_of(add_libraries(tree, build, root)) | host.installed(*EMBEDDED_PACKAGES)
        add_trust_roots(tree)
        add_notices(tree / "share/licenses", packages)
        platform = {"version": version, "architecture": root.architecture, "glibc": OLDEST_GLIBC}
        (tree / "share/squall/platform.json").write_text(json.dumps(platform) + "\n")
        output_of("tar", "--create", "--gzip", "--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--mode=u+w,go=rX",
                  "--file", work / "archive", "--directory", work, name)
        return (work / "archive").replace(out / f"{name}.tar.gz")


if __name__ == "__main__":
    try:
        print(build_archive(Path(sys.argv[1]), Path(sys.argv[2])))
    except (OSError, PackagingError) as error:
        print(f"build-archive: {error}", file=sys.stderr)
        sys.exit(2)
