// What the clients of a run know: which records they sent, which were acknowledged at which offset, which were read where.
// The checks compare each new observation with it before it is added.
//
// `RecordHistory` has every record by its sender. The slots are an index by offset of the records that the log must hold: a
// lost tail leaves that index, because other records may take its offsets. All times are the simulation's own.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/base/partition_map.h"
#include "core/base/rare.h"
#include "core/base/run_map.h"
#include "core/base/time.h"
#include "sim/model/compacted_keys.h"
#include "sim/model/preloaded_records.h"
#include "sim/model/sent_records.h"
#include "sim/verdict/waiver_ledger.h"

namespace squall::scenarios {

using PartitionId = std::uint32_t;  // index in the history

// The checks that a rule for `History::permit_loss` waives.
inline constexpr std::string_view record_loss_checks =
    "acknowledged_survive reads_stable no_duplicates offsets_dense offsets_for_times positions_kept watermarks_monotonic "
    "order_kept timestamps_kept/moved_preload responses_valid/sequence_lost responses_valid/corrupt_batch";

inline constexpr std::string_view damaged_beyond_repair = "a fault damaged the log beyond repair";  // as a waiver's cause

struct Slot {
  static constexpr std::uint8_t acknowledged = 1;
  static constexpr std::uint8_t read = 2;
  static constexpr std::uint8_t swept = 4;  // read again after the heal
  std::uint64_t sequence = 0;
  ClientId client = 0;
  std::uint8_t flags = 0;
  [[nodiscard]] bool known() const { return flags != 0; }
  [[nodiscard]] bool same(ClientId other_client, std::uint64_t other_sequence) const {
    return client == other_client && sequence == other_sequence;
  }
};

class PartitionHistory {
 public:
  PartitionHistory(std::string topic, std::int32_t partition) : topic_{std::move(topic)}, partition_{partition} {}

  [[nodiscard]] const std::string& topic() const { return topic_; }
  [[nodiscard]] std::int32_t partition() const { return partition_; }
  [[nodiscard]] std::string name() const;
  [[nodiscard]] Subject subject(SubjectRange offsets = {}) const {
    return {.topic = topic_, .partition = partition_, .offsets = offsets};
  }

  // ---- what was sent ----
  [[nodiscard]] RecordHistory& records() { return created_records(); }
  [[nodiscard]] const RecordHistory& records() const { return created_records(); }
  // The next sequence of `client` here; the record counts as sent, with that timestamp (-1: not told).
  std::uint64_t next_sequence(ClientId client, std::int64_t timestamp_ms = -1);
  [[nodiscard]] std::uint64_t sent(ClientId client) const {
    const SentRecords* from = records_ == nullptr ? nullptr : records_->find(client);
    return from == nullptr ? 0 : static_cast<std::uint64_t>(from->count);
  }
  // The timestamp that its producer gave it; -1: not told.
  [[nodiscard]] std::int64_t timestamp_ms(ClientId client, std::uint64_t sequence) const {
    const auto index = static_cast<std::int64_t>(sequence);
    return is_preloader(client) ? preload_->timestamp_ms(index) : records_->find(client)->timestamps.at(index).ms;
  }
  // Saves their memory in a run that looks up no offset by time.
  void forget_timestamps() { keeps_timestamps_ = false; }
  void set_idempotent(ClientId client) { records().sender(client).is_ordered = true; }

