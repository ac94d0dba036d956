// The invariants of two-phase commit (KIP-98, KIP-890). The monitor sees only the committed records of `__transaction_state`
// and the transactional batches in the partitions' logs, and shares no code with the coordinator.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/base/time.h"
#include "core/protocol/messages/transaction_records.h"
#include "sim/model/logs/committed_records.h"
#include "sim/verdict/check.h"

namespace squall::scenarios {

inline const CheckInfo transaction_decisions_valid_check{
    "transaction_decisions_valid", CheckKind::safety, Listed::with_inspector,
    "Markers follow a committed decision, and a transaction completes only after all of them."};

class TransactionMonitor {
 public:
  using Partition = std::pair<std::string, std::int32_t>;
  using Producer = std::pair<std::int64_t, std::int16_t>;  // id and epoch
  struct Marker {
    std::int64_t producer_id = 0;
    std::int16_t epoch = 0;
    bool commit = false;

    auto operator<=>(const Marker&) const = default;
  };
  // A transaction that a marker has ended in one partition, although the coordinator has not decided that outcome for it.
  struct UndecidedEnd {
    Producer producer;
    Instant opened{};  // when the transaction first wrote to the partition
  };

  explicit TransactionMonitor(CheckList& checks) : check_{checks, transaction_decisions_valid_check} {}

  // Reads the records that are newly committed.
  void read_state(const LeaderLog& leader, Offset log_start = Offset{0});
  // A null `value` is a tombstone.
  void state_committed(const std::string& id, const protocol::TransactionLogValue* value, std::int32_t log = 0);
  // The coordinator may have ignored the id's last state, which was written at `written`. The next one need not follow it.
  void write_may_have_failed(const std::string& id, Instant written);
  // A leader has appended a transactional batch or a marker.
  std::optional<UndecidedEnd> batch_appended(NodeId leader, const Partition& partition, ByteView bytes, Instant now);
  // The same for a damaged leader, whose commits are not followed. Every marker that ends a transaction is then returned.
  std::optional<UndecidedEnd> unobserved_batch_appended(const Partition& partition, ByteView bytes, Instant now);
  void records_appended(NodeId leader, const Partition& partition, const Producer& producer, Instant now = {});
  std::optional<UndecidedEnd> marker_appended(NodeId leader, const Partition& partition, const Marker& marker, Offset end);
  // The leader's log is committed up to `end`.
  void partition_committed(NodeId leader, std::string_view topic, std::int32_t index, Offset end);
  // The topic needs no more markers. A broker that restarts before it applies the deletion never reports it.
  void deletion_committed(std::string_view topic) { deleted_topics_.emplace(topic); }
  // A broker has removed the topic's logs.
  void topic_deleted(std::string_view topic);
  // The partition's leader is damaged, so its appends are not seen.
  void leader_unobserved(const Partition& partition, LeaderEpoch epoch);

 private:
  struct Transaction {
    protocol::TransactionLogValue value;
    std::set<Partition> partitions;
    std::int32_t log = 0;
    Instant stored{};
    bool may_be_ignored = false;
  };
  struct UncommittedMarker {
    NodeId leader;
    Partition partition;
    Marker marker;
    Offset end;
  };

  void waive(const Partition& partition, std::string_view event);
  // Whether the monitor may have missed the state of this producer. Counts a waived comparison if so.
  [[nodiscard]] bool skips(std::int64_t producer_id) const;
  void release_all(std::int32_t log);
  void check_transition(const std::string& id, const Transaction& before, const Transaction& after);
  void check_epoch(const std::string& id, const protocol::TransactionLogValue& before,
                   const protocol::TransactionLogValue& after);
  void check_markers(const std::string& id, const Transaction& decision);

  Check check_;
  std::map<std::int32_t, CommittedRecords> logs_;
  std::map<std::int32_t, Offset> log_starts_;
  std::map<std::int64_t, std::int32_t> producer_logs_;
  std::map<std::string, Transaction> transactions_;
  std::map<Producer, std::set<Partition>> added_;        // to any transaction so far
  std::map<Producer, std::set<Partition>> released_;     // of a transaction that has completed, or whose state is lost
  std::map<std::int64_t, std::int32_t> ongoing_epochs_;  // by producer id
  std::map<std::pair<std::int64_t, Partition>, std::int32_t>
      fencing_epochs_;                                        // of the markers that leaders wrote by themselves
  std::map<Marker, std::set<Partition>> decided_;             // the partitions that still lack the marker
  std::map<std::pair<Producer, Partition>, Instant> opened_;  // the first batch after the last marker
  std::vector<UncommittedMarker> uncommitted_;
  std::set<std::string, std::less<>> deleted_topics_;
};

}  // namespace squall::scenarios
