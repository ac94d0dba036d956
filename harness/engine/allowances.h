// Derives the time bounds of a healthy cluster from a run's settings, hardware and load.
#pragma once

#include <string_view>

#include "harness/engine/cluster.h"

namespace squall::scenarios {

// Uses the servers' current settings.
[[nodiscard]] Allowances allowances_of(const Cluster& cluster, const HardwareCosts& costs);

// The highest and the lowest value of a setting in milliseconds, over all brokers and controllers. Zero if there is none.
[[nodiscard]] Duration longest_setting(const Cluster& cluster, std::string_view key);
[[nodiscard]] Duration shortest_setting(const Cluster& cluster, std::string_view key);

// The timers of the ZooKeeper ensemble. All are zero if there is none.
struct EnsembleTimers {
  Duration tick{};
  Duration sync_limit{};
  Duration init_limit{};
  Duration session_shortest{};  // as negotiated, of brokers and workloads
  Duration session_longest{};
};
[[nodiscard]] EnsembleTimers ensemble_timers(const Cluster& cluster);

}  // namespace squall::scenarios
