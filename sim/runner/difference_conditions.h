// What happened in a run, for the conditions in the table of known differences.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string_view>
#include <vector>

#include "core/base/reached.h"
#include "core/runtime/events.h"
#include "sim/runner/runner.h"
#include "sim/scenario/plan/plan.h"

namespace squall::scenarios::known_differences {

struct RunFacts {
  const Scenario& scenario;
  const Plan& plan;
  const RunResult& result;

  // Whether a fault of one of these kinds had an effect.
  template <class... Kinds>
  [[nodiscard]] bool had(Kinds... kinds) const {
    return std::ranges::any_of(result.faults, [&](const FaultEntry& one) { return (is_effective(one, kinds) || ...); });
  }
  // The duration of the longest such fault.
  [[nodiscard]] Duration longest(FaultKind kind) const {
    Duration longest{};
    for (const TimelineEntry& entry : result.timeline) {
      if (entry.fault > 0 && entry.fault <= result.faults.size() && is_effective(result.faults[entry.fault - 1], kind))
        longest = std::max(longest, entry.lasts);
    }
    return longest;
  }
  [[nodiscard]] bool hit(std::string_view probe) const {
    return std::ranges::any_of(probes, [&](const ReachedPoint* one) { return one->times() > 0 && one->name() == probe; });
  }
  [[nodiscard]] bool saw(runtime::EventName event) const {
    return std::ranges::any_of(result.event_counts, [&](const auto& one) { return one.first == runtime::to_string(event); });
  }
  // Whether a client received the error with this Kafka name.
  [[nodiscard]] bool got(std::string_view error) const {
    return std::ranges::count(result.impact.errors, error, &ClientErrorCount::name) > 0;
  }
  [[nodiscard]] bool uses(ClientProfile profile) const {
    return std::ranges::any_of(plan.workloads, [&](const WorkloadPlan& one) { return one.client.profile == profile; });
  }

  static bool is_effective(const FaultEntry& fault, FaultKind kind) {
    return fault.effects > 0 && fault.kind == fault_info(kind).name;
  }
  const std::vector<ReachedPoint*>& probes = all_probes();
};

// Whether clients were waiting for a server when a fault ended and the server started again.
[[nodiscard]] bool waited_for_start(const RunFacts& run);
[[nodiscard]] std::int64_t network_peak(const RunFacts& run, std::int64_t ResourcePeaks::* figure);
// Whether the round trip was long, and the traffic could fill a socket buffer.
[[nodiscard]] bool may_fill_window(const RunFacts& run);
// Requests queue at a device that is busy for half of the time.
[[nodiscard]] bool is_loaded(const RunFacts& run, std::int64_t ResourcePeaks::* busy_share);
// Whether a server may have recovered more data at a time than its page cache holds.
[[nodiscard]] bool recovery_overflows_cache(const RunFacts& run);
// Whether an ISR changed during an outage, after a failover whose old controller had left its connections open.
[[nodiscard]] bool changed_isr_after_silent_failover(const RunFacts& run);

}  // namespace squall::scenarios::known_differences
