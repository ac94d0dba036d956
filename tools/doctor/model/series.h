// One time series: its labels and samples, with queries that tolerate counter resets and gaps.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace squall::doctor {

// Milliseconds since the Unix epoch, as in Prometheus.
using TimeMs = std::int64_t;

// A range of time. Both ends are included.
struct Window {
  TimeMs from_ms = 0;
  TimeMs to_ms = 0;

  [[nodiscard]] double seconds() const { return static_cast<double>(to_ms - from_ms) / 1000; }
};

struct Sample {
  TimeMs time_ms = 0;
  double value = 0;
};

// Both strings belong to the SeriesSet.
struct StoredLabel {
  const std::string* name = nullptr;
  const std::string* value = nullptr;

  bool operator==(const StoredLabel&) const = default;
};

// Evenly spaced samples of one value take constant space, because most series of a large cluster do not change.
class Series {
 public:
  explicit Series(std::vector<StoredLabel> labels) : labels_{std::move(labels)} {}

  // Sorted by name.
  [[nodiscard]] const std::vector<StoredLabel>& labels() const { return labels_; }
  // Empty if there is no such label.
  [[nodiscard]] std::string_view label(std::string_view name) const;

  // Returns false and stores nothing if the value is not finite, or the time is negative, after the year 6000, or not after
  // that of the last sample.
  bool append(TimeMs time_ms, double value);

  [[nodiscard]] bool empty() const { return runs_.empty(); }
  [[nodiscard]] std::size_t size() const { return size_; }  // number of samples
  // The series must not be empty.
  [[nodiscard]] Sample first() const;
  [[nodiscard]] Sample last() const;
  [[nodiscard]] bool is_constant() const;
  // Oldest first. Inside a run of equal values, the times are evened out.
  [[nodiscard]] std::vector<Sample> samples() const;
  [[nodiscard]] std::vector<Sample> samples(Window window) const;

  // Returns the value of the last sample at or before this time.
  [[nodiscard]] std::optional<double> at(TimeMs time_ms) const;
  // For gauges. Each is empty without a sample in the window.
  [[nodiscard]] std::optional<double> mean(Window window) const;
  [[nodiscard]] std::optional<double> max(Window window) const;
  // For counters. A decrease is a reset to zero, and growth is spread evenly over a gap. Each is empty unless the window
  // overlaps the time between two samples. rate() is per second of that overlap.
  [[nodiscard]] std::optional<double> increase(Window window) const;
  [[nodiscard]] std::optional<double> rate(Window window) const;
  // Returns the number of decreases.
  [[nodiscard]] std::size_t resets() const;

 private:
  // `count` samples of one value, evenly spaced after the previous run. The last is at `end_ms`.
  struct Run {
    std::uint64_t end_ms : 47;
    std::uint64_t count : 17;
    double value;
  };

  // Returns the number of runs that end before this time.
  [[nodiscard]] std::size_t runs_before(TimeMs time_ms) const;

  std::vector<StoredLabel> labels_;
  std::vector<Run> runs_;  // Invariant: a run with a count above 1 follows a run of the same value.
  std::size_t size_ = 0;
};

}  // namespace squall::doctor
