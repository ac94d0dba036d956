// The relay layer of a connection to a server program. It translates a client's TLS, and injects the faults of single requests.
#pragma once

#include <cstdint>
#include <memory>

#include "sim/features/applications/network/relay.h"
#include "sim/world/node.h"

namespace squall::scenarios {

class RequestFaults;
class ServerTls;
struct Plan;

// The servers of a run share it. All references outlive their connections.
struct InboundLayers {
  const Plan& plan;
  RequestFaults& faults;
  ServerTls* tls = nullptr;  // null without TLS

  [[nodiscard]] std::unique_ptr<RelayLayer> create(sim::Node& server, std::uint16_t port, const sim::Node* client) const;
};

}  // namespace squall::scenarios
