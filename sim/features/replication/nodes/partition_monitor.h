// The replication invariants of one partition (KIP-101, KIP-279, KIP-497, KIP-966).
//
// The monitor knows the log of each replica as it is on disk, and the ISR and ELR as the controller has committed them.
// The log of a replica that is down stays as it was when the process ended.
//
// Kafka permits the loss of committed records in two cases: after an unclean election, and, without ELR, when the last ISR
// member loses unflushed data. The monitor then starts again from the new leader's log, and ignores earlier leaders.
#pragma once

#include <algorithm>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "broker/node/node_observer.h"
#include "raft/metadata/metadata_image.h"
#include "sim/features/replication/nodes/replication_invariants.h"
#include "sim/model/logs/log_shape.h"
#include "sim/targets/batch_tree.h"

namespace squall::scenarios {

// The guarantees that depend on the metadata mode.
struct ReplicationRules {
  bool checks_broker_epochs = false;       // a fetch of an earlier incarnation does not count for the ISR (KIP-903)
  bool excludes_unclean_restarts = false;  // a broker that may have lost data leaves the ISR and the ELR (KIP-966)
  bool has_exact_partition_epochs = true;  // false during a migration, when two controllers number the changes
};

// What a leader believes when it makes a decision.
struct LeaderView {
  NodeId node;
  LeaderEpoch epoch;
  std::int32_t partition_epoch = 0;
  std::span<const NodeId> in_sync;
  std::size_t min_in_sync = 1;  // at most the number of replicas
};

class PartitionMonitor {
 public:
  // `rules` and `batches` outlive the monitor. A re-created topic has the same tree and another id.
  PartitionMonitor(CheckList& checks, const ReplicationRules& rules, std::string name, BatchTree& batches, Uuid topic_id = {})
      : isr_{checks, isr_has_committed_check}, rules_{rules}, name_{std::move(name)}, batches_{batches}, topic_id_{topic_id} {}
  PartitionMonitor(const PartitionMonitor&) = delete;
  PartitionMonitor& operator=(const PartitionMonitor&) = delete;

  [[nodiscard]] Subject subject(NodeId node) const {
    return {.topic = partition_.topic, .partition = partition_.partition, .server = node};
  }

  // ---- the controller ----
  // The controller has committed `state`, with an unclean election if `unclean`.
  void committed(const raft::PartitionImage& state, bool unclean);
  // Whether the log of `node` is a prefix of that of `other`, and only `other` has all committed records.
  [[nodiscard]] bool has_records_lost_by(NodeId node, NodeId other) const;

  // ---- logs ----
  // The reference is valid until a method is called for a new replica.
  [[nodiscard]] const LogShape& log(NodeId node) { return replica(node).log; }
  // A process has opened the replica.
  void loaded(NodeId node, LogShape log);
  // After `loaded`: the controller does not know of the restart yet, so until the next load it may count on the earlier log.
  void loaded_before_registration(NodeId node) { replica(node).is_unregistered = true; }
  void removed(NodeId node);
  void flushed(NodeId node, Offset end);
  // The repair of this follower may replace its log by a copy of the leader's, which is shorter after a loss.
  void may_copy_leader(NodeId node);
  void log_start_moved(NodeId node, Offset start);
  // The highest log start that any replica has had.
  [[nodiscard]] Offset log_start_max() const { return log_start_max_; }
  // The topic is compacted, or once was.
  void set_compacted() { is_compacted_ = true; }
  [[nodiscard]] bool is_compacted() const { return is_compacted_; }
  // `content` is set if the topic is compacted.
  void leader_appended(NodeId node, LeaderEpoch epoch, const BatchHeader& batch, std::optional<LoggedBatch> content = {});
  // The leader of a mirror has appended a batch of another cluster, with that cluster's epoch. The link's checks compare it.
  void leader_mirrored(NodeId node, LeaderEpoch epoch, const BatchHeader& batch);
  void follower_appended(NodeId node, const BatchHeader& batch, const std::optional<LoggedBatch>& content = {});
  // The follower of the leader of `epoch` is about to truncate its log.
  void truncating(NodeId node, LeaderEpoch epoch, Offset end);
  void truncated(NodeId node, LogShape log);

