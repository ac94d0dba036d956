// When the reassignment of a partition is complete (KIP-455): the rule of ZooKeeper mode.
#pragma once

#include <algorithm>
#include <optional>
#include <vector>

#include "core/base/types.h"

namespace squall {

// Who stays of `replicas` when those in `removing` go. Nothing until all of them are in sync: those too that the partition had
// before (KAFKA-15665).
[[nodiscard]] inline std::optional<std::vector<NodeId>> reassigned(std::vector<NodeId> replicas,
                                                                   const std::vector<NodeId>& removing,
                                                                   const std::vector<NodeId>& in_sync) {
  const auto is_in = [](const std::vector<NodeId>& nodes) {
    return [&nodes](NodeId node) { return std::ranges::find(nodes, node) != nodes.end(); };
  };
  std::erase_if(replicas, is_in(removing));
  if (replicas.empty() || !std::ranges::all_of(replicas, is_in(in_sync))) return std::nullopt;
  return replicas;
}

}  // namespace squall
