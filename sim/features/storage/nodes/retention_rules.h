// Checks that retention deletes only committed records that are beyond `retention.ms` or `retention.bytes`.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string_view>

#include "core/log/log_config.h"
#include "sim/features/storage/nodes/storage_invariants.h"
#include "sim/model/logs/stored_log.h"

namespace squall::scenarios {

// A leader moves its log start from `from` to `to`, although no client has requested that. No file is deleted yet.
struct LogStartMove {
  std::string_view node;
  Offset from;
  Offset to;
  Offset high_watermark;
  std::int64_t now_ms = 0;  // the highest reading of the node's wall clock so far
  NodeId server = no_node;
};

// Follows the retention settings of one replica.
class RetentionWatch {
 public:
  // If a limit has risen since the last call, permits the deletion of the records below `log_end`.
  void update(CheckList& checks, const Subject& replica, const log::LogConfig& config, Offset log_end);

 private:
  std::optional<std::array<std::uint64_t, 5>> limits_;
};

void check_expiry(const Check& check, const StoredLog& files, const log::LogConfig& config, const LogStartMove& expiry);

}  // namespace squall::scenarios
