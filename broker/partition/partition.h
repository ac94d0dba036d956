// One partition of which this broker holds a replica: its log, its role, its high watermark, and who waits for it.
//
// The role and all that follows from it is decided by PartitionCore; this is the shell that carries its effects out on the log.
// Everything that consumers see is below the high watermark. Of a partition without followers it moves here, with what the
// log's flush policy has met, after the append has finished; of any other the core moves it.
//
// What writes to the log (appends, truncation, deletion) counts as a writer. A change of role closes the partition to new
// writers, waits for those under way, and only then steps the core: so no order to the log outlives the role that gave it, and
// no append ends up in another epoch than it was admitted in.
//
// Invariant: while `changing_`, the core is stepped by nobody but `apply` and the writers that it waits for, and nothing is
// served as a leader.
#pragma once

#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "broker/config/topic_config.h"
#include "broker/node/fetch_watch.h"
#include "broker/node/node_observer.h"
#include "broker/partition/core/partition_core.h"
#include "broker/partition/record_deletion.h"
#include "core/base/rare.h"
#include "core/base/types.h"
#include "core/base/uuid.h"
#include "core/log/log.h"
#include "core/protocol/error_code.h"
#include "core/runtime/wait_queue.h"
#include "core/runtime/world.h"

namespace squall::log {
struct AppendGroup;
}  // namespace squall::log

namespace squall::broker {

class Partition;

// What a partition tells the node around it. Must not wait.
class PartitionHost {
 public:
  // Nothing more is to be fetched for it: its role ends, or changes.
  virtual void role_ends(const Partition& partition) = 0;
  // Its role, its registration or its configuration may be another one now.
  virtual void role_begun(const std::shared_ptr<Partition>& partition) = 0;
  // A leader asks the controller for another ISR.
  virtual void ask_controller(Partition& partition, const AlterPartitionAsk& ask) = 0;

 protected:
  ~PartitionHost() = default;
};

struct PartitionSetup {
  NodeId self = no_node;
  ReplicationConfig replication;
  PartitionHost* host = nullptr;              // null: nobody to ask; outlives the partition
  NodeObserver* observer = nullptr;           // optional; outlives the partition
  bool repairs_logs = true;                   // squall.log.repair.enable
  bool groups_flushes = true;                 // squall.log.group.flush.enable
  bool checks_sequence_after_restart = true;  // squall.restart.sequence.check.enable
};

using Brokers = std::shared_ptr<const BrokerDirectory>;

class Partition : public std::enable_shared_from_this<Partition> {
 public:
  // `log` is null if its directory could not hold it: then every use is answered with KAFKA_STORAGE_ERROR. It has no role until
  // `apply`.
  Partition(runtime::World& world, log::TopicPartition name, Uuid topic_id, std::shared_ptr<log::Log> log,
            const PartitionSetup& setup);
  Partition(const Partition&) = delete;
  Partition& operator=(const Partition&) = delete;

  [[nodiscard]] const log::TopicPartition& name() const { return log_ != nullptr ? log_->partition() : seldom_->name; }
  [[nodiscard]] Uuid topic_id() const { return topic_id_; }
  [[nodiscard]] ReplicaKey key() const { return {topic_id_, name().partition}; }
  [[nodiscard]] bool online() const { return log_ != nullptr && !failed_ && !log_->is_offline() && !removed_; }
  // Its directory failed: it leads and follows nothing any more; wakes all waiters.
  void fail();
  // Set once, when the replica goes from this broker; wakes all waiters.
  void remove();
  // Likewise, but its log stays for another `Partition`.
  void close();
  [[nodiscard]] bool removed() const { return removed_; }
  // The directory that it stands in, failed or not; zero if there is no log.
  [[nodiscard]] Uuid directory() const { return log_ == nullptr ? Uuid{} : log_->directory_id(); }
  // Only while online.
  [[nodiscard]] log::Log& log() { return *log_; }
  [[nodiscard]] const log::Log& log() const { return *log_; }

