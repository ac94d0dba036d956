// Requests of clients that fail or are slow.
#include <fmt/core.h>

#include <algorithm>
#include <array>

#include "tools/doctor/diagnosis/error_remedies.h"
#include "tools/doctor/diagnosis/symptoms/episodes.h"
#include "tools/doctor/diagnosis/symptoms/symptoms.h"
#include "tools/doctor/model/units.h"

namespace squall::doctor {
namespace {

constexpr double request_symptom_seconds_min = 60;
constexpr double failed_request_share_min = 0.02;
constexpr double slow_request_factor = 5;
constexpr double slow_request_seconds_min = 0.05;
constexpr double slow_request_seconds_always = 1;

constexpr auto judged_client_apis = std::to_array<std::string_view>({"Produce",         "Fetch",
                                                                     "FetchConsumer",   "ListOffsets",
                                                                     "Metadata",        "OffsetCommit",
                                                                     "OffsetFetch",     "FindCoordinator",
                                                                     "JoinGroup",       "SyncGroup",
                                                                     "Heartbeat",       "ConsumerGroupHeartbeat",
                                                                     "ShareFetch",      "ShareAcknowledge",
                                                                     "InitProducerId",  "AddPartitionsToTxn",
                                                                     "AddOffsetsToTxn", "TxnOffsetCommit",
                                                                     "EndTxn",          "CreateTopics",
                                                                     "CreatePartitions"});
// These are steps of the protocol.
constexpr auto expected_protocol_errors = std::to_array<std::string_view>(
    {"NONE", "MEMBER_ID_REQUIRED", "REBALANCE_IN_PROGRESS", "ILLEGAL_GENERATION", "UNKNOWN_MEMBER_ID", "STALE_MEMBER_EPOCH",
     "CONCURRENT_TRANSACTIONS", "UNSTABLE_OFFSET_COMMIT", "TOPIC_ALREADY_EXISTS", "FETCH_SESSION_ID_NOT_FOUND",
     "INVALID_FETCH_SESSION_EPOCH", "GROUP_ID_NOT_FOUND", "UNRELEASED_INSTANCE_ID"});

bool follows_leader_moves(std::string_view error) {
  return error.contains("LEADER") || error.contains("COORDINATOR") || error.contains("UNKNOWN_TOPIC") ||
         error.ends_with("_NOT_AVAILABLE");
}

// Positive in the intervals in which leaders or replicas moved.
Signal leader_moves(const ClusterView& view) {
  Signal moves = view.time.growth(view.metrics.select("squall_broker_leader_elections_total"));
  for (const char* name : {"squall_broker_leader_partitions", "squall_broker_partitions"}) {
    for (const Series* one : view.metrics.select(name)) {
      moves.add(points_where(view.time.level(*one).changes(), [](double change) { return change != 0; }));
    }
  }
  for (const NodeView& node : view.nodes) moves.add(node.restarts);
  return moves;
}

bool is_lasting_request_trouble(const Timeline& time, const Signal& bad, Points points) {
  return bad.count_at_least(1, points) >= 2 && bad.share_at_least(1, points) >= 0.5 &&
         lasts_for(time, points, request_symptom_seconds_min);
}

// Simultaneous trouble on several nodes is one finding.
void add_node_symptom(const Timeline& time, Candidates& found, const NodeView& node, Points points, Finding finding) {
  finding.subject = node.subject();
  finding.scope.nodes = {node.id};
  Candidate one = symptom_during(time, points, std::move(finding));
  one.node = &node;
  const auto same = std::ranges::find_if(found, [&](const Candidate& other) {
    return other.finding.summary == one.finding.summary && episodes_overlap(episode_of(time, other.finding), points);
  });
  if (same == found.end()) {
    found.push_back(std::move(one));
    return;
  }
  Finding& all = same->finding;
  if (std::ranges::count(all.scope.nodes, node.id) == 0) {
    all.scope.nodes.push_back(node.id);
    all.subject = "cluster";
    same->node = nullptr;
  }
  if (all.evidence.size() < 4) all.evidence.push_back(one.finding.evidence.front());
  all.severity = std::max(all.severity, one.finding.severity);
  all.since_ms = std::min(all.since_ms, one.finding.since_ms);
  all.until_ms = all.until_ms && one.finding.until_ms ? std::max(all.until_ms, one.finding.until_ms) : std::nullopt;
  same->strength = std::max(same->strength, one.strength);
}

void add_failing_api(const ClusterView& view, const NodeView& node, std::string_view api, SeriesList counters,
                     const Signal& moves, Candidates& found) {
  const Timeline& time = view.time;
  Signal requests = time.growth(view.series_of(node, "squall_broker_requests_total", {{"api", api}}));
  requests.raise_to(time.growth(view.series_of(node, "squall_broker_request_seconds_count", {{"api", api}})));
  for (const auto& [error, series] : by_label(counters, "error")) {
    if (std::ranges::count(expected_protocol_errors, error) > 0) continue;
    const Signal errors = time.growth(series);
    Signal bad = points_where(errors.divided_by(requests), [](double share) { return share >= failed_request_share_min; });
    for (std::size_t i = 0; i < bad.values.size(); ++i) {
      if (follows_leader_moves(error) && moves.max(widened(time, {i, i + 1})) > 0) bad.values[i] = 0;
    }
    for (const Points points : episodes_of(bad, 1)) {
      const double count = errors.sum(points);
      const double total = requests.sum(points);
      // Every large cluster has a forgotten client that asks for something that is gone.
      const bool is_background = errors.mean(points) < 3 * errors.mean({0, 3}) && api != "Produce" && api != "OffsetCommit" &&
                                 !(api.contains("Fetch") && count >= total / 2);
      if (is_background || count < 10 || !is_lasting_request_trouble(time, bad, points)) continue;
      add_node_symptom(time, found, node, points,
                       {.cause = "request-errors",
                        .summary = fmt::format("Requests of clients fail with {}.", error),
                        .evidence = {{.text = fmt::format("{} {} requests to {} got {} such errors {}.", number_text(total),
                                                          api, node.name(), number_text(count), episode_text(time, points)),
                                      .metric = "squall_broker_request_errors_total",
                                      .value = count,
                                      .reference = total}},
                        .remedy = remedy_for_error(error)});
    }
  }
}

std::string slow_phase_remedy(const ClusterView& view, const NodeView& node, std::string_view api, Points points) {
  constexpr auto remedies = std::to_array<std::pair<std::string_view, const char*>>({
      {"queue", "Requests wait for a handler. Check the broker's CPU, and look for a client that floods it."},
      {"local", "The time is spent on the leader. Check its disk with `iostat -x 5`, its CPU and its pauses."},
      {"remote", "The leader waits for its followers. Check their disks, pauses and network paths."},
      {"send", "Responses leave slowly. Check the network between the broker and its clients."},
  });
  std::string remedy = "Check the disks, CPU, pauses and network of these brokers and their followers.";
  double longest = 0;
  for (const auto& [phase, text] : remedies) {
    const double seconds =
        view.mean_seconds(node, "squall_broker_request_phase_seconds", {{"api", api}, {"phase", phase}}).median(points);
    if (seconds > longest) remedy = text;
    longest = std::fmax(longest, seconds);
  }
  return remedy;
}

void add_slow_api(const ClusterView& view, std::string_view api, Candidates& found) {
  const Timeline& time = view.time;
  std::vector<Signal> times;
  std::vector<double> usuals;
  for (const NodeView& node : view.nodes) {
    times.push_back(view.mean_seconds(node, "squall_broker_request_seconds", {{"api", api}}));
    const Points start{0, std::min<std::size_t>(4, time.all().end)};
    usuals.push_back(std::fmin(times.back().median(start), times.back().median(time.all())));
  }
  for (std::size_t n = 0; n < view.nodes.size(); ++n) {
    // A broker in a distant rack is always a little slower than its peers.
    const double usual = usuals[n] < 0.1 ? usuals[n] : std::fmin(usuals[n], median_of(usuals));
    const double limit = std::clamp(slow_request_factor * usual, slow_request_seconds_min, slow_request_seconds_always);
    const Signal bad = points_where(times[n], [limit](double seconds) { return seconds >= limit; });
    for (const Points points : episodes_of(bad, 1)) {
      const double seconds = times[n].median(points);
      // One failover or cold start can raise two intervals a little.
      const bool is_slight = seconds < slow_request_seconds_always && points.size() < 3;
      if (is_slight || !is_lasting_request_trouble(time, bad, points)) continue;
      const NodeView& node = view.nodes[n];
      add_node_symptom(
          time, found, node, points,
          {.cause = "high-latency",
           .severity = seconds >= slow_request_seconds_always ? Severity::critical : Severity::warning,
           .summary = "Clients wait too long for responses.",
           .evidence = {{.text = fmt::format("{} requests to {} took {} {}, against usually {}.", api, node.name(),
                                             duration_text(seconds), episode_text(time, points), duration_text(usual)),
                         .metric = "squall_broker_request_seconds",
                         .value = seconds,
                         .reference = usual}},
           .remedy = slow_phase_remedy(view, node, api, points)});
    }
  }
}

}  // namespace

void find_request_errors(const ClusterView& view, Symptoms& symptoms) {
  const Signal moves = leader_moves(view);
  for (const NodeView& node : view.nodes) {
    if (!node.info->is_broker) continue;
    for (const auto& [api, counters] : by_label(view.series_of(node, "squall_broker_request_errors_total"), "api")) {
      if (std::ranges::count(judged_client_apis, api) > 0) add_failing_api(view, node, api, counters, moves, symptoms.found);
    }
  }
}

void find_high_latency(const ClusterView& view, Symptoms& symptoms) {
  // The other frequent requests wait for records or members on purpose.
  for (const char* api : {"Produce", "OffsetCommit", "EndTxn"}) add_slow_api(view, api, symptoms.found);
}

}  // namespace squall::doctor
