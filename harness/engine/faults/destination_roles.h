// Resolves the selectors within `destination(...)` against the destination cluster of a link.
#pragma once

#include <algorithm>
#include <string_view>
#include <vector>

#include "harness/engine/cluster.h"
#include "harness/scenario/language/selector.h"

namespace squall::scenarios {

class DestinationRoles final : public Roles {
 public:
  explicit DestinationRoles(const Cluster& cluster) : cluster_{cluster}, view_{*cluster.destination.view} {}

  [[nodiscard]] std::vector<std::size_t> brokers() const override {
    return nodes_where([](const ServerNode& one) { return one.plan->is_broker; });
  }
  [[nodiscard]] std::vector<std::size_t> controllers() const override {
    return nodes_where([](const ServerNode& one) { return one.plan->is_controller; });
  }
  [[nodiscard]] std::vector<std::size_t> active_controller() const override {
    return nodes_where([this](const ServerNode& one) { return one.plan->id == view_.active_controller(); });
  }
  [[nodiscard]] std::vector<std::size_t> standby_controllers() const override {
    return nodes_where([this](const ServerNode& one) {
      return one.plan->is_controller && one.plan->id != view_.active_controller() && cluster_.target.has_process(one.node);
    });
  }
  [[nodiscard]] std::vector<std::size_t> leader(std::string_view topic, std::int32_t partition) const override {
    const auto known = view_.partition(topic, partition);
    return nodes_where([&](const ServerNode& one) { return known && one.plan->id == known->leader; });
  }
  [[nodiscard]] std::vector<std::size_t> coordinator(std::string_view group) const override {
    return leader(offsets_topic, cluster_.destination.plan->offsets_partition_of(group));
  }
  [[nodiscard]] std::vector<std::size_t> followers(std::string_view topic, std::int32_t partition,
                                                   bool in_sync) const override {
    const auto known = view_.partition(topic, partition);
    return nodes_where([&](const ServerNode& one) {
      return known && one.plan->id != known->leader &&
             std::ranges::count(in_sync ? known->in_sync : known->replicas, one.plan->id) > 0;
    });
  }
  [[nodiscard]] std::vector<std::size_t> rack(std::int32_t /*number*/) const override { return {}; }
  [[nodiscard]] std::vector<std::size_t> clients() const override { return {}; }
  [[nodiscard]] std::vector<std::size_t> clients_of(std::string_view /*workload*/) const override { return {}; }

 private:
  template <class Wanted>
  [[nodiscard]] std::vector<std::size_t> nodes_where(const Wanted& wanted) const {
    std::vector<std::size_t> nodes;
    for (const ServerNode& server : cluster_.destination.servers) {
      if (wanted(server)) nodes.push_back(server.node);
    }
    return nodes;
  }

  const Cluster& cluster_;
  const ClusterView& view_;
};

}  // namespace squall::scenarios
