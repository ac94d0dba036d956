#include "sim/engine/retention_bound.h"

#include <fmt/format.h>

#include <algorithm>
#include <span>
#include <vector>

#include "core/base/config_text.h"
#include "core/protocol/internal_topics.h"
#include "sim/targets/clock_history.h"
#include "sim/targets/server_programs.h"

namespace squall::scenarios {
namespace {

// The first value of a topic's setting, and those that operator steps give it.
std::vector<std::string> planned_values(const Plan& plan, std::string_view topic, std::string_view topic_key,
                                        std::string_view broker_key, const std::string& otherwise) {
  const bool has_own = plan.topic_value(topic, topic_key, "").has_value();
  std::vector values{plan.topic_value(topic, topic_key, broker_key).value_or(otherwise)};
  for (const FaultSpec& fault : plan.faults) {
    for (const auto& [key, value] : fault.step.config) {
      if (fault.step.topic == topic ? key == topic_key : key == broker_key && !has_own) values.push_back(value.to_string());
    }
  }
  return values;
}

// A negative value is no limit.
std::optional<std::int64_t> lowest_retention_limit(std::span<const std::string> values) {
  std::optional<std::int64_t> lowest;
  for (const std::string& value : values) {
    const std::int64_t limit = config_text::parse_integer(value).value_or(-1);
    if (limit >= 0) lowest = std::min(lowest.value_or(limit), limit);
  }
  return lowest;
}

std::optional<std::int64_t> lowest_retention_ms(const Plan& plan, std::string_view topic) {
  struct Source {
    std::string_view key;
    std::int64_t unit_ms;
    const char* otherwise;
  };
  std::optional<std::int64_t> lowest;
  for (const auto& [key, unit_ms, otherwise] : {Source{"log.retention.ms", 1, ""}, Source{"log.retention.minutes", 60'000, ""},
                                                Source{"log.retention.hours", 3'600'000, "168"}}) {
    const auto values = planned_values(plan, topic, unit_ms == 1 ? "retention.ms" : "", key, otherwise);
    if (const auto limit = lowest_retention_limit(values))
      lowest = std::min(lowest.value_or(INT64_MAX), std::min(*limit, INT64_MAX / unit_ms) * unit_ms);
    if (!values.front().empty()) break;  // it overrides the coarser units
  }
  return lowest;
}

std::int64_t highest_start_by_retention(const Cluster& cluster, const ClusterModel& model, std::string_view topic,
                                        std::int32_t partition, std::int64_t from) {
  const Plan& plan = cluster.plan;
  if (topic == protocol::share_state_topic_name) return INT64_MAX;  // its coordinator prunes it
  if (!has_known_retention(plan, topic)) return plan.has_retention(topic) ? INT64_MAX : 0;
  const auto deletes = [](const std::string& policy) { return policy.contains("delete"); };
  if (protocol::is_internal_topic(topic) ||
      std::ranges::none_of(planned_values(plan, topic, "cleanup.policy", "log.cleanup.policy", "delete"), deletes)) {
    return 0;
  }
  const auto bytes = lowest_retention_limit(planned_values(plan, topic, "retention.bytes", "log.retention.bytes", ""));
  const auto age_ms = lowest_retention_ms(plan, topic);
  const Duration elapsed = cluster.now().time_since_epoch();
  ServerPrograms* const programs = cluster.target.server_programs();
  // The writes of a real-time target are not observed, but no record is older than the run.
  if (programs == nullptr) return bytes || (age_ms && *age_ms <= to_ms(elapsed)) ? INT64_MAX : 0;
  // The clocks and their offsets are each rounded down to milliseconds.
  constexpr std::int64_t rounding_ms = 2;
  const std::int64_t latest_ms =
      to_ms(programs->wall_start()) + to_ms(elapsed + programs->clocks().since({}).servers.highest) + rounding_ms;
  return model.written.highest_start(fmt::format("{}-{}", topic, partition), from,
                                     {.expired_until_ms = age_ms ? std::optional{latest_ms - *age_ms} : std::nullopt,
                                      .bytes = bytes,
                                      .is_compacted = plan.may_be_compacted(topic)});
}

}  // namespace

bool has_known_retention(const Plan& plan, std::string_view topic) {
  return protocol::is_internal_topic(topic) ||
         (std::ranges::count(plan.topics, topic, &TopicPlan::name) > 0 && !plan.is_outside_topic(topic));
}

std::int64_t permitted_log_start(const Cluster& cluster, const ClusterModel& model, std::string_view topic,
                                 std::int32_t partition, std::int64_t observed) {
  if (cluster.inspector != nullptr) return observed;
  const PartitionHistory* const history = model.history.find(topic, partition);
  const std::int64_t known = history == nullptr ? 0 : std::max(history->deletable_below(), history->highest_log_start());
  if (observed <= known) return observed;
  return std::clamp(highest_start_by_retention(cluster, model, topic, partition, known), known, observed);
}

}  // namespace squall::scenarios
