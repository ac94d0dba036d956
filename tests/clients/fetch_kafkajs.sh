#!/usr/bin/env bash
# fetch_kafkajs.sh DIRECTORY: installs kafkajs there through npm.
set -eu
directory=$1
version=2.2.4
if [[ -e $directory/complete-$version ]]; then exit 0; fi
mkdir -p "$directory"
rm -rf "$directory/node_modules/kafkajs"
npm install --prefix "$directory" --no-audit --no-fund --no-save --loglevel=error "kafkajs@$version" >/dev/null
touch "$directory/complete-$version"
