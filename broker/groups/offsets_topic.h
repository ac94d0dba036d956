// The topic `__consumer_offsets`, which brokers make by themselves when the first group asks for its coordinator.
#pragma once

#include "broker/config/config.h"
#include "broker/control/control_plane.h"
#include "broker/node/metadata_image.h"
#include "protocol/messages/create_topics.h"

namespace squall::broker {

// What is to be asked of the controller: `offsets.topic.*`, with no more replicas than there are brokers in `image`.
[[nodiscard]] protocol::CreateTopicsRequest::CreatableTopic describe_offsets_topic(const BrokerConfig& config,
                                                                                   const MetadataImage& image);
// May wait, for the controller and until this broker knows of the topic. False: there is none.
[[nodiscard]] bool create_offsets_topic(runtime::World& world, const BrokerConfig& config, ControlPlane& control);

}  // namespace squall::broker
