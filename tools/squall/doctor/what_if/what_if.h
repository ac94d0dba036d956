// `squall doctor --what-if`: simulates failures of the observed cluster. Nothing here contacts that cluster.
#pragma once

#include <expected>
#include <string>

#include "core/base/json.h"
#include "tools/doctor/model/report.h"
#include "tools/squall/doctor/what_if/options.h"

namespace squall::what_if {

// Finds the mistakes that show before the cluster is sampled.
[[nodiscard]] std::expected<void, std::string> check_options(const Options& options);

// Returns the `what_if` object of the JSON report, and prints progress to standard error. Fails only because of an option.
[[nodiscard]] std::expected<Json, std::string> answer_questions(const doctor::Report& report, const doctor::SeriesSet& metrics,
                                                                const Options& options);

// Whether the simulation of any question failed.
[[nodiscard]] bool has_failed(JsonView answers);

}  // namespace squall::what_if
