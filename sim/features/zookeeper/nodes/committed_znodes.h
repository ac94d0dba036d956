// The committed metadata of a ZooKeeper-mode cluster, followed through the transactions of its ensemble.
// It checks each change of a partition's state.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "broker/zookeeper/controller/types.h"
#include "sim/features/quorum/nodes/partition_change_rules.h"
#include "sim/features/quorum/nodes/quorum_invariants.h"
#include "sim/features/zookeeper/nodes/zookeeper_invariants.h"

namespace squall::scenarios {

class CommittedZnodes {
 public:
  // `unclean` outlives this object.
  CommittedZnodes(CheckList& checks, UncleanElections& unclean, PartitionListener listener)
      : checks_{checks}, unclean_{unclean}, listener_{std::move(listener)} {}

  // Called once for each committed transaction, in order.
  void commit(zookeeper::Zxid zxid, ByteView transaction);
  // The znode was created with version 0, or changed.
  void written(zookeeper::Zxid zxid, std::string_view path, ByteView data, std::int32_t version);
  // A KRaft controller has taken over: the znodes are only a delayed copy of its metadata, until a rollback.
  void become_mirror() { is_mirror_ = true; }
  [[nodiscard]] bool is_mirror() const { return is_mirror_; }

  // Null if the partition has no state.
  [[nodiscard]] const raft::PartitionImage* find(std::string_view topic, raft::PartitionKey key) const;
  // The epoch of the broker's last registration; 0 if there was none.
  [[nodiscard]] std::int64_t broker_epoch(NodeId broker) const;

  // Requires the znodes to hold all that a rollback needs of `image`.
  void compare(const Check& check, const raft::MetadataImage& image) const;
  // Called when a KRaft controller records that the znodes have its metadata below `end`.
  std::function<void(Offset end)> on_dual_write = [](Offset) {};
  // Called when a deletion is requested, because brokers drop the topic before its znodes are removed.
  std::function<void(std::string_view topic)> on_topic_deleted = [](std::string_view) {};

 private:
  struct Topic {
    zookeeper::TopicAssignment assignment;
    std::map<std::int32_t, raft::PartitionImage> partitions;
    bool exists = true;
  };

  void topic_written(std::string_view name, ByteView data);
  void state_written(std::string_view name, std::int32_t index, const zookeeper::LeaderAndIsr& state);

  CheckList& checks_;
  Check stale_controller_{checks_, stale_controller_rejected_check};
  Check partition_changes_{checks_, partition_changes_valid_check};
  UncleanElections& unclean_;
  PartitionListener listener_;
  std::map<std::string, Topic, std::less<>> topics_;
  std::map<NodeId, std::int64_t> broker_epochs_;
  std::map<std::string, ByteBuffer> configs_;  // by path
  std::int64_t next_producer_id_ = 0;
  zookeeper::ControllerEpoch controller_epoch_{0};
  bool is_mirror_ = false;
};

}  // namespace squall::scenarios
