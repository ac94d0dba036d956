// Parses and validates the configuration that a scenario gives to brokers and controllers.
#pragma once

#include <expected>
#include <string>
#include <vector>

#include "broker/config/config.h"
#include "sim/scenario/plan/zookeeper_mode.h"

namespace squall::scenarios {

// The configuration of a server of the plan in one of its modes. The error is as below.
[[nodiscard]] std::expected<broker::BrokerConfig, LanguageError> configure_server(const Scenario& scenario, const Plan& plan,
                                                                                  const ServerPlan& server, MetadataMode mode);
// The configuration of each server of the plan at its first start; later ones are tried as well. The error is of the scenario:
// a property that a server or a topic refuses.
[[nodiscard]] std::expected<std::vector<broker::BrokerConfig>, LanguageError> configure_servers(const Scenario& scenario,
                                                                                                const Plan& plan);
// A server's configuration after its server.properties has been edited.
[[nodiscard]] std::expected<broker::BrokerConfig, std::string> with_settings(const broker::BrokerConfig& config,
                                                                             const ConfigEntries& settings);

}  // namespace squall::scenarios
