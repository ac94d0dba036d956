// Parses configuration values the way Kafka does. Values are stored as the user wrote them, so validation and every reader must
// agree: surrounding whitespace is ignored, booleans are case-insensitive, and an integer may start with `+`.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace squall::config_text {

[[nodiscard]] std::string_view trim(std::string_view text);
[[nodiscard]] std::optional<std::int64_t> parse_integer(std::string_view text);
[[nodiscard]] std::optional<bool> parse_boolean(std::string_view text);
// Returns the trimmed, non-empty items of a comma-separated list.
[[nodiscard]] std::vector<std::string> parse_list(std::string_view text);

}  // namespace squall::config_text
