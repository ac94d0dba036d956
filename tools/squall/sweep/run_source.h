// Decides which run a sweep starts next.
#pragma once

#include <chrono>
#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "sim/scenario/language/scenario.h"
#include "sim/search/feedback/feedback.h"

namespace squall::tools {

struct PlannedRun {
  std::size_t scenario = 0;  // index in the sweep's scenarios
  std::uint64_t seed = 0;
  std::shared_ptr<const scenarios::Scenario> generated{};  // if set, it runs instead, under that scenario's name
  std::uint64_t ticket = 0;                                // for the source's own use
};

// What a source learns from a run. All is zero for a run that was skipped or already in the database.
struct RunFeedback {
  std::chrono::duration<double> wall{};
  RunCoverage coverage{};
  bool passed = false;
  std::vector<CoveredItem> new_items{};
  std::chrono::duration<double> reserved{};  // the wall time at the end of the budget that is not for new runs
};

class RunSource {
 public:
  virtual ~RunSource() = default;
  // Nothing when no run is left. An error is a bug in Squall.
  [[nodiscard]] virtual std::expected<std::optional<PlannedRun>, std::string> next(const CoverageCounts& counts) = 0;
  // Called once for each run that `next` returned, unless the sweep is interrupted.
  virtual void ended(const PlannedRun& run, const RunFeedback& feedback) = 0;
  // Nothing if only the budget or the failure limit ends the sweep.
  [[nodiscard]] virtual std::optional<std::uint64_t> total() const = 0;
};

}  // namespace squall::tools
