#include <algorithm>
#include <array>
#include <utility>

#include "reports/run/cluster_report.h"
#include "reports/run/json.h"

namespace squall::scenarios {
namespace {

constexpr std::array<std::pair<std::string_view, std::int64_t ResourcePeaks::*>, 11> resource_keys{{
    {"disk_bytes", &ResourcePeaks::disk_bytes},
    {"disk_space_ratio", &ResourcePeaks::disk_space_share},
    {"disk_bytes_per_second", &ResourcePeaks::disk_bytes_per_second},
    {"disk_busy_ratio", &ResourcePeaks::disk_busy_share},
    {"network_in_bytes_per_second", &ResourcePeaks::network_in_bytes_per_second},
    {"network_out_bytes_per_second", &ResourcePeaks::network_out_bytes_per_second},
    {"network_bytes_per_second", &ResourcePeaks::network_bytes_per_second},
    {"network_busy_ratio", &ResourcePeaks::network_busy_share},
    {"cpu_busy_ratio", &ResourcePeaks::cpu_busy_share},
    {"producer_ids", &ResourcePeaks::producer_ids},
    {"producer_state_bytes", &ResourcePeaks::producer_state_bytes},
}};

constexpr std::array<std::pair<std::string_view, DegradedTime ReplicationImpact::*>, 3> degraded_keys{{
    {"under_replicated", &ReplicationImpact::under_replicated},
    {"below_min_isr", &ReplicationImpact::below_min_isr},
    {"leader_imbalance", &ReplicationImpact::leader_imbalance},
}};

Json resource_value_json(std::string_view key, std::int64_t value) {
  return key.ends_with("_ratio") ? Json{static_cast<double>(value) / 1e6} : Json{value};
}

Json broker_resources_json(const ResourcePeaks& peaks) {
  Json json = Json::object();
  json.add("broker", peaks.broker);
  for (const auto& [key, figure] : resource_keys) json.add(key, resource_value_json(key, peaks.*figure));
  if (peaks.credits.empty()) return json;
  Json credits = Json::object();
  for (const CreditUse& use : peaks.credits) {
    credits.add(use.name, Json::object({{"lowest_ratio", resource_value_json("lowest_ratio", use.lowest_share)},
                                        {"ran_out_s", use.ran_out ? seconds_json(*use.ran_out) : Json{}}}));
  }
  json.add("burst_credits", std::move(credits));
  return json;
}

Json degraded_json(const DegradedTime& time) {
  return Json::object({{"partition", time.partition.empty() ? Json{} : Json{time.partition}},
                       {"begin_s", time.partition.empty() ? Json{} : seconds_json(time.begin)},
                       {"partitions_max", time.partitions_max},
                       {"partitions_left", time.partitions_left}});
}

Json rebuild_json(const Rebuild& one) {
  return Json::object({{"broker", one.broker},
                       {"begin_s", seconds_json(one.begin)},
                       {"elapsed_s", seconds_json(one.until - one.begin)},
                       {"end_s", one.is_finished() ? seconds_json(one.until) : Json{}},
                       {"expected_end_s", one.expected_end ? seconds_json(*one.expected_end) : Json{}},
                       {"progress_ratio", static_cast<double>(one.percent_done()) / 100},
                       {"replicas", one.replicas},
                       {"replicas_left", one.replicas_left},
                       {"bytes_copied", one.bytes_copied},
                       {"bytes_left", one.bytes_left},
                       {"bytes_per_second", one.bytes_per_second},
                       {"limit", one.limit == RebuildLimit::unknown ? Json{} : Json{to_string(one.limit)}},
                       {"throttle_bytes_per_second", one.throttle == 0 ? Json{} : Json{one.throttle}}});
}

Json server_start_json(const ServerStart& one) {
  return Json::object({{"node", one.node},
                       {"begin_s", seconds_json(one.begin)},
                       {"end_s", one.end ? seconds_json(*one.end) : Json{}},
                       {"elapsed_s", seconds_json(one.elapsed)},
                       {"attempts", one.attempts},
                       {"log_loading_s", one.log_loading ? seconds_json(*one.log_loading) : Json{}},
                       {"full_disk_s", one.log_loading ? seconds_json(one.full_disk) : Json{}},
                       {"last_error", one.last_error.empty() ? Json{} : Json{one.last_error}},
                       {"disk_bytes", one.log_loading ? Json{one.disk_bytes} : Json{}}});
}

void add_rebuilds_json(const std::vector<Rebuild>& rebuilds, Json& impact, Json& ongoing) {
  Duration longest{};
  Duration expected{};
  std::int64_t percent = 100;
  for (const Rebuild& one : rebuilds) {
    longest = std::max(longest, one.until - one.begin);
    expected = std::max(expected, one.expected_end.value_or(one.until) - one.begin);
    percent = std::min(percent, one.percent_done());
  }
  const bool all_end = std::ranges::all_of(rebuilds, [](const Rebuild& one) { return one.is_finished() || one.expected_end; });
  if (percent < 100) ongoing.push_back("rebuild_s");
  if (!all_end) ongoing.push_back("rebuild_expected_s");
  impact.add({{"rebuild_s", seconds_json(longest)},
              {"rebuild_expected_s", all_end ? seconds_json(expected) : Json{}},
              {"rebuild_progress_ratio", static_cast<double>(percent) / 100},
              {"rebuilds", Json::array(rebuilds, rebuild_json)}});
}

}  // namespace

void add_cluster_json(const ClusterImpact& cluster, Json& impact) {
  Json ongoing = Json::array();
  for (const auto& [name, member] : degraded_keys) {
    const DegradedTime* const time = cluster.replication ? &(*cluster.replication.*member) : nullptr;
    const std::string key = std::string{name} + "_s";
    impact.add(key, time == nullptr ? Json{} : seconds_json(time->longest));
    impact.add(name, time == nullptr ? Json{} : degraded_json(*time));
    if (time != nullptr && time->partitions_left > 0) ongoing.push_back(key);
  }
  if (cluster.rebuilds) {
    add_rebuilds_json(*cluster.rebuilds, impact, ongoing);
  } else {
    for (const char* key : {"rebuild_s", "rebuild_expected_s", "rebuild_progress_ratio", "rebuilds"}) impact.add(key, Json{});
  }
  if (!cluster.starts.empty()) impact.add("starts", Json::array(cluster.starts, server_start_json));
  if (!cluster.memory.empty()) impact.add("memory", Json::array(cluster.memory, memory_use_json));
  impact.add("ongoing", std::move(ongoing));
  const bool is_measured = !cluster.resources.empty();
  for (const auto& [key, figure] : resource_keys)
    impact.add(key, is_measured ? resource_value_json(key, cluster.highest(figure).*figure) : Json{});
  impact.add("resources", is_measured ? Json::array(cluster.resources, broker_resources_json) : Json{});
}

}  // namespace squall::scenarios
