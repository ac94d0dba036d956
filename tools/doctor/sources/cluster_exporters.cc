#include "tools/doctor/sources/cluster_exporters.h"

#include <fmt/core.h>

#include <algorithm>
#include <cmath>

#include "core/base/sort.h"
#include "tools/doctor/model/node_names.h"

namespace squall::doctor {
namespace {

// Whether most partitions that both export end at an offset in `one` that is outside their whole range in `other`.
// Addresses such as kafka:9092 repeat in other namespaces, and old exporters list none.
bool export_different_offsets(const ExporterTarget& one, const ExporterTarget& other) {
  constexpr TimeMs cache_ms_max = 60'000;
  constexpr std::size_t compared_max = 200;
  std::map<Settings, const Series*> ends;
  for (const auto& entry : one.entries) {
    if (entry.name == "high_watermark" && entry.series->last().value > 0) ends.emplace(entry.labels, entry.series);
    if (ends.size() == compared_max) break;
  }
  int surplus = 0;
  for (const auto& entry : other.entries) {
    const auto own = entry.name == "high_watermark" ? ends.find(entry.labels) : ends.end();
    if (own == ends.end()) continue;
    const std::vector<Sample> samples = entry.series->samples();
    const auto offset = own->second->max({samples.front().time_ms + cache_ms_max, samples.back().time_ms - cache_ms_max});
    const auto [low, high] = std::ranges::minmax(samples, {}, &Sample::value);
    if (offset) surplus += *offset < low.value || *offset > high.value ? 1 : -1;
  }
  return surplus > 0;
}

bool export_different_clusters(const ExporterTarget& one, const ExporterTarget& other) {
  const auto are_disjoint = [&](std::string_view name, std::string_view label) {
    std::set<std::string> first;
    std::size_t others = 0;
    for (const auto& entry : one.entries) {
      if (entry.name == name) first.insert(label_in(entry.labels, label));
    }
    for (const auto& entry : other.entries) {
      if (entry.name != name) continue;
      if (first.contains(label_in(entry.labels, label))) return false;
      ++others;
    }
    return !first.empty() && others > 0;
  };
  // Different programs may use different listeners.
  if (label_in(one.labels, "__exporter") != label_in(other.labels, "__exporter")) return false;
  return are_disjoint("cluster", "cluster_id") || are_disjoint("broker", "address") || export_different_offsets(one, other) ||
         target_label(one.labels, TargetLabel::cluster) != target_label(other.labels, TargetLabel::cluster);
}

// Old versions of kafka_exporter only count the brokers. One that lost its leaders when the count fell is taken for gone.
std::map<NodeId, ListedBroker> brokers_from_leaders(const MergedTargets& data) {
  std::map<NodeId, ListedBroker> brokers;
  for (const auto& [labels, leaders] : data.family("leader")) {
    for (std::size_t i = 0; i < leaders.size(); ++i) {
      const std::optional<NodeId> id = node_id_of(leaders[i]);
      if (!id) continue;
      brokers[*id].is_live.resize(leaders.size(), not_scraped);
      brokers[*id].is_live[i] = 1;
    }
  }
  const ScrapeValues counts = data.values("brokers");
  double most = 0;
  for (const double count : counts) most = std::fmax(most, count);
  for (std::size_t i = 0; i < counts.size(); ++i) {
    const auto idle = std::ranges::count_if(brokers, [i](const auto& one) { return one.second.is_live[i] != 1; });
    if (counts[i] != most && most - counts[i] != static_cast<double>(idle)) continue;
    for (auto& [id, broker] : brokers) {
      if (broker.is_live[i] != 1) broker.is_live[i] = counts[i] == most ? 1 : 0;
    }
  }
  return brokers;
}

std::map<NodeId, ListedBroker> listed_brokers(const MergedTargets& data) {
  std::map<NodeId, ListedBroker> brokers;
  ScrapeValues listed;
  for (const auto& [labels, values] : data.family("broker")) {
    const std::optional<NodeId> id = node_id_of(label_in(labels, "id"));
    if (!id) continue;
    ListedBroker& broker = brokers[*id];
    if (broker.address.empty() || values.back() > 0) {
      broker.address = label_in(labels, "address") + (labels.contains("port") ? ":" + labels.at("port") : "");
    }
    if (broker.rack.empty()) broker.rack = label_in(labels, "rack");
    add_scrape_values(broker.is_live, values);
    add_scrape_values(listed, values);
  }
  for (auto& [id, broker] : brokers) {
    for (std::size_t i = 0; i < listed.size(); ++i) {
      if (listed[i] > 0) broker.is_live[i] = broker.is_live[i] > 0 ? 1 : 0;
    }
  }
  return brokers.empty() ? brokers_from_leaders(data) : brokers;
}

Settings without_label(Settings labels, const std::string& name) {
  labels.erase(name);
  return labels;
}

// The exporters write -1 for an offset that does not exist.
ScrapeValues without_negatives(ScrapeValues values) {
  std::ranges::replace_if(values, [](double value) { return value < 0; }, not_scraped);
  return values;
}

class ClusterExportTranslator {
 public:
  ClusterExportTranslator(const ClusterExport& exported, const NodeIds& ids, SeriesSet& into)
      : exported_{exported}, data_{exported.data}, into_{into} {
    for (const auto& [instance, id] : ids) instances_[id] = instance;
    for (const std::string_view name : into.names()) {
      if (into.has(name)) present_.insert(name);
    }
  }

