// Causes in the memory and the clock of a node.
#include <fmt/core.h>

#include <algorithm>

#include "tools/doctor/diagnosis/liveness.h"
#include "tools/doctor/diagnosis/node_findings.h"
#include "tools/doctor/diagnosis/server_rules.h"
#include "tools/doctor/model/units.h"

namespace squall::doctor {
namespace {

// A producer with a wrong clock is rejected by all leaders of its topic, not by a few.
void add_timestamp_rejections(const ClusterView& view, NodeCandidates& found) {
  const auto rates = compare_levels(view, [&view](const NodeView& node) {
    return view.time.rate(view.series_of(node, "squall_broker_request_errors_total", {{"error", "INVALID_TIMESTAMP"}}));
  });
  const auto rejecting =
      std::ranges::count_if(rates, [&view](const NodeComparison& one) { return one.signal.max(view.time.recent()) > 0; });
  if (2 * static_cast<std::size_t>(rejecting) > view.broker_count()) return;
  for (const NodeComparison& one : rates) {
    if (!(one.recent > 0) || !is_only_stalled_leader(view, *one.node)) continue;
    found.add(*one.node,
              one.evidence("Other brokers accept the same topic, but its INVALID_TIMESTAMP errors per second are",
                           "squall_broker_request_errors_total", number_text),
              one.recent, view.time.onset(one.signal, one.recent / 10));
  }
}

}  // namespace

Candidates find_memory_pressure(const ClusterView& view) {
  NodeCandidates found{view};
  const Timeline& time = view.time;
  for (const NodeView& node : view.nodes) {
    const Signal heap = time.max(view.series_of(node, "squall_process_heap_used_bytes"))
                            .divided_by(time.max(view.series_of(node, "squall_process_heap_max_bytes")));
    // A healthy heap also fills up, but each collection empties it.
    const double lowest = lasting_level(heap, closing_points(time, 180));
    const double collecting = time.rate(view.series_of(node, "squall_event_loop_stall_seconds_sum")).mean(time.recent());
    if (lowest >= (collecting >= 0.02 ? 0.85 : 0.95)) {
      found.add(node,
                {.text = fmt::format("Its heap stays at least {} full.", percent_text(lowest)),
                 .metric = "squall_process_heap_used_bytes",
                 .value = lowest},
                lowest, time.onset(heap, 0.85));
    }
    const Signal swapped = time.rate(view.series_of(node, "squall_host_swapped_pages_total"));
    if (const double pages = current_level(time, swapped); pages >= 250 && is_sustained(time, swapped, 250)) {
      found.add(node,
                {.text = fmt::format("Its host swaps {} pages per second.", number_text(pages)),
                 .metric = "squall_host_swapped_pages_total",
                 .value = pages},
                1, time.onset(swapped, 250));
    }
  }
  return found.finish("The memory of {} is running out.",
                      "For a full heap, raise -Xmx and look for too many producer ids, partitions or large requests. For "
                      "swapping, set vm.swappiness=1 and move other processes off the host.");
}

Candidates find_clock_skew(const ClusterView& view) {
  NodeCandidates found{view};
  add_timestamp_rejections(view, found);
  const bool rejects_records = !found.empty();
  for (const NodeView& node : view.nodes) {
    Signal offset = view.time.max(view.series_of(node, "squall_host_clock_offset_seconds"));
    for (double& value : offset.values) value = std::abs(value);
    if (const double seconds = lasting_level(offset, closing_points(view.time, 60)); seconds >= 5) {
      found.add(node,
                {.text = fmt::format("The clock of its host is off by {}.", duration_text(seconds)),
                 .metric = "squall_host_clock_offset_seconds",
                 .value = seconds},
                seconds, view.time.onset(offset, 5));
    } else if (node.uptime_seconds < -60) {
      found.add(node,
                {.text = fmt::format("Its start time is {} in the future.", duration_text(-node.uptime_seconds)),
                 .metric = "squall_node_start_time_seconds",
                 .value = -node.uptime_seconds},
                -node.uptime_seconds, view.time.first_time(node.restarts, 1));
    }
  }
  Candidates all = found.finish("The clock of {} is wrong.",
                                "Check time synchronisation with `chronyc tracking`. A wrong clock makes a broker reject "
                                "timestamps, certificates and tokens, and apply retention too early or too late.");
  for (Candidate& one : all) {
    one.is_risk = !rejects_records && !one.finding.since_ms;
    one.finding.severity = rejects_records ? Severity::critical : Severity::warning;
  }
  return all;
}

std::string_view needs_heap_size(const ClusterView& view) {
  // Squall has no heap limit, and swapping that matters stalls its event loop.
  const bool shows_as_stalls = view.cluster.software != "kafka" && view.metrics.has("squall_event_loop_stall_seconds_sum");
  return shows_as_stalls || view.metrics.has("squall_process_heap_max_bytes")
             ? ""
             : "no heap size (jvm_memory_max_bytes of the JMX exporter's agent)";
}

std::string_view needs_clock_offset(const ClusterView& view) {
  const bool is_visible = view.metrics.has("squall_host_clock_offset_seconds") ||
                          (view.cluster.software != "kafka" && needs_start_times(view).empty());
  return is_visible ? "" : "no clock offset (node_timex_offset_seconds of node_exporter)";
}

}  // namespace squall::doctor
