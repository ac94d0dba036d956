#!/usr/bin/python3
"""embed.py PAGE.html ASSET...: prints C++ that defines run_page_template(). `@include NAME@` is replaced by the asset of that name."""

import pathlib
import re
import sys

LITERAL_CHARACTERS = 8000  # compilers may reject a string literal over 64 KiB


def main(page: pathlib.Path, *assets: pathlib.Path) -> None:
    texts = {asset.name: asset.read_text(encoding="utf-8") for asset in assets}
    html = re.sub(r"@include (\S+)@", lambda found: texts[found[1]], page.read_text(encoding="utf-8"))
    appends = "".join(f'  page += R"page({html[at:at + LITERAL_CHARACTERS]})page";\n' for at in range(0, len(html), LITERAL_CHARACTERS))
    source = ('#include "reports/run_page/run_page.h"\n\n'
              f"std::string squall::reports::run_page_template() {{\n  std::string page;\n{appends}  return page;\n}}\n")
    sys.stdout.buffer.write(source.encode())


if __name__ == "__main__":
    main(*map(pathlib.Path, sys.argv[1:]))
