// Finds the records that an application has sent again, by comparing the content of stored records.
#pragma once

#include <cstdint>
#include <vector>

#include "sim/features/applications/traffic/write_ledger.h"

namespace squall::scenarios {

struct StoredCopy {
  std::uint64_t content = 0;
  std::size_t partition = 0;  // index in `Impact::partitions`
  std::int64_t offset = 0;
  std::int64_t log_time = 0;  // the partition's highest timestamp up to this record, which orders copies across partitions
  const ClientActivity* client = nullptr;  // null if the record was not acknowledged
  Instant acked_at{};
  std::uint64_t batch = 0;  // its serial in the partition
  bool was_slow = false;
};

// Equal records are resends only if each has a reason, and other records are unique. Otherwise they count as ambiguous.
void report_resends(std::vector<StoredCopy> copies, FindingLog& findings, Impact& impact);

}  // namespace squall::scenarios
