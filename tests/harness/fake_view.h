// A cluster of which every partition looks the same, and as the test says.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "sim/model/atlas.h"

namespace squall::scenarios {

class FakeView final : public ClusterView {
 public:
  [[nodiscard]] NodeId active_controller() const override { return NodeId{101}; }
  [[nodiscard]] std::optional<PartitionView> partition(std::string_view /*topic*/, std::int32_t /*index*/) const override {
    return view;
  }
  [[nodiscard]] bool has_deposed_leader(std::string_view /*topic*/, std::int32_t /*index*/) const override { return deposed; }
  [[nodiscard]] bool has_leader_before(std::string_view /*topic*/, std::int32_t /*index*/, LeaderEpoch epoch) const override {
    return view && view->leader_epoch < epoch;
  }
  [[nodiscard]] bool has_replica_before(std::string_view /*topic*/, std::int32_t /*index*/, LeaderEpoch epoch) const override {
    return follower_epoch && *follower_epoch < epoch;
  }
  bool deposed = false;
  std::optional<LeaderEpoch> follower_epoch;
  std::optional<PartitionView> view = PartitionView{.leader = NodeId{1},
                                                    .replicas = {NodeId{1}, NodeId{2}, NodeId{3}},
                                                    .in_sync = {NodeId{1}, NodeId{2}, NodeId{3}},
                                                    .eligible = {}};
};

}  // namespace squall::scenarios
