#include "tools/squall/host/memory_limit.h"

#include <fmt/format.h>
#include <sys/resource.h>
#include <sys/sysinfo.h>

#include <algorithm>
#include <cstdlib>
#include <fstream>
#include <thread>

#include "sim/runner/scale/estimate.h"
#include "sim/runner/scale/scale_down.h"
#include "sim/scenario/plan/freeze.h"
#include "sim/scenario/plan/plan.h"
#include "sim/targets/hosted/program_identity.h"

namespace squall::tools {
namespace {

struct MemoryLimit {
  std::int64_t bytes = INT64_MAX;
  std::string_view name{};
};

// A ulimit applies to each process alone.
MemoryLimit lowest_memory_limit(bool with_ulimits = true) {
  MemoryLimit lowest;
  const auto consider = [&](std::uint64_t bytes, std::string_view name) {
    if (bytes < static_cast<std::uint64_t>(lowest.bytes)) lowest = {static_cast<std::int64_t>(bytes), name};
  };
  if (struct sysinfo machine{}; sysinfo(&machine) == 0) {
    consider((machine.totalram + machine.totalswap) * machine.mem_unit, "this machine's memory");
  }
  if (const auto bytes = cgroup_memory_limit("/")) consider(static_cast<std::uint64_t>(*bytes), "the cgroup's limit");
  if (!with_ulimits) return lowest;
  if (rlimit limit{}; getrlimit(RLIMIT_AS, &limit) == 0) consider(limit.rlim_cur, "ulimit -v");
  if (rlimit limit{}; getrlimit(RLIMIT_DATA, &limit) == 0) consider(limit.rlim_cur, "ulimit -d");
  return lowest;
}

// An upgrade may give any server a JVM. The servers' files are in memory too, as those of the simulated broker are.
std::int64_t hosted_run_memory(const scenarios::Scenario& scenario, std::uint64_t seed) {
  const std::int64_t server_mib = scenarios::identify_programs(scenario).has_apache_kafka ? 256 : 32;
  const scenarios::Plan plan = scenarios::make_plan(scenario, seed);
  return ((std::ssize(plan.servers) + plan.ensemble) * server_mib * 1024 * 1024) +
         scenarios::estimate_run(scenarios::freeze(scenario, seed), 1).memory_bytes;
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
  if (!scenario.cluster.programs.empty()) {
    const MemoryLimit shared = lowest_memory_limit(false);
    const std::int64_t needed = hosted_run_memory(scenario, seed);
    if (needed <= shared.bytes) return {};
    return std::unexpected(
        fmt::format("{}: the server programs need about {} of memory, but {} is {}; use fewer servers or less data",
                    scenario.file, scenarios::show_memory(needed), shared.name, scenarios::show_memory(shared.bytes)));
  }
  static const MemoryLimit limit = lowest_memory_limit();
  if (const auto error = scenarios::find_memory_shortage(real, limit.bytes, limit.name)) {
    return std::unexpected(error->to_string());
  }
  return {};
}

std::size_t default_jobs(const scenarios::Scenario& scenario, std::uint64_t seed) {
  const std::size_t cores = std::max(1U, std::thread::hardware_concurrency());
  if (scenario.cluster.programs.empty()) return cores;
  // A heap can grow to twice the estimate.
  const std::int64_t fitting = lowest_memory_limit(false).bytes / 2 / hosted_run_memory(scenario, seed);
  return std::clamp<std::size_t>(static_cast<std::size_t>(fitting), 1, cores);
}

}  // namespace squall::tools
