// Checks that `flush.ms` bounds how long the records of one log stay unflushed. It follows one append at a time.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "sim/features/storage/nodes/storage_invariants.h"
#include "sim/model/invariant_scope.h"

namespace squall::scenarios {

// A log right after an append.
struct AppendedLog {
  std::string_view node;
  std::string_view path;
  std::int64_t flush_ms = 0;
  Offset recovery_point;
  Offset end;
  Instant now;  // on the simulator's clock
  NodeId server = no_node;
};

class FlushTimerMonitor {
 public:
  // `scope` outlives the monitor.
  FlushTimerMonitor(CheckList& checks, const InvariantScope& scope, std::int64_t flush_ms)
      : check_{checks, durability_claims_true_check}, scope_{&scope}, flush_ms_{flush_ms} {}

  void appended(const AppendedLog& log);
  void truncated() { pending_.reset(); }

 private:
  struct Append {
    Offset end;
    Instant at;
  };

  Check check_;
  const InvariantScope* scope_;
  std::optional<std::int64_t> flush_ms_;  // empty once it has changed, because a timer may still run with the old value
  std::optional<Append> pending_;
};

}  // namespace squall::scenarios