  // ---- configuration ----
  // compression.type, as the topic has it now.
  [[nodiscard]] TopicCompression compression() const { return compression_; }
  // compression.<codec>.level, for that codec.
  [[nodiscard]] std::int32_t compression_level() const { return compression_level_; }
  [[nodiscard]] bool recompresses() const { return compression_ != TopicCompression::producer; }
  void configure(const TopicConfig& config);
  // min.insync.replicas, as the topic has it now.
  [[nodiscard]] std::int32_t min_in_sync() const { return min_in_sync_; }
  // KIP-73: this replica is listed for throttling.
  [[nodiscard]] bool throttled_as_leader() const { return throttled_as_leader_; }
  [[nodiscard]] bool throttled_as_follower() const { return throttled_as_follower_; }

  // The flush policy makes even an append of one record wait for a sync.
  [[nodiscard]] bool next_append_syncs() const;

  // ---- role ----
  // Takes over what metadata says, if it is news. May wait: for writers under way, and for the log. One at a time.
  RoleChange apply(const PartitionRegistration& registration, const Brokers& brokers);
  void brokers_changed(const Brokers& brokers);
  // Serves as the leader of `leader_epoch`.
  [[nodiscard]] bool leads() const { return leads_; }
  [[nodiscard]] bool leads_in(LeaderEpoch epoch) const { return leads_ && leader_epoch() == epoch; }
  [[nodiscard]] LeaderEpoch leader_epoch() const { return core_.registration().leader_epoch; }
  // Counts how often this broker has ceased to lead the partition.
  [[nodiscard]] std::uint64_t leaderships_ended() const { return leaderships_ended_; }
  [[nodiscard]] const PartitionCore& core() const { return core_; }
  // Where its leadership began; no_offset of no leader.
  [[nodiscard]] Offset epoch_start() const;
  // The controller compares this log with the others before the next election, and warns of a possible loss itself.
  void note_log_reported() { is_log_reported_ = true; }

  // ---- as a leader ----
  [[nodiscard]] protocol::ErrorCode admit_produce(std::int16_t acks) const;
  // Appends a client's batches, then moves the high watermark. Admitted just before, without a wait between. May wait.
  std::expected<log::AppendInfo, log::AppendError> append(MutableBytes batches,
                                                          log::AppendOrigin origin = log::AppendOrigin::client,
                                                          const log::TransactionRules& rules = {});
  // The same for the batches of several Produce requests (core/log/partition/append_group.h).
  void append(log::AppendGroup& group);
  // Appends an ABORT marker, unless the transaction has ended or grown since `seen` was copied. Admitted like `append`.
  std::expected<void, log::LogError> abort_abandoned(const log::ProducerEntry& seen, ProducerEpoch marker_epoch);
  // Logs that this leader has aborted a transaction by itself.
  void report_abandoned(const log::ProducerEntry& aborted) const;
  // What became of an append of acks=all that ended at `end`, when `leaderships_ended` was `leadership`; empty: it is not
  // known yet. REQUEST_TIMED_OUT if it never will be here, for the leadership has ended. Kafka answers NOT_LEADER_OR_FOLLOWER,
  // which librdkafka takes for "not persisted": it puts the records into other batches than before, and if the next leader has
  // them after all, they are a gap to it, and the producer has ended (docs/internals/replication.md).
  [[nodiscard]] std::optional<protocol::ErrorCode> outcome(std::uint64_t leadership, Offset end) const;
  // The client gets a successful response to an append of acks=all that was made in `epoch`.
  void acknowledge(LeaderEpoch epoch, Offset end) const {
    if (observer_ != nullptr) observer_->acknowledging(*this, epoch, end);
  }
  // DeleteRecords here; the replicas follow. May wait.
  std::expected<void, protocol::ErrorCode> delete_records_before(Offset offset);
  // The lowest log start of all live replicas.
  [[nodiscard]] Offset low_watermark() const;
  [[nodiscard]] protocol::ErrorCode admit_fetch(NodeId replica, LeaderEpoch leader_epoch, BrokerEpoch broker_epoch) const;
  // A follower's fetch, admitted in `leader_epoch`, was read and did not diverge.
  protocol::ErrorCode replica_fetched(LeaderEpoch leader_epoch, NodeId replica, const FollowerFetch& fetch);
  // `replica_fetched` has succeeded for `fetch`.
  void report_fetch(const ObservedFetch& fetch) const {
    if (observer_ != nullptr) observer_->fetch_counted(*this, fetch);
  }
  void alter_answered(const AlterPartitionAnswered& answer);
  // Whether a check could find anything.
  [[nodiscard]] bool needs_isr_check() const { return leads_ && !alone_ && core_.leader()->needs_isr_check(); }
  void check_isr(std::span<const FollowerRound> rounds);
  void tick();

