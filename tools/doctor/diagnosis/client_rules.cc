// Causes in what producers send.
#include "tools/doctor/diagnosis/client_rules.h"

#include <fmt/core.h>

#include <algorithm>
#include <set>

#include "core/base/text.h"
#include "tools/doctor/diagnosis/clients/signals.h"
#include "tools/doctor/diagnosis/error_remedies.h"
#include "tools/doctor/diagnosis/node_signals.h"
#include "tools/doctor/model/units.h"

namespace squall::doctor {
namespace {

// Whether one of `count` partitions could get `share` of the records by chance, if each batch goes to a random partition.
bool is_chance_of_batches(const Timeline& time, const PartitionView& partition, double records, double share, double count) {
  constexpr double batch_bytes = 16'384;  // the default batch.size
  constexpr double assumed_record_bytes = 200;
  const double record_bytes = partition.bytes_per_second / partition.records_per_second.mean(time.recent());
  const double batches = records * std::min(1.0, (record_bytes > 0 ? record_bytes : assumed_record_bytes) / batch_bytes);
  // The Chernoff bound of the binomial distribution. The limit is low because many topics are judged every minute.
  const double rest = std::max(1 - share, 1e-9);
  const double divergence = share * std::log(share * count) + rest * std::log(rest * count / (count - 1));
  return count * std::exp(-batches * divergence) > 1e-5;
}

std::optional<Candidate> hot_partition_during(const ClusterView& view, std::string_view topic, Points points) {
  const Timeline& time = view.time;
  std::vector<std::pair<double, std::int32_t>> rates;
  Signal total = time.blank();
  for (auto one = view.partitions.lower_bound({topic, 0}); one != view.partitions.end() && one->first.first == topic; ++one) {
    const double rate = one->second.records_per_second.mean(points);
    if (is_known(rate)) rates.emplace_back(rate, one->first.second);
    total.add(one->second.records_per_second);
  }
  if (rates.size() < 2) return std::nullopt;
  std::ranges::sort(rates, std::greater{});
  const auto [rate, index] = rates.front();
  const auto count = static_cast<double>(rates.size());
  const double others = std::max(total.mean(points) - rate, 0.0) / (count - 1);
  if (rate * time.seconds(points) < 200 || rate < 3 * others || rate < 2 * rates[1].first) return std::nullopt;
  const Signal share = view.partitions.at({topic, index}).records_per_second.divided_by(total);
  const double limit = 2 / (count + 1);  // twice the rate of the others
  // The sticky partitioner also favours one partition, but only for a batch at a time.
  if (share.share_at_least(limit, points) < 0.75) return std::nullopt;
  const NodeComparison shares{.recent = share.mean(points), .earlier = share.mean(time.earlier())};
  // A partition is not hot because the others have stopped or are new.
  const auto earlier_rate = [&](std::int32_t one) {
    return view.partitions.at({topic, one}).records_per_second.mean(time.earlier());
  };
  if (rate < 1.3 * earlier_rate(index) && (shares.earlier < limit || !is_known(earlier_rate(rates[1].second))))
    return std::nullopt;
  // Heartbeats and status records have one key by design.
  if (rate < 5 && shares.earlier >= limit) return std::nullopt;
  // On a quiet topic a batch takes minutes to fill, and the partitions take turns.
  const auto had_turn = [&](const auto& other) {
    const Signal& own = view.partitions.at({topic, other.second}).records_per_second;
    return other.second != index && own.max(time.all()) >= rate / 2 && own.divided_by(total).max(time.all()) >= 0.75;
  };
  if (rate * time.seconds(points) < 2000 && std::ranges::any_of(rates, had_turn)) return std::nullopt;
  // Keyed records reach the other partitions evenly, and sticky batches in bursts.
  const auto gets_bursts = [&](const auto& other) {
    const Signal& own = view.partitions.at({topic, other.second}).records_per_second;
    return other.second != index && own.min(time.all()) < own.max(time.all()) / 4;
  };
  if (2 * static_cast<double>(std::ranges::count_if(rates, gets_bursts)) >= count - 1 &&
      is_chance_of_batches(time, view.partitions.at({topic, index}), total.mean(points) * time.seconds(points),
                           rate / total.mean(points), count))
    return std::nullopt;
  Finding finding{.subject = "partition:" + partition_name({topic, index}),
                  .summary = fmt::format("Partition {} gets far more records than the others of its topic.",
                                         partition_name({topic, index})),
                  .evidence = {{.text = fmt::format("It gets {} records/s, against a mean of {} on the others.",
                                                    number_text(rate), number_text(others)),
                                .metric = "squall_partition_high_watermark",
                                .value = rate,
                                .reference = others},
                               shares.evidence("Its share of the topic is", "squall_partition_high_watermark", percent_text)},
                  .remedy = fmt::format(
                      "Find the key with `kafka-console-consumer.sh --topic {} --partition {} --property print.key=true`. Add "
                      "a suffix to it or choose a finer key; more partitions will not help.",
                      shell_quoted(topic), index),
                  .since_ms = time.onset(share, limit)};
  const auto info = view.cluster.topics.find(topic);
  const bool is_described = info != view.cluster.topics.end() && info->second.partitions.contains(index);
  const NodeId leader = is_described ? info->second.partitions.at(index).leader.value_or(no_node) : no_node;
  return Candidate{.finding = std::move(finding),
                   .strength = rate - others,
                   .node = view.node(std::to_string(leader.value())),
                   .topics = {topic}};
}

std::optional<Candidate> hot_partition(const ClusterView& view, std::string_view topic) {
  // kminion describes no topic. Otherwise an undescribed topic was deleted.
  if (!view.cluster.topics.empty() && !view.cluster.topics.contains(topic)) return std::nullopt;
  const Points closing = closing_points(view.time);
  std::optional<Candidate> hot = hot_partition_during(view, topic, view.time.recent());
  return hot || closing.begin <= view.time.recent().begin ? hot : hot_partition_during(view, topic, closing);
}

// Whether the client keeps sending Produce requests, and none of its records is appended.
bool has_all_writes_rejected(const ClusterView& view, std::string_view client, SeriesList errors) {
  const auto recent = [&view](SeriesList counters) { return view.time.rate(counters).median(closing_points(view.time)); };
  const double requests = recent(view.metrics.select("squall_client_requests_total", {{"client", client}, {"api", "Produce"}}));
  const double appended = recent(view.metrics.select("squall_client_produced_bytes_total", {{"client", client}}));
  return requests > 0 && recent(errors) >= 0.9 * requests && or_zero(appended) == 0;
}

}  // namespace

bool has_hot_partition(const ClusterView& view, std::string_view topic) { return hot_partition(view, topic).has_value(); }

Candidates find_hot_keys(const ClusterView& view) {
  Candidates found;
  std::set<std::string_view> topics;
  for (const auto& [key, partition] : view.partitions) topics.insert(key.first);
  for (const std::string_view name : topics) {
    if (is_internal_topic(name)) continue;
    if (std::optional<Candidate> hot = hot_partition(view, name)) found.push_back(std::move(*hot));
  }
  return found;
}

Candidates find_retry_storms(const ClusterView& view) {
  Candidates found;
  const Timeline& time = view.time;
  auto errors = by_label(view.metrics.select("squall_client_errors_total"), "client");
  auto duplicates = by_label(view.metrics.select("squall_client_duplicate_batches_total"), "client");
  auto connections = by_label(view.metrics.select("squall_client_connections_total"), "client");
  for (const auto& [client, series] : by_label(view.metrics.select("squall_client_requests_total"), "client")) {
    if (is_broker_client(client)) continue;
    const double requests = time.rate(series).median(time.recent());
    Candidate one{.finding = {.subject = fmt::format("client:{}", client)}};
    const auto consider = [&](SeriesList counters, std::string_view what, const char* metric, double floor,
                              std::string_view remedy) {
      const Signal rate = time.rate(counters);
      const NodeComparison waste = sustained_rate(time, rate);
      if (!(waste.recent >= floor && waste.recent >= 0.1 * requests)) return;
      one.finding.evidence.push_back(waste.evidence(what, metric, number_text));
      // An error code says more than the duplicates and reconnections that follow from it.
      const bool is_error = std::string_view{metric} == "squall_client_errors_total";
      if (one.finding.remedy.empty() || (is_error && waste.recent > one.strength)) one.finding.remedy = remedy;
      if (waste.recent > one.strength) one.finding.since_ms = time.onset(rate, waste.recent / 3);
      one.strength = std::max(one.strength, waste.recent);
    };
    for (const auto& [error, counters] : by_label(errors[client], "error")) {
      // A producer gets this whenever it starts a transaction before the markers of the last one are written.
      if (error == "CONCURRENT_TRANSACTIONS") continue;
      consider(counters, fmt::format("Its {} errors per second are", error), "squall_client_errors_total", 2,
               remedy_for_error(error));
    }
    consider(duplicates[client], "The batches per second that it sends again are", "squall_client_duplicate_batches_total", 1,
             "Its responses are lost or late. Check its network path, and raise its request.timeout.ms.");
    consider(connections[client], "Its new connections per second are", "squall_client_connections_total", 2,
             "Reuse one client instance, look in its log for why connections close, and raise its reconnect.backoff.ms.");
    if (one.finding.evidence.empty()) continue;
    one.finding.evidence.push_back({.text = fmt::format("It sends {} requests/s.", number_text(requests)),
                                    .metric = "squall_client_requests_total",
                                    .value = requests});
    one.finding.summary = fmt::format("Client {} keeps repeating requests.", client);
    if (has_all_writes_rejected(view, client, errors[client])) {
      one.finding.severity = Severity::critical;
      one.finding.summary = fmt::format("All writes of client {} are rejected, and it keeps retrying.", client);
    } else {
      one.finding.remedy += view.has_quotas()
                                ? " To reduce the load, raise its retry.backoff.ms or set a request_percentage quota."
                                : " To reduce the load, raise its retry.backoff.ms.";
    }
    found.push_back(std::move(one));
  }
  return found;
}

}  // namespace squall::doctor
