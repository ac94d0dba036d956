#include "harness/features/quorum/nodes/replayed_equally.h"

#include <fmt/format.h>

#include "base/assert.h"
#include "raft/metadata/image_builder.h"

namespace squall::scenarios {

std::shared_ptr<const raft::MetadataImage> shared_in_zookeeper_mode(const raft::MetadataImage& image) {
  raft::ImageBuilder builder{image};
  for (const auto& [name, topic] : image.topics) {
    for (std::size_t index = 0; index < topic->partitions.size(); ++index) {
      const raft::PartitionImage& partition = topic->partitions[index];
      if (!partition.is_reassigning() && partition.recovery == raft::LeaderRecovery::recovered) continue;
      protocol::PartitionRecord record;
      record.topic_id = topic->id;
      record.partition_id = static_cast<std::int32_t>(index);
      record.replicas = partition.replicas.ids();
      record.isr = partition.in_sync_replicas.ids();
      record.leader = partition.leader.value();
      record.leader_epoch = partition.leader_epoch.value();
      record.partition_epoch = partition.partition_epoch;
      const bool fits = builder.replay(record, image.end_offset);
      SQUALL_ASSERT(fits, "the record replaces a partition of the image");
    }
  }
  return builder.finish(no_offset);
}

void ReplayedEqually::compare(std::span<const NodeImage> images, Instant at) {
  for (std::size_t one = 0; one < images.size(); ++one) {
    const NodeImage& mine = images[one];
    count();
    if (const auto wrong = raft::wrong_with(*mine.image)) {
      return violated(at, fmt::format("the metadata that {} has replayed up to {} is inconsistent: {}", mine.node,
                                      mine.image->end_offset, *wrong));
    }
    for (std::size_t other = 0; other < one; ++other) {
      if (images[other].image->end_offset != mine.image->end_offset) continue;
      if (const auto differs = raft::difference(*mine.image, *images[other].image)) {
        return violated(at, fmt::format("{} and {} have both replayed the metadata up to {}, but differ in {}", mine.node,
                                        images[other].node, mine.image->end_offset, *differs));
      }
      break;  // that one was compared with the others
    }
  }
}

}  // namespace squall::scenarios
