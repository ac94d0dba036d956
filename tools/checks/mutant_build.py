"""Builds one `squall` that contains all mutants, in BUILD/bug-bank. It shares the units without a mutant with BUILD."""

import json
import re
import shlex
import shutil
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import planting

ROOT = Path(__file__).resolve().parents[2]


def compile_jobs() -> int:
    return int(subprocess.check_output(["bash", "-c", "source tools/lib/setup.sh && compile_jobs"], cwd=ROOT))


def run_in(build: Path, command: list[str]) -> str:
    """Returns the command's output. Raises RuntimeError with that output if it fails."""
    run = subprocess.run(command, cwd=build, capture_output=True, text=True)
    if run.returncode:
        raise RuntimeError(f"the build in {build} failed:\n{run.stdout[-5000:]}{run.stderr[-5000:]}")
    return run.stdout


def compile_program(build: Path) -> Path:
    """Builds `squall` in a configured directory and returns its path."""
    run_in(build, ["ninja", "-j", str(compile_jobs()), "tools/squall"])
    return build / "tools/squall"


class MutantBuild:
    def __init__(self, build: Path) -> None:
        self.build = build
        self.out = build / "bug-bank"

    def compile(self, patches: list[Path]) -> Path:
        """Returns the path of the program."""
        planted = planting.plant(ROOT, patches)
        if headers := [name for name in planted if name.endswith(".h") and name != planting.SWITCH]:
            raise ValueError(f"a mutant changes {headers[0]}, but headers are precompiled; move the function into a .cc file")
        compile_program(self.build)
        shutil.rmtree(self.out / "sources", ignore_errors=True)
        for name, text in planted.items():
            path = self.out / "sources" / name
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text)
        link = shlex.split(run_in(self.build, ["ninja", "-t", "commands", "-s", "tools/squall"]))
        units = {entry["output"].partition(".p/")[0]: entry for entry in json.loads((self.build / "compile_commands.json").read_text())
                 if entry["file"].startswith("tools/build/")}

        def replacement(word: str) -> str:
            return self.with_mutants(word, units[word], planted) if word in units else word

        with ThreadPoolExecutor(compile_jobs()) as pool:
            link = list(pool.map(replacement, link))
        link[link.index("-o") + 1] = str(self.out / "squall")
        run_in(self.build, link)
        return self.out / "squall"

    def with_mutants(self, archive: str, unit: dict[str, str], planted: dict[str, str]) -> str:
        """Returns what to link for a unit: its archive, or a new object file if the unit has a mutant."""
        mutated = "".join(planted.get(name, "") for name in re.findall(r'"(.*)"', (self.build / unit["file"]).read_text()))
        if not mutated:
            return archive
        output = self.out / f"{Path(archive).stem}.o"
        record, inputs = output.with_suffix(".inputs"), f"{(self.build / archive).stat().st_mtime_ns}\n{mutated}"
        if not record.exists() or record.read_text() != inputs:
            record.unlink(missing_ok=True)
            command = [word.replace(unit["output"], str(output)) for word in shlex.split(unit["command"])]
            run_in(self.build, [*command, "-iquote", str(self.out / "sources"), "-w"])
            record.write_text(inputs)
        return str(output)
