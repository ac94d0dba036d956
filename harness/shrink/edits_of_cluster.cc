#include <algorithm>
#include <array>
#include <set>

#include "harness/shrink/edits.h"

namespace squall::scenarios {
namespace {

// How many brokers and controllers, and which control.
struct Layout {
  std::int64_t brokers = 1;
  std::int64_t controllers = 0;
  bool combined = false;

  [[nodiscard]] std::int64_t nodes() const { return brokers + (combined ? 0 : controllers); }
  friend auto operator<=>(const Layout&, const Layout&) = default;
};

Edit lay_out_as(Layout layout) {
  return [layout](Scenario& scenario) {
    ClusterSpec& cluster = scenario.cluster;
    cluster.brokers = layout.brokers;
    cluster.controllers = layout.controllers;
    cluster.combined = layout.combined;
    cluster.racks = std::min(cluster.racks, layout.brokers);
    cluster.initial_voters = std::min(cluster.initial_voters, layout.controllers);
    cluster.dynamic_voters = cluster.dynamic_voters && layout.controllers > 0;
  };
}

}  // namespace

std::vector<Edit> drop_workloads(const Scenario& scenario, const Failure&) {
  std::vector<Edit> edits;
  for (std::size_t index = 0; index < scenario.workloads.size(); ++index) {
    edits.push_back(
        [index](Scenario& one) { one.workloads.erase(one.workloads.begin() + static_cast<std::ptrdiff_t>(index)); });
  }
  // Names are for faults that strike by them, which the parser looks after.
  for (std::size_t index = 0; index < scenario.workloads.size(); ++index) {
    if (scenario.workloads[index].name_place.line == 0) continue;
    edits.push_back([index](Scenario& one) { one.workloads[index].name.clear(); });
  }
  return edits;
}

std::vector<Edit> drop_topics(const Scenario& scenario, const Failure&) {
  std::vector<Edit> edits;
  for (const TopicSpec& topic : scenario.topics) {
    edits.push_back([name = topic.name](Scenario& one) {
      std::erase_if(one.topics, [&](const TopicSpec& other) { return other.name == name; });
      std::erase_if(one.workloads, [&](const WorkloadSpec& workload) {
        return workload.kind != WorkloadKind::admin && workload.kind != WorkloadKind::znodes && workload.topic == name;
      });
    });
  }
  return edits;
}

// The fewest nodes first.
std::vector<Edit> drop_nodes(const Scenario& scenario, const Failure&) {
  const ClusterSpec& cluster = scenario.cluster;
  const Layout now{cluster.brokers, cluster.controllers, cluster.combined};
  std::set<std::pair<std::int64_t, Layout>> layouts;
  if (now.nodes() > 1) layouts.insert({1, Layout{}});
  for (const std::int64_t brokers : {std::int64_t{1}, std::int64_t{2}, std::int64_t{3}, now.brokers - 1, now.brokers}) {
    for (const std::int64_t controllers : {std::int64_t{1}, std::int64_t{3}, now.controllers - 1, now.controllers}) {
      for (const bool combined : {true, false}) {
        const Layout one{brokers, controllers, combined};
        const bool fewer = brokers > 0 && brokers <= now.brokers && controllers <= now.controllers && one.nodes() < now.nodes();
        // Brokers beside an ensemble have none.
        const bool led = controllers > 0 ? !combined || controllers <= brokers : controllers == now.controllers && !combined;
        if (fewer && led) layouts.insert({one.nodes(), one});
      }
    }
  }
  std::vector<Edit> edits;
  for (const auto& [nodes, layout] : layouts) edits.push_back(lay_out_as(layout));
  for (std::int64_t servers = 1; servers < cluster.ensemble; servers += 2) {
    edits.push_back([servers](Scenario& one) { one.cluster.ensemble = servers; });
  }
  return edits;
}

std::vector<Edit> drop_replicas(const Scenario& scenario, const Failure&) {
  std::vector<Edit> edits;
  for (std::size_t index = 0; index < scenario.topics.size(); ++index) {
    for (std::int64_t replicas = 1; replicas < scenario.topics[index].replication; ++replicas) {
      edits.push_back([index, replicas](Scenario& one) { one.topics[index].replication = replicas; });
    }
  }
  return edits;
}

// To 100 records a second, or 10; never to as fast as it goes.
std::vector<Edit> slow_down(const Scenario& scenario, const Failure&) {
  std::vector<Edit> edits;
  for (std::size_t index = 0; index < scenario.workloads.size(); ++index) {
    const std::optional<Value>& rate = scenario.workloads[index].rate;
    for (const std::int64_t slower : {100'000, 10'000}) {
      if (!rate || !rate->is_fixed() || rate->least() <= slower) continue;
      edits.push_back([index, slower](Scenario& one) {
        std::optional<Value>& changed = one.workloads[index].rate;
        if (changed->least() > slower) changed = Value::fixed(slower, Unit::rate);
      });
    }
  }
  return edits;
}

std::vector<Edit> drop_operations(const Scenario& scenario, const Failure&) {
  std::vector<Edit> edits;
  for (std::size_t index = 0; index < scenario.workloads.size(); ++index) {
    for (const AdminOperation operation : scenario.workloads[index].operations) {
      edits.push_back([index, operation](Scenario& one) {
        std::vector<AdminOperation>& left = one.workloads[index].operations;
        if (left.size() > 1) std::erase(left, operation);
      });
    }
    for (const ZnodeOperation operation : scenario.workloads[index].znode_operations) {
      edits.push_back([index, operation](Scenario& one) {
        std::vector<ZnodeOperation>& left = one.workloads[index].znode_operations;
        if (left.size() > 1) std::erase(left, operation);
      });
    }
  }
  return edits;
}

}  // namespace squall::scenarios
