// Measures how long partitions stay in one degraded state, such as under-replicated. Each change costs O(log partitions).
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <utility>

#include "sim/verdict/impact/cluster_impact.h"

namespace squall::scenarios {

class DegradedClock {
 public:
  // each_partition: the time ends when that partition leaves the state. all_partitions: when the last one does.
  enum class Span : std::uint8_t { each_partition, all_partitions };
  using Key = std::pair<std::string_view, std::size_t>;  // the topic's name must outlive the clock

  explicit DegradedClock(Span span) : span_{span} {}

  void set(const Key& partition, bool is_degraded, Instant now);
  [[nodiscard]] std::size_t partitions() const { return since_.size(); }
  // Includes the partitions that are still in the state.
  [[nodiscard]] DegradedTime result(Instant now) const;

 private:
  Span span_;
  // Invariant: both hold the same partitions.
  std::map<Key, Instant> since_;
  std::set<std::pair<Instant, Key>> by_age_;
  DegradedTime ended_;
};

}  // namespace squall::scenarios
