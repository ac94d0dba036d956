#include "sim/scenario/language/table.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <ranges>
#include <utility>

#include "core/base/assert.h"
#include "core/base/json.h"

namespace squall::scenarios {
namespace {

std::string quoted_for_toml(std::string_view text) { return Json{text}.dump(); }

std::string toml_assignment(const Table::Entry& entry) {
  constexpr std::string_view bare = "abcdefghijklmnopqrstuvwxyz_-0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ";
  const bool is_bare = !entry.key.empty() && entry.key.find_first_not_of(bare) == std::string::npos;
  std::string value = entry.scalar;
  for (const Table& table : entry.tables) {
    std::vector<std::string> members;
    for (const Table::Entry& member : table.entries()) members.push_back(toml_assignment(member));
    value.append(value.empty() ? "" : ", ").append(members.empty() ? "{}" : fmt::format("{{ {} }}", fmt::join(members, ", ")));
  }
  return (is_bare ? entry.key : quoted_for_toml(entry.key)) + " = " + (entry.is_array ? '[' + value + ']' : value);
}

}  // namespace

std::string time_text(Duration value) {
  const std::int64_t microseconds = value / std::chrono::microseconds{1};
  if (microseconds > -10'000 && microseconds < 10'000 && microseconds % 1000 != 0) return std::to_string(microseconds) + "us";
  return std::to_string(microseconds / 1000) + "ms";
}

bool Table::has(std::string_view key) const { return std::ranges::count(entries_, key, &Entry::key) > 0; }

Table::Entry* Table::find(std::string_view key) {
  const auto entry = std::ranges::find(entries_, key, &Entry::key);
  return entry == entries_.end() ? nullptr : &*entry;
}

Table& Table::set(Entry entry) {
  Entry* const old = find(entry.key);
  (old != nullptr ? *old : entries_.emplace_back()) = std::move(entry);
  return *this;
}

Table& Table::raw(std::string_view key, std::string value) { return set({std::string{key}, std::move(value)}); }
Table& Table::number(std::string_view key, std::int64_t value) { return raw(key, std::to_string(value)); }
Table& Table::word(std::string_view key, std::string_view value) { return raw(key, quoted_for_toml(value)); }
Table& Table::flag(std::string_view key, bool value) { return raw(key, value ? "true" : "false"); }
Table& Table::percent(std::string_view key, std::int64_t value) { return word(key, std::to_string(value) + "%"); }
Table& Table::time(std::string_view key, Duration value) { return word(key, time_text(value)); }
Table& Table::table(std::string_view key, const Table& value) { return set({std::string{key}, "", {value}}); }

Table& Table::millis(std::string_view key, Duration value) {
  return number(key, std::max<std::int64_t>(value / std::chrono::milliseconds{1}, value > Duration{} ? 1 : 0));
}

Table& Table::words(std::string_view key, const std::vector<std::string>& values) {
  std::string text;
  for (const std::string& value : values) text += (text.empty() ? "" : ", ") + quoted_for_toml(value);
  return raw(key, '[' + text + ']');
}

Table& Table::numbers(std::string_view key, const std::vector<std::int32_t>& values) {
  return raw(key, fmt::format("[{}]", fmt::join(values, ", ")));
}

Table& Table::append(std::string_view key, const Table& value) {
  Entry* const array = find(key);
  if (array == nullptr) return set({std::string{key}, "", {value}, true});
  SQUALL_ASSERT(array->is_array, "only an array has several tables");
  array->tables.push_back(value);
  return *this;
}

Table& Table::erase(std::string_view key) {
  std::erase_if(entries_, [key](const Entry& entry) { return entry.key == key; });
  return *this;
}

void Table::erase_at(const KeyPath& path) {
  const auto& [key, index] = path.front();
  Entry* const entry = find(key);
  if (entry == nullptr) return;
  if (path.size() > 1) return entry->tables.at(index).erase_at({path.begin() + 1, path.end()});
  if (entry->is_array) entry->tables.erase(entry->tables.begin() + static_cast<std::ptrdiff_t>(index));
  if (!entry->is_array || entry->tables.empty()) erase(key);
}

std::string write_toml(const Table& document) {
  std::string text;
  for (const Table::Entry& entry : document.entries()) {
    if (!entry.scalar.empty()) text += toml_assignment(entry) + '\n';
    for (const Table& table : entry.tables) {
      text += entry.is_array ? "\n[[" + entry.key + "]]\n" : "\n[" + entry.key + "]\n";
      for (const Table::Entry& member : table.entries()) text += toml_assignment(member) + '\n';
    }
  }
  return text;
}

KeyPath path_at(const Table& document, Place place) {
  std::uint32_t line = 0;
  for (const Table::Entry& top : document.entries()) {
    if (!top.scalar.empty()) ++line;
    for (std::size_t index = 0; index < top.tables.size(); ++index) {
      line += 2;
      if (line == place.line) return {{top.key, index}};
      for (const Table::Entry& entry : top.tables[index].entries()) {
        if (++line != place.line) continue;
        if (entry.is_array || entry.tables.empty()) return {{top.key, index}, {entry.key}};
        std::size_t start = toml_assignment(entry).size();
        for (const Table::Entry& member : entry.tables.front().entries() | std::views::reverse) {
          start -= toml_assignment(member).size() + 2;  // with ", " or " }"
          if (place.column > start) return {{top.key, index}, {entry.key}, {member.key}};
        }
        return {{top.key, index}, {entry.key}};
      }
    }
  }
  return {};
}

}  // namespace squall::scenarios
