#include "sim/targets/hosted/server_network.h"

#include <cerrno>
#include <utility>

#include "core/runtime/deadline.h"
#include "sim/world/simulation.h"

namespace squall::scenarios {

std::uint32_t hosted_ip(sim::Node& machine) {
  return sim::ip_of(machine.simulation().network().addresses().address_of(machine.index()));
}

void ServerNetwork::listening(std::uint16_t port, bool is_open) {
  if (const auto earlier = acceptors_.extract(port)) world_.cancel(*earlier.mapped());
  if (!is_open) return;
  const auto fiber = acceptors_[port] = std::make_shared<runtime::FiberId>();
  *fiber = world_.spawn("relay-accept", [this, &world = world_, port, wanted = std::weak_ptr{fiber}] {
    constexpr Duration retry = std::chrono::milliseconds{1};
    auto listener = world.listen({"", port});
    for (; !listener; listener = world.listen({"", port})) runtime::sleep_for(world, retry);  // the earlier fiber has it
    while (!wanted.expired()) {
      auto accepted = (*listener)->accept();
      if (!accepted) runtime::sleep_for(world, retry);
      if (accepted && !wanted.expired()) pass_to_program(port, std::move(*accepted));
    }
  });
}

void ServerNetwork::pass_to_program(std::uint16_t port, std::unique_ptr<runtime::Connection> connection) {
  const runtime::Endpoint peer = connection->peer();
  sim::Node* const from = machine_.simulation().find_node(peer.host);
  const auto id = program_.connect(port, {from == nullptr ? supervisor::loopback_ip : hosted_ip(*from), peer.port});
  if (!id) return;
  auto layer = inbound_ == nullptr ? std::make_unique<RelayLayer>() : inbound_->create(machine_, port, from);
  add_relay(*id, std::move(layer))->adopt(std::move(connection));
}

void ServerNetwork::connecting(supervisor::ConnectionId connection, supervisor::Address to) {
  sim::Simulation& simulation = machine_.simulation();
  const auto address = sim::address_with_ip(to.ip == supervisor::loopback_ip ? hosted_ip(machine_) : to.ip);
  if (!address) return program_.refuse(connection, ENETUNREACH);
  add_relay(connection, std::make_unique<RelayLayer>())
      ->connect({simulation.network().host_at(*address), to.port}, supervisor::TimeMode::virtual_time);
}

std::shared_ptr<ByteRelay> ServerNetwork::relay(supervisor::ConnectionId connection) const {
  const auto found = relays_.find(connection);
  return found == relays_.end() ? nullptr : found->second;
}

std::shared_ptr<ByteRelay> ServerNetwork::add_relay(supervisor::ConnectionId connection, std::unique_ptr<RelayLayer> layer) {
  return relays_[connection] = std::make_shared<ByteRelay>(world_, program_, connection, std::move(layer),
                                                           [this, connection] { relays_.erase(connection); });
}

void ServerNetwork::close_all() {
  while (!relays_.empty()) relay(relays_.begin()->first)->killed();
  while (!acceptors_.empty()) listening(acceptors_.begin()->first, false);
}

}  // namespace squall::scenarios
