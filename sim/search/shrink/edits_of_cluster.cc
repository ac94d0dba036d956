#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "sim/search/shrink/edits.h"
#include "sim/search/shrink/renumber.h"

namespace squall::scenarios {
namespace {

// How many brokers, controllers and ZooKeeper servers, and which control.
struct Layout {
  std::int64_t brokers = 1;
  std::int64_t controllers = 0;
  bool combined = false;
  std::int64_t ensemble = 0;

  [[nodiscard]] std::int64_t nodes() const { return brokers + (combined ? 0 : controllers) + ensemble; }
};

void lay_out_as(Scenario& scenario, Layout layout) {
  ClusterSpec& cluster = scenario.cluster;
  renumber_servers(scenario, Selector::Kind::broker, cluster.brokers, layout.brokers);
  if (layout.controllers > 0) renumber_servers(scenario, Selector::Kind::controller, cluster.controllers, layout.controllers);
  renumber_servers(scenario, Selector::Kind::zookeeper, cluster.ensemble, layout.ensemble);
  cluster.brokers = layout.brokers;
  cluster.controllers = layout.controllers;
  cluster.combined = layout.combined;
  cluster.ensemble = layout.ensemble;
  cluster.racks = std::min(cluster.racks, layout.brokers);
  cluster.initial_voters = std::min(cluster.initial_voters, layout.controllers);
  cluster.dynamic_voters = cluster.dynamic_voters && layout.controllers > 0;
  if (layout.ensemble == 0) cluster.ensemble_config.clear();
  if (layout.ensemble == 0 || layout.controllers == 0) scenario.migration.reset();
}

// The smaller counts that are worth a trial.
std::set<std::int64_t> counts_below(std::int64_t now, std::initializer_list<std::int64_t> counts) {
  std::set<std::int64_t> below{counts};
  std::erase_if(below, [&](std::int64_t count) { return count < 1 || count >= now; });
  return below;
}

}  // namespace

std::vector<Edit> drop_workloads(const Scenario& scenario, const Failure&) {
  std::vector<Edit> edits;
  for (std::size_t index = 0; index < scenario.workloads.size(); ++index) {
    edits.push_back({scenario.workloads[index].name, [index](Scenario& one) { set_client_count(one, index, 0); }});
  }
  return edits;
}

std::vector<Edit> drop_clients(const Scenario& scenario, const Failure&) {
  std::vector<Edit> edits;
  for (std::size_t index = 0; index < scenario.workloads.size(); ++index) {
    const std::int64_t now = scenario.workloads[index].clients.least();
    for (const std::int64_t count : counts_below(now, {1, 2, now / 2})) {
      edits.push_back({fmt::format("{} {}", scenario.workloads[index].name, count),
                       [index, count](Scenario& one) { set_client_count(one, index, count); }, count == 1 ? 1 : 0.7});
    }
  }
  return edits;
}

std::vector<Edit> drop_topics(const Scenario& scenario, const Failure&) {
  std::vector<Edit> edits;
  for (const TopicSpec& topic : scenario.topics) {
    const auto apply = [name = topic.name](Scenario& one) {
      std::erase_if(one.topics, [&](const TopicSpec& other) { return other.name == name; });
      for (std::size_t index = one.workloads.size(); index-- > 0;) {
        WorkloadSpec& workload = one.workloads[index];
        if (workload.topic == name && !workload.more_topics.empty()) std::swap(workload.topic, workload.more_topics.front());
        std::erase(workload.more_topics, name);
        const bool needs_topic = workload.kind != WorkloadKind::admin && workload.kind != WorkloadKind::znodes;
        if (needs_topic && workload.topic == name) set_client_count(one, index, 0);
      }
    };
    edits.push_back({topic.name, apply});
  }
  return edits;
}

std::vector<Edit> drop_partitions(const Scenario& scenario, const Failure&) {
  std::vector<Edit> edits;
  for (std::size_t index = 0; index < scenario.topics.size(); ++index) {
    const std::int64_t now = scenario.topics[index].partitions.least();
    for (const std::int64_t count : counts_below(now, {1, 2, now / 2})) {
      edits.push_back({fmt::format("{} {}", scenario.topics[index].name, count),
                       [index, count](Scenario& one) { set_partition_count(one, index, count); }, count == 1 ? 1 : 0.5});
    }
  }
  return edits;
}

// Each alternative but the boldest changes one kind of node, so that a kind that the failure needs does not protect the others.
std::vector<Edit> drop_nodes(const Scenario& scenario, const Failure&) {
  const ClusterSpec& cluster = scenario.cluster;
  const Layout now{cluster.brokers, cluster.controllers, cluster.combined, cluster.ensemble};
  std::vector<Edit> edits;
  const auto offer = [&](std::string key, Layout layout, double likelihood = 1) {
    if (layout.combined) layout.controllers = std::min(layout.controllers, layout.brokers);
    const std::int64_t removed =
        now.nodes() - layout.nodes() + (layout.combined && now.combined ? now.controllers - layout.controllers : 0);
    if (removed <= 0) return;
    edits.push_back({std::move(key), [layout](Scenario& one) { lay_out_as(one, layout); },
                     likelihood * static_cast<double>(std::min<std::int64_t>(removed, 3))});
  };
  constexpr double unlikely = 0.3;  // replication needs several brokers
  if (now.brokers > 0) offer("single node", Layout{}, unlikely);
  for (const std::int64_t brokers : counts_below(now.brokers, {1, 2, 3, now.brokers / 2, now.brokers - 1})) {
    offer(fmt::format("{} brokers", brokers), {brokers, now.controllers, now.combined, now.ensemble},
          brokers < 3 ? unlikely : 1);
  }
  for (const std::int64_t controllers : counts_below(now.controllers, {1, 3, now.controllers - 2})) {
    offer(fmt::format("{} controllers", controllers), {now.brokers, controllers, now.combined, now.ensemble});
  }
  for (const std::int64_t servers : counts_below(now.ensemble, {1, 3, now.ensemble - 2})) {
    offer(fmt::format("{} ZooKeeper servers", servers), {now.brokers, now.controllers, now.combined, servers});
  }
  if (now.brokers == 0) return edits;
  if (now.ensemble > 0) {
    offer("no brokers", {0, 0, false, now.ensemble}, unlikely);
    offer("no ensemble", {now.brokers, std::max<std::int64_t>(1, now.controllers), now.combined || now.controllers == 0, 0});
    offer("no controllers", {now.brokers, 0, false, now.ensemble});
  }
  if (now.controllers > 0 && !scenario.migration) offer("combined", {now.brokers, now.controllers, true, now.ensemble}, 0.5);
  return edits;
}

std::vector<Edit> drop_replicas(const Scenario& scenario, const Failure&) {
  std::vector<Edit> edits;
  for (std::size_t index = 0; index < scenario.topics.size(); ++index) {
    const TopicSpec& topic = scenario.topics[index];
    for (const std::int64_t replicas : counts_below(topic.replication, {1, 2, 3, topic.replication - 1})) {
      edits.push_back({fmt::format("{} {}", topic.name, replicas),
                       [index, replicas](Scenario& one) { one.topics[index].replication = replicas; }});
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
      edits.push_back({fmt::format("{} {}", scenario.workloads[index].name, slower),
                       [index, slower](Scenario& one) {
                         std::optional<Value>& changed = one.workloads[index].rate;
                         if (changed->least() > slower) changed = Value::fixed(slower, Unit::rate);
                       },
                       rate->least() >= 3 * slower && slower > 10'000 ? 6.0 : 1.0});
    }
  }
  return edits;
}

std::vector<Edit> drop_operations(const Scenario& scenario, const Failure&) {
  std::vector<Edit> edits;
  for (std::size_t index = 0; index < scenario.workloads.size(); ++index) {
    for (const AdminOperation operation : scenario.workloads[index].operations) {
      edits.push_back({fmt::format("{} {}", scenario.workloads[index].name, static_cast<int>(operation)),
                       [index, operation](Scenario& one) {
                         std::vector<AdminOperation>& left = one.workloads[index].operations;
                         if (left.size() > 1) std::erase(left, operation);
                       }});
    }
    for (const ZnodeOperation operation : scenario.workloads[index].znode_operations) {
      edits.push_back({fmt::format("{} {}", scenario.workloads[index].name, static_cast<int>(operation)),
                       [index, operation](Scenario& one) {
                         std::vector<ZnodeOperation>& left = one.workloads[index].znode_operations;
                         if (left.size() > 1) std::erase(left, operation);
                       }});
    }
  }
  return edits;
}

}  // namespace squall::scenarios
