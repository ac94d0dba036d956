// The fate of every record that a workload sent to one partition. Unlike the history of the checks, it waives nothing.
//
// A record is lost if it was acknowledged, is missing from the final read, and was not deleted on purpose. Most losses are
// known earlier, from two facts: the leader's log lacks the record (it is *orphaned*), and the broker that acknowledged it has
// *dropped* it. An orphan alone is not lost, because that broker may be elected again. The final read overrules both.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "base/types.h"
#include "scenarios/impact/write_outages.h"

namespace squall::scenarios {

enum class AcksMode : std::uint8_t { none, leader, all };

struct LeaderChange {
  Instant at;
  NodeId leader;
  std::int64_t start = 0;  // the end of the new leader's log
  bool unclean = false;
};

struct Acknowledgement {
  Instant at;
  NodeId broker;
  std::int64_t offset = -1;    // -1: unknown
  bool may_have_copy = false;  // retried without idempotence: an earlier attempt may be in the log too
};

// A loss whose partition and cause are still to be filled in, and the evidence for the cause.
struct LostRange {
  Loss loss;
  AcksMode acks;
  NodeId acked_by;
  Instant first_sent;
  std::optional<LeaderChange> election;  // of a leader without the records
};

class RecordLedger {
 public:
  struct Record {
    Instant sent;
    Instant acked = end_of_time;
    std::int64_t offset = -1;       // as acknowledged
    std::int64_t read_offset = -1;  // where it was first read
    NodeId broker = no_node;
    std::int32_t orphaned_by = -1;  // index of the election
    std::int32_t lost_in = -1;      // index of the detection time
    bool dropped = false;
    bool deleted = false;
    bool may_have_copy = false;
    bool in_final_read = false;
  };
  // One incarnation of a producer.
  struct Sender {
    AcksMode acks;
    WriteOutages outages;
    std::vector<Record> records{};  // by sequence
  };

  // ---- clients ----
  // Creates the sender at the first call. The reference stays valid.
  [[nodiscard]] Sender& sender(std::uint16_t client, AcksMode acks, Duration linger);
  void acknowledged(Record& record, const Acknowledgement& ack);
  // Returns the record's sender; null if no workload sent it.
  const Sender* read(std::uint16_t client, std::uint64_t sequence, std::int64_t offset, bool final_read);
  // The final read covered the log from `log_start` to its end.
  void fully_read(std::int64_t log_start, Instant now);

  // ---- brokers ----
  // Records below `log_start` were deleted on purpose, and cannot be lost any more.
  void elected(const LeaderChange& election, std::int64_t log_start);
  // The broker's log ends at `end` now. `diverged`: the leader's log lacks what was removed, too.
  void shortened(NodeId broker, std::int64_t end, bool diverged, Instant now);

  [[nodiscard]] NodeId leader() const { return elections_.empty() ? no_node : elections_.back().leader; }
  [[nodiscard]] bool is_fully_read() const { return final_start_.has_value(); }
  [[nodiscard]] std::int64_t lost() const { return lost_; }
  [[nodiscard]] std::int64_t duplicated() const { return std::ssize(extra_copies_); }
  // Records without an offset that nobody read: they were either lost or deleted.
  [[nodiscard]] std::int64_t undecided() const { return undecided_; }
  [[nodiscard]] std::vector<LostRange> lost_ranges() const;
  [[nodiscard]] std::map<std::uint16_t, Sender>& senders() { return senders_; }
  [[nodiscard]] const std::map<std::uint16_t, Sender>& senders() const { return senders_; }

 private:
  void mark_lost(Record& record, Instant now);
  [[nodiscard]] bool counts_as_lost(const Record& record) const;
  [[nodiscard]] std::optional<LeaderChange> election_without(const Record& record) const;

  std::map<std::uint16_t, Sender> senders_;
  std::vector<LeaderChange> elections_;
  std::vector<Instant> detections_;
  std::set<std::tuple<std::uint16_t, std::uint64_t, std::int64_t>> extra_copies_;  // client, sequence, offset
  std::int64_t acked_end_ = 0;                                                     // above every acknowledged offset
  bool has_orphans_ = false;
  std::int64_t lost_ = 0;
  std::int64_t undecided_ = 0;
  std::optional<std::int64_t> final_start_;
};

}  // namespace squall::scenarios
