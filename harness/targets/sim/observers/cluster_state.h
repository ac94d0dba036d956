// The facts about the whole cluster that the observers of all nodes share.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "harness/features/quorum/nodes/committed_metadata.h"
#include "harness/features/quorum/nodes/quorum_monitor.h"
#include "harness/features/replication/nodes/partition_monitor.h"
#include "harness/features/transactions/nodes/transaction_monitor.h"
#include "harness/features/zookeeper/nodes/committed_znodes.h"

namespace squall::sim {
class Node;
}  // namespace squall::sim

namespace squall::scenarios {

class TierMonitor;

class ClusterState {
 public:
  ClusterState(const InvariantChecks& the_checks, InvariantScope the_scope);
  ClusterState(const ClusterState&) = delete;
  ClusterState& operator=(const ClusterState&) = delete;

  [[nodiscard]] bool is_checked() const { return !has_lost_track_ && !scope.suspended(); }
  // Whether no fault has ever damaged the server's log with this directory name.
  [[nodiscard]] bool is_undamaged(NodeId server, std::string_view log) const {
    return !scope.disk_corrupted() || !scope.replica_damage(server, log).has_occurred();
  }
  // Forgets the votes and the flushed records of a server whose disks were wiped.
  void wiped(NodeId server);
  // The committed metadata is no longer known, so nothing is checked from now on.
  void lose_track() {
    has_lost_track_ = true;
    scope.lost_track();
  }

  // Only a partition that has had records or an unclean election has a monitor. Null for the others.
  [[nodiscard]] PartitionMonitor* find(raft::PartitionKey key);
  [[nodiscard]] PartitionMonitor& monitor(raft::PartitionKey key, std::string_view topic);
  // Updates the rules that the monitors refer to.
  void update_rules();
  [[nodiscard]] const ReplicationRules& rules() const { return rules_; }

  void producer_ids_received(NodeId broker, std::int64_t first, std::int64_t count);

  const InvariantChecks& checks;
  const InvariantScope scope;
  UncleanElections unclean;
  ElectionMonitor elections{checks};
  TransactionMonitor transactions{checks};
  CommittedMetadata metadata;
  std::shared_ptr<TierMonitor> tiers;  // null without an object store; shared, so that this header needs no definition
  CommittedZnodes znodes;
  std::map<NodeId, std::pair<sim::Node*, std::string>> metadata_logs;  // the machine and path of each copy
  std::uint64_t unanswered_forwards = 0;

 private:
  void partition_committed(raft::PartitionKey key, std::string_view topic, const raft::PartitionImage& state, bool is_unclean);

  ReplicationRules rules_;
  std::map<raft::PartitionKey, PartitionMonitor> partitions_;
  std::map<std::int64_t, std::int64_t> producer_ids_;  // the end of each block, by its first id
  bool has_lost_track_ = false;
};

}  // namespace squall::scenarios
