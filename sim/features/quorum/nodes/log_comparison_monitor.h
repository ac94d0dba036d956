// Checks the elections that follow an unclean shutdown of all replicas (docs/reference/unclean-recovery.md). No loss waiver
// covers these rules:
//
//  - The controller waits for every replica, or for its timeout.
//  - It does not elect a truncated log while a replica that has contacted it has all committed records on disk.
#pragma once

#include <cstdint>
#include <functional>
#include <map>

#include "core/protocol/messages/forward.h"
#include "sim/features/quorum/nodes/partition_change_rules.h"

namespace squall::scenarios {

class LogComparisonMonitor {
 public:
  explicit LogComparisonMonitor(CheckList& checks) : check_{checks, partition_changes_valid_check} {}

  // The controller of `quorum_epoch` has accepted `heartbeat`. `image` is its state.
  void reported(const raft::MetadataImage& image, const protocol::BrokerHeartbeatRequest& heartbeat, LeaderEpoch quorum_epoch);
  // The controller of `quorum_epoch` has committed `change`. `may_be_unclean`: the topic or an operator permits any leader.
  void committed(raft::PartitionKey key, const PartitionTransition& change, const raft::MetadataImage& before,
                 const raft::MetadataImage& after, LeaderEpoch quorum_epoch, bool may_be_unclean);

  Duration timeout{};
  // Whether the files of `other` continue those of `leader` with all the committed records that `leader` lacks.
  std::function<bool(raft::PartitionKey key, NodeId leader, NodeId other)> has_lost_records;

 private:
  struct Contact {
    LeaderEpoch quorum_epoch;
    std::int64_t broker_epoch = -1;
    bool is_damaged = false;
  };
  struct Wait {
    Instant since{};
    std::map<NodeId, Contact> contacts;
  };

  void check_election(raft::PartitionKey key, const PartitionTransition& change, const raft::MetadataImage& image,
                      const Wait& wait, bool may_be_unclean) const;

  Check check_;
  std::map<raft::PartitionKey, Wait> waits_;
};

}  // namespace squall::scenarios
