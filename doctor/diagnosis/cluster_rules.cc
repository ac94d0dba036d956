// Causes in the membership of the cluster: nodes that are down or isolated, and controller elections.
#include <fmt/core.h>

#include <algorithm>
#include <set>

#include "base/plural.h"
#include "doctor/diagnosis/node_signals.h"
#include "doctor/diagnosis/rules.h"
#include "doctor/model/units.h"

namespace squall::doctor {
namespace {

// An ordinary restart is shorter.
constexpr double outage_seconds_min = 15;
// A long poll takes half a second.
constexpr double unanswered_seconds_min = 2;

// Requests from one node that another does not answer.
struct BrokenLink {
  const NodeView* from = nullptr;
  const NodeView* to = nullptr;
  double seconds = 0;  // of the recent time
  double waited = 0;   // seconds since the last response
  Signal broken{};     // 1 where it was
};

// Returns 1 where `from` has got no response from `to` on some channel.
Signal unanswered_points(const ClusterView& view, const NodeView& from, std::string_view to, SeriesList waiting) {
  Signal broken = view.time.max(waiting);
  for (double& value : broken.values) value = is_known(value) ? (value >= unanswered_seconds_min ? 1 : 0) : unknown;
  for (const auto& [channel, series] :
       by_label(view.series_of(from, "squall_peer_request_failures_total", {{"peer", to}}), "channel")) {
    const Signal failures = view.time.growth(series);
    const Signal requests =
        view.time.growth(view.series_of(from, "squall_peer_requests_total", {{"peer", to}, {"channel", channel}}));
    for (std::size_t i = 0; i < broken.values.size(); ++i) {
      if (failures.values[i] > 0 && failures.values[i] >= 0.9 * requests.values[i]) broken.values[i] = 1;
    }
  }
  return broken;
}

std::vector<BrokenLink> broken_links(const ClusterView& view) {
  std::vector<BrokenLink> links;
  const Timeline& time = view.time;
  for (const NodeView& from : view.nodes) {
    for (const auto& [peer, series] : by_label(view.series_of(from, "squall_peer_unanswered_seconds"), "peer")) {
      const NodeView* to = view.node(peer);
      if (to == nullptr || to == &from) continue;
      // The counters are read only for a link that has had to wait, because there is one for each pair of nodes.
      if (!(time.max(series).max(time.recent()) >= unanswered_seconds_min)) continue;
      Signal broken = unanswered_points(view, from, peer, series);
      const double seconds = static_cast<double>(broken.count_at_least(1, time.recent())) * time.step_seconds();
      links.push_back(
          {.from = &from, .to = to, .seconds = seconds, .waited = time.max(series).latest(), .broken = std::move(broken)});
    }
  }
  return links;
}

// Whether the network is the only known reason for the node's silence.
bool could_respond(const ClusterView& view, const NodeView& node) {
  return node.scraped.share_at_least(1, view.time.recent()) >= 0.9 && node.restarts.max(view.time.recent()) == 0 &&
         !(node.info->is_alive == false && has_unusable_disk(view, node));
}

// Returns the time since the last successful scrape, or the whole window if there was none.
double seconds_unscraped(const Timeline& time, const NodeView& node) {
  const auto last = std::find(node.scraped.values.rbegin(), node.scraped.values.rend(), 1.0);
  return time.seconds({static_cast<std::size_t>(node.scraped.values.rend() - last), time.all().end});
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
  if (node.info->is_alive == false) {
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

Evidence link_evidence(const ClusterView& view, const BrokenLink& link) {
  return {
      .text = fmt::format("Requests from {} to {} got no response for {} of the last {}.", link.from->name(), link.to->name(),
                          duration_text(link.seconds), duration_text(view.time.seconds(view.time.recent()))),
      .metric = "squall_peer_unanswered_seconds",
      .value = link.seconds};
}

// Returns evidence if a broker that leads partitions has lost its producers, and its peers have not.
std::optional<Evidence> lost_clients(const ClusterView& view, const NodeComparison& requests) {
  const Signal leaders = view.time.max(view.series_of(*requests.node, "squall_broker_leader_partitions"));
  const bool still_leads = leaders.min(view.time.recent()) >= std::max(1.0, leaders.median(view.time.earlier()));
  if (!still_leads || !(requests.earlier >= 2) || !(requests.recent <= 0.02 * requests.earlier) || !(requests.peers > 0))
    return {};
  return requests.evidence("It still leads its partitions, but its Produce and Fetch requests per second from clients are",
                           "squall_broker_request_seconds", number_text);
}

Candidate isolated_node(const NodeView& node, std::vector<Evidence> evidence, double strength, std::optional<TimeMs> since_ms) {
  return {
      .finding = {.subject = node.subject(),
                  .severity = Severity::critical,
                  .summary =
                      fmt::format("The process of {} runs, but is cut off from other nodes or from clients.", node.name()),
                  .evidence = std::move(evidence),
                  .remedy = "Test the path in both directions with `nc -vz HOST PORT`, and check firewall rules, routes and "
                            "advertised.listeners. If it cannot be fixed soon, stop the broker, so that its leaders move.",
                  .since_ms = since_ms},
      .strength = strength,
      .node = &node};
}

}  // namespace

Candidates find_down_brokers(const ClusterView& view) {
  Candidates found;
  const std::vector<BrokenLink> links = broken_links(view);
  for (const NodeView& node : view.nodes) {
    if (node.scraped.values.back() == 1) continue;
    const bool was_scraped = node.scraped.max(view.time.all()) == 1;
    const double seconds = seconds_unscraped(view.time, node);
    if (was_scraped && seconds < std::min(outage_seconds_min, view.time.seconds(view.time.recent()))) continue;
    // A failed scrape alone may be a fault of the monitoring.
    std::vector<Evidence> evidence;
    const auto link =
        std::ranges::find_if(links, [&node](const BrokenLink& one) { return one.to == &node && one.broken.latest() == 1; });
    if (link != links.end()) evidence.push_back(link_evidence(view, *link));
    const bool is_doubted = node.info->is_alive == false || !evidence.empty();
    add_membership_evidence(view, node, evidence);
    if (!is_doubted && (!was_scraped || node.info->is_alive == true || evidence.empty())) continue;
    if (was_scraped) {
      evidence.insert(evidence.begin(), {.text = fmt::format("Its metrics have been missing for {}.", duration_text(seconds)),
                                         .metric = "up",
                                         .value = seconds});
    }
    found.push_back(
        {.finding = {.subject = node.subject(),
                     .severity = Severity::critical,
                     .summary = fmt::format("The process of {} is down, or its host is unreachable.", node.name()),
                     .evidence = std::move(evidence),
                     .remedy =
                         "Read the end of its log and start it again. If its disk is lost, start an empty node with the same "
                         "node.id, or move its replicas with kafka-reassign-partitions.sh.",
                     .since_ms =
                         was_scraped ? std::optional{view.time.window().to_ms - std::llround(seconds * 1000)} : std::nullopt},
         .strength = seconds,
         .node = &node});
  }
  return found;
}

Candidates find_network_partitions(const ClusterView& view) {
  const Timeline& time = view.time;
  std::vector<BrokenLink> links = broken_links(view);
  std::erase_if(links, [&](const BrokenLink& link) {
    // A link that is slow, or comes and goes, shows as ISR churn.
    return !(link.waited >= std::min(30.0, time.seconds(time.recent()) / 2)) || !could_respond(view, *link.from) ||
           !could_respond(view, *link.to);
  });
  Candidates found;
  // The node with the most broken links explains them all. Repeat with the links that are left.
  while (!links.empty()) {
    std::map<NodeId, std::set<NodeId>> unreachable;
    for (const BrokenLink& link : links) {
      unreachable[link.from->id].insert(link.to->id);
      unreachable[link.to->id].insert(link.from->id);
    }
    const auto guilt = [&](const NodeView& node) {
      return std::tuple{unreachable[node.id].size(), node.info->is_alive == false, replicas_outside_isr(view.cluster, node.id)};
    };
    const NodeView& node = *std::ranges::max_element(view.nodes, {}, guilt);
    const auto touches = [&node](const BrokenLink& link) { return link.from == &node || link.to == &node; };
    std::vector<Evidence> evidence;
    for (const BrokenLink& link : links) {
      if (touches(link) && evidence.size() < 3) evidence.push_back(link_evidence(view, link));
    }
    add_membership_evidence(view, node, evidence);
    found.push_back(isolated_node(node, std::move(evidence), static_cast<double>(unreachable[node.id].size()),
                                  time.onset(std::ranges::find_if(links, touches)->broken, 1)));
    std::erase_if(links, touches);
  }
  const auto client_requests = [&](const NodeView& node) {
    Signal rate = time.rate(view.series_of(node, "squall_broker_request_seconds_count", {{"api", "Produce"}}));
    rate.add(time.rate(view.series_of(node, "squall_broker_request_seconds_count", {{"api", "FetchConsumer"}})));
    return rate;
  };
  for (const NodeComparison& requests : compare_nodes(view, &Signal::median, client_requests)) {
    const NodeView& node = *requests.node;
    if (!could_respond(view, node) || std::ranges::count(found, &node, &Candidate::node) > 0) continue;
    const Signal fenced = fenced_signal(view, node);
    std::vector<Evidence> evidence;
    if (fenced.share_at_least(1, time.recent()) >= 0.8 && node.info->is_alive == false && !is_warming_up(node)) {
      add_membership_evidence(view, node, evidence);
    } else if (std::optional<Evidence> lost = lost_clients(view, requests)) {
      evidence.push_back(std::move(*lost));
    }
    if (evidence.empty()) continue;
    found.push_back(isolated_node(node, std::move(evidence), 0, time.onset(fenced, 1)));
    if (node.info->is_alive == false) {
      found.back().finding.remedy.insert(
          0, "Read its log first: a broker also stays fenced during log recovery or after a storage error. ");
    }
  }
  return found;
}

Candidates find_controller_flapping(const ClusterView& view) {
  const Timeline& time = view.time;
  const Signal elections = time.growth(view.metrics.select("squall_controller_elections_total"));
  Signal changes = time.blank();  // of the active controller, as far as the scrapes show them
  std::optional<NodeId> active;
  std::vector<Signal> is_active;
  for (const NodeView& node : view.nodes) is_active.push_back(time.max(view.series_of(node, "squall_controller_active")));
  for (std::size_t i = 0; i < changes.values.size(); ++i) {
    // A deposed controller may not know it yet.
    for (std::size_t n = 0; n < view.nodes.size(); ++n) {
      const bool took_over = is_active[n].values[i] == 1 && (i == 0 || is_active[n].values[i - 1] != 1);
      if (!took_over) continue;
      if (active && *active != view.nodes[n].id) changes.values[i] = 1;
      active = view.nodes[n].id;
    }
  }
  changes.raise_to(elections);
  // A rolling restart may hit the active controller once with each node.
  double excused = 0;
  double restarts = 0;
  for (std::size_t n = 0; n < view.nodes.size(); ++n) {
    const bool was_active = is_active[n].max(time.all()) == 1;
    excused += was_active && view.nodes[n].restarts.sum(time.all()) == 1 ? 1 : 0;
    restarts += view.nodes[n].restarts.sum(time.all());
  }
  const double count = or_zero(changes.sum(time.all()));
  // It does not hit the active one every time.
  if (count >= 4 && restarts <= count) excused = 0;
  if (count - excused < 3 || !(changes.sum(time.recent()) >= 1)) return {};
  Finding finding{.subject = "cluster",
                  .severity = Severity::critical,
                  .summary = "The active controller keeps changing.",
                  .evidence = {{.text = fmt::format("There were {} elections in {}.", number_text(count),
                                                    duration_text(time.seconds(time.all()))),
                                .metric = "squall_controller_elections_total",
                                .value = count}},
                  .remedy =
                      "Check the controllers for pauses, slow disks, restarts and packet loss, starting with "
                      "`kafka-metadata-quorum.sh describe --replication`. Give them their own hosts, or raise "
                      "controller.quorum.fetch.timeout.ms (with ZooKeeper, zookeeper.session.timeout.ms).",
                  .since_ms = time.first_time(changes, 1)};
  return {{.finding = std::move(finding), .strength = count}};
}

}  // namespace squall::doctor
