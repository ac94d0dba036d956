#include "broker/zookeeper/controller/cluster.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"

namespace squall::zookeeper {

Topic& Cluster::add(std::string name, TopicAssignment assignment) {
  const TopicNumber number{static_cast<std::uint32_t>(topics_.size())};
  const bool is_new = names_.emplace(name, number).second;
  SQUALL_ASSERT(is_new, "one topic of a name");
  ids_.insert_or_assign(assignment.id, number);
  auto topic = std::make_unique<Topic>();
  topic->number = number;
  topic->name = std::move(name);
  topic->id = assignment.id;
  topic->partitions.reserve(assignment.partitions.size());
  for (Assignment& replicas : assignment.partitions) topic->partitions.push_back({std::move(replicas), std::nullopt});
  return *topics_.emplace_back(std::move(topic));
}

void Cluster::remove(TopicNumber number) {
  const std::unique_ptr<Topic> topic = std::move(topics_.at(number.value()));
  if (!topic) return;
  names_.erase(topic->name);
  const auto id = ids_.find(topic->id);
  if (id != ids_.end() && id->second == number) ids_.erase(id);
}

Topic* Cluster::find(TopicNumber number) { return topics_.at(number.value()).get(); }
const Topic* Cluster::find(TopicNumber number) const { return topics_.at(number.value()).get(); }

Topic* Cluster::find(std::string_view name) { return const_cast<Topic*>(std::as_const(*this).find(name)); }

const Topic* Cluster::find(std::string_view name) const {
  const auto found = names_.find(name);
  return found == names_.end() ? nullptr : find(found->second);
}

const Topic* Cluster::find(Uuid id) const {
  const auto found = ids_.find(id);
  return found == ids_.end() ? nullptr : find(found->second);
}

Partition* Cluster::find(PartitionRef partition) { return const_cast<Partition*>(std::as_const(*this).find(partition)); }

const Partition* Cluster::find(PartitionRef partition) const {
  const Topic* const topic = find(partition.topic);
  const auto index = static_cast<std::size_t>(partition.partition.value());  // a negative one is past every end
  return topic != nullptr && index < topic->partitions.size() ? &topic->partitions[index] : nullptr;
}

std::size_t Cluster::partition_count() const {
  std::size_t count = 0;
  for (const auto& topic : topics_) count += topic ? topic->partitions.size() : 0;
  return count;
}

bool Cluster::is_online(NodeId broker, PartitionRef partition) const {
  const auto found = brokers.find(broker);
  return found != brokers.end() && !found->second.shutting_down && !found->second.offline.contains(partition);
}

bool Cluster::is_reachable(NodeId broker, PartitionRef partition) const {
  const auto found = brokers.find(broker);
  return found != brokers.end() && !found->second.offline.contains(partition);
}

Nodes Cluster::returned_since_written(const Partition& partition) const {
  Nodes returned;
  if (!partition.state) return returned;
  std::ranges::copy_if(partition.state->in_sync, std::back_inserter(returned), [&](NodeId node) {
    const auto found = brokers.find(node);
    return found != brokers.end() && found->second.epoch > partition.written;
  });
  return returned;
}

std::optional<Zxid> Cluster::newest_isr_epoch(const LeaderAndIsr& state) const {
  std::optional<Zxid> newest;
  for (const NodeId member : state.in_sync) {
    const auto found = brokers.find(member);
    if (found != brokers.end() && (!newest || found->second.epoch > *newest)) newest = found->second.epoch;
  }
  return newest;
}

bool has(const Nodes& nodes, NodeId node) { return std::ranges::find(nodes, node) != nodes.end(); }

Nodes without(const Nodes& nodes, NodeId node) {
  Nodes rest;
  std::ranges::copy_if(nodes, std::back_inserter(rest), [node](NodeId other) { return other != node; });
  return rest;
}

}  // namespace squall::zookeeper
