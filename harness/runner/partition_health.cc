#include "harness/runner/partition_health.h"

#include <algorithm>
#include <utility>

namespace squall::scenarios {

PartitionHealth::PartitionHealth(const std::vector<std::string>& topics) {
  for (const std::string& name : topics) topics_.push_back({.name = name, .image = nullptr, .partitions = {}});
}

void PartitionHealth::look(const raft::MetadataImage* image, const std::vector<NodeId>& up, Instant now) {
  last_look_ = now;
  const bool others_are_up = up != up_;
  if (others_are_up) up_ = up;
  for (Topic& topic : topics_) {
    if (image != nullptr) {
      if (const auto found = image->find(topic.name); found != topic.image) take(topic, found, now);
    }
    if (!others_are_up) continue;
    for (Partition& partition : topic.partitions) judge(partition, now);
  }
}

void PartitionHealth::take(Topic& topic, const raft::MetadataImage::Topic& image, Instant now) {
  const raft::MetadataImage::Topic before = std::exchange(topic.image, image);
  const bool same = before != nullptr && image != nullptr && before->id == image->id;
  // What is deleted needs no leader, nor does what this image has not heard of: that there are more partitions by now.
  const std::size_t kept = same ? std::min(topic.partitions.size(), image->partitions.size()) : 0;
  for (std::size_t gone = kept; gone < topic.partitions.size(); ++gone) {
    if (topic.partitions[gone].without_leader_since) --without_leader_;
    if (topic.partitions[gone].lacks_replicas) --under_replicated_;
  }
  topic.partitions.resize(kept);
  if (image == nullptr) return;
  topic.partitions.resize(image->partitions.size());
  image->partitions.visit_unshared(same ? before->partitions : raft::PersistentVector<raft::PartitionImage>{},
                                   [&](std::size_t index) {
                                     const raft::PartitionImage& now_is = image->partitions[index];
                                     Partition& partition = topic.partitions[index];
                                     partition.leader = now_is.leader;
                                     const std::size_t wanted = now_is.replicas.size() - now_is.adding_replicas().size();
                                     const bool lacks = now_is.in_sync_replicas.size() < wanted;
                                     if (lacks != std::exchange(partition.lacks_replicas, lacks)) {
                                       lacks ? ++under_replicated_ : --under_replicated_;
                                     }
                                     judge(partition, now);
                                   });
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
