// Overrides of Kafka and ZooKeeper settings, which a scenario can set at several levels.
#pragma once

#include <optional>
#include <string>

#include "harness/scenario/language/scenario.h"
#include "harness/scenario/overrides/override_keys.h"

namespace squall::scenarios {

// Returns the entries to set or remove so that the setting `key` applies everywhere. Empty if `key` is not a setting.
[[nodiscard]] OverrideTargets config_targets(toml::table& document, const std::string& key);

// Returns the reason and the remedy if `target` is shadowed or unused in `scenario`, which has all overrides applied.
[[nodiscard]] std::optional<std::string> why_ineffective(const Scenario& scenario, const OverrideTarget& target);

}  // namespace squall::scenarios
