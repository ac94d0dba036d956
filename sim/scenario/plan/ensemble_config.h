// Parses and validates the configuration that a scenario gives to ZooKeeper servers.
#pragma once

#include <cstdint>
#include <expected>
#include <string_view>

#include "broker/zookeeper/config.h"
#include "sim/scenario/plan/plan.h"

namespace squall::scenarios {

inline constexpr std::uint16_t zookeeper_port = 2181;
inline constexpr std::string_view ensemble_mount = "/data";

// The configuration of server `number`, from 1. The error is of the scenario: a key of zoo.cfg that is none, or its value.
[[nodiscard]] std::expected<zookeeper::NodeConfig, LanguageError> ensemble_config(const Scenario& scenario, const Plan& plan,
                                                                                  std::int64_t number);

}  // namespace squall::scenarios
