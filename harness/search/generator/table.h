// A TOML table that is being written.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/time.h"

namespace squall::generator {

// Keys keep their order. Setting a key again replaces its value. Keys and words are the generator's own, and need no escaping.
class Table {
 public:
  Table& number(std::string_view key, std::int64_t value);
  Table& word(std::string_view key, std::string_view value);
  Table& flag(std::string_view key, bool value);
  Table& time(std::string_view key, Duration value);
  // A Kafka setting in whole milliseconds. A positive time is at least 1.
  Table& millis(std::string_view key, Duration value);
  Table& words(std::string_view key, const std::vector<std::string>& values);
  Table& table(std::string_view key, const Table& value);
  // `value` is TOML.
  Table& raw(std::string_view key, std::string value);
  Table& erase(std::string_view key);

  [[nodiscard]] bool empty() const { return entries_.empty(); }
  // One line per key.
  [[nodiscard]] std::string lines() const;

 private:
  std::vector<std::pair<std::string, std::string>> entries_;
};

// A time as a scenario writes it, such as 250ms, without quotes.
[[nodiscard]] std::string time_text(Duration value);

}  // namespace squall::generator
