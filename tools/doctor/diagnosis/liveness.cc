#include "tools/doctor/diagnosis/liveness.h"

#include <fmt/core.h>

#include <algorithm>

#include "core/base/plural.h"
#include "tools/doctor/diagnosis/node_findings.h"
#include "tools/doctor/diagnosis/partition_counts.h"
#include "tools/doctor/model/units.h"

namespace squall::doctor {
namespace {

// A long poll takes half a second.
constexpr double unanswered_seconds_min = 2;

// Returns 1 where some channel of one link has got no response.
Signal unanswered_points(const ClusterView& view, SeriesList waiting, SeriesList failed, SeriesList sent) {
  auto sent_by_channel = by_label(sent, "channel");
  Signal broken = view.time.max(waiting);
  for (double& value : broken.values) value = is_known(value) ? (value >= unanswered_seconds_min ? 1 : 0) : unknown;
  for (const auto& [channel, series] : by_label(failed, "channel")) {
    const Signal failures = view.time.growth(series);
    const Signal requests = view.time.growth(sent_by_channel[channel]);
    for (std::size_t i = 0; i < broken.values.size(); ++i) {
      if (failures.values[i] > 0 && failures.values[i] >= 0.9 * requests.values[i]) broken.values[i] = 1;
    }
  }
  return broken;
}

}  // namespace

std::vector<BrokenLink> broken_links(const ClusterView& view) {
  std::vector<BrokenLink> links;
  const Timeline& time = view.time;
  auto all_failed = by_label(view.metrics.select("squall_peer_request_failures_total"), "instance");
  auto all_sent = by_label(view.metrics.select("squall_peer_requests_total"), "instance");
  for (const NodeView& from : view.nodes) {
    auto failed = by_label(all_failed[from.info->instance], "peer");
    auto sent = by_label(all_sent[from.info->instance], "peer");
    for (const auto& [peer, series] : by_label(view.series_of(from, "squall_peer_unanswered_seconds"), "peer")) {
      const NodeView* to = view.node(peer);
      if (to == nullptr || to == &from) continue;
      // The counters are read only for a link that has had to wait, because there is one for each pair of nodes.
      if (!(time.max(series).max(time.recent()) >= unanswered_seconds_min)) continue;
      Signal broken = unanswered_points(view, series, failed[peer], sent[peer]);
      const double seconds = static_cast<double>(broken.count_at_least(1, time.recent())) * time.step_seconds();
      links.push_back(
          {.from = &from, .to = to, .seconds = seconds, .waited = time.max(series).latest(), .broken = std::move(broken)});
    }
  }
  return links;
}

Evidence link_evidence(const ClusterView& view, const BrokenLink& link) {
  return {
      .text = fmt::format("Requests from {} to {} got no response for {} of the last {}.", link.from->name(), link.to->name(),
                          duration_text(link.seconds), duration_text(view.time.seconds(view.time.recent()))),
      .metric = "squall_peer_unanswered_seconds",
      .value = link.seconds};
}

Points unscraped_points(const NodeView& node) {
  const std::vector<double>& scraped = node.scraped.values;
  return {static_cast<std::size_t>(scraped.rend() - std::find(scraped.rbegin(), scraped.rend(), 1.0)), scraped.size()};
}

bool has_run_for(const ClusterView& view, const NodeView& node, double seconds) {
  const Points points = view.time.last(seconds);
  return is_scraped(node) && node.scraped.share_at_least(1, points) >= 0.9 && node.restarts.max(points) == 0;
}

double stop_count(const NodeView& node, Points points) {
  return or_zero(node.restarts.sum(points)) + (!is_scraped(node) && node.scraped.max(points) == 1 ? 1 : 0);
}

std::optional<Evidence> crash_evidence(const ClusterView& view, const NodeView& node, Points points) {
  const Timeline& time = view.time;
  // A controlled shutdown moves the leaders and leaves the ISRs first, so no follower retries and no write waits.
  for (const Series* one : view.metrics.select("squall_peer_request_failures_total",
                                               {{"channel", "replica_fetch"}, {"peer", std::to_string(node.id.value())}})) {
    const double total = time.growth({&one, 1}).sum(points);
    if (!(total >= 5)) continue;
    return Evidence{.text = fmt::format("It stopped without handing over its partitions: {} fetches of one follower failed.",
                                        number_text(total)),
                    .metric = "squall_peer_request_failures_total",
                    .value = total};
  }
  if (!node.info->is_broker) return std::nullopt;
  // Writes wait for a killed follower until its session expires. A mean from Kafka's quantiles hides those few.
  const char* const tail_metric = "squall_broker_produce_tail_seconds";
  const Signal tail = time.max(view.metrics.select(tail_metric));
  const double tail_before = tail.min({points.begin - std::min<std::size_t>(points.begin, 1), points.begin + 1});
  if (const double longest = tail.max(points); longest >= 5 && longest >= 5 * tail_before) {
    return Evidence{.text = fmt::format("When it stopped, the slowest Produce requests took {} instead of {}.",
                                        duration_text(longest), duration_text(tail_before)),
                    .metric = tail_metric,
                    .value = longest,
                    .reference = tail_before};
  }
  const Signal waited = time.growth(view.metrics.select("squall_broker_request_seconds_sum", {{"api", "Produce"}}));
  const Signal mean =
      waited.divided_by(time.growth(view.metrics.select("squall_broker_request_seconds_count", {{"api", "Produce"}})));
  const double usual = mean.median(time.all());
  const double worst = mean.max(points);
  if (!(worst >= 0.02 && worst >= 10 * usual && waited.max(points) >= 8)) return std::nullopt;
  return Evidence{.text = fmt::format("When it stopped, Produce requests took {} instead of {}.", duration_text(worst),
                                      duration_text(usual)),
                  .metric = "squall_broker_request_seconds",
                  .value = worst,
                  .reference = usual};
}

bool is_down_for_restart(const ClusterView& view, const NodeView& node) {
  const Timeline& time = view.time;
  const Points down = unscraped_points(node);
  if (down.size() == 0 || down.begin == 0) return false;
  const double window = time.window().seconds();
  if (time.seconds(down) < std::min(15.0, window / 2)) return true;
  // Without the followers' counters a crash may not show, so a short window shortens the wait.
  const bool shows_crashes = view.metrics.has("squall_peer_request_failures_total") && window > planned_restart_seconds;
  if (time.seconds(down) - time.step_seconds() / 2 >=
      (shows_crashes ? planned_restart_seconds : std::min(planned_restart_seconds, window / 4)))
    return false;
  if (crash_evidence(view, node, {down.begin - 1, down.end})) return false;
  const auto is_down_too = [&](const NodeView& other) {
    const std::size_t points = unscraped_points(other).size();
    return &other != &node && other.info->is_broker == node.info->is_broker && points >= 2 && points <= down.size() + 1;
  };
  if (down.size() >= 2 && std::ranges::any_of(view.nodes, is_down_too)) return false;
  if (std::ranges::none_of(view.nodes, is_scraped)) return down.size() < 2;
  const PartitionCounts counts = count_partitions(view);
  return !node.info->is_broker || (counts.offline == 0 && counts.under_min_isr == 0);
}

bool has_broker_in_restart(const ClusterView& view) {
  const Points lately = view.time.last(planned_restart_seconds + view.time.step_seconds() / 2);
  return std::ranges::any_of(view.nodes, [&](const NodeView& node) {
    if (!node.info->is_broker) return false;
    if (!is_scraped(node)) return is_down_for_restart(view, node);
    const Signal ready = view.time.max(view.series_of(node, "squall_node_ready"));
    const bool is_stopping = ready.latest() == 0 && ready.max(closing_points(view.time, 60)) == 1;
    return is_stopping || (node.restarts.sum(lately) == 1 && node.restarts.sum(view.time.all()) <= 2);
  });
}

Signal fenced_or_unlisted(const ClusterView& view, const NodeView& node) {
  Signal fenced = fenced_signal(view, node);
  if (is_known(fenced.latest()) || replicas_outside_isr(view.cluster, node.id) == 0) return fenced;
  const Signal listed = view.time.max(view.metrics.select("squall_controller_broker_fenced"));
  for (std::size_t i = 0; i < fenced.values.size(); ++i) {
    if (!is_known(fenced.values[i]) && is_known(listed.values[i])) fenced.values[i] = 1;
  }
  return fenced;
}

std::size_t replicas_outside_isr(const ClusterInfo& cluster, NodeId id) {
  std::size_t count = 0;
  for (const auto& [name, topic] : cluster.topics) {
    for (const auto& [index, partition] : topic.partitions) {
      const auto has = [id](const std::vector<NodeId>& ids) { return std::ranges::find(ids, id) != ids.end(); };
      count += has(partition.replicas) && !has(partition.isr) && !has(partition.adding) ? 1U : 0U;
    }
  }
  return count;
}

void add_membership_evidence(const ClusterView& view, const NodeView& node, std::vector<Evidence>& evidence) {
  if (node.info->is_alive == false || fenced_or_unlisted(view, node).latest() == 1) {
    evidence.push_back({.text = fmt::format("The cluster's metadata lists {} as fenced or not at all.", node.name()),
                        .metric = "squall_controller_broker_fenced",
                        .value = 1});
  }
  if (const std::size_t count = replicas_outside_isr(view.cluster, node.id); count > 0) {
    evidence.push_back({.text = fmt::format("It is missing from the ISR of {}.", counted(count, "partition")),
                        .metric = "squall_follower_out_of_sync_partitions",
                        .value = static_cast<double>(count)});
  }
}

bool is_only_stalled_leader(const ClusterView& view, const NodeView& node) {
  const Points last = closing_points(view.time, 60);
  for (const auto& [name, topic] : view.cluster.topics) {
    double earlier = 0;
    double here = 0;
    double elsewhere = 0;
    for (const auto& [index, partition] : topic.partitions) {
      const auto one = view.partitions.find({name, index});
      if (one == view.partitions.end()) continue;
      const Signal& rate = one->second.records_per_second;
      (partition.leader == node.id ? here : elsewhere) += or_zero(rate.mean(last));
      if (partition.leader == node.id) earlier += or_zero(rate.mean(view.time.earlier()));
    }
    if (here < earlier / 2 && elsewhere > 0 && !is_internal_topic(name)) return true;
  }
  return false;
}

}  // namespace squall::doctor
