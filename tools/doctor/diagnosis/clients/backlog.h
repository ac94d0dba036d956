// Tells a group that falls behind from one that commits rarely, runs in batches or catches up.
#pragma once

#include <optional>
#include <vector>

#include "tools/doctor/diagnosis/cluster_view.h"

namespace squall::doctor {

struct Backlog {
  std::vector<const ConsumedPartition*> lagging{};  // the worst first; empty unless the group falls behind
  std::optional<TimeMs> since_ms{};
  bool is_stopped = false;   // the group has no consumers
  bool is_doubtful = false;  // records wait, but the window does not show how often the group runs or commits
};

// Has an entry for each group.
[[nodiscard]] std::map<std::string_view, Backlog> backlogs_of(const ClusterView& view);

}  // namespace squall::doctor
