// Latency percentiles in bounded memory. They are exact up to `exact_samples_max` samples, and then within 0.4%.
// The count and the maximum are always exact.
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include "sim/verdict/impact/impact.h"

namespace squall::scenarios {

class LatencyRecorder {
 public:
  static constexpr std::int64_t exact_samples_max = 100'000;

  void add(Duration latency) {
    max_ = std::max(max_, latency);
    if (++count_ <= exact_samples_max) return samples_.push_back(latency);
    add_to_histogram(latency);
  }
  void merge(const LatencyRecorder& other);

  [[nodiscard]] std::int64_t count() const { return count_; }
  [[nodiscard]] LatencySummary summary() const;

 private:
  void start_histogram();
  void add_to_histogram(Duration latency);

  // Invariant: all samples are in `samples_` up to `exact_samples_max`, and all are in `buckets_` beyond it.
  std::vector<Duration> samples_;
  std::vector<std::int64_t> buckets_;
  std::int64_t count_ = 0;
  Duration max_{};
};

}  // namespace squall::scenarios
