// Reads the last five weeks of the baseline's signals from Prometheus, which aggregates them.
#pragma once

#include <expected>
#include <string>

#include "doctor/outlook/signals.h"
#include "doctor/sources/observe.h"

namespace squall::tools {

// Returns the history of the signals in `current`, up to `end_ms`. Sends one query per signal.
[[nodiscard]] std::expected<doctor::Signals, std::string> prometheus_history(const doctor::SourceOptions& options,
                                                                             const doctor::ClusterInfo& cluster,
                                                                             const doctor::Signals& current,
                                                                             doctor::TimeMs end_ms);

}  // namespace squall::tools
