// Descriptions of the scenario keys and node selectors, for `squall list` and the generated reference pages.
// vocabulary.h describes the fault actions.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace squall::scenarios {

struct KeyInfo {
  std::string_view name;
  std::string default_value;  // as TOML; empty if there is none, or if `help` describes it
  std::string_view help;
};

struct KeyTable {
  std::string_view name;
  std::string_view help;
  std::vector<KeyInfo> keys;
};

struct SelectorInfo {
  std::string_view form;
  std::string_view help;
};

[[nodiscard]] std::vector<KeyTable> all_key_tables();
[[nodiscard]] std::span<const SelectorInfo> all_selectors();

}  // namespace squall::scenarios
