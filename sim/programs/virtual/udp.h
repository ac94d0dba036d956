// UDP uses the loopback interface of the run's network namespace, which delivers at once. There is no name server.
#pragma once

#include <optional>

#include "sim/programs/virtual/call.h"

namespace squall::supervisor {

// Empty unless `address` points to an IPv4 address.
[[nodiscard]] std::optional<Address> read_address(const Tracee& tracee, Word address);
// Binds a socket that has no port yet. The kernel would choose a random one.
void assign_udp_port(SharedState& shared, const Descriptor& socket, std::uint32_t ip = 0);
// Reports a datagram for the outside, or the name that a DNS query asks for. `to` is empty for a connected socket.
void inspect_datagram(Machine& machine, const Descriptor& socket, std::optional<Address> to, ByteView bytes);

}  // namespace squall::supervisor
