// The settings of a workload whose values may be drawn: each with its key and its default. The printer writes them by this
// table, and what simplifies a scenario sets them back by it.
#pragma once

#include <span>
#include <string_view>

#include "harness/scenario/language/scenario.h"

namespace squall::scenarios {

struct WorkloadSetting {
  std::string_view key;
  Value WorkloadSpec::* member;
  WorkloadKind kind;
  bool of_all_kinds = false;
  bool drawn_later = false;  // for each record or poll, not once for the run

  [[nodiscard]] bool belongs_to(WorkloadKind other) const { return of_all_kinds || kind == other; }
  // The default under the workload's client profile.
  [[nodiscard]] Value fallback(const WorkloadSpec& workload) const;
};

// `rate` and `stop` are not among them: without one a workload is as fast as it goes, and goes on to the end.
[[nodiscard]] std::span<const WorkloadSetting> workload_settings();

// Null if this kind of workload has no such key.
[[nodiscard]] const WorkloadSetting* find_workload_setting(WorkloadKind kind, std::string_view key);

// What a parameter of a fault is when it is not given.
[[nodiscard]] Value fallback_of(const ParameterInfo& parameter);

}  // namespace squall::scenarios
