#include "tools/doctor/outlook/forecast_inputs.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <numeric>
#include <set>

#include "tools/doctor/model/node_names.h"
#include "tools/doctor/outlook/disk_trend.h"
#include "tools/doctor/outlook/forecast.h"
#include "tools/doctor/outlook/rebalance.h"

namespace squall::doctor {
namespace {

// By group (empty for a partition's own series), topic and partition.
using OffsetSeriesKey = std::array<std::string_view, 3>;
using OffsetSeries = std::map<OffsetSeriesKey, std::vector<const Series*>>;

OffsetSeries offset_series(const SeriesSet& metrics, std::string_view name) {
  OffsetSeries all;
  for (const Series* one : metrics.select(name)) {
    all[{one->label("group"), one->label("topic"), one->label("partition")}].push_back(one);
  }
  return all;
}

const PartitionLoad& load_or_unknown(const Report& report, std::string_view topic, std::int32_t partition) {
  static const PartitionLoad unknown{};
  const auto key = [](const PartitionLoad& load) { return std::pair{std::string_view{load.topic}, load.partition}; };
  const auto found = std::ranges::lower_bound(report.load, std::pair{topic, partition}, {}, key);
  return found != report.load.end() && key(*found) == std::pair{topic, partition} ? *found : unknown;
}

std::vector<TimedValue> timed_values(const Series& series, Window window) {
  std::vector<TimedValue> points;
  for (const Sample& sample : series.samples(window))
    points.push_back({static_cast<double>(sample.time_ms) / 1'000, sample.value});
  return points;
}

// Leaves `history` as it is unless the series give at least two samples.
void read_lag_samples(LagHistory& history, std::span<const Series* const> commits, std::span<const Series* const> ends,
                      double topic_per_second) {
  if (commits.empty()) return;
  const Series& newest = **std::ranges::max_element(commits, {}, [](const Series* one) { return one->last().time_ms; });
  const Sample last = newest.last();
  std::vector<TimedValue> lag;
  std::vector<double> end_offsets;
  for (const Sample& commit : newest.samples({last.time_ms - static_cast<TimeMs>(lag_window_seconds) * 1'000, last.time_ms})) {
    double end = -1;
    // The nodes of one scrape answer at slightly different times.
    for (const Series* one : ends) end = std::max(end, one->at(commit.time_ms + 250).value_or(-1));
    if (end < 0) continue;
    end_offsets.push_back(end);
    lag.push_back({static_cast<double>(commit.time_ms) / 1'000, std::max(0.0, end - commit.value)});
  }
  if (lag.size() < 2) return;
  history.lag = std::move(lag);
  const auto older = points_between(history.lag, 0, history.lag.back().time - 60);
  const bool had_nothing_to_commit = !older.empty() && older.back().value <= lag_between_commits(0);
  history.commits = had_nothing_to_commit || newest.at(last.time_ms - 60'000).value_or(newest.first().value) != last.value;
  // The sticky partitioner sends all of a topic's records to one partition at a time.
  const bool has_idled = std::ranges::adjacent_find(end_offsets) != end_offsets.end();
  const bool is_lag_new = end_offsets[end_offsets.size() - 2] - last.value <= lag_between_commits(0);
  history.is_one_burst = has_idled && !older.empty() && end_offsets[older.size() - 1] - last.value <= lag_between_commits(0);
  if (has_idled && is_lag_new) history.produced_per_second = topic_per_second;
}

// Leaves out the intervals in which the log shrank, because retention hides what was written in them.
std::optional<double> log_growth_rate(const Series& size, Window window) {
  const std::vector<TimedValue> points = timed_values(size, window);
  double bytes = 0;
  double seconds = 0;
  for (std::size_t i = 1; i < points.size(); ++i) {
    if (points[i].value < points[i - 1].value) continue;
    bytes += points[i].value - points[i - 1].value;
    seconds += points[i].time - points[i - 1].time;
  }
  return seconds > 0 ? std::optional{bytes / seconds} : std::nullopt;
}

// Returns `no_limit` for a negative value, and nothing if the setting is unknown.
std::optional<double> limit_setting(const Settings& settings, std::string_view name) {
  const auto found = settings.find(name);
  if (found == settings.end()) return std::nullopt;
  const std::string& text = found->second;
  double value = 0;
  if (std::from_chars(text.data(), text.data() + text.size(), value).ec != std::errc{} || std::isnan(value))
    return std::nullopt;
  return value < 0 ? no_limit : value;
}

std::optional<Retention> retention_of(const Settings& settings, double bytes) {
  const auto milliseconds = limit_setting(settings, "retention.ms");
  if (!milliseconds) return std::nullopt;
  Retention retention{.seconds = *milliseconds / 1'000, .bytes = limit_setting(settings, "retention.bytes").value_or(no_limit)};
  retention.segment_bytes = limit_setting(settings, "segment.bytes").value_or(retention.segment_bytes);
  if (const auto roll = limit_setting(settings, "segment.ms")) retention.segment_seconds = *roll / 1'000;
  if (const auto policy = settings.find("cleanup.policy"); policy != settings.end() && policy->second.contains("compact")) {
    if (!policy->second.contains("delete")) retention.seconds = retention.bytes = no_limit;
    // The cleaner runs when half of a log is dirty. This assumes that the number of keys is stable.
    retention.bytes = std::min(retention.bytes, 2 * bytes);
  }
  return retention;
}

// Returns the factor from a topic's current write rate to its mean of the last day. A daily peak would overstate the growth.
double daily_mean_factor(const Signals& signals, const std::string& topic, double current) {
  const auto found = signals.find({"produced_bytes", "topic:" + topic});
  if (found == signals.end() || current <= 0) return 1;
  const double now = found->second.back().time;
  const std::vector<double> day = values_in(points_between(found->second, now - day_seconds, now));
  const auto steps = static_cast<double>(day.size());
  if (steps * history_step_seconds < 0.8 * day_seconds) return 1;
  return std::accumulate(day.begin(), day.end(), 0.0) / steps / current;
}

struct BrokerReplicas {
  std::vector<ReplicaGrowth> replicas;
  double written_per_second = 0;  // the current rates that are known
  bool is_complete = true;        // the write rate and retention of each are known
};

std::map<NodeId, BrokerReplicas> replicas_by_broker(const Report& report, const Signals& signals) {
  std::map<NodeId, BrokerReplicas> brokers;
  for (const auto& [name, topic] : report.cluster.topics) {
    double total = 0;
    for (const auto& [index, partition] : topic.partitions)
      total += load_or_unknown(report, name, index).bytes_per_second.value_or(0);
    const double factor = daily_mean_factor(signals, name, total);
    for (const auto& [index, partition] : topic.partitions) {
      const PartitionLoad& load = load_or_unknown(report, name, index);
      const double bytes = load.size_bytes.value_or(0);
      const bool is_idle = load.bytes_per_second == 0.0 || load.records_per_second == 0.0;
      const std::optional<Retention> retention = retention_of(topic.settings, bytes);
      for (const NodeId replica : partition.replicas.empty() ? partition.scraped_replicas : partition.replicas) {
        BrokerReplicas& broker = brokers[replica];
        broker.written_per_second += load.bytes_per_second.value_or(0);
        if (retention && load.bytes_per_second && load.size_bytes) {
          broker.replicas.push_back({bytes, *load.bytes_per_second * factor, *retention});
        } else if (!is_idle) {
          broker.is_complete = false;
        }
      }
    }
  }
  return brokers;
}

struct ObservedDisk {
  DiskForecast forecast;
  const Series* free = nullptr;
  double written = 0;
};

// Directories with the same size and free space are on one file system, and count as one disk.
std::vector<ObservedDisk> observed_disks(const SeriesSet& metrics, NodeId broker, std::string_view instance, Window window) {
  std::vector<ObservedDisk> disks;
  for (const Series* free : metrics.select("squall_disk_free_bytes", {{"instance", instance}})) {
    const std::string_view directory = free->label("dir");
    const auto sizes = metrics.select("squall_disk_size_bytes", {{"instance", instance}, {"dir", directory}});
    if (sizes.empty()) continue;
    const auto writes = metrics.select("squall_disk_written_bytes_total", {{"instance", instance}, {"dir", directory}});
    const DiskForecast disk{.broker = broker.value(),
                            .directory = std::string{directory},
                            .free_bytes = free->last().value,
                            .total_bytes = sizes.front()->last().value};
    auto same = std::ranges::find_if(disks, [&](const ObservedDisk& one) {
      return one.forecast.free_bytes == disk.free_bytes && one.forecast.total_bytes == disk.total_bytes;
    });
    if (same == disks.end()) same = disks.insert(same, {disk, free});
    same->written += total_increase(writes, window).value_or(0);
  }
  return disks;
}

// The metrics do not say which directory holds a replica, so each disk gets a share of all of them.
std::vector<ReplicaGrowth> share_of_replicas(std::vector<ReplicaGrowth> replicas, double share) {
  if (share <= 0) return {};
  for (ReplicaGrowth& replica : replicas) {
    replica.bytes *= share;
    replica.written_per_second *= share;
    replica.retention.bytes *= share;
    replica.retention.segment_bytes *= share;
  }
  return replicas;
}

// Whether a rebuild or a reassignment, which ends by itself, can explain that free space falls at this rate.
bool is_filled_by_copies(const SeriesSet& metrics, std::string_view instance, Window window, double fall) {
  const auto rate = [&](const char* name) { return total_rate(metrics.select(name, {{"instance", instance}}), window); };
  if (rate("squall_broker_reassignment_received_bytes_total") >= fall / 2) return true;
  if (rate("squall_broker_log_move_bytes_total") >= fall / 2) return true;
  if (rate("squall_broker_replication_received_bytes_total").value_or(fall) < fall / 2) return false;
  const auto was_set = [window](const Series* one) { return one->max(window) > 0.0; };
  return std::ranges::any_of(metrics.select("squall_broker_under_replicated_partitions"), was_set) ||
         std::ranges::any_of(metrics.select("squall_partition_adding_replicas"), was_set);
}

// Replaces the forecast from the topics' rates if there is none, or if the free space falls much faster than they explain.
void apply_observed_fall(const SeriesSet& metrics, ObservedDisk& disk, double written_per_second, Window window) {
  const std::vector<TimedValue> free = timed_values(*disk.free, window);
  window.from_ms = std::max(window.from_ms, disk.free->first().time_ms);
  const auto without_copies = [&](double fall, Window during) {
    const bool is_capped = written_per_second > 0 || disk.forecast.uses_retention;
    return is_capped && fall > written_per_second && is_filled_by_copies(metrics, disk.free->label("instance"), during, fall)
               ? written_per_second
               : fall;
  };
  const Window closing{window.to_ms - static_cast<TimeMs>(steady_fall_seconds) * 1'000, window.to_ms};
  const double steady = without_copies(steady_fall(free), closing);
  double fall = steady > 1.5 * written_per_second ? steady : 0;
  if (disk.forecast.uses_retention) {
    // Every host writes some logs of its own, so minutes say nothing about the time beyond a week.
    const double seconds_max = std::min(7 * day_seconds, disk.forecast.seconds_to_full.value_or(no_limit));
    if (fall * seconds_max <= disk.forecast.free_bytes) return;
  } else {
    fall = std::max(fall, without_copies(overall_fall(free), window));
  }
  const ReplicaGrowth trend{.written_per_second = fall};
  forecast_disk(disk.forecast, {&trend, 1});
  disk.forecast.uses_retention = false;
  disk.forecast.final_used_bytes.reset();
}

std::set<NodeId> brokers_with_replicas(const ClusterInfo& cluster) {
  std::set<NodeId> brokers;
  for (const auto& [name, topic] : cluster.topics) {
    for (const auto& [index, partition] : topic.partitions) {
      brokers.insert(partition.replicas.begin(), partition.replicas.end());
      brokers.insert(partition.scraped_replicas.begin(), partition.scraped_replicas.end());
    }
  }
  return brokers;
}

// Whether its last scrape failed, or it is no longer a target.
bool have_scrapes_ended(const SeriesSet& metrics, const NodeInfo& node, TimeMs now_ms) {
  if (node.instance.empty()) return false;
  auto pulses = metrics.select("up", {{"instance", node.instance}});
  if (pulses.empty()) pulses = metrics.select("squall_node_start_time_seconds", {{"instance", node.instance}});
  return !pulses.empty() && std::ranges::all_of(pulses, [now_ms](const Series* one) {
    const double step = Window{one->first().time_ms, one->last().time_ms}.seconds() / static_cast<double>(one->size());
    return one->last().value == 0 || Window{one->last().time_ms, now_ms}.seconds() > std::max(60.0, 2 * step);
  });
}

bool had_replicas(const SeriesSet& metrics, const NodeInfo& node, Window window) {
  return std::ranges::any_of(metrics.select("squall_broker_partitions", {{"instance", node.instance}}),
                             [window](const Series* one) { return one->max(window) > 0.0; });
}

std::string placement_obstacle(const PartitionInfo& partition, const std::map<std::int32_t, std::string>& racks) {
  const std::set<NodeId> distinct{partition.replicas.begin(), partition.replicas.end()};
  if (distinct.empty() || distinct.size() < partition.replicas.size()) return "has unknown replicas; add --bootstrap-server";
  if (!partition.adding.empty()) return "is being reassigned";
  if (!partition.leader) return "has no leader";
  if (partition.is_list_outdated || !distinct.contains(*partition.leader))
    return "has unknown replicas; add --bootstrap-server";
  for (const NodeId replica : partition.replicas) {
    if (!racks.contains(replica.value())) return fmt::format("is on broker {}, which was not seen", replica.value());
  }
  return !partition.isr.empty() && partition.isr.size() < partition.replicas.size() ? "is under-replicated" : "";
}

bool has_write_rate(const PartitionLoad& load) { return load.bytes_per_second || load.records_per_second; }

bool has_node_info(const SeriesSet& metrics, NodeId id) {
  return !metrics.select("squall_node_info", {{"node_id", std::to_string(id.value())}}).empty();
}

RebalancePlan withheld_plan(std::string why) {
  RebalancePlan plan;
  plan.withheld = std::move(why);
  return plan;
}

}  // namespace

void estimate_write_rates(const SeriesSet& metrics, Report& report) {
  if (std::ranges::all_of(report.load, [](const PartitionLoad& load) { return load.bytes_per_second.has_value(); })) return;
  const Window recent{std::max(report.window.from_ms, report.window.to_ms - 300'000), report.window.to_ms};
  auto counters = by_label(metrics.select("squall_topic_produced_bytes_total"), "topic");
  OffsetSeries sizes = offset_series(metrics, "squall_partition_size_bytes");
  std::map<std::string_view, double> records;
  for (const PartitionLoad& load : report.load) records[load.topic] += load.records_per_second.value_or(0);
  for (PartitionLoad& load : report.load) {
    if (load.bytes_per_second) continue;
    const std::optional<double> of_topic = total_rate(counters[load.topic], recent);
    if (of_topic && load.records_per_second && records[load.topic] > 0) {
      load.bytes_per_second = *of_topic * *load.records_per_second / records[load.topic];
      continue;
    }
    const std::string partition = std::to_string(load.partition);
    const auto replicas = sizes.find({"", load.topic, partition});
    if (replicas == sizes.end()) continue;
    std::vector<double> rates;
    for (const Series* size : replicas->second) {
      if (const auto rate = log_growth_rate(*size, recent)) rates.push_back(*rate);
    }
    if (!rates.empty()) load.bytes_per_second = robust_median(std::move(rates));
  }
}

std::vector<LagForecast> lag_forecasts(const SeriesSet& metrics, const Report& report) {
  OffsetSeries commits = offset_series(metrics, "squall_group_committed_offset");
  constexpr std::string_view watermark = "squall_partition_high_watermark";
  OffsetSeries ends = offset_series(metrics, metrics.has(watermark) ? watermark : "squall_partition_log_end_offset");
  std::map<std::string_view, std::vector<LagHistory>> groups;
  std::map<std::string_view, double> topic_rates;
  for (const PartitionLoad& load : report.load) topic_rates[load.topic] += load.records_per_second.value_or(0);
  for (const PartitionLag& lag : report.lag) {
    LagHistory history{.lag = {{static_cast<double>(report.window.to_ms) / 1'000, lag.records}},
                       .produced_per_second = load_or_unknown(report, lag.topic, lag.partition).records_per_second.value_or(0)};
    if (lag.records > lag_between_commits(history.produced_per_second)) {
      const std::string partition = std::to_string(lag.partition);
      const auto own = commits.find({lag.group, lag.topic, partition});
      const auto end = ends.find({"", lag.topic, partition});
      if (own != commits.end() && end != ends.end())
        read_lag_samples(history, own->second, end->second, topic_rates[lag.topic]);
    }
    groups[lag.group].push_back(std::move(history));
  }
  std::vector<LagForecast> forecasts;
  for (const auto& [group, partitions] : groups) {
    forecasts.push_back(forecast_lag(partitions));
    forecasts.back().group = group;
  }
  return forecasts;
}

std::vector<DiskForecast> disk_forecasts(const SeriesSet& metrics, const Report& report, const Signals& signals) {
  std::map<NodeId, BrokerReplicas> brokers = replicas_by_broker(report, signals);
  const Window last_day{report.window.to_ms - static_cast<TimeMs>(day_seconds) * 1'000, report.window.to_ms};
  std::vector<DiskForecast> forecasts;
  for (const auto& [id, node] : report.cluster.nodes) {
    if (!node.is_broker) continue;
    std::vector<ObservedDisk> disks = observed_disks(metrics, id, node.instance, last_day);
    double written = 0;
    for (const ObservedDisk& disk : disks) written += disk.written;
    const BrokerReplicas& broker = brokers[id];
    for (ObservedDisk& disk : disks) {
      disk.forecast.uses_retention = broker.is_complete && !broker.replicas.empty();
      if (disk.forecast.uses_retention) {
        const double share = written > 0 ? disk.written / written : 1 / static_cast<double>(disks.size());
        forecast_disk(disk.forecast, share_of_replicas(broker.replicas, share));
      }
      apply_observed_fall(metrics, disk, broker.written_per_second, last_day);
      forecasts.push_back(std::move(disk.forecast));
    }
  }
  return forecasts;
}

std::vector<NetworkForecast> network_forecasts(const SeriesSet& metrics, const Report& report, const Signals& signals,
                                               std::optional<double> capacity) {
  std::vector<NetworkForecast> forecasts;
  for (const auto& [id, node] : report.cluster.nodes) {
    const auto reported = metrics.select("squall_network_capacity_bytes_per_second", {{"instance", node.instance}});
    for (const char* direction : {"in", "out"}) {
      const auto traffic = signals.find({fmt::format("network_{}", direction), broker_subject(report.cluster, id)});
      if (traffic == signals.end()) continue;
      NetworkForecast link{.broker = id.value(), .direction = direction, .capacity_per_second = capacity};
      if (!capacity && !reported.empty() && reported.front()->last().value > 0) {
        link.capacity_per_second = reported.front()->last().value;
      }
      forecast_network(link, traffic->second);
      forecasts.push_back(std::move(link));
    }
  }
  return forecasts;
}

RebalancePlan rebalance_plan(const SeriesSet& metrics, const Report& report) {
  constexpr double reassignment_seconds_max = 60;  // the age of a sample that still counts
  // A plan could move replicas or leaders to the affected broker.
  constexpr auto obstacles = std::to_array<std::string_view>(
      {"broker-down", "network-partition", "disk-full", "offline-partitions", "under-replicated"});
  for (const Finding& finding : report.findings) {
    if (!finding.until_ms && std::ranges::count(obstacles, finding.cause) > 0) {
      return withheld_plan(fmt::format("fix {} {} first", finding.cause, finding.subject));
    }
  }
  std::map<std::int32_t, std::string> racks;
  const std::set<NodeId> in_use = brokers_with_replicas(report.cluster);
  for (const auto& [id, node] : report.cluster.nodes) {
    if (!node.is_broker) continue;
    if (!node.has_id)
      return withheld_plan(fmt::format("the id of broker {} is unknown; add --bootstrap-server", node.instance));
    const bool is_silent = have_scrapes_ended(metrics, node, report.window.to_ms);
    // An empty broker gets replicas only if it runs and was not drained.
    if (!in_use.contains(id) && (is_silent || node.is_alive == false || had_replicas(metrics, node, report.window))) continue;
    if (is_silent && !node.is_alive.has_value()) return withheld_plan(fmt::format("broker {} may be down", id.value()));
    if (node.is_alive == false) return withheld_plan(fmt::format("broker {} is down", id.value()));
    if (!racks.empty() && racks.begin()->second.empty() != node.rack.empty()) {
      return withheld_plan("only some brokers have a rack; set broker.rack on all of them");
    }
    racks[id.value()] = node.rack;
  }
  const auto plausible = [](std::optional<double> value) { return value > 0.0 ? std::min(*value, 1e18) : 0.0; };
  // The list of a partition in mid-reassignment has both its old and its new replicas.
  for (const Series* adding : metrics.select("squall_partition_adding_replicas")) {
    if (adding->last().value > 0 && Window{adding->last().time_ms, report.window.to_ms}.seconds() <= reassignment_seconds_max) {
      return withheld_plan(
          fmt::format("partition {}/{} is being reassigned", adding->label("topic"), adding->label("partition")));
    }
  }
  const bool weighs_traffic = std::ranges::any_of(report.load, has_write_rate);
  std::vector<Placement> placements;
  for (const auto& [name, topic] : report.cluster.topics) {
    for (const auto& [index, partition] : topic.partitions) {
      const PartitionLoad& load = load_or_unknown(report, name, index);
      std::string obstacle = placement_obstacle(partition, racks);
      if (obstacle.empty() && weighs_traffic && !has_write_rate(load) && !name.starts_with("__")) {
        obstacle = "has an unknown write rate";  // its broker would seem idle, and get more load
      }
      if (!obstacle.empty()) return withheld_plan(fmt::format("partition {}/{} {}", name, index, obstacle));
      Placement& placement = placements.emplace_back(
          name, index, std::vector<std::int32_t>{}, partition.leader->value(), plausible(load.size_bytes),
          plausible(load.bytes_per_second ? load.bytes_per_second : load.records_per_second));
      for (const NodeId replica : partition.replicas) placement.replicas.push_back(replica.value());
    }
  }
  if (placements.empty()) return withheld_plan("no partition was seen");
  for (const auto& [id, node] : report.cluster.nodes) {
    // Its rack and its other partitions are unknown.
    if (racks.contains(id.value()) && node.instance.empty() && node.address.empty() && !has_node_info(metrics, id)) {
      return withheld_plan(fmt::format("broker {} was not seen; add its metrics or --bootstrap-server", id.value()));
    }
  }
  return plan_rebalance(racks, placements);
}

}  // namespace squall::doctor
