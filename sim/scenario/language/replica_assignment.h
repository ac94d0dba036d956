// The topic setting `replica.assignment`, which only scenarios have. It has the syntax of `kafka-topics --replica-assignment`.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/config_text.h"
#include "sim/scenario/language/scenario.h"

namespace squall::scenarios {

inline constexpr std::string_view replica_assignment_key = "replica.assignment";

// Returns the lists of broker numbers, or none without the setting. Any text that is not a number becomes 0.
[[nodiscard]] inline std::vector<std::vector<std::int64_t>> replica_assignment_of(const TopicSpec& topic) {
  const auto entry = std::ranges::find(topic.config, replica_assignment_key, &ConfigEntries::value_type::first);
  if (entry == topic.config.end()) return {};
  std::vector<std::vector<std::int64_t>> lists;
  for (std::string& text : config_text::parse_list(entry->second.to_string())) {
    std::ranges::replace(text, ':', ',');
    lists.emplace_back();
    for (const std::string& number : config_text::parse_list(text))
      lists.back().push_back(config_text::parse_integer(number).value_or(0));
  }
  if (lists.empty()) lists.emplace_back();
  return lists;
}

}  // namespace squall::scenarios
