#include "sim/scenario/language/typed_text.h"

#include <algorithm>
#include <array>
#include <charconv>

#include "broker/config/config_keys.h"
#include "core/base/uint128.h"

namespace squall::scenarios {
namespace {

std::size_t leading_digits(std::string_view text) { return std::min(text.find_first_not_of("0123456789"), text.size()); }

// These bounds keep every product within 128 bits.
bool has_room_for_digit(const TypedNumber& number) {
  return number.digits <= 90'000'000'000'000'000 && number.denominator <= 100'000'000'000;
}

// Returns false if the number is out of range.
bool take_exponent(std::string_view& text, TypedNumber& number) {
  if (text.size() < 2 || (text[0] != 'e' && text[0] != 'E')) return true;
  const bool negative = text[1] == '-';
  const std::string_view rest = text.substr(negative || text[1] == '+' ? 2 : 1);
  const std::size_t length = leading_digits(rest);
  if (length == 0) return true;
  std::uint8_t exponent = 0;
  if (std::from_chars(rest.data(), rest.data() + length, exponent).ec != std::errc{}) return false;
  for (; exponent > 0; --exponent) {
    if (!has_room_for_digit(number)) return false;
    if (negative) {
      number.denominator *= 10;
    } else if (number.denominator > 1) {
      number.denominator /= 10;
    } else {
      number.digits *= 10;
    }
  }
  text = rest.substr(length);
  return true;
}

}  // namespace

std::string ascii_lower(std::string_view text) {
  std::string lower{text};
  for (char& c : lower) c = c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  return lower;
}

std::string plain_spelling(std::string_view text) {
  static constexpr auto replacements = std::to_array<std::pair<std::string_view, char>>({{"\t", ' '},
                                                                                         {"\u00A0", ' '},
                                                                                         {"\u2009", ' '},
                                                                                         {"\u202F", ' '},
                                                                                         {"\u2212", '-'},
                                                                                         {"\u00B5", 'u'},
                                                                                         {"\u03BC", 'u'},
                                                                                         {"\u00D7", 'x'},
                                                                                         {"\u2019", '\''}});
  std::string plain;
  while (!text.empty()) {
    const auto* found = std::ranges::find_if(replacements, [&](const auto& one) { return text.starts_with(one.first); });
    plain += found == replacements.end() ? text.front() : found->second;
    text.remove_prefix(found == replacements.end() ? 1 : found->first.size());
  }
  return std::string{broker::trim(plain)};
}

bool is_bandwidth(std::string_view text) {
  const std::string lower = ascii_lower(text);
  return lower.contains('/') || lower.contains("bps") || lower.contains("per");
}

std::optional<std::int64_t> TypedNumber::times(std::int64_t scale, std::int64_t divisor) const {
  const uint128 result =
      uint128{digits} * static_cast<std::uint64_t>(scale) / (uint128{denominator} * static_cast<std::uint64_t>(divisor));
  if (result > uint128{INT64_MAX}) return std::nullopt;
  return static_cast<std::int64_t>(result);
}

std::optional<TypedNumber> take_number(std::string_view& text) {
  TypedNumber number;
  const bool may_group = leading_digits(text) <= 3 && !text.starts_with('0');
  bool point = false;
  bool any = false;
  char separator = 0;
  int groups = 0;
  for (; !text.empty(); text.remove_prefix(1)) {
    const char c = text.front();
    const bool separates = separator != 0 ? c == separator : c == ',' || c == ' ' || c == '\'';
    if (c >= '0' && c <= '9') {
      if (!has_room_for_digit(number)) return std::nullopt;
      any = true;
      number.digits = number.digits * 10 + static_cast<std::uint64_t>(c - '0');
      if (point) number.denominator *= 10;
    } else if (c == '.' && !point) {
      point = true;
    } else if (separates && any && may_group && !point && leading_digits(text.substr(1)) == 3) {
      separator = c;
      ++groups;
    } else if (c != '_' || !any) {
      break;
    }
  }
  if (!any || !take_exponent(text, number)) return std::nullopt;
  number.single_comma = separator == ',' && groups == 1 && !point;
  text = broker::trim(text);
  return number;
}

}  // namespace squall::scenarios
