# Sourced by tools/quickstart and tools/test: installs Debian packages and configures build directories.
# Every function can be run again, also after an interruption.

# The tools of Debian come before any others on the path: Meson and python3-kafka belong to /usr/bin/python3.
export PATH="/usr/bin:/bin:/usr/sbin:/sbin:$PATH"
export LC_ALL=C.UTF-8

top=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)

# The two builds of the programs, as arguments of `configure` (docs/internals/build.md).
quick_build=(build clang --buildtype=plain --optimization=g)
optimised_build=(build-optimised gcc --buildtype=release)

say() { printf '%s\n' "$*"; }

# quietly LOG COMMAND...: runs COMMAND with its output in LOG; on failure shows the end of it.
quietly() {
  local log=$1
  shift
  mkdir -p "$(dirname "$log")"
  if ! "$@" >"$log" 2>&1; then
    say "failed: $*" >&2
    tail -n "${SQUALL_LOG_LINES:-40}" "$log" >&2
    return 1
  fi
}

# missing_packages GROUP...: the packages of tools/packages.txt in these groups that are not there, one a line.
missing_packages() {
  local package group command rest status
  local -A statuses
  while read -r package status; do statuses[$package]=$status; done < <(dpkg-query -W -f='${Package} ${db:Status-Status}\n' 2>/dev/null)
  while read -r package group command rest; do
    [[ -z $package || $package == \#* ]] && continue
    [[ " $* " == *" $group "* ]] || continue
    case ${statuses[$package]-} in
      installed) ;;
      unpacked | half-* | triggers-*) say "$package" ;; # left by an interrupted installation
      *) [[ $command != - ]] && command -v "$command" >/dev/null || say "$package" ;;
    esac
  done <"$top/tools/packages.txt"
}

is_supported_system() { grep -qE '^PRETTY_NAME="Debian GNU/Linux 1[23] ' /etc/os-release 2>/dev/null; }

