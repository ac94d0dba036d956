#include "sim/causes/replica_summary.h"

#include "core/base/assert.h"
#include "core/protocol/internal_topics.h"

namespace squall::scenarios {

bool ReplicaSummary::update(const std::shared_ptr<const raft::MetadataImage>& image) {
  if (image == image_) return false;
  if (image_ != nullptr) count_unshared(*image_, image.get(), -1);
  count_unshared(*image, image_.get(), 1);
  image_ = image;
  const auto is_zero = [](const auto& entry) {
    SQUALL_ASSERT(entry.second >= 0, "a partition is subtracted only after it was added");
    return entry.second == 0;
  };
  std::erase_if(counts_.followers, is_zero);
  std::erase_if(counts_.lagging, is_zero);
  std::erase_if(counts_.adding, is_zero);
  return true;
}

void ReplicaSummary::count_unshared(const raft::MetadataImage& image, const raft::MetadataImage* other, std::int64_t step) {
  const raft::PartitionList none;
  for (const auto& [name, topic] : image.topics) {
    const auto known = other == nullptr ? nullptr : other->find(name);
    if (known == topic) continue;
    const bool is_internal = protocol::is_internal_topic(name);
    const raft::PartitionList& own = topic->partitions;
    const raft::PartitionList& others = known == nullptr ? none : known->partitions;
    // The visit may include equal partitions, and need not include the same ones in both directions.
    own.visit_unshared(others, [&](std::size_t index) {
      if (index >= others.size() || &own[index] != &others[index]) count(own[index], is_internal, step);
    });
  }
}

void ReplicaSummary::count(const raft::PartitionImage& partition, bool is_internal, std::int64_t step) {
  for (const NodeId id : partition.adding_replicas()) counts_.adding[id] += step;
  for (const NodeId id : partition.replicas) {
    if (!partition.in_sync_replicas.contains(id)) {
      counts_.lagging[id] += step;
    } else if (id != partition.leader && !is_internal) {
      counts_.followers[{partition.leader, id}] += step;
    }
  }
}

}  // namespace squall::scenarios
