// Causes in the control plane: the active controller, the propagation of metadata, and ZooKeeper.
#include <fmt/core.h>

#include <algorithm>

#include "tools/doctor/diagnosis/liveness.h"
#include "tools/doctor/diagnosis/node_findings.h"
#include "tools/doctor/diagnosis/server_rules.h"
#include "tools/doctor/model/units.h"

namespace squall::doctor {
namespace {

// An election takes a few seconds.
constexpr double leaderless_seconds_min = 20;

bool has_metadata_quorum(const ClusterView& view) {
  return view.metrics.has("squall_quorum_leader") || view.metrics.has("squall_metadata_applied_offset") ||
         !view.metrics.select("squall_node_info", {{"metadata_mode", "kraft"}}).empty();
}

// The active controller may merely not be scraped. Returns evidence that there is none.
std::optional<Evidence> leaderless_evidence(const ClusterView& view, const Signal& active, Points last) {
  const Timeline& time = view.time;
  double youngest = unknown;
  for (const Series* one : view.metrics.select("squall_metadata_age_seconds"))
    youngest = std::fmin(youngest, time.level(*one).values.back());
  if (youngest >= leaderless_seconds_min) {
    return Evidence{.text = fmt::format("No node has had current metadata for {}.", duration_text(youngest)),
                    .metric = "squall_metadata_age_seconds",
                    .value = youngest};
  }
  if (active.max(last) > 0 || last.size() < 2 || is_known(youngest)) return std::nullopt;
  const auto lasted = [&](std::string_view what, const char* metric) {
    return Evidence{.text = fmt::format("{} in the last {} scrapes.", what, last.size()), .metric = metric};
  };
  // An active controller appends a record twice a second, even when idle.
  for (const char* name : {"squall_quorum_high_watermark", "squall_metadata_applied_offset"}) {
    const Signal appended = time.max(view.metrics.select(name)).changes();
    if (appended.latest() > 0) return std::nullopt;
    if (appended.min(time.earlier()) > 0 && appended.max(last) <= 0) return lasted("The metadata log has not grown", name);
  }
  if (time.max(view.metrics.select("squall_quorum_leader")).max(last) < 0)
    return lasted("No node knew a leader of the quorum", "squall_quorum_leader");
  const auto voters = std::ranges::count_if(view.nodes, [](const NodeView& node) { return node.info->is_controller; });
  const auto lost =
      std::ranges::count_if(view.nodes, [](const NodeView& node) { return node.info->is_controller && !is_scraped(node); });
  const bool is_certain = std::ranges::all_of(view.nodes, is_scraped) || (lost > 1 && 2 * lost >= voters);
  if (active.latest() == 0 && active.max(time.all()) > 0 && is_certain)
    return lasted("No controller was active", "squall_controller_active");
  return std::nullopt;
}

Candidates controller_outage(std::string summary, Evidence evidence, std::string remedy, std::optional<TimeMs> since_ms) {
  return {{.finding = {.subject = "cluster",
                       .severity = Severity::critical,
                       .summary = std::move(summary),
                       .evidence = {std::move(evidence)},
                       .remedy = std::move(remedy),
                       .since_ms = since_ms}}};
}

// The last time at which the signal reached `limit`.
std::optional<TimeMs> last_time_at(const Timeline& time, const Signal& signal, double limit) {
  for (std::size_t i = signal.values.size(); i-- > 0;) {
    if (signal.values[i] >= limit) return time.time_of(i);
  }
  return std::nullopt;
}

// Brokers notice nothing while ZooKeeper is down, because only ZooKeeper can expire their sessions.
Candidates zookeeper_without_quorum(const ClusterView& view, Points last) {
  const Timeline& time = view.time;
  const auto servers = view.metrics.select("squall_zookeeper_leader");
  const Signal leader = time.max(servers);
  const auto is_failing = [&](const Series* one) {
    return time.max(view.metrics.select("up", {{"instance", one->label("instance")}})).max(last) == 0;
  };
  // After a migration to KRaft, the ensemble is shut down.
  const bool are_all_down =
      !servers.empty() && std::ranges::all_of(servers, is_failing) && !view.metrics.has("squall_quorum_leader");
  if (last.size() < 2 || !(leader.max(last) < 0 || are_all_down)) return {};
  return controller_outage("ZooKeeper has no quorum, so no leader or ISR can change.",
                           {.text = fmt::format("No ZooKeeper server {} in the last {} scrapes.",
                                                are_all_down ? "responded" : "knew a leader", last.size()),
                            .metric = "squall_zookeeper_leader",
                            .value = -1},
                           "Bring back a majority of the ZooKeeper servers. Restart no broker until then.",
                           last_time_at(time, leader, 0));
}

}  // namespace

Candidates find_missing_controller(const ClusterView& view) {
  const Timeline& time = view.time;
  const Points last = closing_points(time, leaderless_seconds_min);
  if (Candidates found = zookeeper_without_quorum(view, last); !found.empty()) return found;
  const Signal active = time.sum(view.metrics.select("squall_controller_active"));
  // Scrapes before and after a failover may fall on one point.
  if (const double count = lasting_level(active, time.last(time.seconds(last) + time.step_seconds())); count >= 2) {
    return controller_outage("Several nodes act as the active controller.",
                             {.text = fmt::format("{} nodes report that they are active.", number_text(count)),
                              .metric = "squall_controller_active",
                              .value = count,
                              .reference = 1},
                             "Restart the one with the lower epoch. Check that it reaches ZooKeeper or the other voters, and "
                             "that all nodes have the same cluster id.",
                             time.onset(active, 2));
  }
  if (active.values.back() > 0) return {};
  std::optional<Evidence> evidence = leaderless_evidence(view, active, last);
  // A quorum of one or two voters has no leader while one of them restarts.
  const auto restarts = [&view](const NodeView& node) { return node.info->is_controller && is_down_for_restart(view, node); };
  if (!evidence ||
      (time.max(view.metrics.select("squall_quorum_voters")).latest() < 3 && std::ranges::any_of(view.nodes, restarts)))
    return {};
  return controller_outage("The cluster has no active controller, so no leader, ISR or topic can change.", std::move(*evidence),
                           "Bring back a majority of the controllers (or ZooKeeper servers), and check the network between "
                           "them. Restart no broker until then.",
                           last_time_at(time, active, 1));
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
  // Kafka counts the elections that each node has seen, also those between two scrapes.
  for (const NodeView& node : view.nodes) {
    if (is_known(elections.max(time.all())) || !has_run_for(view, node, time.window().seconds())) continue;
    Signal seen = time.growth(view.series_of(node, "squall_quorum_leader_changes_total"));
    if (seen.sum(time.all()) > or_zero(changes.sum(time.all()))) changes = std::move(seen);
  }
  // A rolling restart may hit the active controller once with each node.
  double excused = 0;
  double restarts = 0;
  double stopped_nodes = 0;
  for (std::size_t n = 0; n < view.nodes.size(); ++n) {
    const NodeView& node = view.nodes[n];
    if (!node.info->is_controller && is_active[n].max(time.all()) != 1 && has_metadata_quorum(view)) continue;
    const double stops = stop_count(node, time.all());
    // A node resigns before it exits.
    const bool is_stopping = stops == 0 && time.max(view.series_of(node, "squall_node_ready")).latest() == 0;
    excused += stops <= 2 ? stops : 0;
    restarts += is_stopping ? 1 : stops;
    stopped_nodes += is_stopping || stops > 0 ? 1 : 0;
  }
  const double count = or_zero(changes.sum(time.all()));
  // Two rolling restarts would hardly hit it every time.
  if (count >= 4 && restarts <= count && stopped_nodes < count) excused = 0;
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

Candidates find_slow_controllers(const ClusterView& view) {
  NodeCandidates found{view};
  for (const char* api : {"BrokerHeartbeat", "AlterPartition"}) {
    const auto seconds = [&](const NodeView& node) {
      return view.mean_seconds(node, "squall_broker_request_seconds", {{"api", api}});
    };
    for (const NodeComparison& one : compare_levels(view, seconds)) {
      if (!(one.recent >= 0.5 && one.signal.latest() >= 0.25) || !is_sustained(view.time, one.signal, 0.5)) continue;
      found.add(*one.node,
                one.evidence(fmt::format("Its {} requests take", api), "squall_broker_request_seconds", duration_text),
                one.recent, view.time.onset(one.signal, 0.25));
    }
  }
  return found.finish("The active controller, {}, responds slowly, which delays failovers.",
                      "Check the disks of the voters and the network between them, and look for clients that create topics or "
                      "change settings in a loop.");
}

Candidates find_stale_metadata(const ClusterView& view) {
  if (!find_missing_controller(view).empty()) return {};
  const Timeline& time = view.time;
  const Signal newest = time.max(view.metrics.select("squall_metadata_applied_offset"));
  NodeCandidates found{view};
  for (const NodeView& node : view.nodes) {
    if (!has_run_for(view, node, planned_restart_seconds)) continue;
    Signal age = time.max(view.series_of(node, "squall_metadata_age_seconds"));
    const Signal applied = time.max(view.series_of(node, "squall_metadata_applied_offset"));
    for (std::size_t i = 0; i < applied.values.size(); ++i) {
      if (!is_known(applied.values[i])) continue;
      std::size_t behind = 0;
      while (behind < i && newest.values[i - behind - 1] > applied.values[i]) ++behind;
      if (behind > 1 && behind < i && newest.values[i - behind - 1] == applied.values[i]) ++behind;
      // The scrapes of two nodes may be one step apart.
      age.values[i] = std::fmax(age.values[i], (static_cast<double>(behind) - 1) * time.step_seconds());
    }
    if (!(age.latest() >= 30)) continue;
    const bool began_in_window = age.latest() < time.window().seconds() && age.min(time.all()) < 30;
    const TimeMs current_ms = began_in_window ? time.window().to_ms - std::llround(1000 * age.latest()) : 0;
    found.add(node,
              {.text = fmt::format("Its metadata is at least {} old.", duration_text(age.latest())),
               .metric = "squall_metadata_applied_offset",
               .value = age.latest()},
              age.latest(), began_in_window ? std::min(time.onset(age, 5), std::optional{current_ms}) : std::nullopt);
  }
  return found.finish("The metadata of {} lags behind the quorum.",
                      "Compare the nodes with `kafka-metadata-quorum.sh describe --replication`. Check its path to the active "
                      "controller, its metadata disk, and its log for records that it could not apply.");
}

Candidates find_expired_zookeeper_sessions(const ClusterView& view) {
  const Timeline& time = view.time;
  NodeCandidates found{view};
  for (const NodeView& node : view.nodes) {
    const Signal expired = time.growth(view.series_of(node, "squall_zookeeper_session_expirations_total"));
    const double count = expired.sum(time.all());
    if (!(expired.sum(count >= 2 ? time.after_earlier() : time.recent()) > 0)) continue;
    found.add(
        node,
        {.text = fmt::format("Its expired sessions in {}: {}.", duration_text(time.seconds(time.all())), number_text(count)),
         .metric = "squall_zookeeper_session_expirations_total",
         .value = count},
        count, time.first_time(expired, 0.01));
  }
  return found.finish("The ZooKeeper session of {} has expired, which moves all of its leaders.",
                      "Look for pauses of the broker, packet loss, and slow disks of the ZooKeeper servers. Raise "
                      "zookeeper.session.timeout.ms if they cannot be avoided.");
}

std::string_view needs_metadata_offsets(const ClusterView& view) {
  if (view.metrics.has("squall_metadata_applied_offset") || view.metrics.has("squall_zookeeper_session_expirations_total"))
    return "";
  return view.cluster.software == "kafka" ? "no kafka.server:type=broker-metadata-metrics last-applied-record-offset"
                                          : needs_start_times(view);
}

std::string_view needs_session_expirations(const ClusterView& view) {
  if (has_metadata_quorum(view) || view.metrics.has("squall_zookeeper_session_expirations_total")) return "";
  return view.cluster.software == "kafka" ? "no kafka.server:type=SessionExpireListener,name=ZooKeeperExpiresPerSec"
                                          : needs_start_times(view);
}

}  // namespace squall::doctor
