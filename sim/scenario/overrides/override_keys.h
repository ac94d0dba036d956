// Resolves the key of an override to entries of a scenario's TOML document.
#pragma once

#include <expected>
#include <string>
#include <string_view>
#include <vector>

#include "sim/scenario/language/document.h"

namespace squall::scenarios {

// One entry of the document. The file need not set it.
struct OverrideTarget {
  toml::table* table = nullptr;
  std::string table_path;  // `topic[1].config`
  std::string key;
  bool is_config = false;  // a Kafka or ZooKeeper setting
  bool is_text = false;    // must be a string, even if it looks like a number
  bool remove = false;     // would shadow the override

  [[nodiscard]] std::string path() const { return table_path + "." + key; }
};
using OverrideTargets = std::vector<OverrideTarget>;

// Resolves a path, or the short form of a scenario key. `document` must have its optional tables, even if they are empty.
[[nodiscard]] std::expected<OverrideTargets, std::string> find_override_targets(toml::table& document, std::string_view key);

}  // namespace squall::scenarios
