// Clients that send too many records, requests or connections.
#include <fmt/core.h>

#include <algorithm>
#include <array>

#include "tools/doctor/diagnosis/client_rules.h"
#include "tools/doctor/diagnosis/clients/backlog.h"
#include "tools/doctor/diagnosis/clients/signals.h"
#include "tools/doctor/model/units.h"

namespace squall::doctor {
namespace {

struct FloodedApi {
  std::string_view name;
  double harmless_per_second;  // per broker
  std::string_view remedy;
  bool follows_records = false;
  bool changes_metadata = false;
};

constexpr std::string_view polling_flood_remedy = "Find the tool that polls in a loop, and raise its interval.";
constexpr std::string_view mutation_flood_remedy =
    "Stop the job that changes topics in a loop, because the controller and every broker must apply each change.";

// Fetches follow writes, and lookups follow changes, so the first match counts.
constexpr std::array flooded_apis{
    FloodedApi{"CreateTopics", 0.2, mutation_flood_remedy, false, true},
    FloodedApi{"DeleteTopics", 0.2, mutation_flood_remedy, false, true},
    FloodedApi{"CreatePartitions", 0.2, mutation_flood_remedy, false, true},
    FloodedApi{"AlterConfigs", 0.5, mutation_flood_remedy, false, true},
    FloodedApi{"IncrementalAlterConfigs", 0.5, mutation_flood_remedy, false, true},
    FloodedApi{"Produce", 1000, "Raise the producers' linger.ms and batch.size, and do not flush after each record.", true},
    FloodedApi{"OffsetCommit", 30, "Commit on a timer, not after each record.", true},
    FloodedApi{"FetchConsumer", 100, "Raise the consumers' fetch.min.bytes and fetch.max.wait.ms.", true},
    FloodedApi{"ListOffsets", 15, polling_flood_remedy},
    FloodedApi{"OffsetFetch", 15, polling_flood_remedy},
    FloodedApi{"DescribeGroups", 15, polling_flood_remedy},
    FloodedApi{"ListGroups", 15, polling_flood_remedy},
    FloodedApi{"DescribeConfigs", 15, polling_flood_remedy},
    FloodedApi{"DescribeLogDirs", 15, polling_flood_remedy},
    FloodedApi{"DescribeTopicPartitions", 15, polling_flood_remedy},
    FloodedApi{"Metadata", 15, "Reuse client instances, and raise their metadata.max.age.ms and retry.backoff.ms."},
};

NodeComparison sustained_counter(const ClusterView& view, std::string_view metric, std::initializer_list<Label> labels = {}) {
  return sustained_rate(view.time, view.time.rate(view.metrics.select(metric, labels)));
}

NodeComparison sustained_requests(const ClusterView& view, std::string_view api) {
  Signal rate = view.time.rate(view.metrics.select("squall_broker_requests_total", {{"api", api}}));
  rate.raise_to(view.time.rate(view.metrics.select("squall_broker_request_seconds_count", {{"api", api}})));
  return sustained_rate(view.time, std::move(rate));
}

double sustained_errors(const ClusterView& view, std::initializer_list<Label> labels) {
  std::vector<const Series*> errors = view.metrics.select("squall_broker_request_errors_total", labels);
  std::erase_if(errors, [](const Series* one) { return one->label("error") == "NONE"; });
  return or_zero(sustained_rate(view.time, view.time.rate(errors)).recent);
}

NodeComparison sustained_records(const ClusterView& view) {
  Signal total = view.time.blank();
  for (const auto& [topic, rate] : write_rates_by_topic(view)) total.add(rate);
  return sustained_rate(view.time, std::move(total));
}

std::optional<TimeMs> start_of_rise(const Timeline& time, const NodeComparison& rate) {
  const double base = rate.earlier < rate.recent / 1.5 ? rate.earlier : 0;
  return time.onset(rate.signal, base + (rate.recent - base) / 3);
}

// Returns a sign that brokers are overloaded by load that has grown by `factor`. Much more growth than that is a node's fault.
std::optional<Evidence> strain_from_load(const ClusterView& view, double factor, std::optional<TimeMs> since_ms) {
  const Timeline& time = view.time;
  std::vector<Evidence> slower;
  for (const NodeView& node : view.nodes) {
    for (const auto& [metric, capacity, what] :
         {std::tuple{"squall_event_loop_busy_seconds_total", "squall_event_loop_threads", "request threads"},
          std::tuple{"squall_network_sent_bytes_total", "squall_network_capacity_bytes_per_second", "outgoing link"},
          std::tuple{"squall_network_received_bytes_total", "squall_network_capacity_bytes_per_second", "incoming link"}}) {
      const NodeComparison used =
          sustained_rate(time, time.rate(view.series_of(node, metric)).divided_by(time.max(view.series_of(node, capacity))));
      if (used.is_outlier(1.3, 0.8) && !(used.recent > 2 * factor * used.earlier)) {
        return used.evidence(fmt::format("The load on the {} of {} is", what, node.name()), metric, percent_text);
      }
    }
    const NodeComparison produce = sustained_rate(time, produce_seconds(view, node));
    const std::optional<TimeMs> slow_ms = time.onset(produce.signal, 3 * produce.earlier);
    if (produce.is_outlier(5, 0.05) && since_ms && slow_ms &&
        std::abs(Window{*since_ms, *slow_ms}.seconds()) <= 2 * time.step_seconds()) {
      slower.push_back(produce.evidence(fmt::format("Produce requests to {} take", node.name()),
                                        "squall_broker_request_seconds", duration_text));
    }
  }
  return factor >= 3 && 2 * slower.size() > view.broker_count() ? std::optional{slower.front()} : std::nullopt;
}

// Returns a sign that a group falls behind on the topic, although it reads fast enough for the earlier traffic.
std::optional<Evidence> outrun_group(const ClusterView& view, const std::map<std::string_view, Backlog>& backlogs,
                                     std::string_view topic, const NodeComparison& written) {
  for (const auto& [name, backlog] : backlogs) {
    if (backlog.lagging.empty() || backlog.lagging.front()->key.first != topic) continue;
    Signal read = view.time.blank();
    std::size_t partitions = 0;
    for (const ConsumedPartition& one : view.groups.at(name).partitions) {
      if (one.key.first != topic) continue;
      read.add(one.committed.changes());
      ++partitions;
    }
    const double pace = read.mean(closing_points(view.time)) / view.time.step_seconds();
    if (!(pace >= written.earlier && written.earlier > 0) || (backlog.lagging.size() == 1 && partitions > 1)) continue;
    return Evidence{.text = fmt::format("Group {} reads {} records/s, which was enough before.", name, number_text(pace)),
                    .metric = "squall_group_committed_offset",
                    .value = pace,
                    .reference = written.earlier};
  }
  return std::nullopt;
}

Candidates leaked_connections(const ClusterView& view) {
  const Timeline& time = view.time;
  const NodeComparison open = sustained_rate(time, time.sum(view.metrics.select("squall_broker_connections")));
  const Signal growth = open.signal.changes();
  if (!open.is_outlier(3, 1000 * static_cast<double>(std::max<std::size_t>(view.broker_count(), 1))) ||
      growth.share_at_least(1, time.last(300)) < 0.9) {
    return {};
  }
  return {{.finding = {.subject = "cluster",
                       .summary = "Clients keep opening connections, and do not close them.",
                       .evidence = {open.evidence("Open connections are", "squall_broker_connections", number_text)},
                       .remedy = "Find their address with `ss -tn` on a broker, and close unused client instances there. "
                                 "max.connections.per.ip and connections.max.idle.ms limit the leak.",
                       .since_ms = time.onset(open.signal, 1.2 * open.earlier)}}};
}

}  // namespace

Candidates find_producer_id_leaks(const ClusterView& view) {
  const NodeComparison ids = sustained_requests(view, "InitProducerId");
  const bool is_standing =
      ids.recent >= 10 || (ids.recent >= 1 && ids.recent >= 0.1 * sustained_requests(view, "Produce").recent);
  if (!ids.is_outlier(10, 1) && !is_standing) return {};
  // Failed requests create no id, and Flink starts a producer for each transaction.
  if (sustained_errors(view, {{"api", "InitProducerId"}}) >= ids.recent / 2) return {};
  if (!ids.is_outlier(10, 1) && sustained_requests(view, "EndTxn").recent >= ids.recent / 2) return {};
  Finding finding{
      .subject = "cluster",
      .summary = "Clients keep creating producers, and brokers keep the state of each in memory.",
      .evidence = {ids.evidence("InitProducerId requests per second are", "squall_broker_requests_total", number_text)},
      .remedy =
          "Reuse one producer per process. Until then, set enable.idempotence=false in that client or lower the "
          "brokers' producer.id.expiration.ms, and watch their memory.",
      .since_ms = start_of_rise(view.time, ids)};
  const char* metric = "squall_client_requests_total";
  name_top_client(view.time, view.metrics.select(metric, {{"api", "InitProducerId"}}), metric, view.time.recent(), finding);
  return {{.finding = std::move(finding)}};
}

Candidates find_connection_storms(const ClusterView& view) {
  // The count by client leaves out health checks and failed handshakes.
  const char* client_metric = "squall_client_connections_total";
  const char* metric = view.metrics.has(client_metric) ? client_metric : "squall_broker_accepted_connections_total";
  const NodeComparison opened = sustained_counter(view, metric);
  const auto brokers = static_cast<double>(std::max<std::size_t>(view.broker_count(), 1));
  // A deployment replaces each connection once.
  const double open = or_zero(view.time.sum(view.metrics.select("squall_broker_connections")).median(view.time.recent()));
  const bool is_storm =
      (opened.is_outlier(5, std::max(3.0, brokers)) || opened.recent >= 50 * brokers) && 60 * opened.recent >= open;
  // A client whose responses are lost reconnects to send each batch again.
  if (!is_storm || sustained_counter(view, "squall_client_duplicate_batches_total").recent >= opened.recent / 2) {
    return leaked_connections(view);
  }
  Finding finding{.subject = "cluster",
                  .summary = "Clients reconnect again and again.",
                  .evidence = {opened.evidence("New connections per second are", metric, number_text)},
                  .remedy =
                      "Reuse client instances, look for a proxy or firewall that closes connections, and raise "
                      "reconnect.backoff.ms." +
                      quota_advice(view, "connection_creation_rate"),
                  .since_ms = start_of_rise(view.time, opened)};
  name_top_client(view.time, view.metrics.select(client_metric), client_metric, view.time.recent(), finding);
  return {{.finding = std::move(finding)}};
}

Candidates find_request_floods(const ClusterView& view) {
  const auto brokers = static_cast<double>(std::max<std::size_t>(view.broker_count(), 1));
  const NodeComparison all = sustained_counter(view, "squall_broker_requests_total");
  for (const FloodedApi& api : flooded_apis) {
    const NodeComparison rate = sustained_requests(view, api.name);
    const double harmless = api.harmless_per_second * brokers;
    if (!rate.is_outlier(5, harmless / 10)) continue;
    if (api.follows_records) {
      const NodeComparison records = sustained_records(view);
      if (!(rate.recent * records.earlier > 3 * rate.earlier * records.recent)) continue;
    }
    // Retries and the lookups between them follow from the errors.
    if (!api.changes_metadata && (rate.recent < all.earlier / 4 || sustained_errors(view, {}) >= rate.recent / 4)) continue;
    Finding finding{.subject = "cluster",
                    .summary = fmt::format("Clients flood the brokers with {} requests.", api.name),
                    .evidence = {rate.evidence("Such requests per second are", "squall_broker_requests_total", number_text)},
                    .remedy = std::string{api.remedy} +
                              quota_advice(view, api.changes_metadata ? "controller_mutation_rate" : "request_percentage"),
                    .since_ms = start_of_rise(view.time, rate)};
    const std::optional<Evidence> strain = strain_from_load(view, all.recent / all.earlier, finding.since_ms);
    // Clients also keep requesting metadata while they cannot reach a broker.
    const auto is_down = [&view](const NodeView& node) {
      return node.has_metrics && node.scraped.min(view.time.recent()) == 0;
    };
    if (!strain && (!rate.is_outlier(10, harmless) || (api.name == "Metadata" && std::ranges::any_of(view.nodes, is_down))))
      continue;
    if (strain) finding.evidence.push_back(*strain);
    const char* metric = "squall_client_requests_total";
    name_top_client(view.time, view.metrics.select(metric, {{"api", api.name}}), metric, view.time.recent(), finding);
    return {{.finding = std::move(finding)}};
  }
  return {};
}

Candidates find_traffic_surges(const ClusterView& view) {
  Candidates found;
  const Timeline& time = view.time;
  const char* bytes_metric = "squall_topic_produced_bytes_total";
  auto bytes_by_topic = by_label(view.metrics.select(bytes_metric), "topic");
  const NodeComparison all_bytes = sustained_counter(view, bytes_metric);
  const NodeComparison all_records = sustained_records(view);
  const std::map<std::string_view, Backlog> backlogs = backlogs_of(view);
  for (const auto& [topic, rate] : write_rates_by_topic(view)) {
    const NodeComparison records = sustained_rate(time, rate);
    const NodeComparison bytes = sustained_rate(time, time.rate(bytes_by_topic[topic]));
    const bool has_more_records = records.is_outlier(1.8, 1);
    if (!has_more_records && !bytes.is_outlier(1.8, 1000)) continue;
    const std::optional<TimeMs> since_ms = start_of_rise(time, has_more_records ? records : bytes);
    const auto drives = [](const NodeComparison& part, const NodeComparison& all) {
      return all.is_outlier(1.5, 1) && part.recent - part.earlier >= (all.recent - all.earlier) / 4;
    };
    std::optional<Evidence> harm;
    if (drives(records, all_records) || drives(bytes, all_bytes)) {
      const double factor = std::fmax(all_records.recent / all_records.earlier, all_bytes.recent / all_bytes.earlier);
      harm = strain_from_load(view, factor, since_ms);
    }
    if (!harm && has_more_records) harm = outrun_group(view, backlogs, topic, records);
    if (!harm || has_hot_partition(view, topic)) continue;
    Finding finding{
        .summary = fmt::format("Writes to topic {} have grown beyond what its brokers or consumers can handle.", topic),
        .evidence = {has_more_records
                         ? records.evidence("Its records per second are", "squall_partition_high_watermark", number_text)
                         : bytes.evidence("Each second it gets", bytes_metric, bytes_text)},
        .remedy = "If a backfill or a loop causes the traffic, slow it down. Otherwise add consumers or brokers." +
                  quota_advice(view, "producer_byte_rate"),
        .since_ms = since_ms};
    const char* metric = "squall_client_produced_bytes_total";
    name_top_client(time, view.metrics.select(metric, {{"topic", topic}}), metric, time.recent(), finding);
    finding.subject = fmt::format("topic:{}", topic);
    finding.evidence.push_back(*harm);
    found.push_back({.finding = std::move(finding), .strength = records.recent - records.earlier, .topics = {topic}});
  }
  return found;
}

}  // namespace squall::doctor
