// Finds the shards of each sweep that are missing from a database or did not finish.
#pragma once

#include <string>
#include <vector>

#include "reports/database/database.h"

namespace squall::reports {

struct SweepStatus {
  std::string summary;                // "a.toml, seeds 1..100 (build v1): 6 of 8 shards finished"
  std::vector<std::string> problems;  // "missing: shard 3 of 8"; empty if the sweep is complete
};

// `shards` are ordered as Database::shards returns them. An unsharded sweep that finished is left out. The text is escaped.
[[nodiscard]] std::vector<SweepStatus> sweep_statuses(const std::vector<StoredShard>& shards);

}  // namespace squall::reports
