#include "harness/search/generator/table.h"

#include <algorithm>

namespace squall::generator {
namespace {

std::string in_quotes(std::string_view text) { return '"' + std::string{text} + '"'; }

}  // namespace

std::string time_text(Duration value) {
  const std::int64_t microseconds = value / std::chrono::microseconds{1};
  if (microseconds > -10'000 && microseconds < 10'000 && microseconds % 1000 != 0) return std::to_string(microseconds) + "us";
  return std::to_string(microseconds / 1000) + "ms";
}

Table& Table::raw(std::string_view key, std::string value) {
  std::string name = key.contains('.') ? in_quotes(key) : std::string{key};
  const auto entry = std::ranges::find(entries_, name, &std::pair<std::string, std::string>::first);
  if (entry == entries_.end()) {
    entries_.emplace_back(std::move(name), std::move(value));
  } else {
    entry->second = std::move(value);
  }
  return *this;
}

Table& Table::number(std::string_view key, std::int64_t value) { return raw(key, std::to_string(value)); }

Table& Table::word(std::string_view key, std::string_view value) { return raw(key, in_quotes(value)); }

Table& Table::flag(std::string_view key, bool value) { return raw(key, value ? "true" : "false"); }

Table& Table::time(std::string_view key, Duration value) { return word(key, time_text(value)); }

Table& Table::millis(std::string_view key, Duration value) {
  return number(key, std::max<std::int64_t>(value / std::chrono::milliseconds{1}, value > Duration{} ? 1 : 0));
}

Table& Table::words(std::string_view key, const std::vector<std::string>& values) {
  std::string text;
  for (const std::string& value : values) text += (text.empty() ? "" : ", ") + in_quotes(value);
  return raw(key, '[' + text + ']');
}

Table& Table::table(std::string_view key, const Table& value) {
  std::string text;
  for (const auto& [name, member] : value.entries_)
    text.append(text.empty() ? " " : ", ").append(name).append(" = ").append(member);
  return raw(key, '{' + text + (text.empty() ? "}" : " }"));
}

Table& Table::erase(std::string_view key) {
  std::erase_if(entries_, [key](const auto& entry) { return entry.first == key; });
  return *this;
}

std::string Table::lines() const {
  std::string text;
  for (const auto& [name, value] : entries_) text.append(name).append(" = ").append(value).append("\n");
  return text;
}

}  // namespace squall::generator
