// What a log cleaner may do to a log (KIP-58, KIP-71, KIP-98, KIP-534). These rules share no code with the cleaner.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "sim/targets/logged_batch.h"
#include "sim/targets/replica_content.h"

namespace squall::scenarios {

// The state of a replica when its cleaner commits to a swap.
struct CleaningLimits {
  Offset log_start{0};  // earlier records may be deleted
  Offset log_end{0};    // later records are not compared
  Offset high_watermark{0};
  Offset active_base{0};           // of the active segment
  std::int64_t now_ms = 0;         // the highest reading of the node's wall clock so far
  std::int64_t clock_lead_ms = 0;  // the most by which another node's clock may have been ahead of it
  std::int64_t min_lag_ms = 0;
  std::optional<std::int64_t> delete_retention_ms{};  // empty if it is not known
  bool producers_may_expire = false;
};

// The headers of the producers' batches that earlier swaps removed from a replica, by base offset.
using RemovedBatches = std::map<Offset, LoggedBatch>;

// Compares a replica before and after a swap. Returns the first violation, as in "removes offset 7, which ...".
[[nodiscard]] std::optional<std::string> find_invalid_cleaning(std::span<const LoggedBatch> before,
                                                               std::span<const LoggedBatch> after, const CleaningLimits& limits,
                                                               const RemovedBatches& removed = {});

// Describes a record from `start` up to `end` that a complete cleaning would have removed, as in "the aborted record at offset
// 7". Tombstones and markers count only if `horizons_pass`.
[[nodiscard]] std::optional<std::string> find_uncleaned(std::span<const LoggedBatch> log, Offset start, Offset end,
                                                        bool horizons_pass);

struct CompactedReplica {
  std::string node;
  Offset log_start;
  Offset high_watermark;
  std::vector<LoggedBatch> batches;
  // After a permitted loss, the record that replaced an older one in this replica may itself be gone.
  bool follows_loss = false;
};

// Replicas are cleaned independently. They must have the same record wherever two have one, and a replica may lack only records
// that a cleaner may remove. `horizon_may_have_passed`: the log may be older than delete.retention.ms.
[[nodiscard]] ContentComparison compare_compacted(std::span<const CompactedReplica> replicas, bool horizon_may_have_passed);

}  // namespace squall::scenarios
