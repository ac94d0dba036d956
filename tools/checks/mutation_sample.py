"""Samples mutation sites at random, and turns a site into a patch."""

import difflib
import hashlib
import itertools
from pathlib import Path

from hunks import Source, apply_patch, tokens_of
from mutation_sites import OPERATORS, Site

POOLS = ("tuning", "held-out")


def pool_of(site: Site) -> str:
    """All sites of a function are in one pool, so tuning on a mutant reveals none of its held-out neighbours."""
    return POOLS[hashlib.sha256(f"{Path(site.file).name}|{site.function}".encode()).digest()[0] % len(POOLS)]


def sample_order(sites: list[Site], pool: str, seed: int) -> list[Site]:
    """The sites of a pool in random order, with the operators taking turns. A sample is a prefix, so it can be extended."""
    shuffled = sorted((site for site in sites if pool_of(site) == pool), key=lambda site: hashlib.sha256(f"{seed}|{site.digest()}".encode()).digest())
    strata = [[site for site in shuffled if site.operator == operator] for operator in OPERATORS]
    return [site for turn in itertools.zip_longest(*strata) for site in turn if site]


def describe(site: Site) -> str:
    return " ".join(f"{site.operator} in {site.file}, {site.function}: `{site.original}` becomes `{site.mutated}`".split())


def patch_text(site: Site, sources: dict[str, Source]) -> str:
    """A patch with enough context to be located by content. Raises ValueError if no amount is enough."""
    text = sources[site.file].text
    mutated = text[:site.begin] + site.mutated + text[site.end:]
    for context in (3, 6, 12, 24):
        diff = difflib.unified_diff(text.splitlines(True), mutated.splitlines(True), f"a/{site.file}", f"b/{site.file}", n=context)
        patch = f"Bug: {describe(site)}\n\ndiff --git a/{site.file} b/{site.file}\n{''.join(diff)}"
        try:
            if {name: tokens_of(result) for name, result in apply_patch(patch, sources).items()} == {site.file: tokens_of(mutated)}:
                return patch
        except ValueError:
            continue
    raise ValueError("the patch cannot be located by content")
