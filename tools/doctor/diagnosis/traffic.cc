#include "tools/doctor/diagnosis/traffic.h"

#include <algorithm>

namespace squall::doctor {
namespace {

void add_known(std::optional<double>& sum, double value) {
  if (is_known(value)) sum = sum.value_or(0) + value;
}

// kminion has the offsets of partitions, but does not describe them.
auto topics_with_offsets(const ClusterView& view) {
  decltype(ClusterInfo::topics) topics;
  for (const auto& [key, partition] : view.partitions) {
    if (is_known(partition.end_offset.latest())) topics[std::string{key.first}].partitions.try_emplace(key.second);
  }
  return topics;
}

// Nodes are not scraped at the same moment, so the last point may lack some of them.
std::optional<double> recent_total_rate(const Timeline& time, SeriesList counters) {
  Points points = time.recent();
  const auto is_late = [&](const Series* one) { return time.point_of(one->last().time_ms) + 2 == points.end; };
  if (points.size() > 1 && std::ranges::any_of(counters, is_late)) --points.end;
  return if_known(time.rate(counters).mean(points));
}

using TopicFlows = std::map<std::string, Flow, std::less<>>;

// Returns each topic's flow from all its producers together.
TopicFlows add_partition_load(const ClusterView& view, Report& report) {
  TopicFlows totals;
  const auto undescribed = topics_with_offsets(view);
  for (const auto& [name, topic] : view.cluster.topics.empty() ? undescribed : view.cluster.topics) {
    Flow& total = totals.emplace(name, Flow{.kind = Flow::Kind::produce, .client = "", .topic = name}).first->second;
    for (const auto& [index, partition] : topic.partitions) {
      PartitionLoad load{.topic = name, .partition = index, .leader = partition.leader, .size_bytes = partition.size_bytes};
      if (const auto found = view.partitions.find({name, index}); found != view.partitions.end()) {
        load.records_per_second = if_known(found->second.records_per_second.mean(view.time.recent()));
        load.bytes_per_second = if_known(found->second.bytes_per_second);
      }
      add_known(total.records_per_second, load.records_per_second.value_or(unknown));
      add_known(total.bytes_per_second, load.bytes_per_second.value_or(unknown));
      report.load.push_back(std::move(load));
    }
  }
  for (const auto& [name, series] : by_label(view.metrics.select("squall_topic_produced_bytes_total"), "topic")) {
    const auto total = totals.find(name);
    if (total == totals.end() || total->second.bytes_per_second) continue;
    total->second.bytes_per_second = recent_total_rate(view.time, series);
  }
  return totals;
}

void add_produce_flows(const ClusterView& view, const TopicFlows& totals, Report& report) {
  auto bytes = by_label(view.metrics.select("squall_client_produced_bytes_total"), "topic");
  auto records = by_label(view.metrics.select("squall_client_produced_records_total"), "topic");
  for (const auto& [topic, total] : totals) {
    const std::size_t before = report.flows.size();
    auto client_records = by_label(records[topic], "client");
    for (const auto& [client, series] : by_label(bytes[topic], "client")) {
      Flow flow{.kind = Flow::Kind::produce,
                .client = std::string{client},
                .topic = total.topic,
                .records_per_second = recent_total_rate(view.time, client_records[client]),
                .bytes_per_second = recent_total_rate(view.time, series)};
      if (flow.bytes_per_second > 0.0) report.flows.push_back(std::move(flow));
    }
    if (report.flows.size() == before && total.records_per_second > 0.0 && !is_internal_topic(topic))
      report.flows.push_back(total);
  }
}

void add_lag_and_consume_flows(const ClusterView& view, const TopicFlows& totals, Report& report) {
  for (const auto& [name, group] : view.groups) {
    std::map<std::string_view, Flow> flows;
    for (const ConsumedPartition& one : group.partitions) {
      const std::string topic{one.key.first};
      report.lag.push_back({.group = std::string{name},
                            .topic = topic,
                            .partition = one.key.second,
                            .records = one.lag_records,
                            .seconds = if_known(one.lag_seconds),
                            .consumed_per_second = if_known(one.consumed_per_second)});
      Flow& flow =
          flows.try_emplace(one.key.first, Flow{.kind = Flow::Kind::consume, .client = std::string{name}, .topic = topic})
              .first->second;
      add_known(flow.records_per_second, one.consumed_per_second);
      add_known(flow.lag_records, one.lag_records);
    }
    for (auto& [topic, flow] : flows) {
      // Brokers count fetched bytes by client id, not by group, so this assumes the topic's mean record size.
      if (const auto total = totals.find(topic); total != totals.end()) {
        flow.bytes_per_second =
            if_known(flow.records_per_second.value_or(unknown) * total->second.bytes_per_second.value_or(unknown) /
                     total->second.records_per_second.value_or(unknown));
      }
      report.flows.push_back(std::move(flow));
    }
  }
}

}  // namespace

void add_traffic(const ClusterView& view, Report& report) {
  const TopicFlows totals = add_partition_load(view, report);
  add_produce_flows(view, totals, report);
  add_lag_and_consume_flows(view, totals, report);
}

}  // namespace squall::doctor
