// The APIs of a broker in ZooKeeper mode, on all its listeners: what any broker serves, less what only a quorum could answer;
// what the active controller tells it; and what other brokers ask of it while it is the controller itself.
#pragma once

#include <span>

#include "broker/handlers/handler.h"

namespace squall::broker {

// By key, rising.
[[nodiscard]] std::span<const ApiHandler* const> znode_api_handlers();
// Null if the API is not served.
[[nodiscard]] const ApiHandler* find_znode_handler(std::int16_t key);
// Of controllers and brokers among each other: served before the broker knows its partitions.
[[nodiscard]] bool is_control(std::int16_t key);

}  // namespace squall::broker
