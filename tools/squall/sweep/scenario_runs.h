// The order in which a sweep runs its scenarios' seeds.
#pragma once

#include <vector>

#include "tools/squall/sweep/run_source.h"
#include "tools/squall/sweep/sweep_jobs.h"

namespace squall::tools {

enum class RunOrder : std::uint8_t {
  by_seed,     // every scenario's first seed, then every one's second
  equal_time,  // the scenario that has used the least time is next
  by_yield,    // a scenario's time is in proportion to the new coverage per second of its recent runs
};

class ScenarioRuns final : public RunSource {
 public:
  // `scenarios` must outlive it.
  ScenarioRuns(const std::vector<SweepScenario>& scenarios, Shard shard, RunOrder order);

  [[nodiscard]] std::expected<std::optional<PlannedRun>, std::string> next(const CoverageCounts& counts) override;
  void ended(const PlannedRun& run, const RunFeedback& feedback) override;
  [[nodiscard]] std::optional<std::uint64_t> total() const override { return jobs_.total(); }

 private:
  struct Account {
    std::uint64_t round = 0;  // the next one to look at
    bool exhausted = false;
    std::uint64_t running = 0;
    std::uint64_t runs = 0;  // that have ended
    double seconds = 0;
    // Sums in which older runs count less.
    double recent_worth = 0;
    double recent_seconds = 0;
  };
  // The scenario with the least is next.
  [[nodiscard]] double charge(const Account& account) const;

  SweepJobs jobs_;
  RunOrder order_;
  std::vector<Account> accounts_;
};

}  // namespace squall::tools
