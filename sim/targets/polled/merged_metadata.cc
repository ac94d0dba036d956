#include "sim/targets/polled/merged_metadata.h"

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

namespace squall::scenarios {

MergedMetadata::Report MergedMetadata::report_of(const protocol::MetadataResponse& response) {
  Report report{.topics = {}, .brokers = {}, .controller = NodeId{response.controller_id}, .connected = true};
  for (const auto& broker : response.brokers) report.brokers.emplace(broker.node_id);
  for (const auto& topic : response.topics) {
    if (!topic.name || topic.error_code != 0) continue;
    std::vector<raft::PartitionImage> partitions(topic.partitions.size());
    std::size_t placed = 0;
    for (const auto& listed : topic.partitions) {
      const auto index = static_cast<std::size_t>(listed.partition_index);
      if (index >= partitions.size()) break;
      raft::PartitionImage& partition = partitions[index];
      partition.replicas = raft::NodeList::of(listed.replica_nodes);
      partition.in_sync_replicas = raft::NodeList::of(listed.isr_nodes);
      partition.leader = NodeId{listed.leader_id};
      partition.leader_epoch = LeaderEpoch{listed.leader_epoch};
      ++placed;
    }
    if (placed < partitions.size()) continue;  // a ZooKeeper-mode broker has learned of only some partitions so far
    raft::TopicImage& image = report.topics[*topic.name];
    image.name = *topic.name;
    image.id = topic.topic_id;
    for (raft::PartitionImage& partition : partitions) image.partitions.push_back(std::move(partition));
  }
  return report;
}

void MergedMetadata::merge_topic(const raft::TopicImage& topic, const Report& previous, raft::MetadataImage& into) const {
  const auto found = previous.topics.find(topic.name);
  const raft::TopicImage* before = found != previous.topics.end() && found->second.id == topic.id ? &found->second : nullptr;
  if (deleted_.contains(topic.id) || (before != nullptr && *before == topic)) return;
  const raft::MetadataImage::Topic known = into.find(topic.name);
  if (known == nullptr || known->id != topic.id) {
    if (known == nullptr || before == nullptr) into.topics.set(topic.name, std::make_shared<const raft::TopicImage>(topic));
    return;
  }
  raft::TopicImage merged = *known;
  for (std::size_t index = 0; index < topic.partitions.size(); ++index) {
    const raft::PartitionImage& partition = topic.partitions[index];
    const bool is_news = before == nullptr || index >= before->partitions.size() || before->partitions[index] != partition;
    if (index == merged.partitions.size()) {
      merged.partitions.push_back(partition);
    } else if (is_news && partition.leader_epoch >= merged.partitions[index].leader_epoch) {
      merged.partitions.set(index, partition);
    }
  }
  if (merged != *known) into.topics.set(topic.name, std::make_shared<const raft::TopicImage>(std::move(merged)));
}

void MergedMetadata::add(NodeId broker, const protocol::MetadataResponse& response) {
  if (response.brokers.empty()) return;  // it has no metadata yet
  Report report = report_of(response);
  Report& previous = reports_[broker];
  raft::MetadataImage next = image_ == nullptr ? raft::MetadataImage{} : *image_;
  for (const auto& [name, topic] : previous.topics) {
    const auto listed = [&name](const auto& one) { return one.name == name; };
    if (!previous.connected || report.topics.contains(name) || std::ranges::any_of(response.topics, listed)) continue;
    if (topic.id != Uuid{}) deleted_.insert(topic.id);
    if (const auto known = next.find(name); known != nullptr && known->id == topic.id) next.topics.erase(name);
  }
  for (const auto& [name, topic] : report.topics) merge_topic(topic, previous, next);
  for (const NodeId id : previous.brokers) {
    if (!report.brokers.contains(id)) next.brokers.erase(id);
  }
  for (const NodeId id : report.brokers) {
    if (previous.brokers.contains(id)) continue;
    raft::BrokerImage& registration = next.brokers.change(id);
    registration.id = id;
    registration.fenced = false;
  }
  if (report.controller != previous.controller && report.controller != no_node) controller_ = report.controller;
  previous = std::move(report);
  if (image_ != nullptr && next.topics.is_same_version(image_->topics) && next.brokers == image_->brokers) return;
  next.topics_by_id = {};
  for (const auto& [name, topic] : next.topics) {
    if (topic->id != Uuid{}) next.topics_by_id.set(topic->id, topic);
  }
  next.end_offset = next.end_offset + 1;
  image_ = std::make_shared<const raft::MetadataImage>(std::move(next));
}

void MergedMetadata::disconnected(NodeId broker) { reports_[broker].connected = false; }

}  // namespace squall::scenarios
