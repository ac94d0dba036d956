#include "sim/features/api/service/disk_backlog.h"

#include <algorithm>
#include <ranges>
#include <utility>

namespace squall::scenarios {

void DiskBacklog::sample(Instant now, std::span<const MachineWork::Device> disks) {
  for (std::size_t at = 0; at < disks.size(); ++at) {
    if (at == queues_.size()) queues_.push_back({.work = disks[at].time});
    Queue& queue = queues_[at];
    const Duration added = disks[at].time - std::exchange(queue.work, disks[at].time);
    if (added < burst_min) continue;
    const Instant starts = queue.bursts.empty() ? now : std::max(now, queue.bursts.back().ends);
    queue.bursts.push_back({.ends = starts + added, .length = added});
  }
}

Duration DiskBacklog::since(Instant from) const {
  Duration total{};
  for (const Queue& queue : queues_) {
    for (const Burst& burst : queue.bursts | std::views::reverse) {
      if (burst.ends <= from) break;
      total += burst.length;
    }
  }
  return total;
}

}  // namespace squall::scenarios
