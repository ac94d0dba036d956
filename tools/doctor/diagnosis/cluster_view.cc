#include "tools/doctor/diagnosis/cluster_view.h"

#include <fmt/core.h>

#include <algorithm>
#include <charconv>

namespace squall::doctor {
namespace {

std::string id_or_instance_of(const NodeView& node) {
  return node.info->has_id ? std::to_string(node.id.value()) : node.info->instance;
}

void find_restarts(const ClusterView& view, NodeView& node) {
  const Signal started = view.time.max(view.series_of(node, "squall_node_start_time_seconds"));
  node.uptime_seconds = static_cast<double>(view.time.window().to_ms) / 1000 - started.max(view.time.all());
  node.restarts = started;
  double first_start = unknown;
  for (const Series* one : view.metrics.select("squall_node_start_time_seconds"))
    first_start = std::fmin(first_start, one->first().value);
  // A restart within seconds of the cluster's first start is part of its set-up.
  const double set_up = first_start + 20;
  double previous = unknown;
  for (double& value : node.restarts.values) {
    const double now = value;
    value = now > previous + 1 && now > set_up ? 1 : 0;
    if (is_known(now)) previous = now;
  }
}

NodeView view_node(const ClusterView& view, NodeId id, const NodeInfo& info) {
  NodeView node{.id = id, .info = &info};
  const std::vector<const Series*> up = view.series_of(node, "up");
  const auto pulse = view.time.pulses().find(info.instance);
  node.scraped = view.time.max(up);
  for (const char* name :
       {"squall_node_start_time_seconds", "squall_broker_requests_total", "squall_event_loop_busy_seconds_total"}) {
    node.has_metrics = node.has_metrics || !view.series_of(node, name).empty();
  }
  if (up.empty() && node.has_metrics && pulse != view.time.pulses().end()) {
    node.scraped = view.time.level(*pulse->second);
    for (double& value : node.scraped.values) value = is_known(value) ? 1 : unknown;
  }
  // Scrapes of different nodes are not simultaneous, so one missing point is no failure.
  if (!is_known(node.scraped.values.back())) node.scraped.values.back() = node.scraped.latest();
  for (double& value : node.scraped.values) value = or_zero(value);
  find_restarts(view, node);
  return node;
}

std::map<PartitionKey, PartitionView> view_partitions(const ClusterView& view) {
  std::map<PartitionKey, PartitionView> all;
  for (const char* name : {"squall_partition_high_watermark", "squall_partition_log_end_offset"}) {
    for (const auto& [key, series] : by_partition(view.metrics.select(name))) {
      if (all.contains(key)) continue;
      Signal end_offset = view.time.max(series);
      Signal rate = end_offset.changes();
      for (double& value : rate.values) value = value < 0 ? unknown : value / view.time.step_seconds();
      all.emplace(key, PartitionView{.end_offset = std::move(end_offset), .records_per_second = std::move(rate)});
    }
  }
  for (const auto& [key, series] : by_partition(view.metrics.select("squall_partition_produced_bytes_total"))) {
    const auto found = all.find(key);
    if (found != all.end()) found->second.bytes_per_second = view.time.rate(series).mean(view.time.recent());
  }
  return all;
}

// Returns how long before `point` the partition's end passed `offset`. Before the window, it assumes the mean rate.
double offset_age_seconds(const Timeline& time, const PartitionView& partition, double mean_rate, std::size_t point,
                          double offset) {
  const std::vector<double>& end = partition.end_offset.values;
  if (offset >= end[point]) return 0;
  std::size_t later = point;
  for (std::size_t i = point; i-- > 0;) {
    if (!is_known(end[i])) continue;
    if (end[i] <= offset) {
      const double passed = static_cast<double>(i) + static_cast<double>(later - i) * (offset - end[i]) / (end[later] - end[i]);
      return (static_cast<double>(point) - passed) * time.step_seconds();
    }
    later = i;
  }
  return static_cast<double>(point - later) * time.step_seconds() + (mean_rate > 0 ? (end[later] - offset) / mean_rate : 0);
}

void add_consumed_partition(const ClusterView& view, GroupView& group, const PartitionKey& key, Signal committed) {
  const Timeline& time = view.time;
  // Exporters report -1 for a partition without a commit.
  std::ranges::replace_if(committed.values, [](double offset) { return offset < 0; }, unknown);
  Signal consumed = time.blank();
  Signal rewound = time.blank();
  const Signal changes = committed.changes();
  for (std::size_t i = 0; i < changes.values.size(); ++i) {
    if (!is_known(changes.values[i])) continue;
    consumed.values[i] = std::max(changes.values[i], 0.0) / time.step_seconds();
    rewound.values[i] = std::max(-changes.values[i], 0.0);
  }
  group.consumed_per_second.add(consumed);
  group.rewound_records.add(rewound);

  const auto found = view.partitions.find(key);
  if (found == view.partitions.end()) return;
  const PartitionView& partition = found->second;
  const double mean_rate = partition.records_per_second.mean(time.all());
  Signal records = time.blank();
  Signal seconds = time.blank();
  for (std::size_t i = 0; i < records.values.size(); ++i) {
    if (!(committed.values[i] >= 0) || !is_known(partition.end_offset.values[i])) continue;
    records.values[i] = std::max(partition.end_offset.values[i] - committed.values[i], 0.0);
    // The last offset of a transactional topic is a marker, which consumers never commit.
    seconds.values[i] = records.values[i] <= 1 ? 0 : offset_age_seconds(time, partition, mean_rate, i, committed.values[i]);
  }
  group.lag_records.add(records);
  group.lag_seconds.raise_to(seconds);
  if (!is_known(records.latest())) return;
  group.partitions.push_back({.key = key,
                              .lag_records = records.latest(),
                              .lag_seconds = time.all().size() > 1 ? seconds.latest() : unknown,
                              .earlier_lag_seconds = seconds.median(time.earlier()),
                              .recent_lag_seconds_min = seconds.min(time.recent()),
                              .produced_per_second = partition.records_per_second.mean(time.recent()),
                              .consumed_per_second = consumed.mean(time.recent()),
                              .committed = committed});
}

std::map<std::string_view, GroupView> view_groups(const ClusterView& view) {
  std::map<std::string_view, GroupView> all;
  const Signal blank = view.time.blank();
  const auto group = [&](std::string_view name) -> GroupView& {
    return all.try_emplace(name, GroupView{{}, blank, blank, blank, blank, blank}).first->second;
  };
  for (const auto& [name, offsets] : by_label(view.metrics.select("squall_group_committed_offset"), "group")) {
    for (const auto& [key, series] : by_partition(offsets))
      add_consumed_partition(view, group(name), key, view.time.max(series));
  }
  for (const auto& [name, series] : by_label(view.metrics.select("squall_group_members"), "group")) {
    group(name).members = view.time.max(series);
  }
  return all;
}

}  // namespace

std::string NodeView::name() const {
  return fmt::format("{} {}", info->is_broker ? "broker" : "controller", id_or_instance_of(*this));
}

std::string NodeView::subject() const { return "broker:" + id_or_instance_of(*this); }

ClusterView::ClusterView(const Observation& observation, std::optional<TimeMs> focus_ms)
    : metrics{observation.metrics}, cluster{observation.cluster}, time{observation.metrics, focus_ms} {
  for (const auto& [id, info] : cluster.nodes) nodes.push_back(view_node(*this, id, info));
  partitions = view_partitions(*this);
  groups = view_groups(*this);
}

std::vector<const Series*> ClusterView::series_of(const NodeView& node, std::string_view name,
                                                  std::initializer_list<Label> labels) const {
  if (node.info->instance.empty() && cluster.nodes.size() > 1) return {};
  std::vector<const Series*> found = metrics.select(name, {{"instance", node.info->instance}});
  for (const Label& label : labels) {
    std::erase_if(found, [&label](const Series* one) { return one->label(label.name) != label.value; });
  }
  return found;
}

Signal ClusterView::mean_seconds(const NodeView& node, std::string_view histogram, std::initializer_list<Label> labels) const {
  const std::string name{histogram};
  return time.growth(series_of(node, name + "_sum", labels)).divided_by(time.growth(series_of(node, name + "_count", labels)));
}

const NodeView* ClusterView::node(std::string_view id) const {
  const std::optional<std::int32_t> number = parse_index(id);
  const auto found = number ? std::ranges::find(nodes, NodeId{*number}, &NodeView::id) : nodes.end();
  return found == nodes.end() ? nullptr : &*found;
}

bool ClusterView::has_quotas() const {
  const auto uses_kraft = [](const Series* node) { return node->label("metadata_mode") == "kraft"; };
  return cluster.software == "kafka" || std::ranges::any_of(metrics.select("squall_node_info"), uses_kraft);
}

std::size_t ClusterView::broker_count() const {
  return static_cast<std::size_t>(std::ranges::count_if(nodes, [](const NodeView& one) { return one.info->is_broker; }));
}

std::optional<std::int32_t> parse_index(std::string_view text) {
  std::int32_t value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error != std::errc{} || end != text.data() + text.size() || value < 0) return std::nullopt;
  return value;
}

std::map<PartitionKey, std::vector<const Series*>> by_partition(SeriesList all) {
  std::map<PartitionKey, std::vector<const Series*>> groups;
  for (const Series* one : all) {
    const std::optional<std::int32_t> index = parse_index(one->label("partition"));
    if (index && !one->label("topic").empty()) groups[{one->label("topic"), *index}].push_back(one);
  }
  return groups;
}

std::string partition_name(const PartitionKey& key) { return fmt::format("{}/{}", key.first, key.second); }

}  // namespace squall::doctor
