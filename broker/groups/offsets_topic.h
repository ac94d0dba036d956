// The topic `__consumer_offsets`, which brokers make by themselves when the first group asks for its coordinator.
#pragma once

#include <optional>
#include <string>

#include "broker/config/config.h"
#include "broker/control/control_plane.h"

namespace squall::broker {

// May wait, for the controller and until this broker knows of the topic. Returns the reason if the topic does not exist then.
//
// A configured offsets.topic.replication.factor is never lowered. The default is capped at the number of registered brokers,
// with a warning, so that a cluster of one or two brokers needs no setting.
[[nodiscard]] std::optional<std::string> create_offsets_topic(runtime::World& world, const BrokerConfig& config,
                                                              ControlPlane& control);

}  // namespace squall::broker
