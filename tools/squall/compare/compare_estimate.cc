#include "tools/squall/compare/compare_estimate.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <thread>

#include "sim/programs/host_memory.h"
#include "sim/runner/scale/estimate.h"

namespace squall::tools {
namespace {

struct ComparedCost {
  std::int64_t bytes = 0;
  std::int64_t microseconds = 0;
};

// Fitted to the runs with twelve brokers in docs/reference/compare.md. The share of each broker is a guess.
ComparedCost cost_of(const scenarios::GridPoint& point) {
  constexpr ComparedCost process{50'000'000, 100'000};
  constexpr ComparedCost written_partition{25'000, 700};
  const bool is_kraft = point.plane.plane == scenarios::ControlPlane::kraft;
  const ComparedCost partition = is_kraft ? ComparedCost{4'550, 130} : ComparedCost{6'100, 230};
  const ComparedCost on_each_broker = is_kraft ? ComparedCost{50, 4} : ComparedCost{130, 7};  // its copy of the metadata
  const auto sum = [&](std::int64_t ComparedCost::* part) {
    return process.*part + (written_partition.*part * point.topic_sizes().front()) +
           (point.partitions * (partition.*part + (on_each_broker.*part * point.brokers)));
  };
  return {.bytes = sum(&ComparedCost::bytes), .microseconds = sum(&ComparedCost::microseconds)};
}

}  // namespace

std::expected<ComparisonEstimate, std::string> estimate_comparison(const Grid& grid) {
  const supervisor::MemoryLimit limit = supervisor::lowest_memory_limit();
  const bool is_checked = std::getenv("SQUALL_NO_MEMORY_CHECK") == nullptr;
  const auto seeds = static_cast<std::int64_t>(grid.seeds.last - grid.seeds.first + 1);
  ComparisonEstimate estimate;
  for (const scenarios::GridPoint& point : grid.points) {
    const ComparedCost cost = cost_of(point);
    if (is_checked && cost.bytes > limit.bytes) {
      return std::unexpected(
          fmt::format("--partitions: {} needs about {} of memory, but {} is {}; use fewer partitions or brokers", point.name(),
                      scenarios::show_memory(cost.bytes), limit.name, scenarios::show_memory(limit.bytes)));
    }
    estimate.cpu_time += std::chrono::microseconds{cost.microseconds} * seeds;
    estimate.memory_bytes = std::max(estimate.memory_bytes, cost.bytes);
  }
  const std::int64_t cores = std::max(1U, std::thread::hardware_concurrency());
  const std::int64_t fitting = supervisor::lowest_memory_limit(false).bytes / std::max<std::int64_t>(1, estimate.memory_bytes);
  estimate.jobs = static_cast<std::size_t>(std::clamp<std::int64_t>(fitting, 1, cores));
  return estimate;
}

}  // namespace squall::tools
