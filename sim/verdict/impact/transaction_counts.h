// What the transactional clients of a run experienced, whether or not Kafka permits it.
#pragma once

#include <cstdint>

namespace squall::scenarios {

struct TransactionCounts {
  // Outcomes as the producer knows them.
  std::int64_t committed = 0;
  std::int64_t aborted = 0;  // including those that were abandoned or fenced before a commit
  std::int64_t unknown = 0;  // a commit was requested and not acknowledged
  // Anomalies as read_committed consumers see them.
  std::int64_t torn = 0;           // transactions of which only some records are visible
  std::int64_t lost = 0;           // committed transactions of which no record is visible
  std::int64_t aborted_reads = 0;  // visible records of aborted transactions
  std::int64_t inputs_duplicated = 0;
  std::int64_t inputs_skipped = 0;

  std::int64_t producers_fenced = 0;  // by a successor
  std::int64_t records_read = 0;      // with read_committed, before the final read

  [[nodiscard]] std::int64_t total() const { return committed + aborted + unknown; }
};

}  // namespace squall::scenarios
