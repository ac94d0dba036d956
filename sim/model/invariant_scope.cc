#include "sim/model/invariant_scope.h"

#include <algorithm>

#include "core/base/config_text.h"
#include "sim/scenario/plan/plan.h"

namespace squall::scenarios {

std::optional<CompactionTimes> compaction_times(const Plan& plan, std::string_view topic) {
  const bool is_known = topic.starts_with("__") || std::ranges::count(plan.topics, topic, &TopicPlan::name) > 0;
  if (!is_known || (!topic.starts_with("__") && plan.is_outside_topic(topic))) return std::nullopt;
  const auto setting = [&](const std::string& key, std::int64_t otherwise) {
    return config_text::parse_integer(plan.topic_value(topic, key, "log.cleaner." + key).value_or("")).value_or(otherwise);
  };
  return CompactionTimes{.min_lag_ms = setting("min.compaction.lag.ms", 0),
                         .delete_retention_ms = setting("delete.retention.ms", 86'400'000)};
}

}  // namespace squall::scenarios