  void translate() {
    if (!are_log_ends_newer()) copy("high_watermark", "squall_partition_high_watermark");
    copy("log_start", "squall_partition_log_start_offset");
    copy("in_sync", "squall_partition_in_sync_replicas");
    copy("members", "squall_group_members");
    for (auto [labels, values] : data_.family("group")) {
      std::ranges::replace(values, 0.0, 1.0);  // kminion has 0 for every state but Stable
      store("squall_group_info", labels, values);
    }
    translate_commits();
    translate_written_records();
    translate_membership(translate_replication());
  }

 private:
  // The diagnosis prefers high watermarks, so those of a dead exporter would hide the current offsets of the brokers.
  [[nodiscard]] bool are_log_ends_newer() const {
    const std::vector<TimeMs>& times_ms = data_.clock.times_ms;
    if (times_ms.empty()) return false;
    const TimeMs interval_ms = times_ms.size() < 2 ? 60'000 : (times_ms.back() - times_ms.front()) / (std::ssize(times_ms) - 1);
    return std::ranges::any_of(into_.select("squall_partition_log_end_offset"),
                               [&](const Series* end) { return end->last().time_ms > times_ms.back() + 2 * interval_ms; });
  }

  void store(std::string_view name, Settings labels, const ScrapeValues& values) {
    if (present_.contains(name)) return;
    labels.insert(exported_.target.begin(), exported_.target.end());
    data_.clock.store(into_, name, labels, values);
  }

  void copy(std::string_view source, std::string_view target) {
    for (const auto& [labels, values] : data_.family(source)) store(target, labels, without_negatives(values));
  }

  // kminion has only the lag of each partition, and the sum of the commits of each topic.
  void translate_commits() {
    MergedTargets::Family commits = data_.family("committed");
    for (const auto& [labels, lag] : data_.family("lag")) {
      ScrapeValues& committed = commits.try_emplace(labels, data_.clock.filled()).first->second;
      const ScrapeValues end = data_.values("high_watermark", without_label(labels, "group"));
      const ScrapeValues sum = data_.values("committed_sum", without_label(labels, "partition"));
      for (std::size_t i = 0; i < lag.size(); ++i) {
        if (!std::isnan(committed[i]) || !(lag[i] >= 0)) continue;
        committed[i] = end[i] - lag[i];
        // The lag and the end may have been read at different moments, which is no rewind.
        if (i > 0 && committed[i] < committed[i - 1] && sum[i] >= sum[i - 1]) committed[i] = committed[i - 1];
      }
    }
    for (const auto& [labels, values] : commits) store("squall_group_committed_offset", labels, without_negatives(values));
  }

