// The files that faults have corrupted or removed, until their repair. `Atlas` decides which loss of records they permit.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "sim/model/history.h"
#include "sim/model/stored_damage.h"

namespace squall::scenarios {

// A running replica that does not await a repair.
struct ReplicaProgress {
  LeaderEpoch epoch = no_epoch;
  Offset high_watermark{0};
  Offset log_end{0};
};

class DamageAtlas {
 public:
  explicit DamageAtlas(History& history) : history_{history} {}

  // A replica of the log has been compacted below `end`, so its batches there may differ from the other replicas'.
  void compacted(std::string_view log, Offset end);
  // Servers on whose disks bytes were damaged.
  [[nodiscard]] const std::set<NodeId>& damaged_servers() const { return damaged_servers_; }
  // Those of them on which any file may be corrupt.
  [[nodiscard]] const std::set<NodeId>& unlocated_damage() const { return unlocated_damage_; }
  // Whether the server's copy of the log in the directory named `log` may differ from the others.
  [[nodiscard]] bool has_damage(std::string_view log, NodeId server) const;
  // The directory names of the logs that faults have damaged at a known place, once per fault, with their servers.
  [[nodiscard]] const std::multiset<std::pair<std::string, NodeId>>& damaged_replicas() const { return damaged_replicas_; }
  [[nodiscard]] int faults_on(NodeId server, std::string_view log) const;
  // Whether the replica's files may be corrupt or incomplete now, by a fault or as a copy of a corrupt replica.
  [[nodiscard]] bool is_unrepaired(NodeId server, std::string_view log) const;
  // Whether a fault has ever damaged the replica, or an unknown place on its server.
  [[nodiscard]] bool was_damaged(NodeId server, std::string_view log) const;
  // The same for any server's replica.
  [[nodiscard]] bool was_damaged_anywhere(std::string_view log) const;
  // The directory names of the logs that peers cannot repair. They may be offline until an operator accepts the loss.
  [[nodiscard]] const std::set<std::string, std::less<>>& beyond_repair() const { return beyond_repair_; }
  // Those of them that have a history.
  [[nodiscard]] const std::set<PartitionId>& lost_partitions() const { return lost_partitions_; }
  // Whether a replica was damaged, and all records are still guaranteed.
  [[nodiscard]] bool expects_repair(PartitionId id) const { return was_damaged_.contains(id) && !damaged_.contains(id); }
  // The corrupt batches of such partitions that are still on a disk.
  [[nodiscard]] std::vector<std::pair<NodeId, StoredDamage>> repairable_corruption() const;
  // Whether the server has such a batch, and its process may have verified it before the fault.
  [[nodiscard]] bool may_serve_corrupt_batch(NodeId server) const;
  // Whether a broker may still serve a corrupt batch from an open file that a fault has removed.
  [[nodiscard]] bool may_have_corruption_in_removed_file() const;

 protected:
  struct DamagedLog {
    NodeId server = no_node;
    StoredDamage damage;
    std::string fault{};                     // as the cause of a waiver
    std::optional<PartitionId> partition{};  // if it has a history
    bool was_committed = false;
    std::vector<NodeId> holders{};    // the in-sync replicas at the time
    bool was_restarted = false;       // a start may have seen the damage
    bool has_new_process = false;     // which verifies each batch at its first read
    bool may_be_truncated = false;    // by log recovery, as a torn write
    std::optional<Instant> served{};  // when the server's newest process began to serve
    const WaiverRecord* unreadable = nullptr;

    // A process keeps using a removed file until it ends.
    [[nodiscard]] bool is_on_disk() const { return damage.is_on_disk ? damage.is_on_disk() : !was_restarted; }
  };

  // A permitted loss that may not have taken effect yet.
  struct PendingLoss {
    const WaiverRule* rule = nullptr;
    WaiverCause cause{};
    bool may_stay_hidden = false;                   // the damage may pass for valid data
    std::int64_t end = 0;                           // the highest log end among the replicas
    std::optional<ReplicaProgress> undamaged_at{};  // where the log stood when its last damage had gone
  };

  [[nodiscard]] bool is_damaged(PartitionId id, NodeId server) const;
  [[nodiscard]] bool is_wholly_lost(PartitionId id) const { return damaged_.contains(id) && damaged_.at(id) == 0; }
  [[nodiscard]] bool is_compacted(const DamagedLog& log) const;

  History& history_;
  std::vector<DamagedLog> damaged_logs_;  // until they are repaired
  std::set<NodeId> damaged_servers_;
  std::set<NodeId> unlocated_damage_;
  std::multiset<std::pair<std::string, NodeId>> damaged_replicas_;
  std::map<std::string, Offset> compacted_ends_;
  std::set<PartitionId> lost_partitions_;
  std::set<std::string, std::less<>> beyond_repair_;
  std::map<PartitionId, std::int64_t> damaged_;        // the offset from which any record may be lost
  std::map<PartitionId, PendingLoss> pending_losses_;  // of the same partitions
  std::set<PartitionId> was_damaged_;
};

}  // namespace squall::scenarios
