// Limits that hold clients back: quotas, connection limits and file descriptors.
#include <fmt/core.h>

#include <algorithm>
#include <array>

#include "tools/doctor/diagnosis/failure_rules.h"
#include "tools/doctor/diagnosis/failure_signs.h"
#include "tools/doctor/diagnosis/node_signals.h"
#include "tools/doctor/model/units.h"

namespace squall::doctor {
namespace {

constexpr double throttled_share_min = 0.5;

constexpr std::array connection_signs{
    FailureSign{
        .failures = {"squall_quota_rejected_connections_total"},
        .test = SignTest::keeps_growing,
        .impact = SignImpact::warning,
        .counts = "Connections over the rate of their address",
        .summary = "A connection_creation_rate quota closes new connections to {}.",
        .remedy = "Make the clients reuse their connections, or raise the quota (`kafka-configs.sh --entity-type ips`).",
        .rate_min = 0.2},
    // A malformed request needs an accepted connection, so rejections beyond those come from a limit.
    FailureSign{.failures = {family::rejections.family},
                .test = SignTest::keeps_growing,
                .impact = SignImpact::warning,
                .counts = "Rejected connections",
                .summary = "New connections to {} are closed, because a connection limit is reached.",
                .remedy = "Look for a client that leaks connections (squall_client_connections), or raise max.connections or "
                          "max.connections.per.ip.",
                .successes = {"squall_broker_accepted_connections_total"},
                .rate_min = 0.08,
                .per_success_min = 1.2},
    FailureSign{.failures = {"squall_quota_delayed_accepts_total"},
                .test = SignTest::keeps_growing,
                .impact = SignImpact::warning,
                .counts = "Delayed accepts",
                .summary = "New connections to {} wait at a listener's limit.",
                .remedy = "Make the clients reuse their connections, or raise max.connection.creation.rate or the listener's "
                          "max.connections.",
                .successes = {"squall_broker_accepted_connections_total"},
                .per_success_min = 0.25},
    FailureSign{.failures = {family::rejections.family},
                .test = SignTest::keeps_growing,
                .impact = SignImpact::warning,
                .counts = "Rejected connections and requests",
                .summary = "Connections to {} are closed, at a connection limit or after an invalid request.",
                .remedy = "The event request-rejected names the peer and the reason. Check max.connections.per.ip, and the "
                          "client's version and security.protocol.",
                .rate_min = 2,
                .steady_rate_min = 20},
};

constexpr std::string_view descriptor_remedy =
    "Raise the limit (LimitNOFILE, `prlimit --nofile`). Look for clients that leak connections, and for topics with many small "
    "segments.";

constexpr std::array descriptor_signs{
    FailureSign{{"squall_accept_shortages_total"},
                SignTest::keeps_growing,
                SignImpact::critical,
                "Failed accepts",
                "New connections to {} wait, for lack of file descriptors or memory.",
                descriptor_remedy},
};

Candidates find_descriptor_use(const ClusterView& view, double share_min, bool is_risk) {
  Candidate one{.finding = {}, .is_risk = is_risk};
  std::vector<const NodeView*> nodes;
  for (const NodeView& node : view.nodes) {
    const Signal open = view.time.max(view.series_of(node, "squall_process_open_fds"));
    const Signal share = open.divided_by(view.time.max(view.series_of(node, family::descriptors.family)));
    if (!(last_reported(node, share) >= share_min)) continue;
    const std::optional<TimeMs> since_ms = view.time.onset(share, share_min);
    one.finding.since_ms = nodes.empty() ? since_ms : std::min(one.finding.since_ms, since_ms);
    one.finding.evidence.push_back(
        {.text = fmt::format("Open descriptors on {}: {}, or {} of its limit.", node.name(),
                             number_text(last_reported(node, open)), percent_text(last_reported(node, share))),
         .metric = "squall_process_open_fds",
         .value = last_reported(node, open)});
    nodes.push_back(&node);
  }
  if (nodes.empty()) return {};
  one.finding.summary =
      fmt::format("The file descriptors of {} are {}exhausted.", assign_nodes(one, nodes), is_risk ? "nearly " : "");
  one.finding.severity = is_risk ? Severity::warning : Severity::critical;
  one.finding.remedy = descriptor_remedy;
  return {std::move(one)};
}

// `series` are those of one quota, user and client id. A quota applies on each broker, so the worst broker decides.
std::optional<Candidate> throttled_entity(const ClusterView& view, SeriesList series) {
  const Timeline& time = view.time;
  const std::string_view client = series.front()->label("client");
  const std::string_view user = series.front()->label("user");
  const std::string_view quota = series.front()->label("quota");
  const auto by_instance = by_label(series, "instance");
  Candidate one;
  Finding& finding = one.finding;
  for (const NodeView& node : view.nodes) {
    if (!by_instance.contains(node.info->instance)) continue;
    const Signal waiting = time.rate(by_instance.at(node.info->instance));
    const std::optional<Points> points = lasting_growth(time, waiting);
    if (!points) continue;
    // The waits of all connections add up. A client has up to three to one broker, of which one carries its records.
    const double connections = time.sum(view.series_of(node, "squall_client_connections", {{"client", client}})).latest();
    const double seconds = waiting.mean(*points);
    if (seconds < throttled_share_min * std::max(or_zero(connections) / 3, 1.0)) continue;
    const std::optional<TimeMs> since_ms = time.onset(waiting, seconds / 4);
    finding.since_ms = finding.scope.nodes.empty() ? since_ms : std::min(finding.since_ms, since_ms);
    finding.scope.nodes.push_back(node.id);
    if (seconds <= one.strength) continue;
    one.strength = seconds;
    finding.evidence = {
        {.text = fmt::format("Its connections to {} wait for {} in every second.", node.name(), duration_text(seconds)),
         .metric = std::string{family::throttling.family},
         .value = seconds}};
  }
  if (finding.evidence.empty()) return std::nullopt;
  const std::string_view kind = client.empty() && !user.empty() ? "user" : "client";
  const std::string_view id = kind == "user" ? user : client;
  const std::string_view name = id.empty() ? "(none)" : id;
  finding.subject = fmt::format("{}:{}", kind, name);
  finding.summary = fmt::format("The quota {} throttles {} {} most of the time.", quota, kind, name);
  finding.remedy =
      fmt::format("If this load is legitimate, raise {} with `kafka-configs.sh --alter --entity-type {}s`.", quota, kind);
  add_topics_of_client(view, client, one);
  return one;
}

}  // namespace

Candidates find_quota_throttling(const ClusterView& view) {
  std::map<std::array<std::string_view, 3>, std::vector<const Series*>> entities;
  for (const Series* one : view.metrics.select(family::throttling.family))
    entities[{one->label("quota"), one->label("user"), one->label("client")}].push_back(one);
  Candidates found;
  for (const auto& [entity, series] : entities) {
    if (std::optional<Candidate> one = throttled_entity(view, series)) found.push_back(std::move(*one));
  }
  return found;
}

Candidates find_connection_limits(const ClusterView& view) { return find_signs(view, connection_signs); }

Candidates find_descriptor_limits(const ClusterView& view) {
  Candidates found = find_signs(view, descriptor_signs);
  if (found.empty()) found = find_descriptor_use(view, 0.99, false);
  if (found.empty()) found = find_descriptor_use(view, 0.9, true);
  return found;
}

}  // namespace squall::doctor
