#include "sim/features/replication/partition_health.h"

#include <algorithm>
#include <utility>

#include "sim/scenario/language/value.h"

namespace squall::scenarios {
namespace {

void follow_new_replicas(const raft::PartitionImage& before, const raft::PartitionImage& after, std::vector<NodeId>& joining) {
  if (before.replicas.empty()) return;  // a placeholder
  for (const NodeId id : after.replicas) {
    if (!before.replicas.contains(id) && after.replicas.size() > before.replicas.size()) joining.push_back(id);
  }
  std::erase_if(joining, [&](NodeId id) { return !after.replicas.contains(id) || after.in_sync_replicas.contains(id); });
}

}  // namespace

PartitionHealth::PartitionHealth(const std::vector<std::string>& topics, const std::vector<std::size_t>& min_isr,
                                 Duration session)
    : session_{session} {
  for (const std::string& name : topics) topics_.push_back({.name = name, .image = nullptr, .partitions = {}});
  for (std::size_t at = 0; at < min_isr.size(); ++at) topics_.at(at).default_min_isr = topics_.at(at).min_isr = min_isr[at];
}

void PartitionHealth::look(const raft::MetadataImage* image, const std::vector<NodeId>& up, Instant now) {
  last_look_ = now;
  const bool others_are_up = up != up_;
  if (others_are_up) {
    for (const NodeId id : std::exchange(up_, up)) down_since_[id] = now;
    for (const NodeId id : up_) down_since_.erase(id);
  }
  expire_brokers(now);
  const bool has_new_settings = image != nullptr && !configs_.is_same_version(image->configs);
  if (has_new_settings) configs_ = image->configs;
  for (Topic& topic : topics_) {
    if (image != nullptr) {
      if (const auto found = image->find(topic.name); found != topic.image) take(topic, found, now);
    }
    if (has_new_settings) take_min_isr(topic, *image, now);
    if (!others_are_up) continue;
    for (Partition& partition : topic.partitions) judge(partition, now);
  }
}

void PartitionHealth::expire_brokers(Instant now) {
  std::vector<NodeId> expired;
  for (const auto& [id, since] : down_since_) {
    if (now - since >= session_) expired.push_back(id);
  }
  if (expired == expired_) return;
  expired_ = std::move(expired);
  for (const Topic& topic : topics_) {
    for (std::size_t index = 0; index < topic.partitions.size(); ++index) update_clocks(topic, index, now);
  }
}

void PartitionHealth::take(Topic& topic, const raft::MetadataImage::Topic& image, Instant now) {
  const raft::MetadataImage::Topic before = std::exchange(topic.image, image);
  const bool same = before != nullptr && image != nullptr && before->id == image->id;
  // What is deleted needs no leader, nor does what this image has not heard of: that there are more partitions by now.
  const std::size_t kept = same ? std::min(topic.partitions.size(), image->partitions.size()) : 0;
  for (std::size_t gone = kept; gone < topic.partitions.size(); ++gone) {
    if (topic.partitions[gone].without_leader_since) --without_leader_;
    update_clocks(topic, gone, now);
  }
  topic.partitions.resize(kept);
  if (image == nullptr) return;
  topic.partitions.resize(image->partitions.size());
  image->partitions.visit_unshared(same ? before->partitions : raft::PartitionList{}, [&](std::size_t index) {
    const raft::PartitionImage& now_is = image->partitions[index];
    Partition& partition = topic.partitions[index];
    partition.leader = now_is.leader;
    if (index < kept) follow_new_replicas(before->partitions[index], now_is, partition.joining);
    update_clocks(topic, index, now);
    judge(partition, now);
  });
}

void PartitionHealth::take_min_isr(Topic& topic, const raft::MetadataImage& image, Instant now) {
  std::size_t min_isr = topic.default_min_isr;
  for (const raft::ConfigValues* values :
       {&image.config_of(raft::ConfigResource::broker, ""), &image.config_of(raft::ConfigResource::topic, topic.name)}) {
    const auto found = values->find("min.insync.replicas");
    if (found != values->end()) min_isr = static_cast<std::size_t>(parse_quantity(found->second, Unit::count).value_or(1));
  }
  change_min_isr(topic, min_isr, now);
}

void PartitionHealth::set_min_isr(const std::vector<std::size_t>& min_isr, Instant now) {
  for (std::size_t at = 0; at < topics_.size(); ++at) {
    topics_[at].default_min_isr = min_isr.at(at);
    change_min_isr(topics_[at], min_isr[at], now);
  }
}

void PartitionHealth::change_min_isr(Topic& topic, std::size_t min_isr, Instant now) {
  if (std::exchange(topic.min_isr, min_isr) == min_isr) return;
  for (std::size_t index = 0; index < topic.partitions.size(); ++index) update_clocks(topic, index, now);
}

void PartitionHealth::update_clocks(const Topic& topic, std::size_t index, Instant now) {
  const raft::PartitionImage* const partition =
      topic.image == nullptr ? nullptr : topic.image->partition(static_cast<std::int32_t>(index));
  const bool exists = partition != nullptr && !partition->replicas.empty();
  const auto is_wanted = [&](NodeId id) {
    return !partition->adding_replicas().contains(id) && std::ranges::count(topic.partitions[index].joining, id) == 0;
  };
  const auto wanted = static_cast<std::size_t>(exists ? std::ranges::count_if(partition->replicas, is_wanted) : 0);
  // ZooKeeper mode leaves the last member of an offline partition in its ISR.
  const auto is_alive = [this](NodeId id) { return !std::ranges::binary_search(expired_, id); };
  const bool has_leader = exists && partition->leader != no_node;
  const auto in_sync = static_cast<std::size_t>(has_leader ? std::ranges::count_if(partition->in_sync_replicas, is_alive) : 0);
  const DegradedClock::Key key{topic.name, index};
  under_replicated_.set(key, in_sync < wanted, now);
  below_min_isr_.set(key, in_sync < std::min(topic.min_isr, wanted), now);
  imbalanced_.set(key, exists && !(partition->has_preferred_leader() && is_alive(partition->leader)), now);
}

ReplicationImpact PartitionHealth::times() const {
  return {under_replicated_.result(last_look_), below_min_isr_.result(last_look_), imbalanced_.result(last_look_)};
}

void PartitionHealth::judge(Partition& partition, Instant now) {
  const bool is_led = std::ranges::binary_search(up_, partition.leader);
  if (is_led == !partition.without_leader_since) return;
  if (is_led) {
    gaps_.add(now - *partition.without_leader_since);
    partition.without_leader_since.reset();
    --without_leader_;
  } else {
    partition.without_leader_since = now;
    ++without_leader_;
  }
}

Histogram PartitionHealth::gaps() const {
  Histogram all = gaps_;
  for (const Topic& topic : topics_) {
    for (const Partition& partition : topic.partitions) {
      if (partition.without_leader_since) all.add(last_look_ - *partition.without_leader_since);
    }
  }
  return all;
}

}  // namespace squall::scenarios
