// Causes in the process of one node: pauses and a lack of CPU time.
#include <fmt/core.h>

#include <algorithm>

#include "tools/doctor/diagnosis/node_findings.h"
#include "tools/doctor/diagnosis/server_rules.h"
#include "tools/doctor/model/units.h"

namespace squall::doctor {
namespace {

// Returns the share of the time in which the event loop could not run, apart from time in disk writes.
Signal paused_share(const ClusterView& view, const NodeView& node) {
  Signal stalled = view.time.rate(view.series_of(node, "squall_event_loop_stall_seconds_sum"));
  const Signal writing = view.time.rate(view.series_of(node, "squall_disk_operation_seconds_sum", {{"operation", "write"}}));
  for (std::size_t i = 0; i < stalled.values.size(); ++i) {
    if (is_known(stalled.values[i])) stalled.values[i] = std::max(stalled.values[i] - or_zero(writing.values[i]), 0.0);
    if (node.restarts.values[i] > 0) stalled.values[i] = unknown;
  }
  return stalled;
}

Signal busy_share(const ClusterView& view, const NodeView& node) {
  const double threads = view.time.max(view.series_of(node, "squall_event_loop_threads")).max(view.time.all());
  Signal busy = view.time.rate(view.series_of(node, "squall_event_loop_busy_seconds_total"));
  for (double& value : busy.values) value /= threads >= 1 ? threads : 1;
  return busy;
}

// Long pauses may be minutes apart. They count until the next one is overdue.
void add_rare_pauses(const ClusterView& view, const NodeView& node, NodeCandidates& found) {
  const Timeline& time = view.time;
  const Signal share = paused_share(view, node);
  found.add_freeze(node, share, "paused", "squall_event_loop_stall_seconds");
  const Signal lengths = share.divided_by(time.rate(view.series_of(node, "squall_event_loop_stall_seconds_count")));
  std::vector<std::size_t> points;
  for (std::size_t i = 0; i < lengths.values.size(); ++i) {
    if (lengths.values[i] >= 1 && node.scraped.values[i] == 1) points.push_back(i);
  }
  if (found.contains(node) || !is_recurring(time, points)) return;
  const double longest = lengths.max(time.all());
  found.add(node,
            {.text = fmt::format("It stood still at least {} times in {}, for up to {}.", points.size(),
                                 duration_text(time.seconds(time.all())), duration_text(longest)),
             .metric = "squall_event_loop_stall_seconds",
             .value = longest},
            share.mean(time.all()), time.first_time(lengths, 1));
}

// Returns when the node's pauses ended, if it has been calm for much longer than it lately was between them.
std::optional<TimeMs> end_of_pauses(const ClusterView& view, const NodeView& node) {
  const Timeline& time = view.time;
  const Signal share = paused_share(view, node);
  const double limit = std::max(0.02, share.max(time.all()) / 5);
  std::vector<std::size_t> points;
  std::size_t longest_gap = 0;
  for (std::size_t i = time.last(2 * time.seconds(time.recent())).begin; i < share.values.size(); ++i) {
    if (!(share.values[i] >= limit)) continue;
    if (!points.empty()) longest_gap = std::max(longest_gap, i - points.back());
    points.push_back(i);
  }
  if (points.size() < 2) return std::nullopt;
  const Points calm{points.back() + 1, time.all().end};
  const bool has_ended =
      calm.size() > 2 * longest_gap && time.seconds(calm) >= 120 && share.mean(calm) < 0.01 && is_known(share.latest());
  return has_ended ? std::optional{time.time_of(points.back())} : std::nullopt;
}

void add_busy_hosts(const ClusterView& view, NodeCandidates& found) {
  const auto host_share = [&view](const NodeView& node) {
    auto modes = view.series_of(node, "squall_host_cpu_seconds_total");
    const Signal total = view.time.rate(modes);
    std::erase_if(modes, [](const Series* one) { return one->label("mode") == "idle" || one->label("mode") == "iowait"; });
    return view.time.rate(modes).divided_by(total);
  };
  for (const NodeComparison& one : compare_levels(view, host_share)) {
    // A host that was as busy before does not explain why Produce has slowed.
    if (!(one.recent >= 0.9) || one.earlier >= 0.8 || !slower_produce(view, *one.node)) continue;
    found.add(*one.node,
              one.evidence("The CPU use of its host, including stolen time, is", "squall_host_cpu_seconds_total", percent_text),
              one.recent / 2, view.time.onset(one.signal, 0.9));
  }
}

}  // namespace

Candidates find_pauses(const ClusterView& view) {
  NodeCandidates found{view};
  const Timeline& time = view.time;
  for (const NodeComparison& one :
       compare_nodes(view, &Signal::mean, [&](const NodeView& node) { return paused_share(view, node); })) {
    const double seconds = one.recent * time.seconds(time.recent());
    const bool has_grown = one.recent >= 0.02 && one.recent >= 10 * one.earlier;
    if (!(seconds >= 1) || !(one.is_outlier(4, 0.02) || has_grown || one.recent >= 0.1)) continue;
    const double count = time.growth(view.series_of(*one.node, "squall_event_loop_stall_seconds_count")).sum(time.recent());
    // Work that is merely slow also delays the event loop, but in many short stalls.
    if (busy_share(view, *one.node).median(time.recent()) >= 0.5 && seconds / count < 0.25) continue;
    const std::string what = fmt::format("It stood still for {} of the last {}{}:", duration_text(seconds),
                                         duration_text(time.seconds(time.recent())),
                                         count >= 1 ? fmt::format(", {} at a time", duration_text(seconds / count)) : "");
    found.add(*one.node, one.evidence(what, "squall_event_loop_stall_seconds", percent_text), one.recent,
              time.first_time(one.signal, one.recent / 2));
  }
  for (const NodeView& node : view.nodes) add_rare_pauses(view, node, found);
  // A JVM reports only the pauses of its garbage collector. Any pause delays a scrape.
  const auto scrape_seconds = [&](const NodeView& node) { return time.max(view.series_of(node, "scrape_duration_seconds")); };
  for (const NodeComparison& one : compare_nodes(view, &Signal::max, scrape_seconds)) {
    if (view.cluster.software != "kafka" || !one.is_outlier(5, 1)) continue;
    const double limit = std::max(1.0, 5 * one.signal.min(time.all()));
    if (one.signal.count_at_least(limit, time.recent()) < 2 || one.node->restarts.max(time.all()) > 0) continue;
    if (!(one.signal.min(time.recent()) < limit) || one.node->scraped.max(time.recent()) == 0) continue;
    found.add(*one.node, one.evidence("Its slowest scrape took", "scrape_duration_seconds", duration_text), 0,
              time.first_time(one.signal, limit));
  }
  Candidates all =
      found.finish("The process of {} pauses.",
                   "Look for swapping (`vmstat 5`), CPU throttling of its container (cpu.stat) and, on a JVM, garbage "
                   "collection (-Xlog:gc). Pauses longer than broker.session.timeout.ms make the broker lose its leaders.");
  for (Candidate& one : all) {
    if (!one.finding.until_ms) one.finding.until_ms = end_of_pauses(view, *one.node);
  }
  return all;
}

Candidates find_cpu_saturation(const ClusterView& view) {
  NodeCandidates found{view};
  for (const NodeComparison& one : compare_levels(view, [&](const NodeView& node) { return busy_share(view, node); })) {
    // Kafka's request threads also count as busy while they wait for the disk.
    const double grown_min = view.cluster.software == "kafka" ? 0.4 : 0.05;
    // Queues grow steeply above 80%. Below that, only a node that is far busier than its peers is suspect.
    const bool is_felt = (one.is_outlier(10, 0.2) || (one.recent >= grown_min && one.recent >= 20 * one.earlier)) &&
                         slower_produce(view, *one.node);
    if (!(one.recent >= 0.8) && !one.is_outlier(4, 0.4) && !is_felt) continue;
    found.add(*one.node,
              one.evidence("The busy time of its request threads is", "squall_event_loop_busy_seconds_total", percent_text),
              one.recent, view.time.onset(one.signal, 0.7 * one.recent));
  }
  add_busy_hosts(view, found);
  return found.finish(
      "The CPU of {} is saturated.",
      "Look for other processes or a CPU limit on the host (`top`). Raise linger.ms and batch.size of producers "
      "that send small batches, move leaders to other brokers, or add cores.");
}

}  // namespace squall::doctor
