# shellcheck shell=bash
# shellcheck disable=SC2154 # top comes from tools/lib/setup.sh
# Sourced after tools/lib/setup.sh: prepares a build for arm64 on an x86-64 Debian 12.

# unpack_arm64_root DIRECTORY: unpacks Debian's arm64 libraries there, from this machine's package sources. It runs none of their code.
# The packages stay in DIRECTORY/packages, as the record of each file's origin.
unpack_arm64_root() {
  local root=$1 packages package link
  mapfile -t packages < <(awk '$2 == "build" && $1 ~ /-dev$/ { print $1 }' "$top/tools/packages.txt")
  packages+=(busybox-static)
  [[ -f $root/complete && $(<"$root/complete") == "${packages[*]}" ]] && return 0
  rm -rf "$root"
  mkdir -p "$root"/{packages,lists}/partial
  local apt=(apt-get -q -y -o APT::Architecture=arm64 -o APT::Architectures=arm64 -o Dir::State::status=/dev/null
    -o "Dir::State=$root" -o "Dir::Cache=$root" -o "Dir::Cache::archives=$root/packages" -o Debug::NoLocking=1 -o Acquire::Retries=3)
  say "downloading the arm64 libraries"
  quietly "$top/build-logs/arm64-update.log" "${apt[@]}" update
  quietly "$top/build-logs/arm64-download.log" "${apt[@]}" install --download-only --no-install-recommends "${packages[@]}"
  for package in "$root"/packages/*.deb; do dpkg-deb --extract "$package" "$root"; done
  # An absolute link would lead to this machine's file.
  while IFS= read -r -d '' link; do
    ln -sfnr "$root$(readlink "$link")" "$link"
  done < <(find "$root" -type l -lname '/*' -print0)
  say "${packages[*]}" >"$root/complete"
}

# configure_arm64 DIR: sets up a Meson build directory, with the libraries in DIR/sysroot.
configure_arm64() {
  local root=$top/$1/sysroot file=$top/$1/cross.ini quoted
  unpack_arm64_root "$root"
  quoted=${root//\\/\\\\}
  [[ -f $file ]] || cat >"$file" <<END
[constants]
root = '''$quoted'''
libraries = root / 'usr/lib/aarch64-linux-gnu'

[binaries]
cpp = ['aarch64-linux-gnu-g++', '--sysroot=' + root]
ar = 'aarch64-linux-gnu-ar'
strip = 'aarch64-linux-gnu-strip'
pkgconfig = 'pkg-config'

[properties]
sys_root = root
pkg_config_libdir = [libraries / 'pkgconfig', root / 'usr/share/pkgconfig']
boost_includedir = root / 'usr/include'
boost_librarydir = libraries
emulator = ['qemu-aarch64', '-L', root]

[host_machine]
system = 'linux'
cpu_family = 'aarch64'
cpu = 'armv8-a'
endian = 'little'
END
  configure "$1" gcc --buildtype=release -Dtests=disabled --cross-file "$file"
}
