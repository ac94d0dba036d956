// Finds the id of a log directory that has lost its meta.properties but kept its logs. With a new id, the node would treat it
// like a replaced disk: its replicas would await a repair, and a dynamic quorum would lose a voter.
//
// All calls may wait, and write nothing.
#pragma once

#include <expected>
#include <map>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "broker/config/config.h"
#include "core/base/uuid.h"
#include "core/log/topic_partition.h"
#include "core/runtime/world.h"

namespace squall::broker {

// The logs in `dir`, without the metadata log. Empty if `dir` cannot be listed.
[[nodiscard]] std::vector<log::TopicPartition> stored_partitions(runtime::World& world, const std::string& dir);

// The ids that the node's own metadata log gives to `dirs`, as far as it can be read. `taken` has those of its other
// directories. Fails if that log shows that one of `dirs` has another broker's replicas.
[[nodiscard]] std::expected<std::map<std::string, Uuid>, std::string> recorded_directory_ids(runtime::World& world,
                                                                                             const BrokerConfig& config,
                                                                                             std::span<const std::string> dirs,
                                                                                             std::set<Uuid> taken);

// Fails if the node has logs, but no meta.properties with which a format could compare its node id. Only an operator may format
// it then.
[[nodiscard]] std::expected<void, std::string> check_logs_have_owner(runtime::World& world, const BrokerConfig& config);

}  // namespace squall::broker
