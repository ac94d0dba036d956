// What a node does about its controller for as long as it runs. Each starts a fiber that ends when the node stops or fails.
#pragma once

#include "broker/control/quorum_member.h"

namespace squall::broker {

// A controller tells the cluster who it is (KIP-919): again whenever the published image does not know this process.
[[nodiscard]] runtime::FiberId announce_controller(runtime::World& world, const BrokerConfig& config, NodeStatus& status,
                                                   const NodeIdentity& identity, QuorumMember& member);
// A node without a controller can do little, whatever the reason: its log must say so, at the start most of all.
void watch_controller(runtime::World& world, const BrokerConfig& config, NodeStatus& status, QuorumMember& member);

}  // namespace squall::broker
