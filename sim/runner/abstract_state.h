// Reduces the cluster at a state transition to a number, so that a search can tell new situations from familiar ones.
//
// The number covers the transition, the one before it for the same partition, group or node, how many servers are down or
// paused, whether there is a controller, and the partition's replica counts. It leaves out ids, offsets, epochs and times.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "core/runtime/product_event.h"

namespace squall::scenarios {

struct Cluster;

class AbstractStates {
 public:
  explicit AbstractStates(Cluster& cluster) : cluster_{cluster} {}

  // Nothing for an event that ordinary requests cause.
  [[nodiscard]] std::optional<std::uint64_t> at(const runtime::ProductEvent& event);

 private:
  [[nodiscard]] std::uint64_t servers_state() const;
  [[nodiscard]] std::uint64_t partition_state(std::string_view partition) const;

  Cluster& cluster_;
  std::map<std::string, std::uint64_t, std::less<>> last_transition_;  // by partition, group or node
};

}  // namespace squall::scenarios