  // ---- tiered storage ----
  struct InSyncLog {
    NodeId node;
    const LogShape* log = nullptr;
    Offset local_start;
  };
  void local_start_moved(NodeId node, Offset start) { replica(node).local_start = start; }
  // The first offset in the replica's files; its log start without tiered storage.
  [[nodiscard]] Offset local_start(NodeId node) { return std::max(replica(node).local_start, log(node).start); }
  // The observed members of the committed ISR.
  [[nodiscard]] std::vector<InSyncLog> in_sync_logs() const;
  // False if the leader of the batch's epoch wrote something else at its offset.
  [[nodiscard]] bool was_written(const BatchHeader& batch) const;
  // Ignores the base offset and the leader epoch, which the CRC does not cover.
  [[nodiscard]] bool was_written_anywhere(const BatchHeader& batch) const {
    return batches_.has_checksum(topic_id_, batch.crc);
  }
  [[nodiscard]] bool was_written_at_offset(const BatchHeader& batch) const {
    return batches_.has_checksum(topic_id_, batch.crc, batch.base);
  }

  // ---- damaged replicas ----
  // The replica's files cannot be trusted, so nothing is required of it until it is `loaded` again.
  void unobserved(NodeId node, Offset log_start);
  void unobserved_leader(const LeaderView& leader, Offset high_watermark);
  // The unobserved leader of a mirror has copied its source up to `end`, possibly with gaps.
  void unobserved_mirror(Offset end) { mirrored_end_ = std::max(mirrored_end_, end); }
  // A fault has wiped the node's disks.
  void wiped(NodeId node);
  // Whether a replica may have to copy a compacted log again: committed records may be lost, some replica was damaged or led
  // after a wipe before it had rejoined the ISR (its compaction history is inherited), or this one was added or removed and has
  // not joined the ISR since. An absence alone is no reason.
  [[nodiscard]] bool may_have_outdated_copy(NodeId node) const {
    return is_compacted_ && (tracked_from_ > LeaderEpoch{0} || had_damage_ || new_copies_.contains(node));
  }
  [[nodiscard]] Offset high_watermark_max() const { return high_watermark_max_; }

  // ---- decisions ----
  void leads(const LeaderView& leader, Offset high_watermark);
  void follows(NodeId node, LeaderEpoch epoch, Offset high_watermark);
  // A leader that is still offline raises its high watermark, to drop the transaction states below `end`.
  void drops_states(Offset end) { high_watermark_max_ = std::max(high_watermark_max_, end); }
  // The leader of `epoch` has counted `fetch` as a follower's progress.
  void fetch_counted(NodeId leader, LeaderEpoch epoch, const broker::ObservedFetch& fetch);
  void high_watermark_advanced(const LeaderView& leader, Offset high_watermark);
  // The leader acknowledges an acks=all append that it made in `epoch`.
  void acknowledging(const LeaderView& leader, Offset high_watermark, LeaderEpoch epoch, Offset end);

 private:
  struct Replica {
    NodeId node;
    LogShape log{};
    std::vector<LogShape> lost{};  // its logs before the restarts that shortened them
    Offset flushed{0};
    LeaderEpoch leads = no_epoch;
    bool is_unobserved = false;
    bool is_unregistered = false;
    Offset local_start{0};

    [[nodiscard]] bool once_had(LogPrefix prefix) const;
  };

  Replica& replica(NodeId node) {
    for (Replica& one : replicas_) {
      if (one.node == node) return one;
    }
    return add_replica(node);
  }
  [[gnu::noinline]] Replica& add_replica(NodeId node);
  [[nodiscard]] const Replica* leader_of(LeaderEpoch epoch) const;
  [[nodiscard]] std::optional<BatchTree::Original> original_of(const BatchHeader& batch) const;
  void require_prefix(NodeId node, std::string_view role, LogPrefix prefix, bool may_have_lost_it);
  void check_view(const LeaderView& leader) const;
  void check_min_in_sync(const LeaderView& leader, Offset end) const;
  void restart_from(LeaderEpoch epoch);

  Check isr_;
  Check divergence_{isr_.list(), logs_never_diverge_check};
  const ReplicationRules& rules_;
  std::string name_;
  Subject partition_ = log_subject(name_);
  raft::PartitionImage state_;  // has no replicas until the controller has committed something
  std::vector<Replica> replicas_;
  BatchTree& batches_;
  Uuid topic_id_;
  std::set<LeaderEpoch> unobserved_epochs_;  // the tree lacks some of their appends
  LogPrefix committed_{no_epoch, Offset{0}};
  LeaderEpoch committed_in_ = no_epoch;  // the epoch of the leader that committed it
  LeaderEpoch tracked_from_{0};          // the commits of earlier leaders may be lost
  Offset high_watermark_max_{0};         // on any leader
  Offset log_start_max_{0};              // on any replica
  Offset mirrored_end_{0};
  bool is_compacted_ = false;
  bool had_damage_ = false;
  std::set<NodeId> new_copies_;
  std::set<NodeId> wiped_;  // until they join the ISR as followers
};

}  // namespace squall::scenarios
