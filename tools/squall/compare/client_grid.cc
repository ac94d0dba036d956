#include "tools/squall/compare/client_grid.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <sstream>
#include <thread>

#include "core/base/text.h"
#include "tools/squall/compare/client_failover.h"
#include "tools/squall/host/assert_report.h"
#include "tools/squall/host/child_runs.h"
#include "tools/squall/host/exit_codes.h"
#include "tools/squall/host/memory_limit.h"

namespace squall::tools {
namespace {

using ClientOutcome = std::expected<scenarios::ClientFailover, std::string>;

constexpr std::chrono::seconds client_run_cpu_limit{1'800};
constexpr std::string_view client_measured_word = "measured";

std::vector<ChildJob> client_runs_of(const Grid& grid) {
  std::vector<ChildJob> runs;
  for (std::size_t point = 0; point < grid.points.size(); ++point) {
    for (std::uint64_t seed = grid.seeds.first;; ++seed) {
      runs.push_back({point, seed});
      if (seed == grid.seeds.last) break;
    }
  }
  return runs;
}

class ClientSamples {
 public:
  ClientSamples(const scenarios::TargetChoice& target, const Grid& grid)
      : target_{&target}, grid_{&grid}, by_point_(grid.points.size()) {}

  [[nodiscard]] std::string describe(const ChildJob& run) const {
    return fmt::format("{}.toml --seed {} --target {}", grid_->points[run.subject].name(), run.seed, target_->name);
  }

  void add(const ChildJob& run, const ClientOutcome& outcome) {
    ++runs_;
    if (!outcome) {
      failures_.emplace(describe(run), outcome.error());
      return;
    }
    by_point_[run.subject].first_write.push_back(std::chrono::duration<double>{outcome->first_write}.count());
    by_point_[run.subject].outage.push_back(std::chrono::duration<double>{outcome->outage}.count());
  }

  [[nodiscard]] ClientGridResult result() const {
    ClientGridResult result{.times = {}, .failures = failures_, .runs = runs_};
    for (std::size_t index = 0; index < by_point_.size(); ++index) {
      const Seconds& seconds = by_point_[index];
      if (seconds.outage.empty()) continue;
      const scenarios::GridPoint& point = grid_->points[index];
      result.times.push_back({.target = target_->label(),
                              .plane = std::string{point.plane.name},
                              .fault = std::string{point.fault.name},
                              .brokers = point.brokers,
                              .partitions = point.partitions,
                              .topics = std::ssize(point.topic_sizes()),
                              .first_write_s = seconds.first_write,
                              .outage_s = seconds.outage,
                              .is_computation_free = !target_->program.empty()});
    }
    return result;
  }

 private:
  struct Seconds {
    std::vector<double> first_write;
    std::vector<double> outage;
  };

  const scenarios::TargetChoice* target_;
  const Grid* grid_;
  std::vector<Seconds> by_point_;
  std::map<std::string, std::string> failures_;
  std::size_t runs_ = 0;
};

int print_client_failover(const scenarios::TargetChoice& target, const scenarios::GridPoint& point, std::uint64_t seed) {
  watch_asserts([](const std::string& what) { fmt::print("{}\n", what); });
  const ClientOutcome outcome = scenarios::measure_client_failover(target, point, seed);
  if (!outcome) {
    fmt::print("{}\n", outcome.error());
    return exit_failed;
  }
  fmt::print("{} {} {}\n", client_measured_word, outcome->first_write.count(), outcome->outage.count());
  return exit_held;
}

ClientOutcome read_client_failover(const EndedRun& ended) {
  if (!ended.death.empty()) return std::unexpected("the process " + ended.death);
  std::istringstream words{ended.output};
  std::string kind;
  std::int64_t first_write = 0;
  std::int64_t outage = 0;
  words >> kind >> first_write >> outage;
  if (kind != client_measured_word) return std::unexpected(ended.output.substr(0, ended.output.find('\n')));
  return scenarios::ClientFailover{.first_write = Duration{first_write}, .outage = Duration{outage}};
}

std::size_t default_grid_jobs(const scenarios::TargetChoice& target, const Grid& grid) {
  std::size_t jobs = std::max(1U, std::thread::hardware_concurrency());
  if (target.program.empty()) return jobs;
  for (const scenarios::GridPoint& point : grid.points) {
    if (const auto scenario = point.parsed())
      jobs = std::min(jobs, default_jobs(target.applied_to(*scenario), grid.seeds.first));
  }
  return jobs;
}

}  // namespace

std::expected<void, std::string> check_grid_on(const scenarios::TargetChoice& target, const Grid& grid) {
  for (const scenarios::GridPoint& point : grid.points) {
    const auto scenario = point.parsed();
    if (!scenario) return std::unexpected(scenario.error());
    const auto checked = scenarios::check_target(target, *scenario, grid.seeds.first);
    if (checked) continue;
    return std::unexpected(
        fmt::format("--target {} cannot run the fault {} in mode {} (choose others with --faults or --planes): {}", target.name,
                    point.fault.name, point.plane.name, checked.error().message));
  }
  return {};
}

std::expected<ClientGridResult, std::string> simulate_client_grid(const Grid& grid, std::size_t jobs,
                                                                  const scenarios::TargetChoice& target, bool shows_progress) {
  if (jobs == 0) jobs = default_grid_jobs(target, grid);
  ClientSamples samples{target, grid};
  const std::vector<ChildJob> runs = client_runs_of(grid);
  ChildRuns children{client_run_cpu_limit, 1,
                     [&](const ChildJob& run) { return print_client_failover(target, grid.points[run.subject], run.seed); }};
  // Ordered, so that the result does not depend on which process ends first.
  std::map<std::pair<std::size_t, std::uint64_t>, ClientOutcome> outcomes;
  for (std::size_t next = 0; outcomes.size() < runs.size();) {
    while (next < runs.size() && children.running() < jobs) {
      if (shows_progress)
        fmt::print(stderr, "run {} of {}: {}\n", next + 1, runs.size(), printable(samples.describe(runs[next])));
      if (!children.start(runs[next++])) return std::unexpected("cannot start a process; lower --jobs");
    }
    for (const EndedRun& ended : children.wait(std::chrono::milliseconds{200})) {
      outcomes.emplace(std::pair{ended.job.subject, ended.job.seed}, read_client_failover(ended));
    }
  }
  for (const ChildJob& run : runs) samples.add(run, outcomes.at({run.subject, run.seed}));
  return samples.result();
}

ClientGridResult measure_client_grid(const scenarios::TargetChoice& target, const Grid& grid, bool shows_progress,
                                     const std::function<void(const ClientGridResult&)>& after_run) {
  const std::vector<ChildJob> runs = client_runs_of(grid);
  ClientSamples samples{target, grid};
  for (std::size_t number = 0; const ChildJob& run : runs) {
    if (shows_progress) fmt::print(stderr, "run {} of {}: {}\n", ++number, runs.size(), printable(samples.describe(run)));
    samples.add(run, scenarios::measure_client_failover(target, grid.points[run.subject], run.seed));
    if (after_run) after_run(samples.result());
  }
  return samples.result();
}

}  // namespace squall::tools
