// Java's properties format, as far as server.properties files use it: `key=value` or `key: value` or `key value`, comments
// after '#' or '!' at the start of a line, '\' at the end of a line continues it, and backslash escapes. A '#' inside a value
// belongs to the value.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace squall::broker {

struct Property {
  std::string key;
  std::string value;
  std::size_t line = 0;    // where it began, from 1; 0: not from a file
  std::string variable{};  // the environment variable that it came from, if any
};

struct PropertiesError {
  std::size_t line = 0;
  std::string message;
};

enum class PropertiesEncoding : std::uint8_t {
  latin1,          // as Java reads a stream
  utf8_or_latin1,  // a key or value that is valid UTF-8 is kept
};

// Applies the continuations and escapes of a value, and keeps other line breaks. Empty after a bad escape.
[[nodiscard]] std::optional<std::string> unescape_property_value(std::string_view text);

// The result is UTF-8, and values are trimmed as in Kafka.
// In file order; repeated keys are kept. Fails on a bad escape and on bytes that are no text.
[[nodiscard]] std::expected<std::vector<Property>, PropertiesError> parse_properties(
    std::string_view text, PropertiesEncoding encoding = PropertiesEncoding::utf8_or_latin1);

}  // namespace squall::broker
