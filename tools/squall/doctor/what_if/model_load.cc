// The data sizes, rates and consumer groups of a model.
#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <set>

#include "core/base/plural.h"
#include "tools/doctor/diagnosis/cluster_view.h"
#include "tools/doctor/model/units.h"
#include "tools/squall/doctor/what_if/model.h"

namespace squall::what_if {
namespace {

constexpr double assumed_record_bytes = 1'000;
constexpr std::size_t simulated_readers_max = 16;

bool is_plausible(std::optional<double> value) { return value && *value >= 0 && *value < 1e15; }

struct TopicTotals {
  double partitions = 0;
  double records_per_second = 0;
  double bytes_per_second = 0;
  double stored_records = 0;
  double stored_bytes = 0;
  double appended_records = 0;
  double appended_bytes = 0;
  std::size_t readers = 0;

  [[nodiscard]] std::optional<double> record_bytes() const {
    if (bytes_per_second > 0 && records_per_second > 0) return bytes_per_second / records_per_second;
    if (appended_bytes > 0 && appended_records > 0) return appended_bytes / appended_records;
    if (stored_bytes > 0 && stored_records > 0) return stored_bytes / stored_records;
    return std::nullopt;
  }
};

// The admin API has no byte rates, so they come from the sizes and offsets of the logs.
void add_log_totals(const doctor::SeriesSet& metrics, std::map<std::string_view, TopicTotals>& totals) {
  auto starts = doctor::by_partition(metrics.select("squall_partition_log_start_offset"));
  auto ends = doctor::by_partition(metrics.select("squall_partition_high_watermark"));
  ends.merge(doctor::by_partition(metrics.select("squall_partition_log_end_offset")));
  for (const auto& [key, sizes] : doctor::by_partition(metrics.select("squall_partition_size_bytes"))) {
    if (!ends.contains(key)) continue;
    TopicTotals& topic = totals[key.first];
    const doctor::Series& size = *sizes.front();
    const doctor::Series& end = *ends[key].front();
    const doctor::Window shared{std::max(size.first().time_ms, end.first().time_ms),
                                std::min(size.last().time_ms, end.last().time_ms)};
    if (size.resets() == 0 && end.resets() == 0 && shared.seconds() > 0) {
      topic.appended_bytes += size.rate(shared).value_or(0);
      topic.appended_records += end.rate(shared).value_or(0);
    }
    if (!starts.contains(key)) continue;
    topic.stored_bytes += size.last().value;
    topic.stored_records += end.last().value - starts[key].front()->last().value;
  }
}

void add_readers(const doctor::Report& report, std::map<std::string_view, TopicTotals>& totals, Model& model) {
  std::set<std::string_view> groups;
  for (const doctor::Flow& flow : report.flows) {
    if (flow.kind != doctor::Flow::Kind::consume) continue;
    const auto group = report.cluster.groups.find(flow.client);
    const bool has_members = group != report.cluster.groups.end() && group->second.members > 0;
    if (!has_members && flow.records_per_second.value_or(0) <= 0) continue;
    groups.insert(flow.client);
    ++totals[flow.topic].readers;
  }
  for (const doctor::LagForecast& lag : report.outlook.lag) {
    if (lag.trend == doctor::LagTrend::growing) model.lagging_groups.push_back(lag.group);
  }
  if (groups.empty()) return;
  model.measured.push_back({"Active consumer groups", std::to_string(groups.size())});
}

// Consumers without a visible group show only in the fetched bytes.
void add_fan_out(const doctor::Report& report, const doctor::SeriesSet& metrics, Model& model) {
  const doctor::Window recent{report.window.to_ms - 300'000, report.window.to_ms};
  auto fetches = doctor::by_label(metrics.select("squall_topic_fetched_bytes_total"), "topic");
  fetches.merge(doctor::by_label(metrics.select("squall_partition_fetched_bytes_total"), "topic"));
  std::map<std::string_view, double> fetched;
  std::map<std::string_view, double> produced;
  for (const auto& [topic, all] : fetches) {
    for (const doctor::Series* series : all) fetched[topic] += series->rate(recent).value_or(0);
  }
  for (const Partition& one : model.partitions) produced[one.topic] += one.bytes_per_second;
  double most = 0;
  for (Partition& one : model.partitions) {
    const double ratio = produced[one.topic] > 0 ? std::round(fetched[one.topic] / produced[one.topic]) : 0;
    const double readers = std::max(static_cast<double>(one.readers), ratio);
    most = std::max(most, readers);
    one.readers = static_cast<std::size_t>(std::min(readers, double{simulated_readers_max}));
  }
  if (most == 0) return model.assumed.push_back({"Consumers", "none, because no active group and no fetches were seen"});
  model.measured.push_back({"Readers per topic", "up to " + doctor::number_text(most)});
  model.assumed.push_back({"Consumers", "Java defaults; they read at the log end and need no processing time"});
  if (most > simulated_readers_max)
    model.assumed.push_back(
        {"Readers per topic", fmt::format("at most {}, which understates the outgoing traffic", simulated_readers_max)});
}

}  // namespace

void add_load(const doctor::Report& report, const doctor::SeriesSet& metrics, const Options& options, Model& model) {
  std::map<std::string_view, TopicTotals> totals;
  std::map<std::pair<std::string_view, std::int32_t>, doctor::PartitionLoad> loads;
  for (const doctor::PartitionLoad& load : report.load) {
    loads[{load.topic, load.partition}] = load;
    ++totals[load.topic].partitions;
    totals[load.topic].records_per_second += load.records_per_second.value_or(0);
  }
  for (const doctor::Flow& flow : report.flows) {
    if (flow.kind == doctor::Flow::Kind::produce) totals[flow.topic].bytes_per_second += flow.bytes_per_second.value_or(0);
  }
  add_log_totals(metrics, totals);
  add_readers(report, totals, model);
  std::size_t without_rate = 0;
  std::size_t without_size = 0;
  std::size_t without_record_size = 0;
  double records = 0;
  double size = 0;
  double internal_size = 0;
  for (Partition& partition : model.partitions) {
    const doctor::PartitionLoad& load = loads[{partition.topic, partition.index}];
    if (partition.is_internal) {
      internal_size += load.size_bytes.value_or(0);
      continue;
    }
    const TopicTotals& topic = totals[partition.topic];
    std::optional<double> rate = load.bytes_per_second;
    if (!rate && load.records_per_second) {
      rate = *load.records_per_second * topic.record_bytes().value_or(options.record_size.value_or(assumed_record_bytes));
      if (!topic.record_bytes() && *rate > 0) ++without_record_size;
    }
    if (!rate && topic.records_per_second == 0 && topic.bytes_per_second > 0) rate = topic.bytes_per_second / topic.partitions;
    partition.readers = topic.readers;
    if (is_plausible(rate)) {
      model.has_rates = true;
      partition.bytes_per_second = *rate;
      records += load.records_per_second.value_or(0);
    } else {
      ++without_rate;
    }
    if (is_plausible(load.size_bytes)) {
      model.has_sizes = true;
      partition.has_size = true;
      partition.size_bytes = *load.size_bytes;
    } else {
      ++without_size;
    }
    model.bytes_per_second += partition.bytes_per_second;
    size += partition.size_bytes;
  }
  add_fan_out(report, metrics, model);
  // Scaling distorts smaller records, and larger ones only cost time. The byte rates stay the same.
  model.record_bytes =
      std::round(std::clamp(records > 0 ? model.bytes_per_second / records : assumed_record_bytes, 250.0, 2'000.0));
  if (records > 0) model.measured.push_back({"Records produced", doctor::number_text(records) + "/s"});
  model.is_record_size_assumed = without_record_size > 0 && !options.record_size;
  if (model.has_rates) {
    std::vector<Input>& unmeasured = options.record_size ? model.given : model.assumed;
    (without_record_size > 0 ? unmeasured : model.measured)
        .push_back({"Bytes produced", doctor::bytes_text(model.bytes_per_second) + "/s"});
  }
  if (model.has_sizes) model.measured.push_back({"Data", doctor::bytes_text(size) + " before replication"});
  if (internal_size > 0) model.assumed.push_back({"Internal topics", "empty, instead of " + doctor::bytes_text(internal_size)});
  const auto assume = [&](std::size_t count, const char* name, const char* value, const char* option) {
    if (count > 0) model.assumed.push_back({name, counted(count, "partition") + value, option});
  };
  if (options.record_size) {
    model.given.push_back({"Record size", without_record_size == 0 ? "not used, because no byte rate depends on it"
                                                                   : counted(without_record_size, "partition") + ": " +
                                                                         doctor::bytes_text(*options.record_size)});
  } else {
    assume(without_record_size, "Record size", ": 1 kB", "--bootstrap-server, --record-size");
  }
  assume(without_rate, "Unknown rates", ": idle", "--bootstrap-server, --duration");
  assume(without_size, "Unknown sizes", ": empty", "--bootstrap-server");
  model.assumed.push_back(
      {"Producers", "Java defaults: acks=all, 30 s request timeout, 2 min delivery timeout; a constant rate"});
}

}  // namespace squall::what_if
