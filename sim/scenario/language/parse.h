// Steps of `parse_scenario`, for code that edits a scenario's TOML.
#pragma once

#include <expected>
#include <string>
#include <string_view>

#include "sim/scenario/language/document.h"
#include "sim/scenario/language/scenario.h"

namespace squall::scenarios {

// Parses TOML within the limits of size and nesting.
[[nodiscard]] std::expected<toml::table, LanguageError> parse_toml(std::string_view text, const std::string& file);

// Returns every key that the parser looks up in `document`, whether or not it is set.
[[nodiscard]] KnownKeys known_keys(const toml::table& document);

// Why the workload's other keys rule out this key; empty if they do not.
[[nodiscard]] std::string_view workload_key_conflict(const toml::table& workload, std::string_view key);

// Rewrites values such as `"retention.ms" = "1h"` in place, in all config tables of the document.
void convert_setting_units(toml::table& document, ErrorSink& errors);

}  // namespace squall::scenarios
