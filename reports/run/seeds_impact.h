// The combined impact of the runs of `squall run --seeds`, for its summary line.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "sim/runner/runner.h"

namespace squall::tools {

class SeedsImpact {
 public:
  void add(std::uint64_t seed, const scenarios::RunResult& result);
  // For example "6400 of 10004 acknowledged records lost (worst: seed 2); longest write outage 10.2s (seed 1)".
  [[nodiscard]] std::string summary() const;

 private:
  [[nodiscard]] std::string source_summary() const;

  // Totals and maxima for runs that promote a link or fail over.
  struct Cutovers {
    std::int64_t count = 0;
    std::int64_t lost = 0;
    std::int64_t lost_max = 0;
    std::uint64_t lost_max_seed = 0;
    Duration recovery_max{};
    std::uint64_t recovery_max_seed = 0;
    bool has_failover = false;
  };

  Cutovers cutovers_;
  std::vector<scenarios::CheckResult> waived_;  // wholly waived if that is so in any run
  std::int64_t acked_ = 0;
  std::int64_t lost_ = 0;
  std::int64_t expired_ = 0;
  std::int64_t scale_ = 1;
  std::int64_t skipped_ = 0;
  std::int64_t duplicated_ = 0;
  std::int64_t lost_max_ = 0;
  std::uint64_t lost_max_seed_ = 0;
  Duration outage_max_{};
  std::uint64_t outage_max_seed_ = 0;
  scenarios::DegradedTime under_replicated_;  // the longest
  std::uint64_t under_replicated_seed_ = 0;
  bool has_records_ = false;
  scenarios::Impact workloads_;  // only `transactions` and `tables`
};

}  // namespace squall::tools
