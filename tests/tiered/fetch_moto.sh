#!/usr/bin/env bash
# fetch_moto.sh DIRECTORY: installs the S3 server moto there through pip, with the versions of moto_requirements.txt.
set -eu
directory=$1
requirements=$(dirname "$0")/moto_requirements.txt
if cmp -s "$requirements" "$directory/complete"; then exit 0; fi
/usr/bin/python3 -m pip install --quiet --disable-pip-version-check --root-user-action=ignore --no-deps --only-binary=:all: --upgrade \
  --no-compile --target "$directory" --requirement "$requirements"
# The tests write no bytecode, and compiling moto at each start takes seconds.
(cd "$directory" && env -u PYTHONDONTWRITEBYTECODE /usr/bin/python3 -S -c 'import moto.server, moto.s3.urls, botocore.auth')
cp "$requirements" "$directory/complete"
