"""A sample of mutants: a folder of patches, and an optional labels.toml that says which of them are scored.

Without a labels file every patch is scored. With one, every patch needs a table with its name, a `label` and a `reason`:

    harmful    scored: some execution with correct peers and supported faults breaks a guarantee or availability
    excluded   not scored: equivalent or harmless
    dropped    not scored: does not compile

Only harmful mutants need a patch, so the others cannot go stale.
"""

import tomllib
from dataclasses import dataclass
from pathlib import Path

LABELS_FILE = "labels.toml"
LABELS = ("harmful", "excluded", "dropped")


@dataclass(frozen=True)
class Exclusion:
    name: str
    label: str
    reason: str


@dataclass(frozen=True)
class Sample:
    folder: Path
    patches: list[Path]  # those that are scored
    exclusions: list[Exclusion]
    labelled_by: str = ""


def read_sample(folder: Path) -> Sample:
    """Raises ValueError if the labels are malformed, incomplete or name a harmful mutant without a patch."""
    patches = {patch.stem: patch for patch in sorted(folder.glob("*.patch"))}
    path = folder / LABELS_FILE
    if not path.exists():
        return Sample(folder, list(patches.values()), [])
    try:
        document = tomllib.loads(path.read_text())
    except tomllib.TOMLDecodeError as error:
        raise ValueError(f"{path}: {error}") from None
    entries = {name: entry for name, entry in document.items() if isinstance(entry, dict)}
    for name in sorted(patches | entries):
        entry = entries.get(name, {})
        if entry.get("label") not in LABELS or not entry.get("reason"):
            raise ValueError(f"{path}: [{name}] needs a label ({', '.join(LABELS)}) and a reason; decide them from the code, before any run")
        if entry["label"] == "harmful" and name not in patches:
            raise ValueError(f"{path}: [{name}] is harmful but has no patch; restore {name}.patch")
    if not document.get("labelled_by"):
        raise ValueError(f'{path}: say who made the labels, for example labelled_by = "model-labelled"')
    return Sample(folder, [patch for name, patch in patches.items() if entries[name]["label"] == "harmful"],
                  [Exclusion(name, entry["label"], entry["reason"]) for name, entry in entries.items() if entry["label"] != "harmful"],
                  document["labelled_by"])
