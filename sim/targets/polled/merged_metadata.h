// Merges the Metadata responses of several brokers into one picture of the cluster. It does no I/O.
//
// A response does not say how old it is, and an isolated broker repeats old metadata for as long as it is asked. So only the
// differences from the same broker's previous response are applied, and never those of an older leader epoch.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>

#include "core/base/types.h"
#include "core/protocol/messages/metadata.h"
#include "raft/metadata/metadata_image.h"

namespace squall::scenarios {

class MergedMetadata {
 public:
  // `response` covers all topics.
  void add(NodeId broker, const protocol::MetadataResponse& response);
  // The broker's next response may come from a new process, so what it lacks has not necessarily been deleted.
  void disconnected(NodeId broker);

  // Has topics, with leaders, replicas and ISRs, and the unfenced brokers. `end_offset` counts the changes. Null until the
  // first response.
  [[nodiscard]] const std::shared_ptr<const raft::MetadataImage>& image() const { return image_; }
  // The controller in ZooKeeper mode. A KRaft broker names a random broker instead.
  [[nodiscard]] NodeId controller() const { return controller_; }

 private:
  struct Report {
    std::map<std::string, raft::TopicImage> topics;
    std::set<NodeId> brokers;
    NodeId controller = no_node;
    bool connected = false;
  };

  [[nodiscard]] static Report report_of(const protocol::MetadataResponse& response);
  void merge_topic(const raft::TopicImage& topic, const Report& previous, raft::MetadataImage& into) const;

  std::map<NodeId, Report> reports_;
  std::set<Uuid> deleted_;
  std::shared_ptr<const raft::MetadataImage> image_;
  NodeId controller_ = no_node;
};

}  // namespace squall::scenarios
