// A TOML document as a tree. The printer and the generator build one, and the shrinker edits one.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/time.h"
#include "sim/scenario/language/error.h"

namespace squall::scenarios {

struct KeyStep {
  std::string key;
  std::size_t index = 0;  // in an array of tables
};
using KeyPath = std::vector<KeyStep>;

// Keys keep their order. Setting a key again replaces its value.
class Table {
 public:
  // Invariant: either `scalar` or `tables` is empty, and only an array has several tables.
  struct Entry {
    std::string key;
    std::string scalar{};  // as TOML; may be an array of scalars
    std::vector<Table> tables{};
    bool is_array = false;
  };

  Table& number(std::string_view key, std::int64_t value);
  Table& word(std::string_view key, std::string_view value);
  Table& flag(std::string_view key, bool value);
  Table& percent(std::string_view key, std::int64_t value);
  // Truncates like `time_text`.
  Table& time(std::string_view key, Duration value);
  // A Kafka setting in whole milliseconds. A positive time is at least 1.
  Table& millis(std::string_view key, Duration value);
  Table& words(std::string_view key, const std::vector<std::string>& values);
  Table& numbers(std::string_view key, const std::vector<std::int32_t>& values);
  Table& table(std::string_view key, const Table& value);
  // Adds an element to an array of tables.
  Table& append(std::string_view key, const Table& value);
  // `value` is TOML.
  Table& raw(std::string_view key, std::string value);
  Table& erase(std::string_view key);
  // Removes the key or array element at `path`, if there is one.
  void erase_at(const KeyPath& path);

  [[nodiscard]] bool empty() const { return entries_.empty(); }
  [[nodiscard]] bool has(std::string_view key) const;
  [[nodiscard]] Entry* find(std::string_view key);
  [[nodiscard]] const std::vector<Entry>& entries() const { return entries_; }

 private:
  Table& set(Entry entry);

  std::vector<Entry> entries_;
};

// The document's own tables get headers, in which a dot nests, and must come after its scalars. Deeper tables are inline.
[[nodiscard]] std::string write_toml(const Table& document);
// The table, key or key of an inline table at this place of that text. Empty if the place is in no table.
[[nodiscard]] KeyPath path_at(const Table& document, Place place);

// Such as 250ms: whole milliseconds, or whole microseconds below 10 ms.
[[nodiscard]] std::string time_text(Duration value);

}  // namespace squall::scenarios
