// Replay bundles: one JSON file that holds everything needed to repeat a run elsewhere (docs/reference/formats/bundle.md).
#pragma once

#include <cstddef>
#include <expected>
#include <string>
#include <string_view>

#include "base/version.h"
#include "harness/language/scenario.h"
#include "harness/plan/run_id.h"

namespace squall::tools {

inline constexpr std::size_t bundle_bytes_max = std::size_t{16} << 20U;

struct Bundle {
  scenarios::RunId id;
  std::string scenario_text;
  BuildInfo build;
  std::string trace;  // empty if the recorded run did not finish
};

// Returns the bundle of a run made by this build, as ASCII. `run_id` must be a valid id of a run of `scenario`. `trace` is
// empty for a run that died or was stopped early.
[[nodiscard]] std::string bundle_text(const scenarios::Scenario& scenario, std::string_view run_id, std::string_view trace);

// Validates everything except the scenario text. The error is one line, without the file name.
[[nodiscard]] std::expected<Bundle, std::string> parse_bundle(std::string_view text);

}  // namespace squall::tools
