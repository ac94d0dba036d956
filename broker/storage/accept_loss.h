// `squall-broker accept-loss`: lets damaged partitions continue without the records that no replica has.
#pragma once

#include <expected>
#include <span>
#include <string>

#include "broker/config/config.h"
#include "broker/node/start_error.h"
#include "core/runtime/world.h"

namespace squall::broker {

// `partitions` are names such as orders-0; none stands for all damaged ones. The node may be running. Returns the text for the
// operator. If a name is wrong, nothing is accepted. May wait.
[[nodiscard]] std::expected<std::string, StartError> accept_losses(runtime::World& world, const BrokerConfig& config,
                                                                   std::span<const std::string> partitions);

}  // namespace squall::broker
