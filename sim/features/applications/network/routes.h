// Decides where a program's connection leads (docs/reference/application-network.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <optional>
#include <variant>

#include "sim/model/node_index.h"
#include "sim/programs/host.h"

namespace squall::scenarios {

// The other brokers have the following ports.
inline constexpr std::uint16_t first_routed_broker_port = 9092;

// 198.18.GROUP.MEMBER+1, from a range for tests (RFC 2544) that a real service does not use.
// Group 0 is the brokers, and the others are the applications. Member 0 stands for any member.
[[nodiscard]] constexpr std::uint32_t routed_ip(std::size_t group, std::size_t member) {
  return static_cast<std::uint32_t>(std::size_t{0xC612'0001} + (group << 8U) + member);
}

// In each application's group, the member from which probes come.
inline constexpr std::uint32_t kubelet_member = 253;

struct RoutedPort {
  std::uint16_t simulated = 0;  // programs that share a node may use the same port, so each gets another one there
  bool is_open = false;
};

struct RoutedProgram {
  NodeIndex node = 0;
  std::size_t application = 0;
  std::size_t replica = 0;
  bool is_replica = true;
  std::map<std::uint16_t, RoutedPort> ports{};  // the declared one, and all that it has ever listened on
  std::size_t turn = 0;                         // for its choices among replicas
};

class RouteTable {
 public:
  struct Outside {};
  struct Closed {};  // a host of the run, on which nothing has this port
  struct ToBroker {
    std::size_t index = 0;
  };
  struct ToProgram {
    NodeIndex node = 0;
    std::uint16_t simulated_port = 0;
  };
  using Route = std::variant<Outside, Closed, ToBroker, ToProgram>;

  RouteTable(std::size_t brokers, std::size_t applications) : brokers_{brokers}, applications_{applications} {}

  // The reference is valid until `remove`.
  [[nodiscard]] RoutedProgram& add(RoutedProgram program);
  void remove(const RoutedProgram& program);
  // Adds the port if it is new.
  RoutedPort& port_of(RoutedProgram& program, std::uint16_t port);
  [[nodiscard]] Route find(RoutedProgram& from, supervisor::Address to) const;

 private:
  [[nodiscard]] Route find_on_loopback(RoutedProgram& from, std::uint16_t port) const;
  [[nodiscard]] std::optional<Route> broker_at(std::uint16_t port) const;
  template <class Filter>
  [[nodiscard]] std::optional<Route> choose(RoutedProgram& from, std::uint16_t port, Filter accepts) const;

  std::size_t brokers_;
  std::size_t applications_;
  std::list<RoutedProgram> programs_;
  std::map<NodeIndex, std::size_t> ports_used_;
};

}  // namespace squall::scenarios
