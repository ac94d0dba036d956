// Adds anomalies, forecasts and a rebalancing plan to a diagnosis. docs/reference/doctor-outlook.md describes the rules.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "tools/doctor/model/report.h"
#include "tools/doctor/outlook/signals.h"

namespace squall::doctor {

// Fills `report.outlook` and the missing write rates in `report.load`, and appends a finding for anomalies and for each
// resource that runs out soon. `signals` are those of `metrics`, with any history prepended. `network_capacity` is in bytes per
// second.
void look_ahead(Report& report, const SeriesSet& metrics, const Signals& signals, std::optional<double> network_capacity);

// Whether `report` is too short to raise this cause, which is one of those that look_ahead() adds.
[[nodiscard]] bool is_too_short_for(const Report& report, std::string_view cause);

// Returns when the process of each node started, as far as the metrics say.
[[nodiscard]] std::map<NodeId, TimeMs> node_start_times(const Observation& observation);

// Each returns one line for people.
[[nodiscard]] std::string anomaly_text(const Anomaly& anomaly);
[[nodiscard]] std::string disk_forecast_text(const ClusterInfo& cluster, const DiskForecast& disk);
[[nodiscard]] std::string network_forecast_text(const ClusterInfo& cluster, const NetworkForecast& link);

}  // namespace squall::doctor
