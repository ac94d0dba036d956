// Numbers and spacing as people type them. Units are in parse_quantity.cc.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace squall::scenarios {

[[nodiscard]] std::string ascii_lower(std::string_view text);

// Trims the text, and replaces typographic spaces and the minus, micro and multiplication signs by ASCII.
[[nodiscard]] std::string plain_spelling(std::string_view text);

// Whether a valid Unit::bytes value is per unit of time, such as "10MB/s" or "1Gbps".
[[nodiscard]] bool is_bandwidth(std::string_view text);

// An unsigned decimal number: digits / denominator.
struct TypedNumber {
  std::uint64_t digits = 0;
  std::uint64_t denominator = 1;
  bool single_comma = false;  // "1,500", which is 1.5 in many countries

  // Returns the number times scale / divisor, rounded down; nothing on overflow.
  [[nodiscard]] std::optional<std::int64_t> times(std::int64_t scale, std::int64_t divisor = 1) const;
};

// Removes a number, and the spaces after it, from the front of `text`: 1500, 1_500, 1,500, 1 500, 1'500, 1.5 or 1.5e3.
[[nodiscard]] std::optional<TypedNumber> take_number(std::string_view& text);

}  // namespace squall::scenarios
