// The component searches of `squall fuzz`, alone or between its cluster runs.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "sim/components/catalogue.h"
#include "tools/squall/sweep/run_source.h"
#include "tools/squall/sweep/sweep_jobs.h"

namespace squall::tools {

// The seeds of one shard.
struct ShardSeeds {
  ShardSeeds(scenarios::SeedRange range, Shard shard);

  [[nodiscard]] std::uint64_t at(std::uint64_t position) const { return first + (position * stride); }

  std::uint64_t first;
  std::uint64_t stride;
  std::uint64_t count;
};

// Each component goes through the seeds at its own pace, so that all get the same time.
class ComponentRuns final : public RunSource {
 public:
  // Adds a group for each component to `groups`. `clusters` may be null. Otherwise the search ends with its last run.
  ComponentRuns(std::span<const components::ListedComponent> chosen, ShardSeeds seeds, bool has_budget, RunSource* clusters,
                std::vector<SweepScenario>& groups);

  [[nodiscard]] std::expected<std::optional<PlannedRun>, std::string> next(const CoverageCounts& counts) override;
  void ended(const PlannedRun& run, const RunFeedback& feedback) override;
  [[nodiscard]] std::optional<std::uint64_t> total() const override;

 private:
  struct Search {
    components::ListedComponent listed;
    std::uint64_t seeds_used = 0;
    std::uint64_t steps = 0;
  };

  std::vector<Search> searches_;
  ShardSeeds seeds_;
  bool has_budget_;
  RunSource* clusters_;
  std::size_t first_group_;
  std::uint64_t cluster_steps_ = 0;
};

}  // namespace squall::tools
