// Parses quantities with their units. A spelling with two common meanings is rejected, and the error offers both.
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <numeric>

#include "broker/config/config_keys.h"
#include "sim/scenario/language/typed_text.h"
#include "sim/scenario/language/value.h"

namespace squall::scenarios {
namespace {

// The error continues a sentence that starts with the text. It is empty if the text is not of this kind at all.
using Magnitude = std::expected<std::int64_t, std::string>;

constexpr std::int64_t one_second_ns = 1'000'000'000;
constexpr const char* comma_remedy = "has an ambiguous comma; write decimals as 1.5 and thousands as 1500";

// `list` has a space before and after each word.
bool is_listed(std::string_view word, std::string_view list) {
  return !word.contains(' ') && list.contains(" " + ascii_lower(word) + " ");
}

// Returns 0 for an unknown unit.
std::int64_t nanoseconds_in(std::string_view unit) {
  static constexpr auto units = std::to_array<std::pair<std::string_view, std::int64_t>>({
      {" s sec secs second seconds ", one_second_ns},
      {" ms msec msecs milli millis millisecond milliseconds ", 1'000'000},
      {" us usec usecs micros microsecond microseconds ", 1'000},
      {" ns nsec nsecs nanos nanosecond nanoseconds ", 1},
      {" m min mins minute minutes ", 60 * one_second_ns},
      {" h hr hrs hour hours ", 3'600 * one_second_ns},
      {" d day days ", 86'400 * one_second_ns},
      {" w wk week weeks ", 604'800 * one_second_ns},
  });
  const auto* found = std::ranges::find_if(units, [&](const auto& one) { return is_listed(unit, one.first); });
  return found == units.end() ? 0 : found->second;
}

Magnitude magnitude_of(const TypedNumber& number, std::int64_t scale, std::int64_t divisor = 1) {
  if (const auto result = number.times(scale, divisor)) return *result;
  return std::unexpected("is too large");
}

// Rewrites "01:30:00" and ISO 8601's "PT1H30M" as a sum of parts.
std::string as_duration_parts(std::string_view text) {
  std::string parts = ascii_lower(text);
  if (std::ranges::count(parts, ':') == 2) {
    parts[parts.find(':')] = 'h';
    parts[parts.find(':')] = 'm';
    return parts + "s";
  }
  const std::size_t time = parts.find('t');
  if (!parts.starts_with('p') || parts.find('m') < time) return std::string{text};  // an M before the T is a month
  if (time != std::string::npos) parts.erase(time, 1);
  return parts.substr(1);
}

Magnitude duration_magnitude(std::string_view typed) {
  const std::string parts = as_duration_parts(typed);
  std::string_view text = parts;
  std::int64_t total = 0;
  std::int64_t previous = INT64_MAX;
  do {
    const auto number = take_number(text);
    if (!number) return std::unexpected("");
    if (text.starts_with(':')) return std::unexpected(R"(is ambiguous; write units, as in "1m30s" or "1h30m")");
    if (text.empty() && number->digits == 0) return total;
    if (text.empty()) return std::unexpected("lacks a unit of time: ns, us, ms, s, m, h or d");
    const std::string_view unit = text.substr(0, text.find_first_of("0123456789 ,."));
    if (text == "M" && previous == INT64_MAX) return std::unexpected(R"(is ambiguous; write "min" for minutes, or use days)");
    if (is_listed(unit, " mo month months y yr year years ")) return std::unexpected(R"(has no fixed length; use days: "30d")");
    const std::int64_t scale = nanoseconds_in(unit);
    if (scale == 0) return std::unexpected("");
    if (scale >= previous) return std::unexpected(R"(must have each unit once, largest first, as in "1m30s")");
    if (number->single_comma && scale >= one_second_ns) return std::unexpected(comma_remedy);
    const auto part = number->times(scale);
    if (!part || *part > INT64_MAX - total) return std::unexpected("is too large");
    total += *part;
    previous = scale;
    text = broker::trim(text.substr(unit.size()));
    for (const std::string_view joiner : {", ", "and "}) {
      if (text.starts_with(joiner)) text = broker::trim(text.substr(joiner.size()));
    }
  } while (!text.empty());
  return total;
}

// Removes "/s", "per minute" or "/10s" from the end of `unit`, and returns that period. Returns 0 if there is none.
std::int64_t take_period(std::string_view& unit) {
  const std::size_t at = std::min(unit.find('/'), ascii_lower(unit).find("per "));
  if (at == std::string_view::npos) return 0;
  const std::string_view text = broker::trim(unit.substr(at + (unit[at] == '/' ? 1 : 4)));
  const std::int64_t period = nanoseconds_in(text) != 0 ? nanoseconds_in(text) : duration_magnitude(text).value_or(0);
  if (period != 0) unit = broker::trim(unit.substr(0, at));
  return period;
}

Magnitude per_second_magnitude(const TypedNumber& number, std::int64_t scale, std::int64_t period) {
  const std::int64_t common = std::gcd(one_second_ns, period);
  if (scale > INT64_MAX / (one_second_ns / common)) return std::unexpected("is too large");
  return magnitude_of(number, scale * (one_second_ns / common), period / common);
}

Magnitude count_multiplier(const TypedNumber& number, std::string_view unit) {
  if (unit.empty()) return 1;
  if (unit == "m") return std::unexpected(R"(is ambiguous; write "M" for millions)");
  if (number.single_comma) return std::unexpected("");
  if (is_listed(unit, " k thousand ")) return 1'000;
  if (is_listed(unit, " m million ")) return 1'000'000;
  if (is_listed(unit, " g billion ")) return 1'000'000'000;
  if (is_listed(unit, " ki ")) return 1 << 10;
  if (is_listed(unit, " mi ")) return 1 << 20;
  return std::unexpected("");
}

// Removes the longest of `words` that ends `unit`. Returns whether there was one.
bool take_last_word(std::string_view& unit, std::string_view words) {
  for (std::size_t length = std::min<std::size_t>(unit.size(), 12); length > 0; --length) {
    if (!is_listed(unit.substr(unit.size() - length), words)) continue;
    unit = broker::trim(unit.substr(0, unit.size() - length));
    return true;
  }
  return false;
}

constexpr std::string_view counted_nouns =
    " msg msgs message messages rec recs record records event events op ops operation operations req reqs request requests ";

Magnitude count_magnitude(const TypedNumber& number, std::string_view unit) {
  take_last_word(unit, counted_nouns);
  Magnitude scale = count_multiplier(number, unit);
  if (!scale) return scale;
  // "1.000" is a thousand in many countries.
  if (*scale == 1 && (number.digits % number.denominator != 0 || number.denominator == 1'000)) return std::unexpected("");
  return magnitude_of(number, *scale);
}

Magnitude rate_magnitude(const TypedNumber& number, std::string_view unit) {
  const std::int64_t period = take_last_word(unit, " rps qps tps eps hz ") ? one_second_ns : take_period(unit);
  if (period == 0) return std::unexpected("");
  take_last_word(unit, counted_nouns);
  Magnitude scale = count_multiplier(number, unit);
  if (!scale) return scale;
  return per_second_magnitude(number, *scale * 1'000, period);
}

Magnitude bytes_magnitude(TypedNumber number, std::string_view unit) {
  const std::int64_t period = take_period(unit);
  const bool mixed_case = unit.ends_with('b') && ascii_lower(unit) != unit;
  if (mixed_case || unit.ends_with("BPS"))
    return std::unexpected(R"(could be bits or bytes; write "B" or "bit", as in MB or Mbit)");
  const bool bits =
      (period == 0 && !unit.ends_with("Bps") && take_last_word(unit, " bps ")) || take_last_word(unit, " bit bits ");
  const bool named = bits || (period == 0 && take_last_word(unit, " bps ")) || take_last_word(unit, " b byte bytes ");
  constexpr std::array<std::string_view, 5> decimal{" k kilo ", " m mega ", " g giga ", " t tera ", " p peta "};
  constexpr std::array<std::string_view, 5> binary{" ki kibi ", " mi mebi ", " gi gibi ", " ti tebi ", " pi pebi "};
  std::int64_t scale = unit.empty() ? 1 : 0;
  std::int64_t power = 1;
  for (std::size_t at = 0; at < decimal.size() && scale == 0; ++at) {
    power *= 1'000;
    if (is_listed(unit, binary[at])) scale = std::int64_t{1} << (10 * (at + 1));
    if (!is_listed(unit, decimal[at])) continue;
    if (!named)
      return std::unexpected(fmt::format("is ambiguous; write {0}B (powers of 1000) or {0}iB (of 1024)", "KMGTP"[at]));
    scale = power;
  }
  // "500/s" counts records.
  if (scale == 0 || (scale > 1 && number.single_comma) || (scale == 1 && !named && period != 0)) return std::unexpected("");
  if (bits) number.denominator *= 8;
  return per_second_magnitude(number, scale, period != 0 ? period : one_second_ns);
}

Magnitude probability_magnitude(const TypedNumber& number, std::string_view unit) {
  if (unit.empty()) return magnitude_of(number, probability_certain);
  if (is_listed(unit, " % percent pct ")) return magnitude_of(number, probability_certain / 100);
  if (!unit.starts_with('/') && !unit.starts_with("in ")) return std::unexpected("");
  const auto out_of = parse_quantity(unit.substr(unit.starts_with('/') ? 1 : 3), Unit::count);
  if (!out_of || *out_of <= 0) return std::unexpected("");
  return magnitude_of(number, probability_certain, *out_of);
}

Magnitude typed_magnitude(std::string_view text, Unit unit) {
  if (unit == Unit::duration) return duration_magnitude(text);
  const auto number = take_number(text);
  if (!number) return std::unexpected("");
  if (unit == Unit::bytes) return bytes_magnitude(*number, text);
  if (unit == Unit::rate) return rate_magnitude(*number, text);
  if (unit == Unit::count || unit == Unit::word) return count_magnitude(*number, text);
  if (number->single_comma) return std::unexpected("");
  if (unit == Unit::probability) return probability_magnitude(*number, text);
  if (text.empty() || is_listed(text, " x times ")) return magnitude_of(*number, factor_one);
  return std::unexpected("");
}

}  // namespace

std::expected<std::int64_t, std::string> parse_quantity(std::string_view text, Unit unit) {
  const std::string plain = plain_spelling(text);
  const bool negative = plain.starts_with('-');
  const Magnitude magnitude = typed_magnitude(std::string_view{plain}.substr(negative || plain.starts_with('+') ? 1 : 0), unit);
  if (!magnitude && !magnitude.error().empty()) return std::unexpected(fmt::format("\"{}\" {}", text, magnitude.error()));
  if (!magnitude) {
    const std::string hint = text.contains(',') ? fmt::format(": it {}", comma_remedy) : "";
    return std::unexpected(fmt::format("\"{}\" is not {}{}", text, unit_example(unit), hint));
  }
  const std::int64_t result = negative ? -*magnitude : *magnitude;
  if (unit == Unit::probability && (result < 0 || result > probability_certain)) {
    return std::unexpected(fmt::format("\"{}\" is not between 0 and 1, or 0% and 100%", text));
  }
  return result;
}

}  // namespace squall::scenarios
