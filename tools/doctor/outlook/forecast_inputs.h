// Collects the inputs of the forecasts and of the rebalancing plan. `report` is the diagnosis of `metrics`.
#pragma once

#include <optional>
#include <vector>

#include "tools/doctor/model/report.h"
#include "tools/doctor/outlook/signals.h"

namespace squall::doctor {

// Fills in `bytes_per_second` of the partitions that lack it, as Kafka's do: from the topic's rate, or else the log's growth.
void estimate_write_rates(const SeriesSet& metrics, Report& report);

[[nodiscard]] std::vector<LagForecast> lag_forecasts(const SeriesSet& metrics, const Report& report);
[[nodiscard]] std::vector<DiskForecast> disk_forecasts(const SeriesSet& metrics, const Report& report, const Signals& signals);
// `capacity` is in bytes per second, and overrides what the brokers report.
[[nodiscard]] std::vector<NetworkForecast> network_forecasts(const SeriesSet& metrics, const Report& report,
                                                             const Signals& signals, std::optional<double> capacity);
[[nodiscard]] RebalancePlan rebalance_plan(const SeriesSet& metrics, const Report& report);

}  // namespace squall::doctor