  // ---- as a follower ----
  // What the next fetch asks for; empty while nothing may be fetched.
  [[nodiscard]] std::optional<FollowerPosition> position() const;
  [[nodiscard]] NodeId fetches_from() const;
  // The leader's answer to a fetch, and its records, which are appended as they lie there. What it returns: the leader is to be
  // asked for its ends. May wait.
  std::optional<FetchTag> fetch_answered(FetchAnswered answer, MutableBytes records);
  std::optional<FetchTag> leader_ends_found(const LeaderEndsFound& found);
  // Ends the search that OFFSET_MOVED_TO_TIERED_STORAGE began: see Log::restart_after_remote. False if that has failed, or
  // `tag` is outdated. May wait.
  bool restore(const FetchTag& tag, Offset log_start, Offset local_start, std::vector<log::EpochStart> epochs,
               ByteView producer_snapshot);
  // Retention has durably moved the log start offset. A follower reports it in its next fetch; a leader does nothing.
  void retention_applied();
  // A follower that lacks only its oldest segments, and cannot copy them now, may be in the ISR.
  void defer_repair(bool is_deferred);
  [[nodiscard]] bool repairs_log() const { return repairs_log_; }
  // Whether this follower's last batch has come from its current leader.
  [[nodiscard]] bool has_copied_from_leader() const { return copied_in_ == leader_epoch(); }
  // A coordinator serves nothing until it has read the whole log, so a damaged leader hands the partition over meanwhile.
  void set_coordinator_loading(bool is_loading) { is_coordinator_loading_ = is_loading; }
  [[nodiscard]] bool is_coordinator_loading() const { return is_coordinator_loading_; }

  // ---- as a mirror (docs/internals/mirroring.md) ----
  void configure_mirror(const MirrorConfig& config);
  // Only a cluster link writes to it, and its batches have the source's leader epochs. This changes only with the leader epoch.
  [[nodiscard]] bool is_mirrored_epoch(LeaderEpoch epoch) const { return epoch < seldom_->mirror_end.first_local_epoch; }
  [[nodiscard]] bool is_mirror() const { return leader_epoch() < seldom_->mirror_end.first_local_epoch; }
  // The response to a client's write.
  [[nodiscard]] protocol::ErrorCode mirror_write_error() const;
  // As Log::end_offset_for_epoch, for followers and consumers.
  [[nodiscard]] log::EpochEnd end_offset_for_epoch(LeaderEpoch epoch) const;
  [[nodiscard]] bool is_being_written() const { return writers_ > 0; }
  // On the leader; all three may wait. `batches` are appended unchanged, and their epochs must be below the leader's.
  std::expected<void, log::LogError> append_mirrored(MutableBytes batches);
  // `offset` is at most the high watermark.
  std::expected<void, log::LogError> advance_mirror_start(Offset offset);
  // Removes all records. `offset` is above the log end.
  std::expected<void, log::LogError> restart_mirror_at(Offset offset);

  // ---- tiered storage (partition_tiered.cc) ----
  // Elected, but the object store may have records after its log end. It does not lead until that is decided.
  [[nodiscard]] bool awaits_store() const { return awaits_store_ && !changing_ && online(); }
  [[nodiscard]] bool is_continuing_from_store() const { return awaits_store_ && writers_ > 0; }
  // Ends `awaits_store`. Waits only if it was a mirror.
  void lead_with_own_log();
  // On an elected replica without writers: replaces the log as Log::restart_after_remote does, aborts the open transactions,
  // and ends `awaits_store`. May wait.
  std::expected<void, log::LogError> lead_after_remote(Offset log_start, Offset local_start,
                                                       std::vector<log::EpochStart> epochs, ByteView producer_snapshot);
  // This leader has moved the log start offset to `end`. Ignored on a broker without tiered storage.
  void note_deletion(Offset end, DeletionCause cause);
  [[nodiscard]] bool has_unrecorded_deletion() const { return seldom_->unrecorded_deletion.end != no_offset; }
  [[nodiscard]] RecordDeletion unrecorded_deletion() const { return seldom_->unrecorded_deletion; }
  // Wakes the low watermark's watchers.
  void deletion_recorded(const RecordDeletion& deletion);

