// The fault atlas: which acknowledged records a fault may cost, given what the flush policy promises and who else has them.
//
// A record acknowledged with acks=all is on every replica that is in sync. It may be lost only if none of them kept it: while
// one clean replica lives, everything is demanded. A replica is clean unless a fault took away what it had not flushed, and it
// has not been back in sync since. A clean replica that is down does not count for ever: when its session ends, the controller
// takes it out of the ISR, and if whoever is left there has lost what it had not flushed, it leads with what it has (unless the
// clean one has become an eligible leader replica, KIP-966). So the atlas looks again whenever a leader is elected.
// Of the last one it depends on the fault what is still demanded:
//   crash, restart, pause, …      everything: the page cache survives.
//   power cut                     all that the cut left on the disks of the electable replicas, and in any case what the
//                                 policy promised to have flushed:
//                                   flush.messages = 1   all that was acknowledged
//                                   flush.messages = n   all but the last n - 1 of each partition
//                                   flush.ms = t         what was acknowledged t, plus the flush scheduler's period, before
//                                   neither              nothing
//   failed sync                   as at a power cut, for the page cache may forget what such a sync should have saved; the
//                                 broker starts again on the same machine, and must not trust what its page cache shows
//   wiped disk                    nothing
// Bit rot in a batch, or a lost file: the replica is not clean until it is repaired. Everything stays guaranteed while a clean
// replica is electable, unless the damaged one serves a batch that the scrubber cannot repair in time (atlas_damage.cc).
// A phantom or misdirected write to a segment counts likewise. To another file of a log, it counts until the log is replaced.
// Corruption elsewhere: no replica of the server is ever clean again. Once it leads or may serve consumers, nothing
// that is stored is guaranteed, but corruption must be detected, not served.
//
// Where unclean.leader.election.enable is set, an election of a replica out of sync may cost everything from its own high
// watermark on, and what the leader of before still acknowledges until it has heard of its successor. Nothing else is excused
// for that setting.
//
// Consumer groups keep what they are and what they have committed in partitions of the offsets topic. Those are judged like all
// others, but no client sees their records: they are all demanded, or none.
//
// Metadata is flushed before it is acknowledged: it is demanded until a majority of the controllers is wiped or damaged at
// once.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "harness/model/history.h"
#include "harness/scenario/plan/plan.h"
#include "harness/targets/cluster_view.h"
#include "harness/targets/stored_damage.h"
#include "harness/verdict/check_list.h"

namespace squall::scenarios {

struct FlushPolicy {
  std::optional<std::int64_t> messages;
  std::optional<Duration> interval;
};

// What a power cut left of one replica's log.
struct Survivor {
  std::int64_t end = 0;  // the batches below this offset are unchanged
  bool intact = false;   // all batches are
};
using Survivors = std::map<PartitionId, Survivor>;

class Atlas {
 public:
  Atlas(const Plan& plan, History& history, CheckList& checks) : plan_{plan}, history_{history}, checks_{checks} {}

  // Whether at least half of the controllers were wiped or corrupted at once.
  [[nodiscard]] bool metadata_destroyed() const { return is_metadata_destroyed_; }
  void on_metadata_destroyed(std::function<void()> listener) { on_destroyed_.push_back(std::move(listener)); }
  // The server with this name may have lost metadata that it had replayed.
  void on_metadata_forgotten(std::function<void(const std::string&)> listener) { on_forgotten_.push_back(std::move(listener)); }
  // A fault has wiped or corrupted the disk of a ZooKeeper server.
  void znodes_lost(bool is_corrupt);
  [[nodiscard]] bool are_znodes_lost() const { return are_znodes_lost_; }
  void on_znodes_lost(std::function<void(bool is_corrupt)> listener) { on_znodes_lost_.push_back(std::move(listener)); }

  // Who is in sync is seen through `view`, which outlives the atlas.
  void look_through(const ClusterView& view) { view_ = &view; }

  [[nodiscard]] FlushPolicy policy_of(std::string_view topic) const;

