// Selects a server's first program, and the settings that only Apache Kafka applies.
#pragma once

#include <algorithm>
#include <array>
#include <span>
#include <string_view>

#include "broker/config/config_keys.h"
#include "sim/scenario/language/kafka_only_settings.h"
#include "sim/scenario/language/scenario.h"

namespace squall::scenarios {

// Kafka lacks this setting, so the harness raises the epoch with requests instead.
inline constexpr std::string_view initial_epoch_setting = "squall.transaction.initial.epoch";

// Null if the server has no program.
[[nodiscard]] inline const ProgramChoice* find_program_choice(std::span<const ProgramChoice> choices, std::string_view name,
                                                              std::string_view role) {
  for (const std::string_view nodes : std::array<std::string_view, 3>{name, role, ""}) {
    if (const auto found = std::ranges::find(choices, nodes, &ProgramChoice::nodes); found != choices.end()) return &*found;
  }
  return nullptr;
}

// A `BrokerConfig` cannot hold such a key. Kafka's launcher checks its name, and `NodeSetup` writes it to server.properties.
[[nodiscard]] inline bool bypasses_broker_config(std::string_view key) {
  return broker::find_broker_config_key(key) == nullptr && !key.starts_with("config.providers") &&
         !key.starts_with(kafka_only_prefix);
}

}  // namespace squall::scenarios
