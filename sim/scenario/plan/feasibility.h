// Finds workloads and operator steps that the brokers' configuration rules out, before the run starts.
#pragma once

#include <optional>
#include <span>

#include "broker/config/config.h"
#include "sim/scenario/plan/plan.h"

namespace squall::scenarios {

// `configs` holds the initial configuration of each server of `plan`.
[[nodiscard]] std::optional<LanguageError> find_impossible_setting(const Scenario& scenario, const Plan& plan,
                                                                   std::span<const broker::BrokerConfig> configs);
// The same for one fault. `config` is that of the first server.
[[nodiscard]] std::optional<LanguageError> find_impossible_step(const Scenario& scenario, const Plan& plan,
                                                                const FaultSpec& fault, const broker::BrokerConfig& config);

}  // namespace squall::scenarios
