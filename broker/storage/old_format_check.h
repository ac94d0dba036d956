// Keeps a node from starting on Kafka logs with the message formats 0 and 1 (core/log/segment/old_format.h).
#pragma once

#include <expected>
#include <string>

#include "broker/config/config.h"
#include "broker/node/start_error.h"
#include "core/log/damage/damage.h"
#include "core/runtime/world.h"

namespace squall::broker {

// Checks the logs that Squall has not adopted yet. It writes nothing, and leaves disk errors to recovery. May wait.
[[nodiscard]] std::expected<void, StartError> check_message_formats(runtime::World& world, const BrokerConfig& config);

// Fails if the damaged segments of the log in `path` have old messages. May wait.
[[nodiscard]] std::expected<void, StartError> check_damaged_formats(runtime::World& world, const std::string& path,
                                                                    const log::Damage& damage);

}  // namespace squall::broker
