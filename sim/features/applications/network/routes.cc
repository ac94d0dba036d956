#include "sim/features/applications/network/routes.h"

#include <utility>
#include <vector>

namespace squall::scenarios {

RoutedProgram& RouteTable::add(RoutedProgram program) { return programs_.emplace_back(std::move(program)); }

void RouteTable::remove(const RoutedProgram& program) {
  programs_.remove_if([&](const RoutedProgram& one) { return &one == &program; });
}

RoutedPort& RouteTable::port_of(RoutedProgram& program, std::uint16_t port) {
  RoutedPort& routed = program.ports[port];
  if (routed.simulated == 0) routed.simulated = static_cast<std::uint16_t>(1 + (ports_used_[program.node]++ % UINT16_MAX));
  return routed;
}

// Takes the programs that listen in turn. If none does, the simulated network refuses the connection, unless a fault drops it.
template <class Filter>
std::optional<RouteTable::Route> RouteTable::choose(RoutedProgram& from, std::uint16_t port, Filter accepts) const {
  std::vector<ToProgram> open;
  std::optional<Route> closed;
  for (const RoutedProgram& program : programs_) {
    const auto found = program.ports.find(port);
    if (found == program.ports.end() || !(program.is_replica || &program == &from) || !accepts(program)) continue;
    const ToProgram route{program.node, found->second.simulated};
    if (found->second.is_open) open.push_back(route);
    if (!closed) closed = route;
  }
  if (open.empty()) return closed;
  return open[open.size() == 1 ? 0 : (from.replica + from.turn++) % open.size()];
}

std::optional<RouteTable::Route> RouteTable::broker_at(std::uint16_t port) const {
  if (port < first_routed_broker_port || port >= first_routed_broker_port + brokers_) return std::nullopt;
  return ToBroker{std::size_t{port} - first_routed_broker_port};
}

RouteTable::Route RouteTable::find_on_loopback(RoutedProgram& from, std::uint16_t port) const {
  if (const auto own = from.ports.find(port); own != from.ports.end() && own->second.is_open) {
    return ToProgram{from.node, own->second.simulated};
  }
  // A readiness command must reach its own replica, even if only another one listens.
  const auto is_its_replica = [&](const RoutedProgram& one) { return &one != &from && one.node == from.node; };
  if (const auto replica = choose(from, port, is_its_replica)) return *replica;
  if (const auto broker = broker_at(port)) return *broker;
  const auto is_no_sibling = [&](const RoutedProgram& one) {
    return &one == &from || !from.is_replica || one.application != from.application;
  };
  return choose(from, port, is_no_sibling).value_or(Outside{});
}

RouteTable::Route RouteTable::find(RoutedProgram& from, supervisor::Address to) const {
  if (to.ip == 0 || to.ip >> 24U == supervisor::loopback_ip >> 24U) return find_on_loopback(from, to.port);
  if (to.ip < routed_ip(0, 0) || to.ip >= routed_ip(applications_ + 1, 0)) return Outside{};
  const std::size_t group = (to.ip - routed_ip(0, 0)) >> 8U;
  const std::size_t member = to.ip - routed_ip(group, 0);
  if (group == 0) {
    if (brokers_ == 0 || member > brokers_) return Outside{};
    return member > 0 ? ToBroker{member - 1} : broker_at(to.port).value_or(ToBroker{0});
  }
  const auto has_address = [&](const RoutedProgram& one) {
    return one.application == group - 1 && (member == 0 || one.replica == member - 1);
  };
  return choose(from, to.port, has_address).value_or(Closed{});
}

}  // namespace squall::scenarios
