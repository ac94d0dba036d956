// Faults that affect a seeded share of a node's operations for a limited time, like FoundationDB's BUGGIFY.
// Invariant: no delay that such a fault causes outlasts the fault, or the heal.
#pragma once

#include <algorithm>
#include <bitset>
#include <cstdint>

#include "core/base/random.h"
#include "core/base/time.h"

namespace squall::sim {

enum class TimedFaultKind : std::uint8_t {
  fiber_delay,       // a fiber runs late after a wake-up or at an I/O call; parks may return spuriously
  disk_delay,        // a disk call takes long, so that later calls overtake it
  connection_delay,  // one direction of a connection is late from a random byte on
  connection_stall,  // one direction stops at a random byte and blocks its writer
  request_delay,     // a Kafka request is late, and with it the rest of its connection
  short_io,          // a read or write returns a short count
  descriptor_limit,  // see Node::limit_descriptors
  dns_slow,          // a name look-up takes long
  dns_failure,       // a name look-up fails
  dns_dead_address,  // a name resolves to two addresses, and the first does not respond
};
inline constexpr std::size_t timed_fault_kind_count = static_cast<std::size_t>(TimedFaultKind::dns_dead_address) + 1;

struct TimedFaultOptions {
  Duration duration{};
  std::uint32_t per_million = 1'000'000;  // the share of operations that are affected
  Duration delay_max{};
  std::bitset<128> api_keys{};      // for request_delay: a bit for each API key
  std::size_t descriptors_max = 0;  // for descriptor_limit
};

struct TimedFault {
  Instant until;
  TimedFaultOptions options;
  Random random{0};

  [[nodiscard]] bool active(Instant now) const { return now < until; }
  // Whether an operation at `now` is affected.
  [[nodiscard]] bool sample(Instant now) { return active(now) && random.chance(options.per_million, 1'000'000); }
  // The end of a delay that starts at `now`. Each of the six octaves below `delay_max` is equally likely.
  [[nodiscard]] Instant sample_delay_end(Instant now) {
    const Duration top = options.delay_max / (std::int64_t{1} << random.below(6));
    return now + std::min(random.between(top / 2, top), until - now);
  }
};

}  // namespace squall::sim
