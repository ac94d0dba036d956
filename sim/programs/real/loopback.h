// Non-blocking TCP sockets on the loopback interface.
#pragma once

#include <cstdint>
#include <expected>

#include "core/runtime/linux/unique_fd.h"

namespace squall::supervisor {

// Sets `port` if it is 0. The error is an errno value.
[[nodiscard]] std::expected<runtime::UniqueFd, int> bind_loopback(std::uint16_t& port, bool listens);
// Likewise for any local address, in host byte order.
[[nodiscard]] std::expected<runtime::UniqueFd, int> bind_ipv4(std::uint32_t ip, std::uint16_t& port, bool listens);
// Empty, with errno set, if no connection can be accepted now.
[[nodiscard]] runtime::UniqueFd accept_loopback(int listener);
// Tries 127.0.0.1 and then ::1. Empty if nothing listens.
[[nodiscard]] runtime::UniqueFd connect_loopback(std::uint16_t port);

}  // namespace squall::supervisor