  // ---- what stands where ----
  // Transaction markers take offsets at which a consumer gets no record.
  void allow_gaps() { has_gaps_ = true; }
  [[nodiscard]] bool has_gaps() const { return has_gaps_; }
  void allow_compaction() {
    allow_gaps();
    compacted_keys_ = std::make_unique<CompactedKeys>();
  }
  // Null unless `produce` workloads write a compacted topic.
  [[nodiscard]] CompactedKeys* compacted_keys() const { return compacted_keys_.get(); }
  // The lowest offset at or after `from` that compaction cannot have removed.
  [[nodiscard]] std::int64_t first_required(std::int64_t from, bool after_final_read = false) const {
    return compacted_keys_ ? compacted_keys_->first_required(from, after_final_read) : from;
  }
  // Not `known` if nothing was observed there.
  [[nodiscard]] Slot slot(std::int64_t offset) const {
    if (offset < 0 || offset >= end_) return {};
    const Origin origin = slots_->origins.at(offset);
    const int flags = (slots_->acknowledged.at(offset) ? Slot::acknowledged : 0) | (slots_->read.at(offset) ? Slot::read : 0) |
                      (slots_->swept.at(offset) ? Slot::swept : 0);
    return {static_cast<std::uint64_t>(offset + origin.to_sequence), origin.client, static_cast<std::uint8_t>(flags)};
  }
  // The end of the slots from `offset` on that have the same flags and consecutive records of one client.
  [[nodiscard]] std::int64_t slot_run_end(std::int64_t offset) const {
    if (offset < 0) return 0;
    return std::min({slots_->origins.run_end(offset), slots_->acknowledged.run_end(offset), slots_->read.run_end(offset),
                     slots_->swept.run_end(offset)});
  }
  [[nodiscard]] std::int64_t end() const { return end_; }
  // Indexes `count` guaranteed records with consecutive offsets and sequences.
  void note(std::int64_t offset, ClientId client, std::uint64_t sequence, std::uint8_t flag, std::int64_t count = 1);
  // Batches acknowledged at `at` end before `end_offset`.
  void note_acknowledged_until(Instant at, std::int64_t end_offset) { acknowledgements_.emplace_back(at, end_offset); }
  // One past the last offset that had been acknowledged at `at`.
  [[nodiscard]] std::int64_t acknowledged_until(Instant at) const;

  // A broker began to lead in `epoch`.
  void note_leader(Instant at, std::int32_t epoch) { leaders_.emplace_back(at, epoch); }
  // When a broker first led in an epoch after `epoch`; `end_of_time` if none has.
  [[nodiscard]] Instant superseded_at(std::int32_t epoch) const {
    const auto later = std::ranges::find_if(leaders_, [epoch](const auto& one) { return one.second > epoch; });
    return later == leaders_.end() ? end_of_time : later->first;
  }

  // ---- existing data; it counts as acknowledged ----
  void note_preload(const PreloadedRecords& records, Instant at);
  [[nodiscard]] const PreloadedRecords& preload() const { return *preload_; }
  [[nodiscard]] bool is_preloader(ClientId client) const { return client == preload_client && preload_->batches > 0; }
  // After the heal, the leader's log has the preloaded batches in [from, to).
  void note_verified_preload(std::int64_t from, std::int64_t to);
  [[nodiscard]] std::int64_t first_unverified(std::int64_t offset) const {
    if (offset < inherited_preload_end()) return inherited_preload_end();
    return slots_->swept.at(offset) ? slots_->swept.run_end(offset) : offset;
  }

  // The records below `end` come from another cluster, where those below `preloaded_end` were preloaded. The link's checks
  // compare them. Its markers leave gaps.
  void inherit(std::int64_t end, std::int64_t preloaded_end) {
    allow_gaps();
    inherited_end_ = end;
    inherited_preload_end_ = preloaded_end;
  }
  [[nodiscard]] std::int64_t inherited_end() const { return inherited_end_; }
  [[nodiscard]] std::int64_t inherited_preload_end() const { return std::min(inherited_preload_end_, excused_from()); }

