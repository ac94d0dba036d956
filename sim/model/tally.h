// Counts of what the workloads of a run did, for its minimum-activity requirements and its report.
#pragma once

#include <cstdint>

namespace squall::scenarios {

struct Tally {
  std::uint64_t records_sent = 0;
  std::uint64_t records_acked = 0;
  std::uint64_t records_failed = 0;  // failed or timed out: they may or may not be in the log
  std::uint64_t records_read = 0;
  std::uint64_t records_swept = 0;    // read by the final read
  std::uint64_t records_excused = 0;  // acknowledged, but their loss is permitted because of a fault
  std::uint64_t batches_acked = 0;
  std::uint64_t operations = 0;  // admin operations that succeeded
  std::uint64_t client_errors = 0;
  std::uint64_t corruption_detected = 0;
};

}  // namespace squall::scenarios
