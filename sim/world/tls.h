// TLS in the simulator: identity, trust, host names, expiry, round trips and CPU time, without cryptography.
//
// The handshake crosses the simulated network as short text messages, so every network fault applies to it. Each side checks
// the other's certificate (tls_store.h) by its own wall clock. Later bytes travel unchanged.
#pragma once

#include <cstdint>
#include <expected>
#include <memory>
#include <string>

#include "core/runtime/tls.h"
#include "core/runtime/world.h"

namespace squall::sim {

// CPU time on each side, in units of other costs so that it scales with the hardware profile. These are estimates: 0.5 ms and
// 3 GB/s on the fastest profile.
inline constexpr std::uint64_t tls_handshake_connection_costs = 20;
inline constexpr std::uint64_t tls_byte_checksum_costs = 4;

// `world` outlives the result and its connections.
[[nodiscard]] std::expected<std::shared_ptr<const runtime::TlsCredentials>, std::string> load_sim_credentials(
    runtime::World& world, const runtime::TlsSettings& settings);

}  // namespace squall::sim