  // `leader` has been elected for the partition, and has not served as such yet. `unclean` is what the leader itself was told:
  // in ZooKeeper mode the view does not show it. `high_watermark` gives the leader's own; without it, 0 is assumed.
  void leads(PartitionId partition, NodeId leader, Instant now, bool unclean = false,
             const std::function<std::int64_t()>& high_watermark = nullptr, LeaderEpoch epoch = no_epoch);
  // Call before `leads`. A leader may start its epoch before any metadata image shows it.
  void starts_epoch(PartitionId partition, LeaderEpoch epoch);
  // Takes note of who is in sync again. Called often.
  void look(Instant now);
  // Whether a broker serves, and no fault affects it or its links to other servers.
  using HealthTest = std::function<bool(NodeId)>;
  // Replaces `leads` on a target without server events. Call it before each `look`.
  void waive_unseen_lossy_elections(const HealthTest& is_healthy);
  // Whether a fault of this harm would take the last clean copy of acknowledged records with it, or a majority's metadata.
  [[nodiscard]] bool has_last_copy(Harm harm, const ServerPlan& server, Instant now);
  // A server goes down now by a fault of this harm. What that may cost is excused until it is `recovered`.
  // `cut_power`, if set, carries out the fault and returns what survived it.
  void struck(Harm harm, NodeId server, Instant now, const std::function<Survivors()>& cut_power = nullptr);
  // A controller that lost its disk votes again, under its new one.
  void votes_again(NodeId server) { lost_controllers_.erase(server); }
  // The server's metadata log is intact again, and the server has everything that it needs to vote.
  void metadata_repaired(NodeId server);
  // What the server has stored is damaged, and may be found to be at any time.
  void damaged(NodeId server);
  // One batch or file of the server is damaged. `committed` is the high watermark of its log.
  void damaged_at(NodeId server, StoredDamage damage, Offset committed, Instant now);
  // A replica of the log has been compacted below `end`, so its batches there may differ from the other replicas'.
  void compacted(std::string_view log, Offset end);
  // The server's replica of the log starts at `start`.
  void log_starts_at(NodeId server, std::string_view log, Offset start);
  // A new process of the server starts.
  void launched(NodeId server);
  // The server has found its replica damaged. If it is the elected leader, it may take the partition offline without `leads`.
  void reports_damage(PartitionId partition, NodeId server);
  // The server serves again.
  void recovered(NodeId server, Instant now);
  // Flushes may be late from now until `until`: the disk or the processor is slow, or stands still.
  void slowed(Instant now, Instant until);
  // The server's flush timer stops with records still unflushed: its process dies, or a log directory fails.
  void flushes_stopped(NodeId server, Instant now);
  // The server has recovered all its logs, which flushes them.
  void flushes_resumed(NodeId server) { flushes_stopped_at_.erase(server); }
  // The server's syncs may fail, so a flush policy by time guarantees nothing there.
  void sync_failed(NodeId server) { failed_syncs_.insert(server); }
  // The flush policy changed: it promises nothing until the record at `offset` is acknowledged, which flushes the earlier ones.
  void flush_policy_applies_from(const PartitionHistory& partition, std::int64_t offset) {
    flush_policy_from_[partition.name()] = offset;
  }
  // Servers on whose disks bytes were damaged.
  [[nodiscard]] const std::set<NodeId>& damaged_servers() const { return damaged_servers_; }
  // Those of them on which any file may be corrupt.
  [[nodiscard]] const std::set<NodeId>& unlocated_damage() const { return unlocated_damage_; }
  // Whether a fault has ever damaged the server's metadata log or snapshots, at a known place.
  [[nodiscard]] bool had_metadata_damage(NodeId server) const { return metadata_damaged_.contains(server); }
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
  // Whether damage may explain an error of `server` at any time since `since`. `no_node` stands for any server.
  [[nodiscard]] bool may_serve_damage(NodeId server, Instant since) const;
  // Whether a fault may have changed a metadata file of the server that has no checksum, such as its votes.
  [[nodiscard]] bool has_undetectable_metadata_damage(NodeId server) const {
    return unlocated_damage_.contains(server) || undetectable_metadata_damage_.contains(server);
  }
  // Whether a fault permits the quorum to lose committed metadata, although a majority is intact.
  [[nodiscard]] bool may_lose_metadata() const { return controller_wiped_ || has_misleading_controller_; }
  // The invariants have stopped, because the committed metadata is no longer known.
  void invariants_lost_track() { have_invariants_lost_track_ = true; }
  [[nodiscard]] bool have_invariants_lost_track() const { return have_invariants_lost_track_; }
  // The directory names of the logs that peers cannot repair. They may be offline until an operator accepts the loss.
  [[nodiscard]] const std::set<std::string, std::less<>>& beyond_repair() const { return beyond_repair_; }
  // Those of them that have a history.
  [[nodiscard]] const std::set<PartitionId>& lost_partitions() const { return lost_partitions_; }
  // Whether a replica was damaged, and all records are still guaranteed.
  [[nodiscard]] bool expects_repair(PartitionId id) const { return was_damaged_.contains(id) && !damaged_.contains(id); }
  // The corrupt batches of such partitions that are still on a disk.
  [[nodiscard]] std::vector<std::pair<NodeId, StoredDamage>> repairable_corruption() const;
  // Whether a broker may still serve a corrupt batch from an open file that a fault has removed.
  [[nodiscard]] bool may_have_corruption_in_removed_file() const;
  // Empty unless the scrubber runs often and fast enough to finish a pass within a scenario.
  [[nodiscard]] std::optional<Duration> scrub_interval() const;
  // How often the server's disks were wiped.
  [[nodiscard]] int wipes(NodeId server) const { return static_cast<int>(wipes_.count(server)); }
  [[nodiscard]] bool controller_wiped() const { return controller_wiped_; }
  [[nodiscard]] bool controller_corrupted() const { return controller_corrupted_; }
  // Servers that may have lost metadata which they had replayed.
  [[nodiscard]] const std::set<NodeId>& forgetful_servers() const { return forgetful_servers_; }