  void translate_written_records() {
    MergedTargets::Family topics;
    for (const auto& [labels, ends] : data_.family("high_watermark")) {
      ScrapeValues growth = without_negatives(ends);
      double previous = not_scraped;
      for (double& value : growth) {
        if (std::isnan(value)) continue;
        const double end = value;
        value = end > previous ? end - previous : 0;
        previous = end;
      }
      add_scrape_values(topics[without_label(labels, "partition")], growth);
    }
    for (const auto& [labels, growth] : topics) store("squall_topic_produced_records_total", labels, running_total(growth));
  }

  // Returns the number of partitions that lack a leader or an in-sync replica.
  ScrapeValues translate_replication() {
    ScrapeValues zero = data_.clock.filled();
    for (const auto& [labels, leaders] : data_.family("leader")) add_scrape_values(zero, leaders);
    for (const auto& [labels, replicas] : data_.family("replicas")) add_scrape_values(zero, replicas);
    if (data_.family("leader").empty()) return data_.clock.filled();
    std::ranges::replace_if(zero, [](double value) { return !std::isnan(value); }, 0.0);
    ScrapeValues total = zero;
    ScrapeValues offline = zero;
    ScrapeValues degraded = zero;
    std::map<NodeId, ScrapeValues> led;
    for (const auto& [id, broker] : exported_.brokers) led[id] = zero;
    std::map<NodeId, ScrapeValues> under_replicated = led;
    MergedTargets::Family partitions = data_.family("leader");
    for (const auto& [labels, replicas] : data_.family("replicas")) partitions.try_emplace(labels, data_.clock.filled());
    for (auto& [labels, leaders] : partitions) {
      const ScrapeValues replicas = data_.values("replicas", labels);
      const ScrapeValues in_sync = data_.values("in_sync", labels);
      for (std::size_t i = 0; i < leaders.size(); ++i) {
        if (std::isnan(leaders[i]) && std::isnan(replicas[i])) continue;
        const std::optional<NodeId> leader = node_id_of(leaders[i]);
        ++total[i];
        if (!leader || in_sync[i] < replicas[i]) ++degraded[i];
        if (!leader) {  // kafka_exporter omits the leader of an offline partition
          leaders[i] = -1;
          ++offline[i];
        } else if (led.contains(*leader)) {
          ++led[*leader][i];
          if (in_sync[i] < replicas[i]) ++under_replicated[*leader][i];
        }
      }
      store("squall_partition_leader", labels, leaders);
      if (label_in(labels, "partition") == "0")
        store("squall_topic_replication_factor", without_label(labels, "partition"), replicas);
    }
    store("squall_controller_partitions", {}, total);
    store("squall_controller_offline_partitions", {}, offline);
    store_by_broker("squall_broker_leader_partitions", std::move(led));
    ScrapeValues imbalance;
    for (auto [labels, values] : data_.family("is_preferred")) {
      for (double& value : values) value = 1 - value;
      add_scrape_values(imbalance, values);
    }
    store("squall_controller_preferred_leader_imbalance", {}, imbalance);
    if (data_.family("in_sync").empty() || data_.family("replicas").empty()) return data_.clock.filled();
    store_by_broker("squall_broker_under_replicated_partitions", std::move(under_replicated));
    return degraded;
  }

  void store_by_broker(std::string_view name, std::map<NodeId, ScrapeValues> counts) {
    for (auto& [id, values] : counts) {
      for (std::size_t i = 0; i < values.size(); ++i) {
        if (exported_.brokers.at(id).is_live[i] != 1) values[i] = not_scraped;
      }
      if (instances_.contains(id) && !present_.contains(name)) store_at_node_scrapes(name, instances_[id], values);
    }
  }

