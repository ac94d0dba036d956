#!/usr/bin/python3
"""Generates a random sample of mutants of the server code, as patches that bug_bank.py scores.

Writes the first --count mutants of the pool to FOLDER, and adds an empty entry for each to FOLDER/labels.toml. Label them by reading
the code, before any run. Repeat the command with a larger --count to extend the sample: it keeps the labels, and deletes the patches
of excluded mutants. A mutant that does not compile is labelled as dropped. See docs/internals/mutants.md.
"""

import argparse
import json
import sys
import tomllib
from collections import Counter
from pathlib import Path
from typing import Any

from hunks import read_sources
from mutant_labels import LABELS_FILE
from mutation_compile import compile_errors
from mutation_sample import POOLS, describe, patch_text, pool_of, sample_order
from mutation_sites import OPERATORS, all_sites


def write_labels(path: Path, document: dict[str, Any]) -> None:
    def assignments(table: dict[str, Any]) -> str:
        return "".join(f"{key} = {json.dumps(value, ensure_ascii=False)}\n" for key, value in table.items() if not isinstance(value, dict))

    tables = "".join(f"\n[{name}]\n{assignments(entry)}" for name, entry in document.items() if isinstance(entry, dict))
    path.write_text(f"# Written by tools/checks/mutate.py, in sampling order. docs/internals/mutants.md defines the labels.\n{assignments(document)}{tables}")


def write_sample(options: argparse.Namespace) -> None:
    folder, path = options.folder, options.folder / LABELS_FILE
    document = tomllib.loads(path.read_text()) if path.exists() else {"pool": options.pool, "seed": options.seed, "labelled_by": ""}
    if (document.get("pool"), document.get("seed")) != (options.pool, options.seed):
        raise ValueError(f"{path} is a sample of pool {document.get('pool')} with seed {document.get('seed')}; use those, or another folder")
    entries = {name: entry for name, entry in document.items() if isinstance(entry, dict)}
    sources = read_sources(options.root)
    new_sites = [site for site in sample_order(all_sites(sources), options.pool, options.seed) if site.name() not in entries]
    folder.mkdir(parents=True, exist_ok=True)
    for site in new_sites[:max(0, options.count - len(entries))]:
        entry = entries[site.name()] = {"bug": describe(site), "label": "", "reason": ""}
        try:
            (folder / f"{site.name()}.patch").write_text(patch_text(site, sources))
        except ValueError as error:
            entry |= {"label": "dropped", "reason": str(error)}

    def remaining_patches() -> list[Path]:
        return [folder / f"{name}.patch" for name, entry in entries.items() if entry.get("label") not in ("excluded", "dropped")]

    for build in options.check or []:
        for name, message in compile_errors(options.root, build, remaining_patches()).items():
            entries[name] |= {"label": "dropped", "reason": f"does not compile: {message}"}
    write_labels(path, document | entries)
    for patch in {folder / f"{name}.patch" for name in entries} - set(remaining_patches()):
        patch.unlink(missing_ok=True)
    counts = Counter(entry.get("label") or "to label" for entry in entries.values())
    print(f"{path}: {len(entries)} mutants: {', '.join(f'{count} {label}' for label, count in sorted(counts.items()))}")


def print_site_counts(root: Path) -> None:
    counts = Counter((site.operator, pool_of(site)) for site in all_sites(read_sources(root)))
    for operator in OPERATORS:
        print(f"{operator}: {', '.join(f'{counts[operator, pool]} {pool}' for pool in POOLS)}")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("folder", type=Path, nargs="?", metavar="FOLDER", help="the sample's directory; without it, only the number of sites is printed")
    add("--pool", choices=POOLS, help="the half of the sites to sample from")
    add("--seed", type=int, default=1, metavar="N", help="seed of the sampling order (default: 1)")
    add("--count", type=int, default=40, metavar="N", help="size of the sample, excluded mutants included (default: 40)")
    add("--check", type=Path, action="append", metavar="BUILD", help="drop the mutants that this build's compiler rejects; may be repeated")
    add("--no-check", action="store_true", help="do not compile the mutants")
    add("--root", type=Path, default=Path(__file__).resolve().parents[2], help="the source tree")
    options = parser.parse_args()
    options.root = options.root.resolve()
    if not options.folder:
        print_site_counts(options.root)
        return 0
    if not options.pool or options.count < 1 or bool(options.check) == options.no_check:
        parser.error("a sample needs --pool, a positive --count, and either --check BUILD or --no-check")
    try:
        write_sample(options)
    except (ValueError, RuntimeError, OSError) as error:
        print(f"{options.folder}: {error}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
