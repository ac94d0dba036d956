// What is served on the listeners of the controller role: the quorum's own requests, and what the controller decides.
//
// Those that clients send to brokers are handed on by the broker: directly if this node is the active controller,
// else in an Envelope (KIP-590).
#pragma once

#include <cstdint>
#include <span>

#include "broker/control/controller_channel.h"
#include "broker/handlers/handler.h"

namespace squall::broker {

// ---- decided.cc ----
// The requests of clients, which brokers forward.
void add_client_decisions(ApiTable& table, const BrokerConfig& config, ControlPlane& control);
// The requests of other nodes, which they send to the controller directly.
void add_node_decisions(ApiTable& table, const BrokerConfig& config, ControlPlane& control);

// ---- quorum.cc ----
// AddRaftVoter and RemoveRaftVoter, which brokers forward.
void add_voter_changes(ApiTable& table, const BrokerConfig& config, const NodeIdentity& identity, const QuorumMember& member);
// The requests between the members of the quorum.
void add_raft_apis(ApiTable& table, const BrokerConfig& config, const NodeIdentity& identity, const QuorumMember& member);

// ---- describe_quorum.cc ----
[[nodiscard]] ApiHandler describe_quorum_handler(const QuorumMember& member);

// ---- envelope.cc ----
// The controller's side of forwarding.
struct ForwardedRequests {
  runtime::World& world;
  BrokerMetrics& metrics;
  const ControlPlane& control;
  const ApiTable& apis;  // that may be forwarded

  // May wait. Serves a forwarded request if this node is the active controller. Request and response begin with their headers.
  [[nodiscard]] ControllerResult<ByteBuffer> serve(const ConnectionInfo& connection, MutableBytes frame) const;
};
[[nodiscard]] ApiHandler envelope_handler(const ForwardedRequests& forwarded);

}  // namespace squall::broker
