// Selects the settings of a production server.properties that a simulated broker uses.
//
// Invariant: no free text of the file's values leaves this module, even in errors. Any of it could be a secret.
#pragma once

#include <map>
#include <vector>

#include "broker/config/properties.h"
#include "sim/scenario/language/properties.h"

namespace squall::scenarios {

struct FilteredProperties {
  std::vector<broker::Property> used;  // sorted by setting; values are numbers, booleans or known words, and need no escaping
  std::string note;
};

using LeftOutProperties = std::map<std::string_view, std::vector<std::string>>;  // labels, by reason

// The last value of each key, sorted by key. `expected` names the kind of file in errors.
[[nodiscard]] std::expected<std::vector<broker::Property>, LanguageError> read_properties(const PropertiesFile& file,
                                                                                          std::string_view expected);
// The key, or its line number if the key could be part of a secret.
[[nodiscard]] std::string property_label(const broker::Property& property);
[[nodiscard]] std::string properties_note(const PropertiesFile& file, std::size_t used, const LeftOutProperties& left_out);

[[nodiscard]] std::expected<FilteredProperties, LanguageError> filter_properties(
    const PropertiesFile& file, ImportedSettings imported, const std::function<bool(std::string_view key)>& set_by_scenario);

}  // namespace squall::scenarios
