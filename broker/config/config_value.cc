// How values of configuration keys are read and checked.
#include <fmt/format.h>

#include <algorithm>
#include <vector>

#include "broker/config/config_keys.h"
#include "broker/config/listener_list.h"
#include "broker/config/spelling.h"
#include "broker/config/value_problem.h"
#include "core/base/config_text.h"
#include "core/base/quote.h"

namespace squall::broker {
namespace {

bool is_decimal(std::string_view text) {
  std::size_t digits = 0;
  std::size_t points = 0;
  if (text.starts_with('-')) text.remove_prefix(1);
  for (const char c : text) {
    if (c == '.') {
      ++points;
    } else if (c >= '0' && c <= '9') {
      ++digits;
    } else {
      return false;
    }
  }
  return digits > 0 && points <= 1;
}

// Rewrites Java's other spellings of a double, such as "+5e-1" and "0.5d", as plain digits. Anything else is returned as it is.
std::string plain_decimal(std::string_view text) {
  constexpr std::int64_t exponent_max = 400;
  if (text.starts_with('+') && !text.starts_with("+-")) text.remove_prefix(1);
  if (!text.empty() && std::string_view{"dDfF"}.contains(text.back())) text.remove_suffix(1);
  const std::size_t mark = text.find_first_of("eE");
  if (mark == std::string_view::npos || !is_decimal(text.substr(0, mark))) return std::string{text};
  const auto exponent = parse_integer(text.substr(mark + 1));
  if (!exponent || *exponent < -exponent_max || *exponent > exponent_max) return std::string{text};
  const std::size_t sign = text.starts_with('-') ? 1 : 0;
  const std::string_view mantissa = text.substr(sign, mark - sign);
  const auto whole_digits = static_cast<std::int64_t>(std::min(mantissa.find('.'), mantissa.size()));
  const std::string padding(exponent_max, '0');
  std::string digits = fmt::format("{0}{1}{0}", padding, mantissa);
  std::erase(digits, '.');
  digits.insert(static_cast<std::size_t>(exponent_max + whole_digits + *exponent), ".");
  return std::string{text.substr(0, sign)} + digits;
}

// Whether a decimal lies within [min, max], compared by its whole part: no floating point.
bool decimal_within(std::string_view text, std::int64_t min, std::int64_t max) {
  const bool negative = text.starts_with('-');
  const std::size_t point = text.find('.');
  const std::string_view whole_text = text.substr(0, point);
  const std::string_view fraction = point == std::string_view::npos ? std::string_view{} : text.substr(point + 1);
  const auto whole = whole_text.empty() || whole_text == "-" ? std::optional<std::int64_t>{0} : parse_integer(whole_text);
  if (!whole) return !negative && max == std::numeric_limits<std::int64_t>::max();  // that maximum means no limit
  const bool exact = fraction.find_first_not_of('0') == std::string_view::npos;
  if (negative) return (exact && *whole == 0) || (*whole >= min && (exact || *whole > min));
  return *whole >= min && (*whole < max || (*whole == max && exact));
}

std::string range_text(const ConfigKey& key) {
  std::int64_t min = key.min;
  std::int64_t max = key.max;
  if (key.type == ConfigType::int32) {
    min = std::max<std::int64_t>(min, std::numeric_limits<std::int32_t>::min());
    max = std::min<std::int64_t>(max, std::numeric_limits<std::int32_t>::max());
  }
  return fmt::format("from {} to {}", min, max);
}

bool is_choice(std::string_view choices, std::string_view word) {
  const std::vector<std::string> allowed = parse_list(choices);
  return std::ranges::find(allowed, word) != allowed.end();
}

std::size_t edit_distance(std::string_view left, std::string_view right) {
  std::vector<std::size_t> row(right.size() + 1);
  for (std::size_t j = 0; j <= right.size(); ++j) row[j] = j;
  for (std::size_t i = 1; i <= left.size(); ++i) {
    std::size_t diagonal = row[0];
    row[0] = i;
    for (std::size_t j = 1; j <= right.size(); ++j) {
      const std::size_t above = row[j];
      row[j] = std::min({above + 1, row[j - 1] + 1, diagonal + (left[i - 1] == right[j - 1] ? 0U : 1U)});
      diagonal = above;
    }
  }
  return row[right.size()];
}

std::optional<ValueProblem> check_number(const ConfigKey& key, std::string_view text) {
  const auto value = parse_integer(text);
  const bool fits_int = key.type != ConfigType::int32 || (value && *value >= std::numeric_limits<std::int32_t>::min() &&
                                                          *value <= std::numeric_limits<std::int32_t>::max());
  if (value && fits_int && *value >= key.min && *value <= key.max) return std::nullopt;
  return ValueProblem{fmt::format("must be a whole number {}", range_text(key)), quote(text)};
}

std::optional<ValueProblem> check_words(const ConfigKey& key, std::string_view text) {
  if (key.name == "max.connections.per.ip.overrides" && !parse_connection_overrides(text)) {
    return ValueProblem{"must list entries such as 10.0.0.1:100", quote(text)};
  }
  if (key.choices.empty()) return std::nullopt;
  const bool ignores_case = key.name == "group.consumer.migration.policy" || key.name == "ssl.client.auth";
  if (ignores_case && is_choice(key.choices, lower_case(text))) return std::nullopt;
  if (key.type == ConfigType::string) {
    if (is_choice(key.choices, text)) return std::nullopt;
    return ValueProblem{fmt::format("must be one of {}", key.choices), quote(text)};
  }
  const std::vector<std::string> given = parse_list(text);
  if (given.empty() && !key.name.ends_with("cleanup.policy"))
    return ValueProblem{fmt::format("must list at least one of {}", key.choices)};
  for (const std::string& word : given) {
    if (!is_choice(key.choices, word))
      return ValueProblem{fmt::format("must list only values from {}", key.choices), quote(word)};
  }
  return std::nullopt;
}

}  // namespace

std::string_view to_string(ConfigType type) {
  switch (type) {
    case ConfigType::boolean: return "boolean";
    case ConfigType::string: return "string";
    case ConfigType::int32: return "int";
    case ConfigType::int16: return "short";
    case ConfigType::int64: return "long";
    case ConfigType::decimal: return "double";
    case ConfigType::list: return "list";
    case ConfigType::password: return "password";
  }
  return "unknown";
}

std::string_view trim(std::string_view text) { return config_text::trim(text); }
std::optional<std::int64_t> parse_integer(std::string_view text) { return config_text::parse_integer(text); }
std::optional<bool> parse_boolean(std::string_view text) { return config_text::parse_boolean(text); }
std::vector<std::string> parse_list(std::string_view text) { return config_text::parse_list(text); }

std::int64_t scaled_decimal(std::string_view text, std::size_t digits) {
  constexpr std::int64_t largest = std::numeric_limits<std::int64_t>::max();
  std::string plain = plain_decimal(trim(text));
  const std::size_t point = std::min(plain.find('.'), plain.size());
  std::erase(plain, '.');
  plain.resize(point + digits, '0');
  std::int64_t value = 0;
  for (const char digit : plain) {
    if (digit < '0' || digit > '9') continue;  // the sign of -0
    if (value > (largest - 9) / 10) return largest;
    value = value * 10 + (digit - '0');
  }
  return value;
}

std::string lower_case(std::string_view text) {
  std::string lower{text};
  for (char& c : lower) c = c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  return lower;
}

std::optional<std::string> check_value(const ConfigKey& key, std::string_view text) {
  const auto problem = value_problem(key, text);
  if (!problem) return std::nullopt;
  return problem->given ? fmt::format("{}, not '{}'", problem->requirement, *problem->given) : problem->requirement;
}

std::optional<ValueProblem> value_problem(const ConfigKey& key, std::string_view text) {
  switch (key.type) {
    case ConfigType::boolean:
      if (parse_boolean(text)) return std::nullopt;
      return ValueProblem{"must be true or false", quote(text)};
    case ConfigType::int16:
    case ConfigType::int32:
    case ConfigType::int64: return check_number(key, text);
    case ConfigType::decimal:
      if (const std::string plain = plain_decimal(trim(text)); is_decimal(plain) && decimal_within(plain, key.min, key.max)) {
        return std::nullopt;
      }
      return ValueProblem{fmt::format("must be a number {}", range_text(key)), quote(text)};
    case ConfigType::string:
    case ConfigType::list: return check_words(key, trim(text));
    case ConfigType::password: break;
  }
  return std::nullopt;
}

bool is_near_miss(std::string_view written, std::string_view name) {
  constexpr std::size_t edits_max = 2;
  return written.size() <= name.size() + edits_max && edit_distance(lower_case(written), name) <= edits_max;
}

std::string_view nearest_broker_config_key(std::string_view name) {
  if (name.size() > 200) return {};
  if (const TopicConfigKey* topic = find_topic_config_key(name); topic != nullptr && !topic->synonyms[0].broker_key.empty()) {
    return topic->synonyms[0].broker_key;
  }
  std::string_view best;
  std::size_t best_distance = std::max<std::size_t>(2, name.size() / 4) + 1;
  for (const ConfigKey& key : broker_config_keys()) {
    const std::size_t distance = edit_distance(name, key.name);
    if (distance < best_distance) {
      best = key.name;
      best_distance = distance;
    }
  }
  return best;
}

}  // namespace squall::broker
