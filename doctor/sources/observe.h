// Reads a cluster or a file into an observation. It sends only requests that change nothing.
#pragma once

#include <expected>
#include <string>
#include <vector>

#include "doctor/model/observation.h"

namespace squall::doctor {

struct SourceOptions {
  std::string metrics_file{};
};

// Fails if the options are wrong or no source can be read at all. Anything else that is missing becomes a blind spot.
[[nodiscard]] std::expected<Observation, std::string> observe(const SourceOptions& options);

}  // namespace squall::doctor
