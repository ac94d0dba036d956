// The report of `squall-broker --check-config`, and of a start that fails.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "broker/config/config.h"

namespace squall::broker {

struct ConfigReport {
  std::vector<std::string> warnings;
  std::vector<std::string> errors;       // the first is that of `parse_broker_config`
  std::optional<BrokerConfig> config{};  // set if the listeners are valid, so that their stores can be checked
};

// Conflicts between keys are reported only if each value is valid by itself, because they could be consequences.
[[nodiscard]] ConfigReport check_broker_config(const ConfigSource& source);

// An error or warning, for callers that show their own location.
struct SettingProblem {
  std::string key;      // empty if it is not located at one setting
  std::string message;  // without the key

  [[nodiscard]] std::string with_key() const { return key.empty() ? message : key + ": " + message; }
  bool operator==(const SettingProblem&) const = default;
};
// The errors of `broker_config_from`, and then its warnings.
[[nodiscard]] std::vector<SettingProblem> setting_problems(const ConfigValues& values);

}  // namespace squall::broker