  // ---- what may have been deleted on purpose ----
  // Records below may be gone. Retention by time or size: anything may.
  void allow_deletion_below(std::int64_t offset) { deletable_below_ = offset > deletable_below_ ? offset : deletable_below_; }
  [[nodiscard]] std::int64_t deletable_below() const { return deletable_below_; }
  // Some replica has moved its log start. A later leader may have a lower one.
  void note_log_start(std::int64_t offset) { highest_log_start_ = std::max(highest_log_start_, offset); }
  [[nodiscard]] std::int64_t highest_log_start() const { return highest_log_start_; }
  // An acknowledged DeleteRecords: the records below `below` are gone for good, unless a later loss is permitted.
  struct Deletion {
    std::int64_t below = 0;
    Instant sent{};
    Instant acknowledged{};
  };
  void note_deletion(const Deletion& deletion) {
    if (deletion.below > deletion_->below) deletion_.change() = deletion;
  }
  // Whether a read that was asked for at `begun` must not show `offset` any more.
  [[nodiscard]] bool deleted(Instant begun, std::int64_t offset) const {
    return offset < deletion_->below && begun > deletion_->acknowledged &&
           (deletion_->below <= std::min(floor_, deletion_floor_) || deletion_->sent > excused_until());
  }

  // ---- what a fault may have cost ----
  // The ledger's records of `History::permit_loss`, oldest first.
  [[nodiscard]] const std::vector<WaiverRecord*>& losses() const { return losses_; }
  // The start of the lowest tail that may be lost for a request that began at `begun`; INT64_MAX if there is none.
  [[nodiscard]] std::int64_t lost_from(Instant begun) const;
  [[nodiscard]] bool excused(Instant begun, std::int64_t offset) const {
    return std::ranges::any_of(losses_, [&](const WaiverRecord* loss) {
      return begun < loss->until && loss->scope.offsets.from <= offset && offset < loss->scope.offsets.to;
    });
  }
  // The first offset at or after `offset` that no open waiver of a bounded range covers, optionally by one rule.
  [[nodiscard]] std::int64_t first_readable(std::int64_t offset, const WaiverRule* only = nullptr) const;
  // A DeleteRecords that reached above `floor` may be undone, even if the records there survive.
  void excuse_deletions(std::int64_t floor) { deletion_floor_ = std::min(deletion_floor_, floor); }
  // The lowest offset that a fault was ever excused for.
  [[nodiscard]] std::int64_t excused_from() const { return floor_; }
  // When the last waiver ended: `end_of_time` while one is active, and zero if there was none.
  [[nodiscard]] Instant excused_until() const;
  // Whether a leader that was elected after `sent` may never have had the record at `offset`. A follower whose log ends at its
  // leader's log start does not get the producer state of the deleted records.
  [[nodiscard]] bool may_have_missed_deleted_record(Instant sent, std::int64_t offset) const {
    return offset < highest_log_start_ && !leaders_.empty() && leaders_.back().first > sent;
  }
  // The acknowledged records that were guaranteed until the latest `permit_loss`.
  [[nodiscard]] std::uint64_t take_excused_records() { return std::exchange(excused_records_, 0); }

 private:
  friend class History;

  // Offsets and sequences are stored as their difference, which is the same for consecutive records.
  struct Origin {
    std::int64_t to_sequence = 0;
    ClientId client = 0;
    bool operator==(const Origin&) const = default;
  };
  void release(SubjectRange offsets);
  RecordHistory& created_records() const {
    if (records_ == nullptr) records_ = std::make_unique<RecordHistory>();
    return *records_;
  }

