// The ZooKeeper ensemble of a run: its servers under a supervisor that starts them again when they end.
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <vector>

#include "harness/context/context.h"
#include "zookeeper/node.h"

namespace squall::scenarios {

inline constexpr std::uint16_t zookeeper_port = 2181;

// The configuration of server `number`, from 1. The error is of the scenario: a key of zoo.cfg that is none, or its value.
[[nodiscard]] std::expected<zookeeper::NodeConfig, LanguageError> ensemble_config(const Scenario& scenario, const Plan& plan,
                                                                                  std::int64_t number);
// Adds the nodes, behind all others, and starts them.
[[nodiscard]] std::expected<void, LanguageError> build_ensemble(RunContext& run);

[[nodiscard]] EnsembleNode* ensemble_at(RunContext& run, const sim::Node& node);
// Where clients find it.
[[nodiscard]] std::vector<runtime::Endpoint> ensemble_endpoints(const RunContext& run);

// Who leads the newest epoch with a majority behind it, and is up; null while nobody does.
[[nodiscard]] const EnsembleNode* ensemble_leader(const RunContext& run);

}  // namespace squall::scenarios
