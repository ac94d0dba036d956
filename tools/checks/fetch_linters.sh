#!/usr/bin/env bash
# fetch_linters.sh DIRECTORY: installs Ruff and ESLint there. Debian 12 has no Ruff, and its ESLint cannot parse current JavaScript.
set -eu
directory=$1
ruff=0.17.8
eslint=9.39.1
complete=$directory/complete-$ruff-$eslint
if [[ -e $complete ]]; then exit 0; fi
/usr/bin/python3 -m pip install --quiet --disable-pip-version-check --root-user-action=ignore --only-binary=:all: --upgrade \
  --target "$directory" "ruff==$ruff"
rm -rf "$directory/node_modules"
npm install --prefix "$directory" --no-audit --no-fund --no-save --ignore-scripts --loglevel=error \
  "eslint@$eslint" "@eslint/js@$eslint" globals@14.0.0 >/dev/null
touch "$complete"