  // Beside a series with later scrapes, the node's own would seem to have ended.
  void store_at_node_scrapes(std::string_view name, const std::string& instance, const ScrapeValues& values) {
    const std::vector<TimeMs>& times_ms = data_.clock.times_ms;
    const std::string job = label_in(exported_.target, "job");
    Series counts{std::vector<StoredLabel>{}};
    for (std::size_t i = 0; i < values.size(); ++i) counts.append(times_ms[i], values[i]);
    const TimeMs age_ms_max = scrape_interval_ms(counts) * 3 / 2;
    for (const Series* info : into_.select("squall_node_info", {{"instance", instance}})) {
      for (const Sample& scrape : info->samples()) {
        const std::optional<double> count = counts.at(scrape.time_ms);
        if (count && counts.max({scrape.time_ms - age_ms_max, scrape.time_ms}))
          into_.add(name, {{"instance", instance}, {"job", job}}, scrape.time_ms, *count);
      }
    }
  }

  // An unlisted broker that no partition misses has not been added yet, or was removed on purpose.
  void translate_membership(const ScrapeValues& degraded) {
    for (const auto& [id, broker] : exported_.brokers) {
      ScrapeValues fenced = broker.is_live;
      bool was_live = false;
      for (std::size_t i = 0; i < fenced.size(); ++i) {
        was_live = was_live || broker.is_live[i] == 1;
        fenced[i] = broker.is_live[i] == 0 && (degraded[i] == 0 || !was_live) ? not_scraped : 1 - broker.is_live[i];
      }
      store("squall_controller_broker_fenced", {{"broker", std::to_string(id.value())}}, fenced);
    }
  }

  const ClusterExport& exported_;
  const MergedTargets& data_;
  SeriesSet& into_;
  std::map<NodeId, std::string> instances_;
  std::set<std::string_view> present_;  // the families that the nodes export themselves
};

}  // namespace

std::expected<ClusterExport, std::string> read_cluster_exporters(const SeriesSet& set, const NodeTargets& nodes) {
  const std::vector<ExporterTarget> targets = exporter_targets(set);
  std::vector<const ExporterTarget*> ranked;
  for (const ExporterTarget& target : targets) {
    for (const ExporterTarget* other : ranked) {
      if (!export_different_clusters(*other, target)) continue;
      return std::unexpected{fmt::format("the exporters {} and {} describe different clusters",
                                         label_in(other->labels, "instance"), label_in(target.labels, "instance"))};
    }
    ranked.push_back(&target);
  }
  // kafka_exporter has more detail.
  stable_sort_by(ranked, [](const ExporterTarget* one) { return label_in(one->labels, "__exporter") == "kminion"; });
  ClusterExport exported{.data = MergedTargets{ranked}};
  if (ranked.empty()) return exported;
  const Settings& latest =
      std::ranges::max(ranked, {}, [](const ExporterTarget* one) { return one->pulse->last().time_ms; })->labels;
  const std::string instance = label_in(latest, "instance");
  exported.target = {{"instance", nodes.contains(instance) ? instance + " (exporter)" : instance},
                     {"job", label_in(latest, "job")}};
  for (const auto& [labels, values] : exported.data.family("cluster")) exported.cluster_id = label_in(labels, "cluster_id");
  exported.brokers = listed_brokers(exported.data);
  return exported;
}

void add_listed_brokers(const ClusterExport& exported, NodeIds& ids, SeriesSet& metrics) {
  std::set<NodeId> scraped;
  for (const auto& [instance, id] : ids) scraped.insert(id);
  for (const auto& [id, broker] : exported.brokers) {
    if (scraped.contains(id)) continue;
    const std::string instance = fmt::format("node-{}", id.value());
    if (!ids.emplace(instance, id).second) continue;
    ScrapeValues listed = broker.is_live;
    std::ranges::replace(listed, 0.0, not_scraped);
    const Settings labels{{"instance", instance}, {"node_id", std::to_string(id.value())},
                          {"roles", "broker"},    {"endpoint", broker.address},
                          {"rack", broker.rack},  {"cluster_id", exported.cluster_id}};
    exported.data.clock.store(metrics, "squall_node_info", labels, listed);
  }
}

void translate_cluster_export(const ClusterExport& exported, const NodeIds& ids, SeriesSet& metrics) {
  ClusterExportTranslator{exported, ids, metrics}.translate();
}

}  // namespace squall::doctor
