// The replicas outside the ISR, of all topics, by broker. An update visits only the partitions that have changed.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "raft/metadata/metadata_image.h"

namespace squall::scenarios {

class LaggingReplicas {
 public:
  using Name = std::pair<std::string, std::int32_t>;

  // A null image changes nothing.
  void update(std::shared_ptr<const raft::MetadataImage> image);

  // Invariant: no set is empty.
  [[nodiscard]] const std::map<NodeId, std::set<Name>>& by_broker() const { return by_broker_; }
  [[nodiscard]] const raft::MetadataImage& image() const { return *image_; }
  // `no_node` if the partition has no leader, or does not exist.
  [[nodiscard]] NodeId leader_of(const Name& name) const;

 private:
  void update_topic(const std::string& name, const raft::TopicImage* before, const raft::TopicImage* after);

  std::shared_ptr<const raft::MetadataImage> image_ = std::make_shared<const raft::MetadataImage>();
  std::map<NodeId, std::set<Name>> by_broker_;
};

}  // namespace squall::scenarios
