#!/usr/bin/env bash
# arm64_test.sh SQUALL [options of same_hash.py]: builds the arm64 archive, and compares its trace hashes under qemu-user with SQUALL's.
set -euo pipefail
top=$(dirname "$0")/../..
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

"$top/tools/packaging/build-archive" --arch arm64 --out "$work"
tar xf "$work"/*.tar.gz --strip-components 1 -C "$work"
# qemu-user does not follow the launcher's exec, so this starts the loader as the launcher does.
cat >"$work/emulated" <<'END'
#!/bin/sh
root=$(dirname "$0")
exec qemu-aarch64 -cpu neoverse-n1 "$root/lib/squall" --library-path "$root/lib" "$root/libexec/squall" "$@"
END
chmod +x "$work/emulated"
/usr/bin/python3 "$top/tools/checks/same_hash.py" "${@:2}" "$1" "$work/emulated"
