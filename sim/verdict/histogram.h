// How often a time was how long, in buckets that are the same in every run, so that those of many runs can be added up.
//
// There are four buckets between a power of two and the next, in microseconds: a time is known to a quarter of itself.
#pragma once

#include <bit>
#include <cstdint>
#include <map>

#include "core/base/time.h"

namespace squall::scenarios {

class Histogram {
 public:
  void add(Duration time) { ++counts_[bound(time)]; }

  // By the first whole number of microseconds that is too long for the bucket.
  [[nodiscard]] const std::map<std::int64_t, std::uint64_t>& counts() const { return counts_; }

  [[nodiscard]] static std::int64_t bound(Duration time) {
    const auto us = static_cast<std::uint64_t>(time.count() < 0 ? 0 : time.count() / 1'000);
    if (us < 4) return static_cast<std::int64_t>(us + 1);
    const auto shift = static_cast<int>(std::bit_width(us)) - 3;
    return static_cast<std::int64_t>(((us >> shift) + 1) << shift);
  }

 private:
  std::map<std::int64_t, std::uint64_t> counts_;
};

}  // namespace squall::scenarios
