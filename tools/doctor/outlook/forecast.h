// Forecasts of consumer lag, disk use and network use.
#pragma once

#include <limits>
#include <optional>
#include <span>
#include <vector>

#include "tools/doctor/model/outlook.h"
#include "tools/doctor/outlook/robust.h"

namespace squall::doctor {

inline constexpr double no_limit = std::numeric_limits<double>::infinity();

struct LagHistory {
  std::vector<TimedValue> lag;  // in records; not empty
  double produced_per_second = 0;
  bool commits = true;        // the committed offset has moved recently
  bool is_one_burst = false;  // records arrive in bursts, and none has waited a minute
};

inline constexpr double lag_window_seconds = 600;

// Returns the lag that a consumer shows between two commits although it keeps up.
[[nodiscard]] double lag_between_commits(double produced_per_second);

// A group reaches zero when its last partition does, so one partition that does not drain leaves it without a time.
[[nodiscard]] LagForecast forecast_lag(std::span<const LagHistory> partitions);

struct Retention {
  double seconds = no_limit;
  double bytes = no_limit;
  double segment_bytes = 1 << 30;  // Kafka's defaults
  double segment_seconds = 7 * 86'400;
};

struct ReplicaGrowth {
  double bytes = 0;
  double written_per_second = 0;
  Retention retention{};
};

// Each replica grows at its write rate up to the size at which retention deletes as much as arrives. Sets the growth, and
// either the time or the final use, from `disk.free_bytes` and `disk.total_bytes`.
void forecast_disk(DiskForecast& disk, std::span<const ReplicaGrowth> replicas);

// Extrapolates the week-over-week growth of the daily peaks in `traffic`, which must not be empty. Sets the peak, the growth
// and, given `link.capacity_per_second`, the time.
void forecast_network(NetworkForecast& link, std::span<const TimedValue> traffic);

}  // namespace squall::doctor
