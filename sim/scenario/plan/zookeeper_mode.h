// Brokers that keep their metadata in a ZooKeeper ensemble (docs/internals/zookeeper-mode.md): none has the controller role of
// KRaft, and any of them may be the controller. With a migration it begins so, and ends with a quorum
// (docs/reference/migration.md).
#pragma once

#include <cstdint>
#include <vector>

#include "sim/scenario/plan/plan.h"

namespace squall::scenarios {

[[nodiscard]] inline bool in_zookeeper_mode(const Plan& plan) {
  return plan.has_brokers() && (plan.controller_count() == 0 || plan.migration);
}

// What a server's properties say of where the metadata is.
enum class MetadataMode : std::uint8_t { znodes, migrating, quorum };

// Those that a server goes through, the first of them at its first start.
[[nodiscard]] inline std::vector<MetadataMode> modes_of(const Plan& plan, const ServerPlan& server) {
  using enum MetadataMode;
  if (plan.migration) return server.is_controller ? std::vector{migrating, quorum} : std::vector{znodes, migrating, quorum};
  return {in_zookeeper_mode(plan) ? znodes : quorum};
}

}  // namespace squall::scenarios
