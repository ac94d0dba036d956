// Reads the state of a migration from ZooKeeper, as an operator does. Server programs report no events about it.
// All functions run in a fiber of the run's own client, and wait until the ensemble responds.
#pragma once

#include <optional>
#include <string>

#include "sim/features/zookeeper/znode_clients.h"

namespace squall::scenarios {

struct MigrationZnodes {
  std::string cluster_id;
  bool is_claimed = false;  // a KRaft controller holds /controller
  bool is_copied = false;   // the quorum has committed the metadata that ZooKeeper had
};

[[nodiscard]] MigrationZnodes read_migration_znodes(const ZnodeClients& clients);
// Describes a topic or leader change that the brokers know and ZooKeeper lacks, as in `the topic "orders"`.
[[nodiscard]] std::optional<std::string> find_change_missing_in_zookeeper(const ZnodeClients& clients);

}  // namespace squall::scenarios
