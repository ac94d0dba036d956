// Nodes that run, but are cut off from other nodes or from clients.
#include <fmt/core.h>

#include <algorithm>
#include <set>

#include "tools/doctor/diagnosis/liveness.h"
#include "tools/doctor/diagnosis/node_findings.h"
#include "tools/doctor/diagnosis/server_rules.h"
#include "tools/doctor/model/units.h"

namespace squall::doctor {
namespace {

// Whether the network is the only known reason for the node's silence.
bool could_respond(const ClusterView& view, const NodeView& node) {
  // A process serves its metrics during log recovery.
  const bool is_ready = view.time.max(view.series_of(node, "squall_node_ready")).latest() == 1;
  return has_run_for(
             view, node,
             is_ready ? std::max(60.0, 2 * view.time.step_seconds()) : planned_restart_seconds + view.time.step_seconds()) &&
         !(node.info->is_alive == false && has_unusable_disk(view, node));
}

enum class IsolatedFrom : std::uint8_t { nodes, clients };

std::string isolation_remedy(const NodeView& node, IsolatedFrom from) {
  std::string remedy =
      from == IsolatedFrom::clients
          ? "Test the path from a client's host with `nc -vz HOST PORT`, and check firewall rules, load balancers, DNS and "
          : "Test the path in both directions with `nc -vz HOST PORT`, and check firewall rules, routes, DNS and ";
  if (!node.info->is_broker) return remedy + "controller.quorum.voters. A majority of the controllers must reach each other.";
  remedy += "advertised.listeners.";
  // A fenced broker has lost its leaders already.
  if (node.info->is_alive == false) return remedy;
  remedy += " If it cannot be fixed soon, stop the broker, so that its leaders move.";
  if (node.info->is_controller) remedy += " First check that the other controllers have a majority without it.";
  return remedy;
}

Candidate isolated_node(const NodeView& node, IsolatedFrom from, std::vector<Evidence> evidence, double strength,
                        std::optional<TimeMs> since_ms) {
  return {.finding = {.subject = node.subject(),
                      .severity = Severity::critical,
                      .summary = fmt::format("The process of {} runs, but is cut off from {}.", node.name(),
                                             from == IsolatedFrom::clients ? "clients" : "other nodes"),
                      .evidence = std::move(evidence),
                      .remedy = isolation_remedy(node, from),
                      .since_ms = since_ms},
          .strength = strength,
          .node = &node};
}

Candidates ends_of_broken_links(const ClusterView& view) {
  const Timeline& time = view.time;
  std::vector<BrokenLink> links = broken_links(view);
  std::erase_if(links, [&](const BrokenLink& link) {
    // A link that is slow, or comes and goes, shows as ISR churn.
    return !(link.waited >= std::min(30.0, time.seconds(time.recent()) / 2)) || !could_respond(view, *link.from) ||
           !could_respond(view, *link.to);
  });
  if (links.empty()) return {};
  Candidates found;
  const auto is_fenced = [](const NodeView& node) { return node.info->is_alive == false; };
  const bool are_few_fenced = 2 * static_cast<std::size_t>(std::ranges::count_if(view.nodes, is_fenced)) <= view.broker_count();
  std::map<NodeId, std::size_t> out_of_sync;
  for (const NodeView& node : view.nodes) out_of_sync[node.id] = replicas_outside_isr(view.cluster, node.id);
  // A fenced node, or else the one with the most broken links explains all of its links. Repeat with the rest.
  while (!links.empty()) {
    std::map<NodeId, std::set<NodeId>> unreachable;
    for (const BrokenLink& link : links) {
      unreachable[link.from->id].insert(link.to->id);
      unreachable[link.to->id].insert(link.from->id);
    }
    const auto guilt = [&](const NodeView& node) {
      const std::size_t count = unreachable[node.id].size();
      return std::tuple{count > 0 && are_few_fenced && is_fenced(node), count, out_of_sync.at(node.id)};
    };
    const NodeView& node = *std::ranges::max_element(view.nodes, {}, guilt);
    const auto touches = [&node](const BrokenLink& link) { return link.from == &node || link.to == &node; };
    std::vector<Evidence> evidence;
    for (const BrokenLink& link : links) {
      if (touches(link) && evidence.size() < 3) evidence.push_back(link_evidence(view, link));
    }
    add_membership_evidence(view, node, evidence);
    found.push_back(isolated_node(node, IsolatedFrom::nodes, std::move(evidence),
                                  static_cast<double>(unreachable[node.id].size()),
                                  time.onset(std::ranges::find_if(links, touches)->broken, 1)));
    std::erase_if(links, touches);
  }
  return found;
}

Signal request_rate_of(const ClusterView& view, const NodeView& node, std::initializer_list<std::string_view> apis) {
  Signal rate = view.time.blank();
  for (const std::string_view api : apis)
    rate.add(view.time.rate(view.series_of(node, "squall_broker_request_seconds_count", {{"api", api}})));
  return rate;
}

// A client that is rejected has reached the broker.
bool rejects_connections(const ClusterView& view, const NodeView& node) {
  const Points last = closing_points(view.time, 60);
  for (const char* name :
       {"squall_tls_handshake_failures_total", "squall_broker_rejected_requests_total", "squall_accept_shortages_total",
        "squall_quota_rejected_connections_total", "squall_quota_delayed_accepts_total"}) {
    // Health checks and port scans fail at a steady rate.
    const Signal rejected = view.time.growth(view.series_of(node, name));
    if (rejected.mean(last) > 1.5 * or_zero(initial_level(view.time, rejected))) return true;
  }
  return request_rate_of(view, node, {"SaslHandshake"}).min(last) > 0;
}

Candidate isolated_cluster(const Candidates& brokers) {
  Candidate all{.finding = brokers.front().finding};
  all.finding.subject = "cluster";
  all.finding.summary = "The brokers run, but no client reaches them.";
  all.finding.remedy =
      "Test the path from a client's host with `nc -vz HOST PORT`. Check firewall rules, load balancers, DNS and "
      "advertised.listeners, and that the clients run.";
  for (const Candidate& one : brokers) all.finding.scope.nodes.push_back(one.node->id);
  return all;
}

// Finds brokers that still lead partitions, but whose steady requests from clients have ended.
Candidates brokers_without_clients(const ClusterView& view) {
  const Timeline& time = view.time;
  const Points last = closing_points(time, 60);
  Candidates found;
  bool serves_clients = false;
  double leaves = 0;
  double fetches = 0;
  for (const NodeView& node : view.nodes) {
    const Signal rate = request_rate_of(view, node, {"Produce", "FetchConsumer"});
    const NodeComparison requests{.recent = rate.max(last), .earlier = rate.median(time.earlier())};
    Signal silent = rate;
    for (double& value : silent.values) value = 0.02 * requests.earlier - value;
    serves_clients = serves_clients || silent.min(last) < 0;
    leaves += or_zero(request_rate_of(view, node, {"LeaveGroup"}).sum(time.after_earlier()));
    fetches += or_zero(request_rate_of(view, node, {"FetchConsumer"}).median(time.earlier()));
    const Signal leaders = time.max(view.series_of(node, "squall_broker_leader_partitions"));
    // Leaders that have just returned have had no requests yet.
    const bool still_leads =
        leaders.min(time.last(time.seconds(last) + time.step_seconds())) >= std::max(1.0, leaders.median(time.earlier()));
    if (!still_leads || !(requests.earlier >= 1) || !(silent.min(last) >= 0)) continue;
    if (!could_respond(view, node) || rejects_connections(view, node)) continue;
    found.push_back(isolated_node(
        node, IsolatedFrom::clients,
        {requests.evidence(
            fmt::format("Although {} still leads its partitions, its clients' Produce and Fetch requests per second are",
                        node.name()),
            "squall_broker_request_seconds", number_text)},
        0, time.onset(silent, 0)));
  }
  // Consumers that finish their work leave their groups.
  if (leaves > 0) std::erase_if(found, [&view](const Candidate& one) { return !is_only_stalled_leader(view, *one.node); });
  if (serves_clients) return found;
  // If there were only producers, they may have nothing to send.
  return fetches > 0 && found.size() > 1 && !view.groups.empty() ? Candidates{isolated_cluster(found)} : Candidates{};
}

}  // namespace

Candidates find_network_partitions(const ClusterView& view) {
  Candidates found = ends_of_broken_links(view);
  const auto is_found = [&found](const NodeView* node) { return std::ranges::count(found, node, &Candidate::node) > 0; };
  for (const NodeView& node : view.nodes) {
    if (is_found(&node) || node.info->is_alive == true || !could_respond(view, node)) continue;
    const Signal fenced = fenced_or_unlisted(view, node);
    if (lasting_level(fenced, closing_points(view.time, 90)) != 1 || is_warming_up(node)) continue;
    std::vector<Evidence> evidence;
    add_membership_evidence(view, node, evidence);
    found.push_back(isolated_node(node, IsolatedFrom::nodes, std::move(evidence), 0, view.time.onset(fenced, 1)));
    found.back().finding.remedy.insert(0,
                                       "Read its log first: a broker also stays fenced during log recovery or after a storage "
                                       "error. It must reach the controllers, or ZooKeeper. ");
  }
  for (Candidate& one : brokers_without_clients(view)) {
    const auto same = std::ranges::find(found, one.node, &Candidate::node);
    if (same == found.end()) {
      found.push_back(std::move(one));
    } else {
      same->finding.summary += " It gets no requests from clients either.";
      same->finding.evidence.push_back(one.finding.evidence.front());
    }
  }
  return found;
}

}  // namespace squall::doctor