 private:
  using Replica = std::pair<PartitionId, NodeId>;
  struct Unclean {
    std::int64_t floor = 0;                                          // what it kept for certain
    std::int64_t promise = 0;                                        // what the flush policy alone guarantees
    std::optional<Instant> served;                                   // when it served again; nothing: not yet
    std::pair<LeaderEpoch, std::int32_t> newest_view{no_epoch, -1};  // the leader and partition epoch, since the harm
    std::int32_t harmed_in = -1;                                     // the partition epoch at the latest harm, if known
  };

  struct DamagedLog {
    NodeId server = no_node;
    StoredDamage damage;
    std::optional<PartitionId> partition{};  // if it has a history
    std::string_view harm_if_served{};       // the reason of the waiver; empty: none is needed
    bool was_restarted = false;
    std::optional<Instant> served{};  // when the server's newest process began to serve

    // A process keeps using a removed file until it ends.
    [[nodiscard]] bool is_on_disk() const { return damage.is_on_disk ? damage.is_on_disk() : !was_restarted; }
  };
  static constexpr std::string_view no_intact_replica = "a replica was corrupt or lacked files, and no intact one was in sync";
  // A restarted replica may stay in the ISR for this long, until its broker registers again.
  static constexpr Duration stale_for = std::chrono::seconds{5};

  [[nodiscard]] bool is_damaged(PartitionId id, NodeId server) const;
  [[nodiscard]] bool is_compacted_elsewhere(const DamagedLog& log) const;
  [[nodiscard]] std::string_view harm_if_served(const DamagedLog& log) const;
  [[nodiscard]] bool is_repaired(const DamagedLog& log, Instant now);
  void review_damage(Instant now);
  [[nodiscard]] bool may_have_unseen_unclean_election(PartitionId id);
  void waive_unseen_unclean_elections();
  [[nodiscard]] bool may_elect_wiped_replica(PartitionId id, const PartitionView& partition,
                                             const HealthTest& is_healthy) const;
  void damaged_replica_leads(PartitionId id, NodeId leader, bool unclean, Instant now);
  void give_up_repair(const DamagedLog& log, std::string_view reason);

