#!/usr/bin/env bash
# fetch_seaweedfs.sh DIRECTORY: installs the S3 server SeaweedFS there from conda-forge, through micromamba.
set -eu
directory=$(realpath -m "$1")
version=4.18
if [[ -e $directory/complete-$version ]]; then exit 0; fi
if ! command -v micromamba >/dev/null; then
  echo "micromamba is missing; install it to download SeaweedFS" >&2
  exit 1
fi
micromamba create --quiet --yes --prefix "$directory" --override-channels --channel conda-forge "seaweedfs=$version"
touch "$directory/complete-$version"
