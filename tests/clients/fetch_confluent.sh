#!/usr/bin/env bash
# fetch_confluent.sh DIRECTORY: installs confluent-kafka there through pip, with a librdkafka that speaks the consumer protocol (KIP-848); Debian's does not.
set -eu
directory=$1
version=2.16.2
if [[ -e $directory/complete-$version ]]; then exit 0; fi
/usr/bin/python3 -m pip install --quiet --disable-pip-version-check --root-user-action=ignore --no-deps --only-binary=:all: --upgrade \
  --target "$directory" "confluent-kafka==$version"
touch "$directory/complete-$version"
