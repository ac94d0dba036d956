// Finds out how far the other replicas of compacted partitions have cleaned their logs (docs/internals/compaction.md).
//
// Each replica polls its peers itself, so the result does not depend on the leader or the controller. The cleaner starts a poll
// in each of its rounds. Each peer has its own fiber, so an unreachable one delays no other.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <span>

#include "broker/partition/compaction_wire.h"
#include "broker/partition/partition.h"
#include "core/client/connector.h"

namespace squall::broker {

class ReplicaManager;

// The result is empty if the peer is Kafka or an older release. May wait.
[[nodiscard]] client::Result<std::optional<CompactionReports>> query_compaction(client::Connection& peer, NodeId self,
                                                                                std::span<const CompactionQuery> queries,
                                                                                Instant deadline);

class CompactionPoller {
 public:
  // `manager` owns it.
  explicit CompactionPoller(ReplicaManager& manager);

  // Passes the current assignment of a compacted partition to its log. Neither function waits.
  void track(const PartitionRef& partition);
  void stop();

 private:
  struct Peer {
    std::map<ReplicaKey, std::weak_ptr<Partition>> due;
    std::shared_ptr<client::Connection> connection;
    std::optional<runtime::FiberId> fiber;
  };

  void enqueue(const PartitionRef& partition);
  [[nodiscard]] bool connect(NodeId id, Peer& peer);
  void poll(NodeId id, Peer& peer);
  [[nodiscard]] std::optional<Offset> fetched_end(NodeId id, Peer& peer, Partition& partition);

  ReplicaManager& manager_;
  client::Connector connector_;
  std::map<NodeId, Peer> peers_;
};

}  // namespace squall::broker
