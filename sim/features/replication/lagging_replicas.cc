#include "sim/features/replication/lagging_replicas.h"

namespace squall::scenarios {

void LaggingReplicas::update(std::shared_ptr<const raft::MetadataImage> image) {
  if (image == nullptr) return;
  const auto before = std::exchange(image_, std::move(image));
  if (before->topics.is_same_version(image_->topics)) return;
  for (const auto& [name, topic] : before->topics) {
    if (!image_->topics.contains(name)) update_topic(name, topic.get(), nullptr);
  }
  for (const auto& [name, topic] : image_->topics) update_topic(name, before->find(name).get(), topic.get());
  std::erase_if(by_broker_, [](const auto& one) { return one.second.empty(); });
}

void LaggingReplicas::update_topic(const std::string& name, const raft::TopicImage* before, const raft::TopicImage* after) {
  if (before == after) return;
  const raft::PartitionList none;
  const auto& old_partitions = before == nullptr ? none : before->partitions;
  const auto& new_partitions = after == nullptr ? none : after->partitions;
  const auto for_each_lagging = [&](const auto& partitions, const auto& others, const auto& change) {
    partitions.visit_unshared(others, [&](std::size_t index) {
      const raft::PartitionImage& partition = partitions[index];
      for (const NodeId replica : partition.replicas) {
        if (!partition.in_sync_replicas.contains(replica))
          change(by_broker_[replica], Name{name, static_cast<std::int32_t>(index)});
      }
    });
  };
  for_each_lagging(old_partitions, new_partitions, [](std::set<Name>& names, const Name& one) { names.erase(one); });
  for_each_lagging(new_partitions, old_partitions, [](std::set<Name>& names, const Name& one) { names.insert(one); });
}

NodeId LaggingReplicas::leader_of(const Name& name) const {
  const auto topic = image_->find(name.first);
  const raft::PartitionImage* const partition = topic == nullptr ? nullptr : topic->partition(name.second);
  return partition == nullptr ? no_node : partition->leader;
}

}  // namespace squall::scenarios
