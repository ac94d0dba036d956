// Broker settings that Squall does not model. With a prefix in a config table, they reach only the servers that run Apache
// Kafka.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace squall::scenarios {

inline constexpr std::string_view kafka_only_prefix = "kafka_only.";

// The setting that a key with the prefix names. Empty for any other key, and for a setting that the harness must know of.
[[nodiscard]] std::optional<std::string_view> kafka_only_setting(std::string_view key);

// The value to import from a properties file. Empty unless it is a number, a boolean or known words: other text may be a
// secret, a path or a plug-in class.
[[nodiscard]] std::optional<std::string> kafka_only_value(std::string_view value);

}  // namespace squall::scenarios
