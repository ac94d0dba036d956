#include "tools/doctor/sources/combine_sources.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "core/runtime/metric_page.h"
#include "tools/doctor/sources/admin_merge.h"
#include "tools/doctor/sources/scrape_clock.h"
#include "tools/doctor/sources/translation.h"

namespace squall::doctor {
namespace {

std::expected<void, std::string> check_single_cluster(const Observation& observation, const NodeIds& ids) {
  std::set<std::string_view> clusters{observation.cluster.id};
  for (const Series* info : observation.metrics.select("squall_node_info")) clusters.insert(info->label("cluster_id"));
  clusters.erase("");
  constexpr std::string_view remedy = "give the sources of one cluster; with Prometheus, choose it by --selector";
  if (clusters.size() > 1) {
    return std::unexpected{fmt::format("the sources cover several clusters ({}): {}", fmt::join(clusters, ", "), remedy)};
  }
  // Kafka does not export its cluster id. A node may move to another address, but it cannot be at two at once.
  std::map<NodeId, const Series*> seen;
  for (const Series* info : observation.metrics.select("squall_node_info")) {
    const auto id = ids.find(info->label("instance"));
    if (id == ids.end()) continue;
    const Series* other = seen.emplace(id->second, info).first->second;
    if (other->label("instance") == id->first || other->last().time_ms < info->first().time_ms ||
        info->last().time_ms < other->first().time_ms) {
      continue;
    }
    return std::unexpected{
        fmt::format("{} and {} are both node {}: {}", other->label("instance"), id->first, id->second.value(), remedy)};
  }
  return {};
}

// Gives each node the instance that was scraped last. Nodes that only the metrics know are left to the diagnosis.
void link_nodes_to_instances(const NodeIds& ids, Observation& observation) {
  std::map<std::string_view, TimeMs> last_scraped_ms;
  for (const Series* info : observation.metrics.select("squall_node_info")) {
    TimeMs& last_ms = last_scraped_ms[info->label("instance")];
    last_ms = std::max(last_ms, info->last().time_ms);
  }
  std::map<NodeId, TimeMs> newest_ms;
  for (const auto& [instance, id] : ids) {
    const auto scraped = last_scraped_ms.find(instance);
    if (scraped != last_scraped_ms.end() && !observation.cluster.nodes.contains(id)) continue;
    const TimeMs last_ms = scraped == last_scraped_ms.end() ? 0 : scraped->second;
    if (last_ms < newest_ms[id]) continue;
    newest_ms[id] = last_ms;
    observation.cluster.nodes[id].instance = instance;
  }
}

// Squall shortens and escapes long or unprintable group names and client ids in its labels. The admin API has the originals,
// and a group would otherwise appear under both names.
void restore_escaped_names(const AdminSnapshot& snapshot, SeriesSet& metrics) {
  std::map<std::string, std::string_view, std::less<>> originals;
  const auto add = [&originals](const std::string& name) {
    if (std::string label = runtime::label_value(name); label != name) originals.emplace(std::move(label), name);
  };
  for (const auto& [name, group] : snapshot.groups) {
    add(name);
    if (!group.client_ids) continue;
    for (const auto& [member, client] : *group.client_ids) add(client);
  }
  if (originals.empty()) return;
  SeriesSet restored;
  for (const std::string_view name : metrics.names()) {
    for (const Series* source : metrics.select(name)) {
      std::vector<Label> labels;
      for (const StoredLabel& label : source->labels()) {
        const auto original = originals.find(*label.value);
        labels.push_back({*label.name, original == originals.end() ? std::string_view{*label.value} : original->second});
      }
      Series& target = restored.series(name, labels);
      for (const Sample& sample : source->samples()) target.append(sample.time_ms, sample.value);
    }
  }
  metrics = std::move(restored);
}

std::expected<NodeIds, std::string> add_scraped_series(RawMetrics raw, const std::map<NodeId, std::string>& named,
                                                       const AdminHistory* admin, Observation& observation) {
  auto ids = translate_metrics(std::move(raw), named, observation);
  if (!ids) return ids;
  if (auto single = check_single_cluster(observation, *ids); !single) return std::unexpected{single.error()};
  link_nodes_to_instances(*ids, observation);
  if (admin == nullptr) return ids;
  if (const auto& latest = admin->latest()) restore_escaped_names(*latest, observation.metrics);
  return ids;
}

// 0 if there are too few scrapes for a diagnosis at their pace.
TimeMs usable_interval_ms(const Series& pulse) { return pulse.size() < 4 ? 0 : scrape_interval_ms(pulse); }

TimeMs cluster_exporter_interval_ms(const RawMetrics& raw) {
  const std::vector<ExporterTarget> targets = exporter_targets(raw.exporters);
  return targets.empty() ? 0 : usable_interval_ms(*targets.front().pulse);
}

// Each job of Prometheus has its own interval. Returns the pace of the slowest, if a node is scraped much more often.
std::optional<SampleGrid> pace_of_slowest_job(const SeriesSet& metrics, TimeMs exporter_interval_ms) {
  constexpr TimeMs slow_ms_min = 5'000;  // shorter intervals differ by response times alone
  TimeMs slow_ms = exporter_interval_ms;
  TimeMs fast_ms = 0;  // of the nodes
  // Unlike a node's own series, `up` keeps its pace while scrapes fail.
  for (const Series* up : metrics.select("up")) slow_ms = std::max(slow_ms, usable_interval_ms(*up));
  for (const Series* info : metrics.select("squall_node_info")) {
    const TimeMs own_ms = usable_interval_ms(*info);
    if (own_ms != 0 && (fast_ms == 0 || own_ms < fast_ms)) fast_ms = own_ms;
  }
  const std::optional<Window> window = metrics.window();
  if (!window || fast_ms == 0 || slow_ms < std::max(fast_ms * 7 / 4, slow_ms_min)) return std::nullopt;
  // With this margin, the last interval of a fast series is as long as the others.
  std::vector<TimeMs> times_ms;
  for (TimeMs time_ms = window->to_ms - fast_ms / 2 + 1; time_ms >= window->from_ms; time_ms -= slow_ms)
    times_ms.push_back(time_ms);
  std::ranges::reverse(times_ms);
  return SampleGrid{times_ms, slow_ms};
}

// Thins out the observation to the slow scrapes. Returns the series that were sampled more often, with all their samples.
Observation split_off_fast_series(const SampleGrid& grid, Observation& observation) {
  Observation fast;
  fast.cluster.software = observation.cluster.software;
  SeriesSet thinned;
  for (const std::string_view name : observation.metrics.names()) {
    for (const Series* series : observation.metrics.select(name)) {
      grid.copy(*series, series_like(*series, thinned, name));
      if (series->size() > 2 && scrape_interval_ms(*series) < grid.step_ms() * 2 / 3) copy_series(*series, fast.metrics, name);
    }
  }
  observation.metrics = std::move(thinned);
  return fast;
}

}  // namespace

bool has_cluster_samples(const RawMetrics& raw) {
  return raw.squall.window() || raw.exporters.window() || !kafka_instances(raw.jmx).empty();
}

std::expected<Observations, std::string> combine_sources(ScrapedSource scraped, const AdminHistory* admin) {
  Observation metrics_alone;
  metrics_alone.cluster.software =
      kafka_instances(scraped.samples.jmx).empty() && scraped.samples.squall.window() ? "squall" : "kafka";
  const bool has_both = admin != nullptr && has_cluster_samples(scraped.samples);
  RawMetrics copy;
  if (has_both) copy.merge(scraped.samples);

  const TimeMs exporter_interval_ms = cluster_exporter_interval_ms(scraped.samples);
  Observations all;
  all.whole.cluster = admin != nullptr ? admin->cluster() : metrics_alone.cluster;
  const auto ids = add_scraped_series(std::move(scraped.samples), scraped.named_instances, admin, all.whole);
  if (!ids) return std::unexpected{ids.error()};
  if (!scraped.slow_scrapes) scraped.slow_scrapes = pace_of_slowest_job(all.whole.metrics, exporter_interval_ms);
  if (scraped.slow_scrapes) {
    Observation fast = split_off_fast_series(*scraped.slow_scrapes, all.whole);
    if (fast.metrics.has("squall_node_info")) all.parts.push_back(std::move(fast));
  }
  if (admin != nullptr) add_admin_series(*admin, all.whole);
  if (!has_both) return all;

  // The parts use the node ids of the whole, so that their findings have the same subjects.
  for (const auto& [instance, id] : *ids) scraped.named_instances.emplace(id, instance);
  if (const auto added = add_scraped_series(std::move(copy), scraped.named_instances, admin, metrics_alone); added) {
    if (scraped.slow_scrapes) (void)split_off_fast_series(*scraped.slow_scrapes, metrics_alone);
    all.parts.push_back(std::move(metrics_alone));
  } else {
    all.whole.blind_spots.push_back({"the metrics without the admin API", added.error()});
  }
  add_admin_series(*admin, all.parts.emplace_back(Observation{.cluster = admin->cluster()}));
  return all;
}

}  // namespace squall::doctor