# install_packages GROUP...: installs what is missing; does not touch apt when nothing is.
install_packages() {
  local missing as_root=()
  mapfile -t missing < <(missing_packages "$@")
  [[ ${#missing[@]} -eq 0 ]] && return 0
  if ! is_supported_system; then
    say "This is not Debian 12 or 13, so nothing is installed. Squall needs your system's equivalents of these Debian packages:"
    awk -v missing=" ${missing[*]} " 'index(missing, " " $1 " ") { name = $1; $1 = $2 = $3 = ""; printf "  %-28s%s\n", name, $0 }' "$top/tools/packages.txt"
    say "Continuing, in case they are there."
    return 0
  fi
  if [[ $(id -u) -ne 0 ]]; then
    command -v sudo >/dev/null || { say "need root or sudo to install: ${missing[*]}" >&2; return 1; }
    as_root=(sudo)
  fi
  say "installing ${#missing[@]} packages: ${missing[*]}"
  as_root+=(env DEBIAN_FRONTEND=noninteractive)
  local install=("${as_root[@]}" apt-get install -y -q --no-install-recommends -o Acquire::Retries=3 -o DPkg::Lock::Timeout=300)
  quietly "$top/build-logs/apt-update.log" "${as_root[@]}" apt-get update -q || return 1
  if [[ -n $(dpkg --audit 2>/dev/null) || -n $(ls -A /var/lib/dpkg/updates) ]]; then
    say "completing an interrupted package installation"
    # This fails for packages whose dependencies are not unpacked yet; apt then adds those.
    "${as_root[@]}" dpkg --configure -a >"$top/build-logs/dpkg-configure.log" 2>&1 || true
    quietly "$top/build-logs/apt-repair.log" "${install[@]}" --fix-broken --no-remove || return 1
  fi
  quietly "$top/build-logs/apt-install.log" "${install[@]}" "${missing[@]}" || return 1
  # Debian starts Prometheus on all addresses and at every boot. The tests start their own servers on loopback.
  if [[ " ${missing[*]} " == *" prometheus "* ]]; then
    quietly "$top/build-logs/prometheus-service.log" "${as_root[@]}" sh -c 'invoke-rc.d prometheus stop && update-rc.d prometheus disable'
  fi
}

# configure DIR COMPILER OPTION...: sets up a Meson build directory; COMPILER is gcc or clang. A working directory keeps its options.
configure() {
  local dir=$top/$1 log=$top/build-logs/$1-setup.log compiler=$2 cache=()
  shift 2
  if [[ -f $dir/build.ninja && ! -e $dir/.configuring ]] && quietly "$log" ninja -C "$dir" build.ninja 2>/dev/null; then
    return 0
  fi
  # Other versions of the compilers and libraries have other warnings.
  is_supported_system || set -- -Dwerror=false "$@"
  command -v ccache >/dev/null && cache=(ccache)
  case $compiler in
    gcc) local cc="${cache[*]} gcc" cxx="${cache[*]} g++" ;;
    clang)
      local suffix=-19 launcher=$top/tools/build/compile
      command -v clang++-19 >/dev/null || suffix=
      local cc=clang$suffix cxx="${launcher@Q} clang++$suffix"
      local -x CXX_LD=lld ;;
  esac
  # After a failed or interrupted setup only Meson's state is discarded. Object files, downloads and cluster data stay.
  mkdir -p "$dir" && touch "$dir/.configuring" && rm -rf "$dir/meson-private" "$dir/build.ninja" &&
    CC="${cc# }" CXX="${cxx# }" quietly "$log" meson setup "$dir" "$top" "$@" && rm "$dir/.configuring"
}

# configure_with_tests DIR COMPILER OPTION...: like configure, and adds the tests to a directory that was set up without their libraries.
# The compiler options of the programs do not change, so they are not recompiled.
configure_with_tests() {
  local dir=$top/$1
  configure "$@" -Dtests=enabled || return 1
  grep -qF '"name": "tests", "value": "enabled"' "$dir/meson-info/intro-buildoptions.json" && return 0
  touch "$dir/.configuring" &&
    quietly "$top/build-logs/$1-setup.log" meson setup --reconfigure "$dir" "$top" -Dtests=enabled && rm "$dir/.configuring"
}

# restore_units DIR: puts the files that `tools/test FILE` took out of their units back, so that they are optimised again.
restore_units() {
  [[ -e $top/$1/edited.txt ]] || return 0
  : >"$top/$1/edited.txt"
  quietly "$top/build-logs/$1-setup.log" meson setup --reconfigure "$top/$1" "$top" && rm "$top/$1/edited.txt"
}

# source_digest: changes with the content of any source, test or document.
source_digest() {
  (cd "$top" && find .clang-* .ruff.toml ./*.md ./*.toml meson* broker core docs examples raft reports scenarios sim tests tools \
    \( -name __pycache__ -o -name .pytest_cache -o -name node_modules -o -name target -o -name package-lock.json \) -prune -o -type f -print0 |
    sort -z | xargs -0 sha1sum | sha1sum)
}

# compile_jobs [DIR]: one job per core, if the memory suffices for the largest units. Builds other than the quick one get twice as much.
compile_jobs() {
  local cores by_memory limit
  cores=$(nproc)
  by_memory=$(awk '/^MemTotal:/ { print int($2 / 1900000) }' /proc/meminfo)
  limit=$(cat /sys/fs/cgroup/memory.max 2>/dev/null) || true # of a container
  if [[ $limit =~ ^[0-9]+$ ]] && ((limit / 1945600000 < by_memory)); then by_memory=$((limit / 1945600000)); fi
  if [[ ${1-build} != build ]]; then by_memory=$((by_memory / 2)); fi
  say $((by_memory < 1 ? 1 : by_memory < cores ? by_memory : cores))
}

# compile DIR TARGET...: builds TARGETs (all if none is named) and shows the progress.
compile() {
  local dir=$1 log=$top/build-logs/$1-compile.log
  shift
  mkdir -p "$top/build-logs"
  python3 -B "$top/tools/build/progress.py" "$top/$dir" "$(compile_jobs "$dir")" "$log" "$@" && return 0
  tail -n "${SQUALL_LOG_LINES:-40}" "$log" >&2
  say "the build failed; its output is in $log" >&2
  return 1
}