  std::string topic_;
  std::int32_t partition_;
  // Most partitions of a large cluster get no record.
  mutable std::unique_ptr<RecordHistory> records_;
  struct Slots {
    // By offset. Each flag has its own map, so that every change is near the end of one.
    RunMap<Origin> origins;
    RunMap<bool> acknowledged;
    RunMap<bool> read;
    RunMap<bool> swept;
  };
  Rare<Slots> slots_;
  std::int64_t end_ = 0;
  Rare<PreloadedRecords> preload_;
  bool keeps_timestamps_ = true;
  std::vector<std::pair<Instant, std::int64_t>> acknowledgements_;  // unordered: a client may report late
  std::vector<std::pair<Instant, std::int32_t>> leaders_;           // by time
  std::int64_t deletable_below_ = 0;
  std::int64_t highest_log_start_ = 0;
  Rare<Deletion> deletion_;
  std::int64_t floor_ = INT64_MAX;  // the lowest that was ever excused
  std::int64_t deletion_floor_ = INT64_MAX;
  std::vector<WaiverRecord*> losses_;
  bool has_gaps_ = false;
  std::int64_t inherited_end_ = 0;
  std::int64_t inherited_preload_end_ = 0;
  std::unique_ptr<CompactedKeys> compacted_keys_;
  std::uint64_t excused_records_ = 0;
};

// "record 17 of client 3 (offset 204 of orders/1)"
[[nodiscard]] std::string describe(const PartitionHistory& partition, ClientId client, std::uint64_t sequence,
                                   std::int64_t offset);

class History {
 public:
  // The partition's index; made at the first call.
  PartitionId partition_id(std::string_view topic, std::int32_t partition);
  [[nodiscard]] PartitionHistory& partition(PartitionId id) { return *partitions_[id]; }
  [[nodiscard]] const PartitionHistory& partition(PartitionId id) const { return *partitions_[id]; }
  [[nodiscard]] std::size_t size() const { return partitions_.size(); }
  [[nodiscard]] const PartitionHistory* find(std::string_view topic, std::int32_t partition) const;

  // Opens a waiver for the loss of the records at `offsets`. It covers the requests that start before `until`.
  // A range without an end is a lost tail: other records may take its offsets, and its records are never guaranteed again.
  // A bounded range is unreadable: its records keep their offsets, and are guaranteed again if the waiver ends.
  WaiverRecord& permit_loss(WaiverLedger& ledger, const WaiverRule& rule, PartitionId id, SubjectRange offsets,
                            WaiverCause cause, Instant until = end_of_time);
  // Ends the waiver `only`, or else those of all lost tails of the partition.
  void end_loss(PartitionId id, Instant now, const WaiverRecord* only = nullptr);
  // `observer` is called for each `permit_loss`, and again when `end_loss` has set the record's `until`.
  using LossObserver = std::function<void(PartitionId, const WaiverRecord&)>;
  void on_loss(LossObserver observer) { loss_observers_.push_back(std::move(observer)); }

  // What the consumer group is and has committed stands in that partition. No client reads it, but faults may strike it.
  void place_group(std::string_view group, PartitionId in) { groups_.emplace(group, in); }
  // The coordinator has deleted the group, so its generations may start again.
  void group_deleted(std::string_view group, Instant at) { deleted_groups_[std::string{group}] = at; }
  // The time since which the group has been neither deleted nor subject to a permitted loss. The group checks start again
  // then, and ignore members that joined earlier, whose state may come from records that are gone.
  [[nodiscard]] Instant group_intact_since(std::string_view group) const;

  // From now on, any partition may hold records and transaction markers of clients outside the harness.
  void allow_outside_records() {
    if (!has_outside_records_) {
      for (const auto& partition : partitions_) partition->allow_gaps();
    }
    has_outside_records_ = true;
  }
  [[nodiscard]] bool has_outside_records() const { return has_outside_records_; }
  // Apache Kafka takes a Fetch response's high watermark before it reads the log, so the records may pass it.
  void allow_stale_high_watermarks() { has_stale_high_watermarks_ = true; }
  [[nodiscard]] bool has_stale_high_watermarks() const { return has_stale_high_watermarks_; }

 private:
  std::vector<LossObserver> loss_observers_;
  bool has_outside_records_ = false;
  bool has_stale_high_watermarks_ = false;
  std::vector<std::unique_ptr<PartitionHistory>> partitions_;  // references to them stay valid
  PartitionMap<std::string, std::optional<PartitionId>> ids_;
  std::map<std::string, PartitionId, std::less<>> groups_;
  std::map<std::string, Instant, std::less<>> deleted_groups_;
};

}  // namespace squall::scenarios
