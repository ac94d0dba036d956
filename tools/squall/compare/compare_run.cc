#include "tools/squall/compare/compare_run.h"

#include <fmt/format.h>

#include <optional>
#include <sstream>

#include "harness/targets/sim/run_scenario.h"
#include "tools/squall/host/assert_report.h"
#include "tools/squall/host/exit_codes.h"

namespace squall::tools {
namespace {

using scenarios::Failover;
using scenarios::FailoverWatch;
using scenarios::Fate;

// Of virtual time, for the largest clusters.
constexpr Duration recovery_limit = std::chrono::minutes{5};

constexpr std::string_view measured = "measured";

void tell_struck(FailoverWatch& watch, Fate fate, const scenarios::Firing& firing, Instant now) {
  std::vector<std::string> nodes = firing.node;
  nodes.insert(nodes.end(), firing.from.begin(), firing.from.end());
  const Instant end = now + firing.lasts;
  watch.struck(nodes, fate == Fate::begins_anew ? end : now, fate == Fate::gone ? std::nullopt : std::optional{end});
}

}  // namespace

int run_compared(const scenarios::GridPoint& point, std::uint64_t seed) {
  const auto scenario = point.parsed();
  if (!scenario) {
    fmt::print("{}\n", scenario.error());
    return exit_harness;
  }
  watch_asserts([](const std::string& what) { fmt::print("{}\n", what); });
  FailoverWatch watch{point.plane.plane};
  sim::Simulation* simulation = nullptr;
  Instant give_up = end_of_time;
  bool over = false;
  scenarios::RunOptions options;
  options.seed = seed;
  options.ends_process = true;
  options.ready = [&](sim::Simulation& one) { simulation = &one; };
  options.on_event = [&](const sim::ProductEvent& event) { watch.event(event); };
  options.on_fault = [&](const scenarios::Firing& firing) {
    tell_struck(watch, point.fault.fate, firing, simulation->now());
    give_up = simulation->now() + recovery_limit;
  };
  options.progress = [&](const scenarios::Progress& progress) {
    over = over || watch.is_over(progress.at);
    if (over || progress.at >= give_up) options.until = progress.at.time_since_epoch();
  };
  const auto result = scenarios::run_scenario(*scenario, options);
  if (!result) {
    fmt::print("{}\n", result.error().to_string());
    return exit_harness;
  }
  if (!result->findings.empty()) {
    fmt::print("{}: {}\n", result->findings.front().check, result->findings.front().what);
    return exit_failed;
  }
  if (!over) {
    fmt::print("the cluster did not recover within {}\n", scenarios::show(recovery_limit));
    return exit_failed;
  }
  const Failover failover = watch.measured();
  fmt::print("{} {}", measured, failover.controller_replaced ? 1 : 0);
  for (const Duration phase : failover.phases) fmt::print(" {}", phase.count());
  fmt::print("\n");
  return exit_held;
}

std::expected<Failover, std::string> read_compared(const std::string& said) {
  std::istringstream words{said};
  std::string kind;
  words >> kind;
  if (kind != measured) return std::unexpected(said.substr(0, said.find('\n')));
  Failover failover;
  words >> failover.controller_replaced;
  for (Duration& phase : failover.phases) {
    std::int64_t nanoseconds = 0;
    words >> nanoseconds;
    phase = Duration{nanoseconds};
  }
  return failover;
}

}  // namespace squall::tools
