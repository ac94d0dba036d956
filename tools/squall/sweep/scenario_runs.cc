#include "tools/squall/sweep/scenario_runs.h"

#include <algorithm>
#include <utility>

namespace squall::tools {

ScenarioRuns::ScenarioRuns(const std::vector<SweepScenario>& scenarios, Shard shard, RunOrder order)
    : jobs_{scenarios, shard}, order_{order}, accounts_(scenarios.size()) {}

double ScenarioRuns::charge(const Account& account) const {
  // A first run of unknown length is assumed to be long.
  const double mean = account.runs == 0 ? 1 : account.seconds / static_cast<double>(account.runs);
  const double seconds = account.seconds + mean * static_cast<double>(account.running);
  if (order_ == RunOrder::equal_time || account.runs == 0) return seconds;
  // A scenario that finds nothing new keeps a small share.
  return seconds / (1 + account.recent_worth / account.recent_seconds);
}

std::expected<std::optional<PlannedRun>, std::string> ScenarioRuns::next(const CoverageCounts& /*counts*/) {
  if (order_ == RunOrder::by_seed) {
    return jobs_.next().transform([](const SweepJob& job) { return PlannedRun{job.scenario, job.seed}; });
  }
  while (true) {
    const auto account =
        std::ranges::min_element(accounts_, {}, [this](const Account& one) { return std::pair{one.exhausted, charge(one)}; });
    if (account == accounts_.end() || account->exhausted) return std::nullopt;
    if (const auto job = jobs_.next_of(static_cast<std::size_t>(account - accounts_.begin()), account->round)) {
      ++account->running;
      return PlannedRun{job->scenario, job->seed};
    }
    account->exhausted = true;
  }
}

void ScenarioRuns::ended(const PlannedRun& run, const RunFeedback& feedback) {
  if (order_ == RunOrder::by_seed) return;
  Account& account = accounts_[run.scenario];
  --account.running;
  if (feedback.wall.count() <= 0) return;
  constexpr double decay = 0.9;
  ++account.runs;
  account.seconds += feedback.wall.count();
  account.recent_seconds = account.recent_seconds * decay + feedback.wall.count();
  account.recent_worth *= decay;
  for (const CoveredItem& item : feedback.new_items) account.recent_worth += static_cast<double>(item.worth());
}

}  // namespace squall::tools
