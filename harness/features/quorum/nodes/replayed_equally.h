// Nodes that have replayed the metadata log up to the same offset have the same picture of the cluster, and a sound one.
#pragma once

#include <memory>
#include <span>
#include <string>

#include "harness/verdict/check.h"
#include "raft/metadata/metadata_image.h"

namespace squall::scenarios {

struct NodeImage {
  std::string node;
  std::shared_ptr<const raft::MetadataImage> image;  // not null
};

// In ZooKeeper mode, only LeaderAndIsr carries a partition's reassignment and recovery state, so only its replicas can know
// them. Returns `image` without both, and without its offset, which is not comparable there.
[[nodiscard]] std::shared_ptr<const raft::MetadataImage> shared_in_zookeeper_mode(const raft::MetadataImage& image);

class ReplayedEqually final : public Check {
 public:
  ReplayedEqually()
      : Check("replayed_equally", "Nodes that have replayed the same metadata have the same, consistent metadata image.") {}

  // Costs O(partitions) for each of `images`.
  void compare(std::span<const NodeImage> images, Instant at);
};

}  // namespace squall::scenarios