  // As it is, or as it was when somebody last knew; null: nobody ever did. Good until the next call.
  [[nodiscard]] const PartitionView* seen(PartitionId id);
  [[nodiscard]] bool may_elect_uncleanly(std::string_view topic) const;
  [[nodiscard]] bool another_is_clean(PartitionId id, const PartitionView& partition, NodeId struck, Instant now) const;
  [[nodiscard]] bool flush_policy_applies(const PartitionHistory& partition, Instant at) const;
  [[nodiscard]] bool is_as_after_a_crash(PartitionId id, NodeId server, const Survivor& survivor) const;
  [[nodiscard]] std::int64_t kept_by_electable(PartitionId id, const PartitionView& partition, NodeId struck) const;
  // The offset below which an in-sync replica survives a power cut at `now`. Without `timely_until`, flush.ms does not count.
  [[nodiscard]] std::int64_t promised(const PartitionHistory& partition, Instant now,
                                      std::optional<Instant> timely_until) const;
  [[nodiscard]] Instant flushes_timely_until(NodeId server, Instant now, Duration interval) const;
  [[nodiscard]] std::int64_t promised_by(PartitionId id, NodeId server, Instant now) const;
  void note_electable(Instant now);
  void harm_replica(PartitionId id, NodeId server, Harm harm, const Survivor& survivor, Instant now);
  [[nodiscard]] bool is_controller(NodeId server) const;
  [[nodiscard]] bool has_deposed_leader(PartitionId id) const;
  [[nodiscard]] bool may_serve_lost_records(PartitionId id) const;
  void note_lossy_election(PartitionId id, LeaderEpoch epoch);
  void waive_late_leader(PartitionId id, LeaderEpoch epoch);
  void lose_metadata_with(NodeId server);
  void forget_metadata_of(NodeId server);
  void waive_corrupt(PartitionId id);
  void excuse(PartitionId id, std::int64_t floor, const WaiverRule& rule, WaiverCause why, Instant until = end_of_time);
  // `what` follows the server's name.
  [[nodiscard]] WaiverCause cause(NodeId server, std::string_view what, Instant at) const;

  const Plan& plan_;
  History& history_;
  CheckList& checks_;
  std::vector<std::function<void()>> on_destroyed_;
  std::vector<std::function<void(const std::string&)>> on_forgotten_;
  std::vector<std::function<void(bool)>> on_znodes_lost_;
  bool is_metadata_destroyed_ = false;
  bool are_znodes_lost_ = false;
  const ClusterView* view_ = nullptr;
  bool controller_wiped_ = false;
  bool controller_corrupted_ = false;
  bool has_misleading_controller_ = false;  // its damage may pass for valid data
  bool has_copyable_damage_ = false;        // likewise in a partition that the atlas does not follow
  bool have_invariants_lost_track_ = false;
  std::vector<std::pair<Instant, Instant>> slow_periods_;  // disjoint, by time
  std::map<NodeId, Instant> flushes_stopped_at_;
  std::vector<std::optional<PartitionView>> last_seen_;  // by id, for when nobody is left to ask
  std::map<Replica, Unclean> unclean_;                   // until they are in sync again
  std::map<Replica, Instant> electable_since_;
  std::set<PartitionId> damaged_;  // excused for good
  std::map<PartitionId, LeaderEpoch> started_epochs_;
  std::map<PartitionId, LeaderEpoch> lossy_epochs_;        // of the newest election that was permitted to lose records
  std::set<PartitionId> unclean_elections_;                // excused until the leader of before knows
  std::set<PartitionId> unseen_lossy_elections_;           // those of them that are waived until they are fully replicated
  std::map<NodeId, std::set<PartitionId>> excused_until_;  // whose return ends the excuse
  std::map<std::string, std::int64_t> flush_policy_from_;  // by partition name
  std::set<NodeId> lost_controllers_;
  std::set<NodeId> damaged_servers_;
  std::set<NodeId> unlocated_damage_;
  std::set<NodeId> metadata_damaged_;
  std::set<NodeId> undetectable_metadata_damage_;
  std::map<NodeId, Instant> repaired_at_;  // of each server's latest repair
  std::multiset<std::pair<std::string, NodeId>> damaged_replicas_;
  std::set<NodeId> starting_;             // launched, and not serving yet
  std::vector<DamagedLog> damaged_logs_;  // until they are repaired
  std::map<std::string, Offset> compacted_ends_;
  std::set<PartitionId> was_damaged_;
  std::set<PartitionId> lost_partitions_;
  std::set<std::string, std::less<>> beyond_repair_;
  std::multiset<NodeId> wipes_;
  std::set<NodeId> failed_syncs_;
  std::set<NodeId> forgetful_servers_;
};

}  // namespace squall::scenarios
