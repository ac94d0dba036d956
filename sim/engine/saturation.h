// Detects when data keeps a disk, a NIC or the CPU of a server busy for at least half of the time. Requests then queue behind
// that data, so no time bound of a healthy cluster holds. A server that is busy without moving data is not saturated,
// and neither is one that moves the same few bytes in a loop.
#pragma once

#include <functional>
#include <optional>
#include <string_view>

#include "sim/targets/node_inspector.h"

namespace squall::scenarios {

class Saturation {
 public:
  struct Load {
    std::string_view busy_device{};  // "disk", "network" or "CPU"; empty if the server is not saturated
    bool is_traffic = false;         // the data passes the network, unlike that of a log recovery or a cleaner
    bool is_busy = false;            // a device is busy, however little data it moves
  };

  // Call about every 100 ms. Fewer than `bytes_per_second_min`, over about a second, are no load.
  // `data_bytes` returns what the server stores, plus what the producers have offered.
  Load sample(Instant now, MachineWork work, std::int64_t bytes_per_second_min,
              const std::function<std::int64_t()>& data_bytes);

 private:
  std::optional<Instant> sampled_;
  MachineWork work_;
  std::int64_t recent_network_bytes_ = 0;
  std::int64_t recent_disk_bytes_ = 0;
  std::int64_t saturating_bytes_ = 0;  // moved while it was busy
  std::int64_t data_bytes_ = 0;        // the last result of `data_bytes`, which visits every file
};

}  // namespace squall::scenarios
