// What rebalances cost a consumer group in one run, up to the heal. Members tell when they stopped; all else is seen every
// hundred virtual milliseconds, lag every second.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "core/base/time.h"

namespace squall::scenarios {

struct GroupMeasures {
  std::string name;
  std::string protocol;
  std::uint64_t generations = 0;
  Duration watched{};               // since its first member came
  Duration rebalancing{};           // of that, somebody had no share yet, or knew of a newer generation
  Duration unowned{};               // of that, the time of an average partition without an owner
  Duration stopped_longest{};       // that a member had to let everything go before it got some again
  Duration stopped_mean{};          // in all, of an average member
  std::int64_t lag_records = 0;     // the most that a partition had waiting
  Duration lag_time{};              // the longest that a record has waited
  std::optional<Duration> drain{};  // from the end of the producers until nothing was left
  std::uint64_t repeated = 0;       // records that were processed again, once for each time
};

}  // namespace squall::scenarios
