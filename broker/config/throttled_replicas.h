// The value of a topic's {leader,follower}.replication.throttled.replicas (KIP-73).
#pragma once

#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "core/base/types.h"

namespace squall::broker {

// One topic's list: "0:101,0:102,1:101", "*" for all, or empty for none.
class ThrottledReplicas {
 public:
  // Empty if it is none of these.
  [[nodiscard]] static std::optional<ThrottledReplicas> parse(std::string_view text);
  [[nodiscard]] bool contains(PartitionIndex partition, NodeId replica) const;
  bool operator==(const ThrottledReplicas&) const = default;

 private:
  bool all_ = false;
  std::vector<std::pair<PartitionIndex, NodeId>> listed_;  // sorted
};

}  // namespace squall::broker
