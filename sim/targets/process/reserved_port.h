// A free loopback port that stays reserved for one server, also while that server is down.
#pragma once

#include <cstdint>
#include <expected>
#include <string>

#include "core/runtime/linux/unique_fd.h"

namespace squall::scenarios {

// The socket is bound with SO_REUSEADDR and does not listen. The server can bind the same port, connections are refused while
// it is down, and the kernel gives the port to no other socket that asks for a free one.
struct ReservedPort {
  runtime::UniqueFd socket;
  std::uint16_t number = 0;
};

[[nodiscard]] std::expected<ReservedPort, std::string> reserve_loopback_port();
// Whether a server could not bind this port of 127.0.0.1 now.
[[nodiscard]] bool is_loopback_port_taken(std::uint16_t port);

}  // namespace squall::scenarios
