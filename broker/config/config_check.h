// The report of `squall-broker --check-config`. A start stops at the first error; this goes on.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/config/config.h"

namespace squall::broker {

struct ConfigReport {
  std::vector<std::string> warnings;
  std::vector<std::string> errors;  // the first is that of `parse_broker_config`
};

// Conflicts between keys are reported only if each value is valid by itself, because they could be consequences.
[[nodiscard]] ConfigReport check_broker_config(const ConfigSource& source);

// An error or warning of `broker_config_from`, for callers that show their own location. The views refer to `problem`.
struct LocatedProblem {
  std::string_view with_key;
  std::optional<std::string_view> after_key;  // set if the problem is located at `key`
};
[[nodiscard]] LocatedProblem locate_problem(std::string_view problem, std::string_view key = {});

}  // namespace squall::broker
