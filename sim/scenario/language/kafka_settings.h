// Classifies Kafka's settings for the simulator.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "broker/config/config_check.h"

namespace squall::scenarios {

// Ids, roles, listeners, directories, quorum addresses and racks: the simulator sets these for each node.
[[nodiscard]] bool is_placement_setting(std::string_view key);
[[nodiscard]] bool is_security_setting(std::string_view key);
// Defaults for topics that clients create. A scenario declares its topics.
[[nodiscard]] bool is_topic_creation_setting(std::string_view key);
// A broker or topic setting that the broker accepts but does not use.
[[nodiscard]] bool is_ignored_setting(std::string_view key);

// A key that the broker neither uses, rejects nor ignores on purpose.
[[nodiscard]] bool is_unknown_setting(std::string_view key);

// Whether `problem`, the broker's error or warning about `values`, is located at `key` or disappears without it.
[[nodiscard]] bool causes_problem(const broker::ConfigValues& values, const std::string& key,
                                  const broker::SettingProblem& problem);

// Nanoseconds in the unit that ends the key, such as `.ms`; 0 if it is not a time.
[[nodiscard]] std::int64_t time_unit_of(std::string_view key);
// Whether two keys differ at most in their unit, as log.retention.ms and log.retention.hours do.
[[nodiscard]] bool is_same_setting(std::string_view left, std::string_view right);

}  // namespace squall::scenarios
