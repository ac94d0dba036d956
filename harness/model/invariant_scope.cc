#include "harness/model/invariant_scope.h"

#include <algorithm>

#include "harness/scenario/plan/plan.h"

namespace squall::scenarios {

std::optional<CompactionTimes> compaction_times(const Plan& plan, std::string_view topic) {
  const auto changes_times = [](const FaultSpec& fault) {
    return std::ranges::any_of(fault.step.config, [](const auto& setting) {
      return setting.first.contains("compaction.lag") || setting.first.contains("delete.retention");
    });
  };
  const bool is_known = topic.starts_with("__") || std::ranges::count(plan.topics, topic, &TopicPlan::name) > 0;
  if (!is_known || (!topic.starts_with("__") && plan.is_outside_topic(topic)) ||
      std::ranges::any_of(plan.faults, changes_times))
    return std::nullopt;
  const auto setting = [&](const std::string& key, std::int64_t otherwise) {
    return parse_quantity(plan.topic_value(topic, key, "log.cleaner." + key).value_or(""), Unit::count).value_or(otherwise);
  };
  return CompactionTimes{.min_lag_ms = setting("min.compaction.lag.ms", 0),
                         .delete_retention_ms = setting("delete.retention.ms", 86'400'000)};
}

bool steps_clocks(const Plan& plan) {
  return plan.clock_skew != Duration{} || std::ranges::any_of(plan.faults, [](const FaultSpec& one) {
           return one.kind == FaultKind::clock_jump || one.kind == FaultKind::clock_drift;
         });
}

}  // namespace squall::scenarios
