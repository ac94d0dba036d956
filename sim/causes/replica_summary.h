// Counts the roles of brokers in all partitions. An update costs only what has changed in the metadata.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <utility>

#include "raft/metadata/metadata_image.h"

namespace squall::scenarios {

class ReplicaSummary {
 public:
  // The numbers of partitions. No entry is 0.
  struct Counts {
    std::map<std::pair<NodeId, NodeId>, std::int64_t> followers;  // by leader and in-sync follower; without internal topics
    std::map<NodeId, std::int64_t> lagging;                       // outside the ISR
    std::map<NodeId, std::int64_t> adding;                        // being added by a reassignment
    bool operator==(const Counts&) const = default;
  };

  // False if it has that image already.
  bool update(const std::shared_ptr<const raft::MetadataImage>& image);
  [[nodiscard]] const Counts& counts() const { return counts_; }

 private:
  // Adds `step` for each partition of `image` that `other`, which may be null, does not share.
  void count_unshared(const raft::MetadataImage& image, const raft::MetadataImage* other, std::int64_t step);
  void count(const raft::PartitionImage& partition, bool is_internal, std::int64_t step);

  std::shared_ptr<const raft::MetadataImage> image_;
  Counts counts_;
};

}  // namespace squall::scenarios
