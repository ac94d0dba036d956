// The few aggregated time series that have a baseline and that the history database stores.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "tools/doctor/model/observation.h"
#include "tools/doctor/outlook/baseline.h"

namespace squall::doctor {

struct SignalKey {
  std::string name;     // part of the history format
  std::string subject;  // as in a finding

  auto operator<=>(const SignalKey&) const = default;
};

// Each point is the mean of up to `history_step_seconds`. Invariant: a signal has points, and they are in time order.
using Signals = std::map<SignalKey, std::vector<TimedValue>>;

// The last step ends at `now_ms`. `cluster` says which broker an `instance` label is.
[[nodiscard]] Signals extract_signals(const SeriesSet& metrics, const ClusterInfo& cluster, TimeMs now_ms);

// Returns the terms whose sum is a metric. A term is the union of PromQL selectors, which may overlap. They must also satisfy
// `matchers`, which are empty or end with a comma.
using MetricSelector = std::function<std::vector<std::vector<std::string>>(std::string_view metric, std::string_view matchers)>;

// Returns PromQL that computes a signal as extract_signals() does, or "" if `select` returns nothing for its metrics.
[[nodiscard]] std::string signal_query(const SignalKey& key, const ClusterInfo& cluster, const MetricSelector& select);

// Adds the points of `older` that precede each signal's own. It adds no signal.
void prepend_history(Signals& signals, const Signals& older);

[[nodiscard]] AnomalyRule anomaly_rule(std::string_view signal);
// Returns a value with its unit, such as "1.5 MB/s".
[[nodiscard]] std::string signal_value_text(std::string_view signal, double value);

}  // namespace squall::doctor
