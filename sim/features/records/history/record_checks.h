// The properties of records. Each function compares one observation with the history, before `HistoryChecks` adds it.
#pragma once

#include "sim/model/observations.h"
#include "sim/verdict/check.h"

namespace squall::scenarios {

// The `Subject::item` of a comparison that an error has triggered.
inline constexpr std::string_view out_of_range_error = "offset out of range";
inline constexpr std::string_view sequence_error = "sequence error";

// Records of one client with consecutive offsets and sequences.
struct RecordRun {
  std::int64_t offset = 0;  // -1: unknown
  std::int64_t count = 1;
  ClientId client = 0;
  std::uint64_t sequence = 0;
};

// A part of a read whose records have the same state and the same history.
struct ReadRun : RecordRun {
  const ObservedRecord* first = nullptr;
  Slot slot{};
  bool is_guaranteed = true;

  [[nodiscard]] bool is_sent_here() const { return first->state == TagState::intact && !first->foreign; }
};

void check_acknowledgement(CheckList& list, const PartitionHistory& partition, const AckedBatch& batch);
// Updates `batch.session->last`.
void check_read(CheckList& list, const History& history, const ReadBatch& batch, std::span<const ReadRun> runs);
void check_out_of_range(CheckList& list, const PartitionHistory& partition, const ThrownOut& consumer);
// `unread` has the offsets at which the final read was permitted to stop.
void check_final_read(CheckList& list, const History& history, const std::map<PartitionId, std::int64_t>& unread, Instant at);
void check_time_lookup(CheckList& list, const PartitionHistory& partition, const TimeLookup& lookup);

}  // namespace squall::scenarios