  // Record bytes of clients, counted by the request handlers.
  struct Traffic {
    std::uint64_t produced_bytes = 0;
    std::uint64_t fetched_bytes = 0;
  };
  [[nodiscard]] Traffic& change_traffic() { return seldom_.change().traffic; }
  [[nodiscard]] const Traffic& traffic() const { return seldom_->traffic; }

  // ---- waiting ----
  [[nodiscard]] Offset high_watermark() const { return log_->high_watermark(); }
  // Hear of all that a consumer could be told: the high watermark, the last stable offset, the log start, the role, failures.
  [[nodiscard]] WatchList& watchers() { return watchers_; }
  // Of the log end and the ISR, too: fetches of followers.
  [[nodiscard]] WatchList& replica_watchers() { return replica_watchers_; }
  // Of the followers' log starts.
  [[nodiscard]] WatchList& low_watermark_watchers() { return low_watermark_watchers_; }
  // Wakes them: the log start moved, or the log failed.
  void notify();

 private:
  class Writing;

  [[nodiscard]] LocalLog local_log() const;
  [[nodiscard]] bool begins_anew(const PartitionRegistration& registration) const;
  void take_over(const PartitionRegistration& registration, const Brokers& brokers, RoleChange& role);
  bool begin_epoch(const EpochBegin& begin);
  void note_role();
  [[nodiscard]] bool may_lack_remote_records(const PartitionRegistration& next) const;
  void tell_isr(const std::vector<NodeId>& before) const;
  void carry_out(const LeaderEffects& effects);
  void log_moved();
  void abort_superseded_transactions(log::AppendGroup& group);
  std::optional<FetchTag> carry_out(FollowerEffects effects, MutableBytes records);
  FollowerEffects obey(const LogOrder& order, MutableBytes records);
  FollowerEffects order_ended(const LogOrder& order, const std::expected<void, log::LogError>& done);
  std::expected<void, log::LogError> append_fetched(MutableBytes records, LeaderEpoch epoch);
  template <class Change>
  std::expected<void, log::LogError> change_mirror(const Change& change);
  void end_mirror();

  runtime::World& world_;
  Uuid topic_id_;
  std::shared_ptr<log::Log> log_;
  PartitionHost* host_;
  NodeObserver* observer_;
  PartitionCore core_;
  // What an idle partition does not need.
  struct Seldom {
    log::TopicPartition name;  // only without a log
    raft::MirrorEnd mirror_end;
    RecordDeletion unrecorded_deletion;
    Traffic traffic;
  };
  Rare<Seldom> seldom_;
  // The small ones together: a cluster may have a million partitions.
  NodeId self_;
  std::int32_t min_in_sync_;
  std::int32_t compression_level_ = 0;
  std::uint32_t writers_ = 0;
  TopicCompression compression_ = TopicCompression::producer;
  bool throttled_as_leader_ = false;
  bool throttled_as_follower_ = false;
  bool mirror_is_stopping_ = false;
  bool removed_ = false;
  bool failed_ = false;
  bool awaits_store_ = false;
  bool leads_ = false;
  bool alone_ = false;  // leads, and there is no other replica: the core is not asked
  bool changing_ = false;
  bool is_repair_deferred_ = false;
  bool is_coordinator_loading_ = false;
  bool repairs_log_;  // squall.log.repair.enable
  bool is_log_reported_ = false;
  LeaderEpoch copied_in_ = no_epoch;
  std::uint64_t leaderships_ended_ = 0;
  runtime::WaitQueue settled_;
  WatchList watchers_;
  WatchList replica_watchers_;
  WatchList low_watermark_watchers_;
};

using PartitionRef = std::shared_ptr<Partition>;

// Counts how often `follower` has left the ISR of a partition that this broker leads.
[[nodiscard]] runtime::Counter& follower_shrink_counter(runtime::World& world, NodeId follower);

}  // namespace squall::broker
