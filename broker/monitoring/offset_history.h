// Samples of a partition's high watermark over time, which turn a lag in records into a lag in seconds.
#pragma once

#include <cstddef>
#include <vector>

#include "core/base/time.h"
#include "core/base/types.h"

namespace squall::broker {

// Invariant: times and offsets of the samples do not decrease.
class OffsetHistory {
 public:
  // Older samples are thinned out, so the error of an estimate grows with its age.
  static constexpr std::size_t samples_max = 24;

  struct Sample {
    Instant at;
    Offset end;
  };

  // `now` does not decrease. An `end` that does, after a truncation or for a new topic, discards the samples above it.
  void add(Instant now, Offset end);
  [[nodiscard]] bool empty() const { return samples_.empty(); }
  [[nodiscard]] const Sample& latest() const { return samples_.back(); }
  // The time since the record at `offset` was committed; 0 if it is not. Interpolated between samples. Before the first one it
  // is extrapolated at the average rate, or is a lower bound if the partition has been idle.
  [[nodiscard]] Duration age_of(Offset offset, Instant now) const;

 private:
  void thin_out(Instant now);

  std::vector<Sample> samples_;
};

}  // namespace squall::broker
