// Carries the TCP connections of a server's program over the simulated network. Hosts and ports are the same on both sides.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "sim/features/applications/network/relay.h"
#include "sim/programs/host.h"
#include "sim/targets/hosted/inbound_layer.h"
#include "sim/world/node.h"

namespace squall::scenarios {

[[nodiscard]] std::uint32_t hosted_ip(sim::Node& machine);

// Lives within one process of the machine. No method waits.
class ServerNetwork {
 public:
  ServerNetwork(sim::Node& machine, supervisor::Program& program, const InboundLayers* inbound)
      : machine_{machine}, program_{program}, inbound_{inbound} {}
  ~ServerNetwork() { close_all(); }
  ServerNetwork(const ServerNetwork&) = delete;
  ServerNetwork& operator=(const ServerNetwork&) = delete;

  void listening(std::uint16_t port, bool is_open);
  void connecting(supervisor::ConnectionId connection, supervisor::Address to);
  // Null once the program's end is closed.
  [[nodiscard]] std::shared_ptr<ByteRelay> relay(supervisor::ConnectionId connection) const;
  // The bytes that the program has written still leave.
  void close_all();

 private:
  [[nodiscard]] std::shared_ptr<ByteRelay> add_relay(supervisor::ConnectionId connection, std::unique_ptr<RelayLayer> layer);
  void pass_to_program(std::uint16_t port, std::unique_ptr<runtime::Connection> connection);

  sim::Node& machine_;
  runtime::World& world_ = machine_.world();
  supervisor::Program& program_;
  const InboundLayers* inbound_;  // null outside a cluster
  std::map<supervisor::ConnectionId, std::shared_ptr<ByteRelay>> relays_;
  std::map<std::uint16_t, std::shared_ptr<runtime::FiberId>> acceptors_;  // a fiber uses this object only while its id is here
};

}  // namespace squall::scenarios
