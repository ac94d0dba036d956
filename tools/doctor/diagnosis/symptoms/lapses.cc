// Past times without redundancy or without a controller. The rules of the same names report those that last to the end.
#include <fmt/core.h>

#include <algorithm>

#include "tools/doctor/diagnosis/liveness.h"
#include "tools/doctor/diagnosis/symptoms/episodes.h"
#include "tools/doctor/diagnosis/symptoms/symptoms.h"
#include "tools/doctor/model/units.h"

namespace squall::doctor {
namespace {

constexpr const char* lapse_remedy =
    "Read the nodes' logs of that time for timeouts, and look for a change to the network or the hosts.";

// Returns the episodes that began and ended in the window, and whose first and last samples are `seconds` apart.
std::vector<Points> past_lapses(const Timeline& time, const Signal& signal, double seconds) {
  std::vector<Points> found = episodes_of(signal, 1);
  std::erase_if(found, [&](Points points) {
    return points.begin == 0 || points.end == time.all().end || time.seconds({points.begin + 1, points.end}) < 0.95 * seconds;
  });
  return found;
}

bool was_interrupted(const NodeView& node, Points points) {
  return node.has_metrics && (node.restarts.max(points) > 0 || node.scraped.min(points) < node.scraped.max(points));
}

void add_redundancy_lapses(const ClusterView& view, Symptoms& symptoms) {
  constexpr const char* metric = "squall_broker_under_replicated_partitions";
  const Timeline& time = view.time;
  const Signal count = time.sum(view.metrics.select(metric));
  const Signal reassigned = time.growth(view.metrics.select("squall_broker_reassignment_received_bytes_total"));
  for (const Points points : past_lapses(time, count, 60)) {
    const auto is_restart = [&](const NodeView& node) {
      return node.info->is_broker && was_interrupted(node, widened(time, points));
    };
    if (std::ranges::any_of(view.nodes, is_restart) || reassigned.sum(points) > 0) continue;
    const double most = count.max(points);
    symptoms.found.push_back(
        symptom_during(time, points,
                       {.cause = "under-replicated",
                        .subject = "cluster",
                        .summary = "Replicas were out of sync, although no broker was seen to restart.",
                        .evidence = {{.text = fmt::format("Up to {} partitions had a replica outside the ISR {}.",
                                                          number_text(most), episode_text(time, points)),
                                      .metric = metric,
                                      .value = most}},
                        .remedy = lapse_remedy}));
  }
}

// One sample is enough: until such a broker learns that it was deposed, it acknowledges acks=1 writes that it then truncates.
void add_past_isolation(const ClusterView& view, const NodeView& node, Symptoms& symptoms) {
  constexpr const char* metric = "squall_peer_unanswered_seconds";
  const Timeline& time = view.time;
  const Signal waited = time.max(view.series_of(node, metric, {{"channel", "controller"}}));
  for (const Points points : past_lapses(time, fenced_or_unlisted(view, node), 0)) {
    const double seconds = waited.max(points);
    if (!(seconds >= 9) || was_interrupted(node, widened(time, points))) continue;
    symptoms.found.push_back(symptom_during(
        time, points,
        {.cause = "network-partition",
         .subject = node.subject(),
         .summary = fmt::format("The process of {} ran, but was cut off and fenced. Writes to it with acks=1 may be lost.",
                                node.name()),
         .evidence = {{.text = fmt::format("Its requests to the controller got no response for {}.", duration_text(seconds)),
                       .metric = metric,
                       .value = seconds}},
         .remedy = lapse_remedy}));
    symptoms.found.back().node = &node;
  }
}

void add_controller_lapses(const ClusterView& view, Symptoms& symptoms) {
  constexpr const char* metric = "squall_controller_active";
  const Timeline& time = view.time;
  // A controller that is not scraped may have been the active one.
  if (std::ranges::any_of(view.nodes, [](const NodeView& node) { return node.info->is_controller && !node.has_metrics; }))
    return;
  const Signal none = points_where(time.max(view.metrics.select(metric)), [](double active) { return active == 0; });
  // A quorum of one or two voters has no leader while one of them restarts.
  const bool is_small = time.max(view.metrics.select("squall_quorum_voters")).latest() < 3;
  for (const Points points : past_lapses(time, none, is_small ? planned_restart_seconds : 60)) {
    const auto was_unseen = [&](const NodeView& node) {
      return node.info->is_controller && node.scraped.min(points) == 0 &&
             !(node.restarts.max({points.begin, time.all().end}) > 0);
    };
    if (std::ranges::any_of(view.nodes, was_unseen)) continue;
    symptoms.found.push_back(
        symptom_during(time, points,
                       {.cause = "no-controller",
                        .subject = "cluster",
                        .summary = "The cluster had no active controller, so no leader could fail over.",
                        .evidence = {{.text = fmt::format("No controller was active {}.", episode_text(time, points)),
                                      .metric = metric,
                                      .value = 0}},
                        .remedy = lapse_remedy}));
  }
}

}  // namespace

void find_past_lapses(const ClusterView& view, Symptoms& symptoms) {
  add_redundancy_lapses(view, symptoms);
  add_controller_lapses(view, symptoms);
  for (const NodeView& node : view.nodes) add_past_isolation(view, node, symptoms);
}

}  // namespace squall::doctor
