// The impact of a run with a cluster link. docs/reference/link-scenarios.md defines each figure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/base/time.h"

namespace squall::scenarios {

// A mirror topic at the end of the run.
struct MirrorImpact {
  std::string topic;
  std::string state;   // as `squall-broker link` names it; "missing" if the destination has no such mirror
  std::string reason;  // of a failed mirror
  std::int64_t records_mirrored = 0;
  std::int64_t records_lost = 0;
};

struct LinkImpact {
  std::int64_t records_mirrored = 0;
  std::int64_t records_expired = 0;  // the source deleted them before they were copied
  std::int64_t lag_records = 0;      // the highest, over all partitions
  Duration lag_time{};               // the highest age of a committed record that was not mirrored yet
  std::string cutover;               // "promotion" or "failover"; empty if the clients stayed at the source
  std::int64_t records_lost = 0;
  std::int64_t transactions_aborted = 0;
  std::int64_t records_redelivered = 0;
  std::optional<Duration> recovery_time;                 // empty until every moved client works
  std::optional<std::int64_t> destination_records_lost;  // of the moved producers; empty until the final read there
  std::vector<MirrorImpact> mirrors;
  bool has_initial_copy = false;              // a mirrored topic is preloaded
  std::optional<Duration> initial_copy_time;  // empty unless the mirrors have got all preloaded records
};

}  // namespace squall::scenarios
