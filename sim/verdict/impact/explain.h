// Selects the few faults and events that led to a violation, a loss or an outage. The selection is by partition or group, node
// and time; it does not prove that each step was needed. `squall shrink` does.
#pragma once

#include <span>
#include <vector>

#include "sim/verdict/check.h"
#include "sim/verdict/impact/journal.h"
#include "sim/verdict/timeline.h"

namespace squall::scenarios {

// Explains the first violation, the largest losses, the first expiry, the first skip and the longest write outage.
[[nodiscard]] std::vector<Explanation> explain(const Impact& impact, std::span<const Finding> findings, const Journal& journal,
                                               std::span<const TimelineEntry> timeline, std::span<const FaultEntry> ledger);

// The faults of a timeline. A fault that hit several nodes or links at once is one entry.
struct InjectedFault {
  Instant at;
  Duration lasts;
  std::string name;
  std::vector<std::string_view> texts;  // one for each node or link; they point into the timeline
  FaultId first_id;
  std::vector<std::string_view> nodes{};

  [[nodiscard]] std::string text() const;
};
[[nodiscard]] std::vector<InjectedFault> injected_faults(std::span<const TimelineEntry> timeline);

}  // namespace squall::scenarios
