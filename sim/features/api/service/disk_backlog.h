// Estimates how long a machine's disks were busy with bursts of work, such as the writeback of its page cache.
// A read or a sync that is queued behind a burst waits for it without any fault.
#pragma once

#include <span>
#include <vector>

#include "core/base/time.h"
#include "sim/targets/node_inspector.h"

namespace squall::scenarios {

class DiskBacklog {
 public:
  // Less work between two samples is part of `Allowances::response`.
  static constexpr Duration burst_min = std::chrono::milliseconds{25};

  // Call about every 100 ms. The first call only sets the baseline.
  void sample(Instant now, std::span<const MachineWork::Device> disks);
  // The total length of the bursts that may have lasted beyond `from`.
  [[nodiscard]] Duration since(Instant from) const;

 private:
  struct Burst {
    Instant ends{};  // at the latest
    Duration length{};
  };
  struct Queue {
    Duration work{};  // at the last sample
    std::vector<Burst> bursts{};
  };

  std::vector<Queue> queues_;
};

}  // namespace squall::scenarios
