#include "tools/squall/host/memory_limit.h"

#include <sys/resource.h>
#include <sys/sysinfo.h>

#include <algorithm>
#include <cstdlib>
#include <fstream>

#include "harness/runner/scale/estimate.h"
#include "harness/runner/scale/scale_down.h"
#include "harness/scenario/plan/freeze.h"

namespace squall::tools {
namespace {

struct MemoryLimit {
  std::int64_t bytes = INT64_MAX;
  std::string_view name{};
};

MemoryLimit lowest_memory_limit() {
  MemoryLimit lowest;
  const auto consider = [&](std::uint64_t bytes, std::string_view name) {
    if (bytes < static_cast<std::uint64_t>(lowest.bytes)) lowest = {static_cast<std::int64_t>(bytes), name};
  };
  if (struct sysinfo machine{}; sysinfo(&machine) == 0) {
    consider((machine.totalram + machine.totalswap) * machine.mem_unit, "this machine's memory");
  }
  if (const auto bytes = cgroup_memory_limit("/")) consider(static_cast<std::uint64_t>(*bytes), "the cgroup's limit");
  if (rlimit limit{}; getrlimit(RLIMIT_AS, &limit) == 0) consider(limit.rlim_cur, "ulimit -v");
  if (rlimit limit{}; getrlimit(RLIMIT_DATA, &limit) == 0) consider(limit.rlim_cur, "ulimit -d");
  return lowest;
}

}  // namespace

std::optional<std::int64_t> cgroup_memory_limit(const std::filesystem::path& root) {
  std::optional<std::int64_t> lowest;
  std::ifstream groups{root / "proc/self/cgroup"};
  for (std::string line; std::getline(groups, line);) {
    const bool is_unified = line.starts_with("0::/");
    if (!is_unified && !line.contains(":memory:/")) continue;
    const std::filesystem::path mount = root / (is_unified ? "sys/fs/cgroup" : "sys/fs/cgroup/memory");
    std::filesystem::path group = std::filesystem::path{line.substr(line.find('/'))}.relative_path();
    for (;; group = group.parent_path()) {
      std::ifstream file{mount / group / (is_unified ? "memory.max" : "memory.limit_in_bytes")};
      if (std::int64_t bytes = 0; file >> bytes) lowest = std::min(lowest.value_or(bytes), bytes);
      if (group.empty()) break;
    }
  }
  return lowest;
}

std::expected<void, std::string> check_run_fits(const scenarios::Scenario& scenario, std::uint64_t seed) {
  const scenarios::Scenario real = scenarios::freeze(scenario, seed);
  if (const auto error = scenarios::find_unscalable(real, real.run.scale)) return std::unexpected(error->to_string());
  if (std::getenv("SQUALL_NO_MEMORY_CHECK") != nullptr) return {};
  static const MemoryLimit limit = lowest_memory_limit();
  if (const auto error = scenarios::find_memory_shortage(real, limit.bytes, limit.name)) {
    return std::unexpected(error->to_string());
  }
  return {};
}

}  // namespace squall::tools
