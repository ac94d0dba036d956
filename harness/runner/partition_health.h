// Which of the declared partitions have no leader that is up, and for how long; which lack replicas in sync.
//
// Asked again and again while metadata changes: it looks only at the partitions that an image does not share with the one
// before, and at all of them when a server came or went.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "base/time.h"
#include "base/types.h"
#include "harness/checks/history/histogram.h"
#include "raft/metadata/metadata_image.h"

namespace squall::scenarios {

class PartitionHealth {
 public:
  explicit PartitionHealth(const std::vector<std::string>& topics);

  // `image` is the newest that a live server has; null: none has one, and what was known of partitions stays. `up` are the
  // servers that are up, in ascending order.
  void look(const raft::MetadataImage* image, const std::vector<NodeId>& up, Instant now);
  [[nodiscard]] std::size_t without_leader() const { return without_leader_; }
  [[nodiscard]] std::size_t under_replicated() const { return under_replicated_; }
  // How long partitions were without a leader, up to the last look.
  [[nodiscard]] Histogram gaps() const;

 private:
  struct Partition {
    NodeId leader = no_node;
    bool lacks_replicas = false;
    std::optional<Instant> without_leader_since;
  };
  struct Topic {
    std::string name;
    raft::MetadataImage::Topic image;
    std::vector<Partition> partitions;
  };
  void take(Topic& topic, const raft::MetadataImage::Topic& image, Instant now);
  void judge(Partition& partition, Instant now);

  std::vector<Topic> topics_;
  std::vector<NodeId> up_;
  Instant last_look_{};
  std::size_t without_leader_ = 0;
  std::size_t under_replicated_ = 0;
  Histogram gaps_;  // those that are over
};

}  // namespace squall::scenarios
