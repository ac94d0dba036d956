// Selects the settings of a production server.properties that a simulated broker uses.
//
// Invariant: no free text of the file's values leaves this module, even in errors. Any of it could be a secret.
#pragma once

#include <vector>

#include "broker/config/properties.h"
#include "harness/language/properties.h"

namespace squall::scenarios {

struct FilteredProperties {
  std::vector<broker::Property> used;  // sorted by key; values are numbers, booleans or known words, and need no escaping
  std::string note;
};

[[nodiscard]] std::expected<FilteredProperties, LanguageError> filter_properties(
    const PropertiesFile& file, const std::function<bool(std::string_view key)>& set_by_scenario);

}  // namespace squall::scenarios
