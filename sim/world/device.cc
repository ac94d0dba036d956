#include "sim/world/device.h"

#include <algorithm>

namespace squall::sim {

void Device::limit(std::uint64_t iops, std::uint64_t bytes_per_second) {
  iops_limit_ = iops;
  bandwidth_limit_ = bytes_per_second;
}

Instant Device::turn(Instant now, std::uint64_t bytes, std::uint64_t bytes_per_second, Duration latency) {
  constexpr std::uint64_t second = 1'000'000'000;
  const std::uint64_t iops = iops_limit_ != 0 ? std::min(iops_limit_, profile_.iops) : profile_.iops;
  const std::uint64_t rate = bandwidth_limit_ != 0 ? std::min(bandwidth_limit_, bytes_per_second) : bytes_per_second;
  const std::uint64_t transfer = bytes / rate * second + bytes % rate * second / rate;
  const std::uint64_t slot = second / std::max<std::uint64_t>(iops, 1);
  const auto slowed = [this](std::uint64_t ns) { return Duration{static_cast<std::int64_t>(ns * percent_ / 100)}; };
  const Duration time = slowed(std::max(transfer, slot));
  work_.add(bytes, time);
  free_at_ = std::max({free_at_, now, stalled_until_}) + time;
  return free_at_ + slowed(static_cast<std::uint64_t>(latency.count()));
}

Instant Device::read(Instant now, std::uint64_t bytes) {
  return turn(now, bytes, profile_.read_bytes_per_second, profile_.latency);
}

Instant Device::write(Instant now, std::uint64_t bytes) {
  return turn(now, bytes, profile_.write_bytes_per_second, profile_.latency);
}

// A device runs one cache flush at a time, and those that arrive meanwhile share the next one, as in Linux's block layer.
// The sync latency of a profile includes that wait at normal speed.
Instant Device::flush(Instant now) {
  if (percent_ <= 100) return turn(now, 0, profile_.write_bytes_per_second, profile_.sync_latency);
  const Instant ready = turn(now, 0, profile_.write_bytes_per_second, Duration{});
  if (ready > flush_start_) {
    flush_start_ = std::max(ready, flush_end_);
    flush_end_ = flush_start_ + profile_.sync_latency * static_cast<std::int64_t>(percent_) / 100;
  }
  return flush_end_;
}

}  // namespace squall::sim
