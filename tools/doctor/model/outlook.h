// The forward-looking part of a report: anomalies, forecasts and the rebalancing plan. Times are in seconds.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace squall::doctor {

enum class BaselineKind : std::uint8_t { none, daily, weekly };

struct Anomaly {
  std::string signal;   // such as bytes_in
  std::string subject;  // as in a finding
  BaselineKind baseline = BaselineKind::none;
  double value = 0;
  double expected = 0;
  double low = 0;  // the usual range
  double high = 0;
  double deviations = 0;  // the distance from that range; negative below it
};

enum class LagTrend : std::uint8_t { unknown, caught_up, draining, steady, growing, stalled };

struct LagForecast {
  std::string group;
  LagTrend trend = LagTrend::unknown;  // of its worst partition
  double lag = 0;                      // records
  double change_per_second = 0;
  std::optional<double> seconds_to_zero{};
};

struct DiskForecast {
  std::int32_t broker = 0;
  std::string directory;  // the first one on this file system
  double free_bytes = 0;
  double total_bytes = 0;
  double growth_per_second = 0;
  bool uses_retention = false;  // false: a linear trend of the free space
  std::optional<double> seconds_to_full{};
  std::optional<double> final_used_bytes{};  // where retention stops the growth
};

struct NetworkForecast {
  std::int32_t broker = 0;
  std::string direction;  // "in" or "out"
  double peak_per_second = 0;
  std::optional<double> capacity_per_second{};
  std::optional<double> growth_per_day{};  // of the peak; needs two weeks of history
  std::optional<double> seconds_to_full{};
};

struct PlannedMove {
  std::string topic;
  std::int32_t partition = 0;
  std::vector<std::int32_t> from;
  std::vector<std::int32_t> to;
  bool leader_only = false;  // reorders the replicas and copies no data
  double bytes = 0;          // to copy
};

struct RebalancePlan {
  std::vector<PlannedMove> moves;  // leader-only moves first
  std::string withheld;            // why no plan is safe or possible; empty otherwise
  std::int64_t elections = 0;      // partitions that need a preferred leader election afterwards
  // The busiest broker's load over the mean.
  double leader_skew_before = 1;
  double leader_skew_after = 1;
  double replica_skew_before = 1;
  double replica_skew_after = 1;
};

struct Outlook {
  BaselineKind baseline = BaselineKind::none;  // the best that any signal has
  double history_seconds = 0;
  std::vector<Anomaly> anomalies;  // largest first
  std::vector<LagForecast> lag;
  std::vector<DiskForecast> disks;
  std::vector<NetworkForecast> network;
  RebalancePlan plan;
  std::vector<std::string> notes;  // what could not be forecast, and why
};

}  // namespace squall::doctor
