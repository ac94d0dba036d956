// Names to addresses. Numeric hosts are translated at once; others by threads of their own (look_ups.h).
#pragma once

#include <vector>

#include "core/runtime/io.h"
#include "core/runtime/linux/core.h"

namespace squall::runtime {

enum class Purpose : std::uint8_t { connect, listen };

// May wait. In order of preference, at least one. An empty host is any address to listen on, and this machine to connect to.
Result<std::vector<SocketAddress>> resolve(Core& core, const Endpoint& endpoint, Purpose purpose, Instant deadline);

[[nodiscard]] Endpoint endpoint_of(const SocketAddress& address);

}  // namespace squall::runtime
