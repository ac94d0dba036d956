#include "sim/programs/virtual/udp.h"

#include <fmt/format.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>

namespace squall::supervisor {
namespace {

constexpr std::string_view outside_remedy =
    "run that service as another [[application]], replace it with a stub, or use --time real";

// RFC 1035, 4.1: a header of 12 bytes, then labels with their lengths.
std::string queried_name(ByteView query) {
  std::string name;
  for (std::size_t at = 12; at < query.size() && query[at] != 0 && at + query[at] < query.size(); at += query[at] + 1U) {
    if (!name.empty()) name += '.';
    name += as_text(query.subspan(at + 1, query[at]));
  }
  return name;
}

}  // namespace

std::optional<Address> read_address(const Tracee& tracee, Word address) {
  const auto given = tracee.get<sockaddr_in>(address);
  if (given.sin_family != AF_INET) return std::nullopt;
  return Address{ntohl(given.sin_addr.s_addr), ntohs(given.sin_port)};
}

void assign_udp_port(SharedState& shared, const Descriptor& socket, std::uint32_t ip) {
  sockaddr_in address{};
  socklen_t size = sizeof address;
  if (getsockname(socket.copy.get(), reinterpret_cast<sockaddr*>(&address), &size) != 0 || address.sin_port != 0) return;
  address.sin_addr.s_addr = htonl(ip);
  for (int attempt = 0; attempt < UINT16_MAX; ++attempt) {
    address.sin_port = htons(ephemeral_port(shared.udp_ports_used++));
    if (bind(socket.copy.get(), reinterpret_cast<const sockaddr*>(&address), size) == 0 || errno != EADDRINUSE) return;
  }
}

void inspect_datagram(Machine& machine, const Descriptor& socket, std::optional<Address> to, ByteView bytes) {
  sockaddr_in peer{};
  socklen_t size = sizeof peer;
  getpeername(socket.copy.get(), reinterpret_cast<sockaddr*>(&peer), &size);
  const Address address = to.value_or(Address{ntohl(peer.sin_addr.s_addr), ntohs(peer.sin_port)});
  const auto report = [&](std::string what) {
    machine.report({Problem::Kind::outside_connection, std::move(what), std::string{outside_remedy}});
  };
  constexpr std::uint16_t dns_port = 53;
  if (address.port != dns_port) {
    const auto has_it = [&](const Machine* one) { return one->name.ip == address.ip; };
    if (address.ip == 0 || address.ip >> 24U == loopback_ip >> 24U || std::ranges::any_of(machine.shared.machines, has_it))
      return;
    return report(fmt::format("it sent a UDP datagram to {}, which it cannot reach", address.to_string()));
  }
  const std::string name = queried_name(bytes);
  if (name.empty() || name.ends_with(".arpa") || name == "localhost" || name == machine.name.host_name ||
      machine.shared.options.host_names.contains(name)) {
    return;
  }
  report(fmt::format("it looked up the host {}, which is outside the run", name));
}

}  // namespace squall::supervisor
