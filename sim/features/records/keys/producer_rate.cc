// Parses a producer's rate, in records or bytes, and its changes.
#include <fmt/format.h>

#include <algorithm>

#include "sim/features/records/keys/records_keys.h"
#include "sim/scenario/language/parse_internal.h"

namespace squall::scenarios {
namespace {

constexpr std::size_t rate_changes_max = 1'000;

// Rewrites each byte rate in `text`, a quantity or a distribution, as a record rate.
std::expected<std::string, std::string> to_record_rates(std::string_view text, std::int64_t record_size) {
  std::size_t begin = text.find('(') + 1;  // 0 without a distribution
  std::string result{text.substr(0, begin)};
  while ((begin = text.find_first_not_of(' ', begin)) != std::string_view::npos) {
    const std::size_t end = std::min(text.find_first_of(text.contains('(') ? ",)" : "", begin), text.size());
    const std::string_view part = text.substr(begin, end - begin);
    if (parse_quantity(part, Unit::rate)) {
      result += part;
    } else {
      const auto bytes = parse_quantity(part, Unit::bytes);
      if (!bytes) return std::unexpected(bytes.error());
      result += write_quantity(std::clamp<std::int64_t>(*bytes, 0, INT64_MAX / 1'000) * 1'000 / record_size, Unit::rate);
    }
    result += text.substr(end, 1);
    begin = end + 1;
  }
  return result;
}

std::optional<Value> read_record_rate(Section& section, std::string_view key, std::int64_t record_size) {
  const toml::node* node = section.node(key);
  const std::string text = node == nullptr ? "" : node->value_or(std::string{});
  const bool in_bytes = text.find_first_of("Bb") != std::string::npos && !Value::parse(text, Unit::rate);
  if (!in_bytes) return section.value(key, schema::rate());
  const auto converted = to_record_rates(text, record_size);
  if (!converted) {
    section.fail(key, converted.error());
    return std::nullopt;
  }
  // Reads the result like a record rate, so that the same limits apply.
  const toml::table table{{key, *converted}};
  ErrorSink errors{""};
  auto rate = Section{table, "", errors}.value(key, schema::rate());
  if (const auto& error = errors.first()) {
    section.fail(key, fmt::format("is {} in records of {} bytes: {}", *converted, record_size, error->message));
  }
  return rate;
}

RateChange parse_rate_change(Section section, std::int64_t record_size, Duration earliest) {
  const auto fixed = [&](std::string_view key, const std::optional<Value>& value) {
    if (value && !value->is_fixed()) section.fail(key, "must be a fixed value, not a distribution");
    return value ? value->least() : 0;
  };
  const ValueType times{Unit::duration, 0, INT64_MAX / 4};
  section.require("at", R"(the time of the change, such as "10s")");
  section.require("to", R"(the new rate, such as "500/s")");
  const RateChange change{.at = Duration{fixed("at", section.value("at", times))},
                          .over = Duration{fixed("over", section.value("over", times))},
                          .to = fixed("to", read_record_rate(section, "to", record_size))};
  if (change.at < earliest)
    section.fail("at", fmt::format("must be at least {}, the end of the previous change", show(earliest)));
  section.finish();
  return change;
}

}  // namespace

void parse_producer_rate(Section& section, WorkloadSpec& into) {
  const std::int64_t record_size = mean_record_size(into.record_size);
  into.rate = read_record_rate(section, "rate", record_size);
  const toml::node* node = section.node("rate_changes");
  if (node == nullptr) return;
  const toml::array* changes = node->as_array();
  if (changes == nullptr || !changes->is_array_of_tables() || changes->size() > rate_changes_max) {
    return section.fail(
        "rate_changes",
        fmt::format(R"(must list 1 to {} changes, such as [{{ at = "10s", to = "500/s", over = "5s" }}])", rate_changes_max));
  }
  if (!section.has("rate")) section.fail("rate_changes", "needs `rate`, the rate before the first change");
  Duration earliest{};
  for (const toml::node& change : *changes) {
    const std::string path = section.path_of(fmt::format("rate_changes[{}]", into.rate_changes.size() + 1));
    into.rate_changes.push_back(parse_rate_change(Section{*change.as_table(), path, section.errors()}, record_size, earliest));
    earliest = into.rate_changes.back().at + into.rate_changes.back().over;
  }
}

}  // namespace squall::scenarios
