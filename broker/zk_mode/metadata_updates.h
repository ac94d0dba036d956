// What a controller in ZooKeeper mode tells its brokers, as records of the metadata log: so that both control planes make the
// same images (raft/metadata), and everything that works by images need not know which of them there is.
//
// Pure. LeaderAndIsr and UpdateMetadata may say the same of a partition, in either order: the higher epochs win. What they do
// not say is left as it is in an image of nothing: brokers have epoch 0 and no directories.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "broker/partition/partition_table.h"
#include "broker/zookeeper/controller/znodes.h"
#include "core/protocol/messages/leader_and_isr.h"
#include "core/protocol/messages/stop_replica.h"
#include "core/protocol/messages/update_metadata.h"
#include "raft/controller/decision.h"
#include "raft/shell/metadata_loader.h"

namespace squall::broker {

// In a LeaderAndIsr, UpdateMetadata or StopReplica.
template <class Request>
[[nodiscard]] std::uint64_t partitions_told(const Request& request) {
  std::uint64_t count = 0;
  for (const auto& topic : request.topic_states) count += topic.partition_states.size();
  return count;
}

// Of the `type` of an UpdateMetadata, or a LeaderAndIsr: what it does not name is gone.
inline constexpr std::int8_t full_update = 2;

// Whether a controller can mean that: it names each topic once, contradicts no epoch that is known, and leaves no room for more
// partitions than a topic can have. What is not sound is refused as a whole: the functions below make records of what is.
[[nodiscard]] bool is_sound(const raft::MetadataImage& image, const protocol::UpdateMetadataRequest& request);
[[nodiscard]] bool is_sound(const raft::MetadataImage& image, const protocol::LeaderAndIsrRequest& request);
[[nodiscard]] bool is_sound(const raft::MetadataImage& image, const protocol::StopReplicaRequest& request);

// Of a full update, topics stay of which `self` has a replica: such a one is told by StopReplica when its topic goes, and no
// log is to be deleted because a znode was not found.
[[nodiscard]] raft::Records records_of(const raft::MetadataImage& image, const protocol::UpdateMetadataRequest& request,
                                       NodeId self);
// Roles alone: brokers are none of its business. A controller of a quorum says so when they are all (KIP-866): then `self` has
// no replica of other topics any more.
[[nodiscard]] raft::Records records_of(const raft::MetadataImage& image, const protocol::LeaderAndIsrRequest& request,
                                       NodeId self);

// The configuration of a topic or broker, as its znode has it: what has changed, and what is not set any more.
[[nodiscard]] raft::Records records_of(const raft::MetadataImage& image, const std::string& resource,
                                       const zookeeper::ConfigMap& config,
                                       raft::ConfigResource type = raft::ConfigResource::topic);

struct ImageUpdate {
  std::shared_ptr<const raft::MetadataImage> image;
  ImageChange change;
};
// `end_offset` counts the updates. The records fit `before`, as those of above do.
[[nodiscard]] ImageUpdate updated(const raft::MetadataImage& before, const raft::Records& records);

}  // namespace squall::broker
