// Nodes that are down or keep restarting.
#include <fmt/core.h>

#include <algorithm>

#include "tools/doctor/diagnosis/liveness.h"
#include "tools/doctor/diagnosis/node_findings.h"
#include "tools/doctor/diagnosis/partition_counts.h"
#include "tools/doctor/diagnosis/server_rules.h"
#include "tools/doctor/model/units.h"

namespace squall::doctor {
namespace {

// Whether the cluster no longer needs the node: a drained broker, or a controller that has left the voters.
bool is_decommissioned(const ClusterView& view, const NodeView& node) {
  const Timeline& time = view.time;
  if (node.info->is_controller) {
    const auto running =
        std::ranges::count_if(view.nodes, [](const NodeView& one) { return one.info->is_controller && is_scraped(one); });
    if (!(time.max(view.metrics.select("squall_quorum_voters")).latest() <= static_cast<double>(running))) return false;
  }
  if (!node.info->is_broker) return node.info->is_controller;
  const Signal gauge = time.sum(view.metrics.select("squall_broker_under_replicated_partitions"));
  // Without a controller no ISR shrinks, and a dead target of a reassignment was never in one.
  return gauge.latest() == 0 && count_partitions(view).offline == 0 && replicas_outside_isr(view.cluster, node.id) == 0 &&
         node.info->is_alive != true && find_missing_controller(view).empty();
}

// A failed scrape alone may be a fault of the monitoring. Returns what else shows that the node is gone.
std::vector<Evidence> signs_of_absence(const ClusterView& view, const NodeView& node, const std::vector<BrokenLink>& links) {
  const Timeline& time = view.time;
  const Points down = unscraped_points(node);
  const bool is_target = down.begin > 0 || !view.series_of(node, "up").empty();
  std::vector<Evidence> evidence;
  const auto add = [&evidence](std::string text, const char* metric, double value) {
    evidence.push_back({.text = std::move(text), .metric = metric, .value = value});
  };
  const auto link =
      std::ranges::find_if(links, [&node](const BrokenLink& one) { return one.to == &node && one.broken.latest() == 1; });
  if (link != links.end()) evidence.push_back(link_evidence(view, *link));
  if (is_target && down.size() >= 2 && std::ranges::none_of(view.nodes, is_scraped) && node.info->is_alive != true) {
    add("No node responds to scrapes: the whole cluster is down, or the monitoring cannot reach it.", "up", 0);
  }
  if (evidence.empty() && node.info->is_alive.value_or(!is_target)) return {};
  add_membership_evidence(view, node, evidence);
  if (!evidence.empty()) return evidence;
  if (node.info->is_broker) {
    const PartitionCounts counts = count_partitions(view);
    const double degraded = counts.under_replicated + counts.offline;
    if (degraded > 0)
      add(fmt::format("Partitions that lack a replica or a leader: {}.", number_text(degraded)),
          "squall_broker_under_replicated_partitions", degraded);
    return evidence;
  }
  const char* const metric = "squall_quorum_replica_last_fetch_age_seconds";
  const double age = time.max(view.metrics.select(metric, {{"replica", std::to_string(node.id.value())}})).latest();
  if (age >= 10) {
    add(fmt::format("It has not fetched the metadata log for {}.", duration_text(age)), metric, age);
  } else if (!is_known(age) && down.begin > 0 &&
             time.max(view.metrics.select("squall_quorum_leader")).latest() != node.id.value()) {
    add("No other node reports a sign of life from this controller.", "up", 0);
  }
  return evidence;
}

void add_stop_evidence(const ClusterView& view, const NodeView& node, std::vector<Evidence>& evidence) {
  const Points down = unscraped_points(node);
  const double seconds = view.time.seconds(down);
  evidence.insert(
      evidence.begin(),
      {.text = fmt::format("Its metrics have been missing for {}.", duration_text(seconds)), .metric = "up", .value = seconds});
  if (std::optional<Evidence> crash = crash_evidence(view, node, {down.begin - 1, down.end}))
    evidence.push_back(std::move(*crash));
  if (const double wait = view.time.max(view.series_of(node, "scrape_duration_seconds")).latest(); wait >= 4) {
    evidence.push_back({.text = fmt::format("Scrapes time out after {}, as with a frozen process, a hung disk or a lost host.",
                                            duration_text(wait)),
                        .metric = "scrape_duration_seconds",
                        .value = wait});
  }
}

// A node without metrics of its own is dated by the cluster's metadata.
std::optional<TimeMs> last_seen_alive(const ClusterView& view, const NodeView& node) {
  if (const Points down = unscraped_points(node); down.begin > 0) return view.time.time_of(down.begin - 1);
  const Signal fenced = fenced_or_unlisted(view, node);
  if (fenced.latest() == 0) return std::nullopt;
  for (std::size_t i = fenced.values.size(); i-- > 0;) {
    if (fenced.values[i] == 0) return view.time.time_of(i);
  }
  return std::nullopt;
}

// A process may run long enough to rejoin the ISR, but never until a scrape.
void add_unscraped_restarts(const ClusterView& view, const NodeView& node, NodeCandidates& found) {
  const Points down = unscraped_points(node);
  if (down.size() < 3 || down.begin == 0) return;
  const char* const metric = "squall_follower_isr_shrinks_total";
  const Signal shrinks = view.time.growth(view.metrics.select(metric, {{"follower", std::to_string(node.id.value())}}));
  const std::size_t count = shrinks.count_at_least(1, down);
  const bool has_rejoined =
      view.time.growth(view.metrics.select("squall_broker_isr_expands_total")).count_at_least(1, down) >= 2;
  if (count < 3 || !has_rejoined || !(shrinks.max(view.time.recent()) > 0)) return;
  found.add(node,
            {.text = fmt::format("Its scrapes fail, but it has rejoined and left the ISR in {} sampling intervals.", count),
             .metric = metric,
             .value = static_cast<double>(count)},
            static_cast<double>(count), view.time.time_of(down.begin - 1));
}

// The time before a node's latest restart in the window.
struct Downtime {
  const NodeView* node = nullptr;
  Points missed{};  // failed scrapes; `end` is the first point of the new process
};

std::vector<Downtime> past_downtimes(const ClusterView& view) {
  std::vector<Downtime> all;
  for (const NodeView& node : view.nodes) {
    std::size_t back = view.time.all().end - 1;
    while (back > 0 && node.restarts.values[back] == 0) --back;
    if (back == 0 || !is_scraped(node) || !node.info->is_broker || node.uptime_seconds < -60) continue;
    Points missed{back, back};
    while (missed.begin > 1 && node.scraped.values[missed.begin - 1] == 0) --missed.begin;
    all.push_back({&node, missed});
  }
  return all;
}

// Finds brokers that were down and are back. A single stop counts only if it was a long crash, or did harm.
Candidates past_broker_outages(const ClusterView& view) {
  const Timeline& time = view.time;
  const std::vector<Downtime> all = past_downtimes(view);
  Candidates found;
  for (const Downtime& one : all) {
    Finding finding{.subject = one.node->subject(),
                    .remedy =
                        "Find the reason in the log of the previous process and in the host's journal (`journalctl -b -1`). A "
                        "power cut loses records that no replica had synced.",
                    .since_ms = time.time_of(one.missed.begin - 1)};
    finding.until_ms = time.time_of(one.missed.end);
    const auto coincides = [&one](const Downtime& other) {
      return std::abs(one.node->uptime_seconds - other.node->uptime_seconds) <= 1 ||
             (other.missed.begin <= one.missed.begin && one.missed.begin < other.missed.end && one.missed.size() > 1);
    };
    if (all.size() > 1 && all.size() == view.broker_count() && std::ranges::all_of(all, coincides)) {
      finding.subject = "cluster";
      finding.summary = "All brokers were down at the same time.";
      finding.evidence = {{.text = fmt::format("All {} brokers started again about {} ago.", all.size(),
                                               duration_text(one.node->uptime_seconds)),
                           .metric = "squall_node_start_time_seconds",
                           .value = static_cast<double>(all.size())}};
      for (const Downtime& other : all) finding.scope.nodes.push_back(other.node->id);
      return {{.finding = std::move(finding), .strength = time.window().seconds()}};
    }
    const double seconds = time.seconds(one.missed);
    if (one.missed.size() == 0) continue;
    const std::optional<Evidence> crash = crash_evidence(view, *one.node, {one.missed.begin - 1, one.missed.end});
    finding.summary = fmt::format("The process of {} {}, and was down for about {}.", one.node->name(),
                                  crash ? "crashed" : "stopped", duration_text(seconds));
    finding.evidence = {crash.value_or(
        Evidence{.text = fmt::format("Its scrapes failed for {} before it started again.", duration_text(seconds)),
                 .metric = "up",
                 .value = seconds})};
    found.push_back({.finding = std::move(finding), .node = one.node});
    found.back().needs_symptom = !crash || seconds < planned_restart_seconds;
  }
  return found;
}

}  // namespace

Candidates find_down_brokers(const ClusterView& view) {
  Candidates found = past_broker_outages(view);
  const std::vector<BrokenLink> links = broken_links(view);
  for (const NodeView& node : view.nodes) {
    if (is_scraped(node) || is_down_for_restart(view, node)) continue;
    std::vector<Evidence> evidence = signs_of_absence(view, node, links);
    if (evidence.empty() || is_decommissioned(view, node)) continue;
    const Points down = unscraped_points(node);
    if (down.begin > 0) add_stop_evidence(view, node, evidence);
    found.push_back(
        {.finding = {.subject = node.subject(),
                     .severity = Severity::critical,
                     .summary = fmt::format("The process of {} is down, or its host is unreachable.", node.name()),
                     .evidence = std::move(evidence),
                     .remedy =
                         "Read the end of its log and start it again. If its disk is lost, start an empty node with the same "
                         "node.id, or move its replicas with kafka-reassign-partitions.sh.",
                     .since_ms = last_seen_alive(view, node)},
         .strength = view.time.seconds(down),
         .node = &node});
  }
  return found;
}

Candidates find_restart_loops(const ClusterView& view) {
  const Timeline& time = view.time;
  const Points period = time.last(1200);
  NodeCandidates found{view};
  for (const NodeView& node : view.nodes) {
    add_unscraped_restarts(view, node, found);
    const double stops = stop_count(node, period);
    // Kubernetes waits up to five minutes before it starts a container again.
    if (stops < 2 || !(node.restarts.max(time.last(360)) > 0)) continue;
    // An upgrade may take two rolling restarts.
    std::optional<Evidence> crash = crash_evidence(view, node, period);
    if (stops < 3 && !(crash && is_scraped(node))) continue;
    Signal stopped = node.restarts;
    for (std::size_t i = 1; i < stopped.values.size(); ++i) {
      if (node.scraped.values[i] < node.scraped.values[i - 1]) stopped.values[i] = 1;
    }
    found.add(node,
              {.text = fmt::format("It has stopped at least {} times in {}.", number_text(stops),
                                   duration_text(time.seconds(period))),
               .metric = "squall_node_start_time_seconds",
               .value = stops},
              stops, time.first_time(stopped, 1));
    if (crash) found.add(node, std::move(*crash), 0, std::nullopt);
  }
  Candidates all = found.finish("The process of {} keeps restarting.",
                                "Read the end of the previous process's log (`kubectl logs --previous`). Look for the OOM "
                                "killer in `dmesg`, and for a liveness probe that fails during log recovery.");
  for (Candidate& one : all) one.finding.severity = Severity::critical;
  // Crashes that follow the active controller are no fault of one node.
  const auto stopped = std::ranges::count_if(
      view.nodes, [period](const NodeView& node) { return node.info->is_controller && stop_count(node, period) > 0; });
  if (all.size() == 1 && all.front().node->info->is_controller && stopped > 1 && !find_controller_flapping(view).empty())
    return {};
  return all;
}

std::string_view needs_start_times(const ClusterView& view) {
  return view.metrics.has("squall_node_start_time_seconds")
             ? ""
             : "no squall_node_start_time_seconds, or process_start_time_seconds of the JMX exporter's agent";
}

}  // namespace squall::doctor
