// A rate that several share: a NIC's direction, a link's bandwidth, a device's transfer. First come, first served.
#pragma once

#include <algorithm>
#include <cstdint>

#include "core/base/time.h"
#include "core/base/uint128.h"

namespace squall::sim {

// The totals of what a device has been given to do, including what is still in its queue.
struct DeviceWork {
  std::int64_t bytes = 0;
  Duration time{};

  void add(std::uint64_t more_bytes, Duration more_time) {
    bytes += static_cast<std::int64_t>(more_bytes);
    time += more_time;
  }
};

class Throttle {
 public:
  // 0: without limit.
  explicit Throttle(std::uint64_t bytes_per_second = 0) { set_rate(bytes_per_second); }

  // Takes a turn for `bytes` behind all that came before; returns when they are through.
  Instant take(Instant now, std::uint64_t bytes) {
    if (free_at_ < now) free_at_ = now;
    const Duration time = bytes_per_second_ == 0 ? Duration{} : cost(bytes);
    free_at_ += time;
    work_.add(bytes, time);
    last_delay_ = free_at_ - now;
    return free_at_;
  }
  void set_rate(std::uint64_t bytes_per_second) {
    bytes_per_second_ = bytes_per_second;
    inverse_ = bytes_per_second == 0 ? 0 : UINT64_MAX / bytes_per_second;
  }
  // How long a packet would queue now. Turns may be taken ahead of time, and the wait for those is not queueing.
  [[nodiscard]] Duration backlog(Instant now) const { return std::clamp(free_at_ - now, Duration{}, last_delay_); }
  [[nodiscard]] std::uint64_t rate() const { return bytes_per_second_; }
  [[nodiscard]] const DeviceWork& work() const { return work_; }

 private:
  [[nodiscard]] Duration cost(std::uint64_t bytes) const {
    constexpr std::uint64_t second = 1'000'000'000;
    if (bytes < bytes_per_second_) return Duration{static_cast<std::int64_t>(divide(bytes * second))};
    const std::uint64_t whole = divide(bytes);
    const std::uint64_t rest = bytes - whole * bytes_per_second_;
    return Duration{static_cast<std::int64_t>(whole * second + divide(rest * second))};
  }
  // By the rate, without a division, which is dear: the product with its inverse is right, or too small by one.
  [[nodiscard]] std::uint64_t divide(std::uint64_t value) const {
    const auto quotient = static_cast<std::uint64_t>((static_cast<uint128>(value) * inverse_) >> 64);
    return value - quotient * bytes_per_second_ < bytes_per_second_ ? quotient : quotient + 1;
  }

  std::uint64_t bytes_per_second_ = 0;
  std::uint64_t inverse_ = 0;  // 2^64 / rate
  Instant free_at_;
  Duration last_delay_{};
  DeviceWork work_;
};

}  // namespace squall::sim
