"""Finds libraries, and the packages and licences that they come from, in a tree of Debian packages."""

import dataclasses
import functools
import re
import subprocess
from pathlib import Path

PACKAGE_FORMAT = "${Package} ${source:Package} ${source:Version}\n"


class PackagingError(Exception):
    """An input is missing or wrong. The message has the remedy."""


def output_of(*command: str | Path) -> str:
    try:
        run = subprocess.run(command, capture_output=True, text=True, check=False)
    except FileNotFoundError:
        raise PackagingError(f"{command[0]} is not installed; tools/packages.txt names its package") from None
    if run.returncode:
        raise PackagingError(f"{' '.join(map(str, command))} exited with code {run.returncode}: {(run.stderr or run.stdout).strip()}")
    return run.stdout


def needed_libraries(program: Path) -> list[str]:
    return re.findall(r"\(NEEDED\).*\[(.+)\]", output_of("readelf", "--dynamic", program))


@dataclasses.dataclass(frozen=True, order=True)
class Package:
    name: str
    source: str
    version: str
    copyright: Path


@dataclasses.dataclass(frozen=True)
class DebianRoot:
    """This machine, or the directory that cross.sh unpacks."""

    path: Path
    architecture: str

    def library(self, name: str) -> Path:
        for folder in ("lib", "usr/lib"):
            if (file := self.path / folder / f"{self.architecture}-linux-gnu" / name).is_file():
                return file
        raise PackagingError(f"{name} is not among Debian's libraries in {self.path}; build with the packages of tools/packages.txt")

    def with_dependencies(self, names: list[str]) -> dict[str, Path]:
        found: dict[str, Path] = {}
        pending = list(names)
        while pending:
            if (name := pending.pop()) not in found:
                found[name] = self.library(name)
                pending += needed_libraries(found[name])
        return found

    def packages_of(self, files: list[Path]) -> set[Package]:
        # With a merged /usr, a package may list either path.
        names = [str(file.resolve().relative_to(self.path)).removeprefix("usr/") for file in files]
        if self.path == Path("/"):
            owners = output_of("dpkg-query", "--search", *(f"*/{name}" for name in names))
            return self.installed(*re.findall(r"^(\S+): /", owners, re.M))
        return {self.unpacked_files[name] for name in names}

    def installed(self, *names: str) -> set[Package]:
        return {self.package(line) for line in output_of("dpkg-query", "--show", "--showformat", PACKAGE_FORMAT, *names).splitlines()}

    def package(self, line: str) -> Package:
        name, source, version = line.split()
        return Package(name, source, version, self.path / "usr/share/doc" / name / "copyright")

    @functools.cached_property
    def unpacked_files(self) -> dict[str, Package]:
        files = {}
        for deb in (self.path / "packages").glob("*.deb"):
            package = self.package(output_of("dpkg-deb", "--show", "--showformat", PACKAGE_FORMAT, deb))
            files.update(dict.fromkeys(re.findall(r"^-.*? \./(?:usr/)?(.+)$", output_of("dpkg-deb", "--contents", deb), re.M), package))
        return files
