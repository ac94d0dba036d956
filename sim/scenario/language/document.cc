#include "sim/scenario/language/document.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <tuple>

#include "sim/scenario/language/limits.h"
#include "sim/scenario/language/typed_text.h"

namespace squall::scenarios {
namespace {

std::string_view type_name(const toml::node& node) {
  if (node.is_table()) return "a table";
  if (node.is_array()) return "an array";
  if (node.is_string()) return "a string";
  if (node.is_integer()) return "a number";
  if (node.is_floating_point()) return "a decimal number";
  if (node.is_boolean()) return "true or false";
  return "a date";
}

std::expected<Value, std::string> number_value(std::int64_t number, Unit unit, std::span<const std::string_view> words) {
  if (unit == Unit::word) return Value::parse(fmt::format("{}", number), unit, words);
  if (unit == Unit::rate) return std::unexpected(fmt::format("{} has no unit; write \"{}/s\"", number, number));
  const auto parsed = parse_quantity(fmt::format("{}", number), unit);
  if (!parsed) return std::unexpected(parsed.error());
  return Value::fixed(*parsed, unit);
}

// These limits apply besides a key's own range. They keep the simulator's integer arithmetic from overflowing.
std::optional<std::string> exceeded_limit(const ValueType& type, const Value& value) {
  const auto above = [&](Unit unit, std::int64_t limit) {
    return value.unit() == unit && (value.greatest() > limit || value.least() < -limit);
  };
  if (!type.limit.empty() && above(type.unit, parse_quantity(type.limit, type.unit).value())) return std::string{type.limit};
  if (above(Unit::duration, limits::time_ns)) return "100 years";
  if (above(Unit::bytes, limits::size_bytes)) return "1PB";
  if (above(Unit::rate, limits::rate_per_second * 1'000)) return fmt::format("{}/s", limits::rate_per_second);
  return std::nullopt;
}

}  // namespace

void ErrorSink::report(Place place, std::string key, std::string message) {
  if (reports_left_ && --*reports_left_ < 0) throw TooManyErrors{};
  if (first_ && std::tie(first_->place.line, first_->place.column) <= std::tie(place.line, place.column)) return;
  first_ = LanguageError{file_, place, std::move(key), std::move(message)};
}

Place place_of(const toml::node& node) { return {node.source().begin.line, node.source().begin.column}; }

std::expected<Value, std::string> value_of(const toml::node& node, Unit unit, std::span<const std::string_view> words) {
  if (const auto* text = node.as_string()) return Value::parse(text->get(), unit, words);
  if (const auto* number = node.as_integer()) return number_value(number->get(), unit, words);
  if (const auto* number = node.as_floating_point()) {
    // A fraction is decimal text to us: six digits hold every fraction that a scenario means.
    if (!std::isfinite(number->get())) return std::unexpected(std::string{"must be a finite number"});
    std::string text = fmt::format("{:.6f}", number->get());
    if (text.ends_with(".000000")) {
      // TOML reads 1.000 as one, and its author may mean a thousand.
      text.resize(text.size() - 7);
      const bool three_decimals = node.source().end.column - node.source().begin.column == text.size() + 4;
      if (three_decimals && (unit == Unit::count || unit == Unit::word)) text += ".000";
    }
    return Value::parse(text, unit, words);
  }
  if (const auto* truth = node.as_boolean(); truth != nullptr && unit == Unit::word) {
    return Value::parse(truth->get() ? "true" : "false", unit, words);
  }
  return std::unexpected(fmt::format("is {}, but must be {}", type_name(node), unit_example(unit)));
}

Section::Section(const toml::table& table, std::string path, ErrorSink& errors)
    : table_{&table}, path_{std::move(path)}, errors_{&errors} {}

std::string Section::path_of(std::string_view key) const {
  if (key.empty()) return path_;
  return path_.empty() ? std::string{key} : fmt::format("{}.{}", path_, key);
}

Place Section::place() const { return place_of(*table_); }

const toml::node* Section::node(std::string_view key) {
  if (std::ranges::find(known_, key) == known_.end()) known_.push_back(key);
  if (KnownKeys* keys = errors_->keys()) keys->try_emplace(path_of(key), KnownKey{table_, path_, std::string{key}});
  return table_->get(key);
}

bool Section::has(std::string_view key) { return node(key) != nullptr; }

void Section::fail(std::string_view key, std::string message) {
  const toml::node* at = table_->get(key);
  errors_->report(at != nullptr ? place_of(*at) : place(), path_of(key), std::move(message));
}

void Section::require(std::string_view key, std::string_view what) {
  if (!has(key)) fail(key, fmt::format("is missing: {}", what));
}

std::optional<Value> Section::value(std::string_view key, const ValueType& type) {
  const Unit unit = type.unit;
  const toml::node* at = node(key);
  if (at == nullptr) return std::nullopt;
  auto parsed = value_of(*at, unit, type.words);
  if (!parsed) {
    fail(key, parsed.error());
    return std::nullopt;
  }
  if (unit != Unit::word) {
    if (parsed->least() < type.least) {
      fail(key, fmt::format("must be at least {}", show_quantity(type.least, unit)));
      return std::nullopt;
    }
    if (parsed->greatest() > type.most) {
      fail(key, fmt::format("must be at most {}", show_quantity(type.most, unit)));
      return std::nullopt;
    }
  }
  if (const auto limit = exceeded_limit(type, *parsed)) {
    fail(key, fmt::format("exceeds the limit of {}; lower it", *limit));
    return std::nullopt;
  }
  if (type.is_size && is_bandwidth(at->value_or(std::string_view{}))) {
    fail(key, "must be a size such as \"1MB\", not a bandwidth");
    return std::nullopt;
  }
  return std::move(*parsed);
}

std::optional<std::string> Section::text(std::string_view key) {
  const toml::node* at = node(key);
  if (KnownKeys* keys = errors_->keys()) keys->at(path_of(key)).is_text = true;
  if (at == nullptr) return std::nullopt;
  if (const auto* text = at->as_string()) return text->get();
  fail(key, fmt::format("is {}, but must be a string", type_name(*at)));
  return std::nullopt;
}

std::optional<bool> Section::flag(std::string_view key) {
  const toml::node* at = node(key);
  if (at == nullptr) return std::nullopt;
  if (const auto* truth = at->as_boolean()) return truth->get();
  if (const auto word = value_of(*at, Unit::word, truths); word && word->is_fixed()) return word->to_string() == "true";
  fail(key, fmt::format("is {}, but must be true or false", type_name(*at)));
  return std::nullopt;
}

std::optional<Value> Section::fixed(std::string_view key, const ValueType& type) {
  auto parsed = value(key, type);
  if (!parsed || parsed->is_fixed()) return parsed;
  const std::string_view wanted = type.unit == Unit::duration ? "a fixed time"
                                  : type.unit == Unit::word   ? "one word"
                                                              : "one number";
  fail(key, fmt::format("must be {}, not a distribution", wanted));
  return std::nullopt;
}

const toml::table* Section::table(std::string_view key) {
  const toml::node* at = node(key);
  if (at == nullptr) return nullptr;
  if (const toml::table* found = at->as_table()) return found;
  fail(key, fmt::format("is {}, but must be a table", type_name(*at)));
  return nullptr;
}

bool Section::misspells(std::span<const std::string_view> words) {
  for (const auto& [key, value] : *table_) {
    const std::string_view near = nearest_word(key.str(), words);
    if (near.empty()) continue;
    errors_->report({key.source().begin.line, key.source().begin.column}, path_of(key.str()),
                    fmt::format("no such key; did you mean \"{}\"?", near));
    return true;
  }
  return false;
}

bool Section::finish() {
  bool are_known = true;
  for (const auto& [key, value] : *table_) {
    if (std::ranges::find(known_, key.str()) != known_.end()) continue;
    const Place at{key.source().begin.line, key.source().begin.column};
    errors_->report(at, path_of(key.str()), "no such key" + suggestion(key.str(), known_));
    are_known = false;
  }
  return are_known;
}

}  // namespace squall::scenarios
