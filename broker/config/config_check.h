// The report of `squall-broker --check-config`. A start stops at the first error; this goes on.
#pragma once

#include <string>
#include <vector>

#include "broker/config/config.h"

namespace squall::broker {

struct ConfigReport {
  std::vector<std::string> warnings;
  std::vector<std::string> errors;  // the first is that of `parse_broker_config`
};

// Conflicts between keys are reported only if each value is valid by itself, because they could be consequences.
[[nodiscard]] ConfigReport check_broker_config(const ConfigSource& source);

}  // namespace squall::broker
