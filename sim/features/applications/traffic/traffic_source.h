// The process at the client's end of a connection.
#pragma once

#include <compare>
#include <cstdint>
#include <string>

namespace squall::scenarios {

// Unique within a run.
using TrafficConnectionId = std::uint64_t;

// Empty under `squall serve`, which cannot tell processes apart.
struct TrafficSource {
  std::string application{};
  std::string replica{};          // the name of its node
  std::uint32_t incarnation = 0;  // from 1

  auto operator<=>(const TrafficSource&) const = default;
  [[nodiscard]] bool is_known() const { return !application.empty(); }
};

enum class ProcessChange : std::uint8_t {
  started,
  paused,
  resumed,
  stopping,   // it was sent SIGTERM
  completed,  // it exited with code 0
  failed,     // it exited with another code, or a signal other than Squall's SIGKILL ended it
  killed,     // by a fault, or after its stop timeout
};

}  // namespace squall::scenarios
