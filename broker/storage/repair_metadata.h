// `squall-broker repair-metadata`: empties a stopped node's metadata log, so that the node fetches it again from the quorum.
// A voter keeps its epoch and vote, and abstains from elections until it has every committed record (raft::Restored).
#pragma once

#include <expected>
#include <string>

#include "broker/config/config.h"
#include "broker/node/start_error.h"
#include "core/runtime/world.h"

namespace squall::broker {

// A voter needs a static quorum whose other members can elect a leader without it.
[[nodiscard]] bool can_repair_metadata(const BrokerConfig& config);

// Returns the directory that keeps the old files. It deletes nothing, and can be repeated after a crash. May wait.
[[nodiscard]] std::expected<std::string, StartError> repair_metadata(runtime::World& world, const BrokerConfig& config);

}  // namespace squall::broker
