// Recognises mistakes in the text of server and client properties.
#pragma once

#include <cstddef>
#include <string_view>

namespace squall::broker {

inline constexpr std::string_view utf8_byte_order_mark = "\xEF\xBB\xBF";
inline constexpr std::string_view curly_quotes_warning =
    "contains curly quotes, which become part of the value; quote with straight ones (\")";

// Whether `written` is at most two edits from `name`, which is in lower case. Ignores case.
[[nodiscard]] bool is_near_miss(std::string_view written, std::string_view name);

[[nodiscard]] inline bool is_jaas_with_curly_quotes(std::string_view key, std::string_view value) {
  return key.ends_with("sasl.jaas.config") &&
         (value.contains("\u201C") || value.contains("\u201D") || value.contains("\u2018") || value.contains("\u2019"));
}

}  // namespace squall::broker
