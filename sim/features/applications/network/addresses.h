// Replaces the brokers' simulated addresses in a response by their real ones.
//
// This happens outside the simulation, so that port numbers do not affect the trace.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>

#include "core/base/bytes.h"
#include "core/base/types.h"

namespace squall::scenarios {

struct BrokerPort {
  NodeId id{};
  std::string name;  // its simulated host
  std::uint16_t port = 0;
  std::string advertised_host = "127.0.0.1";
};

// The frames lack their size. Empty if the response has no address of a broker.
[[nodiscard]] std::optional<ByteBuffer> with_loopback_addresses(ByteView request, ByteView response,
                                                                std::span<const BrokerPort> brokers);

}  // namespace squall::scenarios
