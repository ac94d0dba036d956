// The parts of a `check_value` message, for callers that must not print the value.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "broker/config/config_keys.h"

namespace squall::broker {

struct ValueProblem {
  std::string requirement;  // such as "must be true or false"
  std::optional<std::string> given{};
};

[[nodiscard]] std::optional<ValueProblem> value_problem(const ConfigKey& key, std::string_view text);

}  // namespace squall::broker
