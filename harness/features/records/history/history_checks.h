// The checks on records. Clients report every observation here. It is compared with the history, and then added to it.
#pragma once

#include <vector>

#include "harness/features/records/history/record_checks.h"
#include "harness/features/records/history/stays_available.h"
#include "harness/model/observations.h"
#include "harness/model/tally.h"
#include "harness/verdict/check.h"

namespace squall::scenarios {

class HistoryChecks {
 public:
  HistoryChecks(CheckList& list, History& history, Tally& tally, AvailabilityBounds bounds = {})
      : list_{list}, history_{history}, tally_{tally}, availability_{list, bounds} {}
  HistoryChecks(const HistoryChecks&) = delete;
  HistoryChecks& operator=(const HistoryChecks&) = delete;

  [[nodiscard]] CheckList& list() const { return list_; }
  [[nodiscard]] StaysAvailable& availability() { return availability_; }

  void acked(const AckedBatch& batch);
  // Updates `batch.session`.
  void read(ReadBatch batch);
  void looked_up(const TimeLookup& lookup) { check_time_lookup(list_, history_.partition(lookup.partition), lookup); }
  void thrown_out(const ThrownOut& consumer) { check_out_of_range(list_, history_.partition(consumer.partition), consumer); }
  // Fills in `tag`, `state` and `foreign` from the bytes of a record's value.
  void identify(PartitionId partition, ByteView value, ObservedRecord& record) const;
  // Call after the final read.
  void finish(Instant at);

 private:
  void divide(const ReadBatch& batch);

  CheckList& list_;
  History& history_;
  Tally& tally_;
  StaysAvailable availability_;
  std::vector<ReadRun> runs_;  // of the current read
};

}  // namespace squall::scenarios
