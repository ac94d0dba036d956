#include "sim/engine/saturation.h"

#include <algorithm>
#include <utility>

namespace squall::scenarios {

Saturation::Load Saturation::sample(Instant now, MachineWork work, std::int64_t bytes_per_second_min,
                                    const std::function<std::int64_t()>& data_bytes) {
  constexpr std::int64_t copies_max = 50;  // for followers, consumers, rebuilds and retries
  constexpr Duration interval_min = std::chrono::milliseconds{50};
  if (sampled_ && now - *sampled_ < interval_min) return {};
  const MachineWork before = std::exchange(work_, std::move(work));
  const std::optional<Instant> from = std::exchange(sampled_, now);
  if (!from) return {};
  const Duration half = (now - *from) / 2;
  for (std::int64_t* const bytes : {&recent_network_bytes_, &recent_disk_bytes_})
    *bytes -= *bytes * std::min<std::int64_t>(to_ms(now - *from), 1'000) / 1'000;
  const std::int64_t earlier_bytes = recent_network_bytes_ + recent_disk_bytes_;
  std::string_view busy = work_.cpu_per_core - before.cpu_per_core >= half ? "CPU" : "";
  for (const auto direction : {&MachineWork::network_in, &MachineWork::network_out}) {
    recent_network_bytes_ += (work_.*direction).bytes - (before.*direction).bytes;
    if ((work_.*direction).time - (before.*direction).time >= half) busy = "network";
  }
  for (std::size_t at = 0; at < std::min(before.disks.size(), work_.disks.size()); ++at) {
    recent_disk_bytes_ += work_.disks[at].bytes - before.disks[at].bytes;
    if (work_.disks[at].time - before.disks[at].time >= half) busy = "disk";
  }
  if (busy.empty() || std::max(recent_network_bytes_, recent_disk_bytes_) < bytes_per_second_min)
    return {.is_busy = !busy.empty()};
  saturating_bytes_ += recent_network_bytes_ + recent_disk_bytes_ - earlier_bytes;
  if (saturating_bytes_ / copies_max >= data_bytes_) data_bytes_ = data_bytes();
  if (saturating_bytes_ / copies_max > data_bytes_) return {};
  return {busy, recent_network_bytes_ >= bytes_per_second_min, true};
}

}  // namespace squall::scenarios
