#!/usr/bin/python3
"""embed.py FUNCTION FILE [ASSET...]: prints C++ that defines FUNCTION of reports/html/templates.h, which returns the text of FILE.

`@include NAME@` in FILE is replaced by the asset of that name.
"""

import pathlib
import re
import sys

LITERAL_CHARACTERS = 8000  # compilers may reject a string literal over 64 KiB


def main(function: str, file: pathlib.Path, *assets: pathlib.Path) -> None:
    texts = {asset.name: asset.read_text(encoding="utf-8") for asset in assets}
    text = re.sub(r"@include (\S+)@", lambda found: texts[found[1]], file.read_text(encoding="utf-8"))
    appends = "".join(f'  text += R"page({text[at:at + LITERAL_CHARACTERS]})page";\n' for at in range(0, len(text), LITERAL_CHARACTERS))
    source = ('#include "reports/html/templates.h"\n\n'
              f"std::string squall::reports::{function}() {{\n  std::string text;\n{appends}  return text;\n}}\n")
    sys.stdout.buffer.write(source.encode())


if __name__ == "__main__":
    main(sys.argv[1], *map(pathlib.Path, sys.argv[2:]))
