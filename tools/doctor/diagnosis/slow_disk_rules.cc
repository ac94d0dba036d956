// Disks that are slow or hang.
#include <fmt/core.h>

#include <algorithm>
#include <array>

#include "tools/doctor/diagnosis/liveness.h"
#include "tools/doctor/diagnosis/node_findings.h"
#include "tools/doctor/diagnosis/server_rules.h"
#include "tools/doctor/model/units.h"

namespace squall::doctor {
namespace {

struct DiskOperation {
  std::string_view label;
  std::string_view what;
  double floor_seconds;  // a healthy disk stays below this
};

constexpr std::array disk_operations{DiskOperation{"sync", "Syncs take", 0.02}, DiskOperation{"write", "Writes take", 0.002},
                                     DiskOperation{"read", "Reads that miss the page cache take", 0.03}};

// Returns the mean duration on the node's slowest directory.
Signal disk_seconds(const ClusterView& view, const NodeView& node, std::string_view operation) {
  Signal worst = view.time.blank();
  const auto counts = view.series_of(node, "squall_disk_operation_seconds_count", {{"operation", operation}});
  for (const auto& [directory, series] : by_label(counts, "dir")) {
    worst.raise_to(view.mean_seconds(node, "squall_disk_operation_seconds", {{"operation", operation}, {"dir", directory}}));
  }
  return worst;
}

// Disk latency does not follow traffic closely, so a fault of a rack or of all volumes shows against the past.
bool is_slow_for_a_disk(const ClusterView& view, const NodeComparison& one, double floor) {
  const bool is_felt = one.recent >= floor / 2 && one.recent >= 5 * one.earlier && slower_produce(view, *one.node);
  const bool has_slowed = one.recent >= 2.5 * floor && one.recent >= 10 * one.earlier;
  return (one.is_outlier(5, floor) || has_slowed || is_felt) &&
         is_sustained(view.time, one.signal, is_felt ? floor / 2 : floor);
}

// Syncs take longer when they have more to flush, as at segment rolls and after catching up.
bool flushes_quickly(const ClusterView& view, const NodeView& node) {
  const auto recent = [&view](SeriesList counters) { return view.time.growth(counters).sum(view.time.recent()); };
  return recent(view.series_of(node, "squall_disk_written_bytes_total")) >=
         100e6 * recent(view.series_of(node, "squall_disk_operation_seconds_sum", {{"operation", "sync"}}));
}

void add_slow_disk_calls(const ClusterView& view, NodeCandidates& found) {
  const Timeline& time = view.time;
  for (const DiskOperation& operation : disk_operations) {
    const auto seconds = [&](const NodeView& node) { return disk_seconds(view, node, operation.label); };
    for (const NodeComparison& one : compare_levels(view, seconds)) {
      const bool is_too_slow = one.recent >= 0.25 && is_sustained(time, one.signal, 0.25) &&
                               produce_seconds(view, *one.node).median(time.recent()) >= 0.25;
      if (!is_too_slow && !is_slow_for_a_disk(view, one, operation.floor_seconds)) continue;
      const bool stands_out =
          one.recent >= 5 * one.peers && slower_produce(view, *one.node) && has_run_for(view, *one.node, 300);
      if (operation.label == "sync" && !stands_out && flushes_quickly(view, *one.node)) continue;
      found.add(*one.node, one.evidence(operation.what, "squall_disk_operation_seconds", duration_text),
                one.recent / operation.floor_seconds, time.onset(one.signal, one.recent / 3));
    }
  }
  // Kafka does not time its writes, but they take most of the local time of a Produce request.
  const auto local_seconds = [&](const NodeView& node) {
    if (!view.series_of(node, "squall_disk_operation_seconds_count", {{"operation", "write"}}).empty()) return time.blank();
    return view.mean_seconds(node, "squall_broker_request_phase_seconds", {{"api", "Produce"}, {"phase", "local"}});
  };
  for (NodeComparison& one : compare_levels(view, local_seconds)) {
    // Kafka's quantiles cover the last minutes, so a high level has lasted already.
    const bool is_estimate =
        !view.series_of(*one.node, "squall_broker_request_phase_seconds_sum", {{"estimated_from", "quantiles"}}).empty();
    if (is_estimate) one.recent = std::fmax(one.recent, lasting_level(one.signal, closing_points(time, 30)));
    if (!is_slow_for_a_disk(view, one, 0.02)) continue;
    found.add(*one.node,
              one.evidence(is_estimate ? "By their quantiles, appends take" : "Appends take",
                           "squall_broker_request_phase_seconds", duration_text),
              one.recent / 0.02, time.onset(one.signal, one.recent / 3));
  }
}

void add_hung_disk(const ClusterView& view, const NodeView& node, NodeCandidates& found) {
  const Timeline& time = view.time;
  const Points last = closing_points(time, 15);
  if (time.seconds(last) < 10) return;
  for (const auto& [directory, series] : by_label(view.series_of(node, "squall_disk_operation_seconds_count"), "dir")) {
    auto calls = by_label(series, "operation");
    const Signal syncs = time.growth(calls["sync"]);
    if (syncs.sum(last) != 0 || time.growth(calls["read"]).sum(last) > 0) continue;
    const Signal in_flight = time.sum(view.series_of(node, "squall_disk_operations_in_flight", {{"dir", directory}}));
    Points silence = last;
    while (silence.begin > 1 && syncs.values[silence.begin - 1] == 0) --silence.begin;
    // Writes to the page cache go on while the device hangs.
    const Signal writes = time.growth(calls["write"]);
    const Points before{1, std::max<std::size_t>(silence.begin, 1)};
    const bool have_syncs_ended = before.size() >= 2 && syncs.share_at_least(1, before) >= 0.9 && time.seconds(silence) >= 60 &&
                                  writes.min(last) > 0.5 * writes.median(before) && has_run_for(view, node, 120);
    if (in_flight.share_at_least(1, last) < 1 && !have_syncs_ended) continue;
    found.add(
        node,
        {.text = fmt::format("No sync in {} has returned for {}, although {}.", directory, duration_text(time.seconds(silence)),
                             have_syncs_ended ? "writes go on" : "calls are in flight"),
         .metric = "squall_disk_operation_seconds",
         .value = time.seconds(silence)},
        1000, silence.begin > 1 ? std::optional{time.time_of(silence.begin - 1)} : std::nullopt);
  }
}

// Stalls that are minutes apart do not move a median.
void add_recurring_disk_stalls(const ClusterView& view, const NodeView& node, NodeCandidates& found) {
  const Timeline& time = view.time;
  const auto seconds_in = [&](std::string_view operation) {
    return time.growth(view.series_of(node, "squall_disk_operation_seconds_sum", {{"operation", operation}}));
  };
  const Signal writes = seconds_in("write");
  const Signal syncs = seconds_in("sync");
  const Signal reads = seconds_in("read");
  const Signal pool = time.growth(view.series_of(node, "squall_pool_busy_seconds_total", {{"pool", "disk"}}));
  const Signal produce = produce_seconds(view, node);
  const double felt_seconds = std::fmax(0.05, 10 * initial_level(time, produce));
  Signal blocked = time.blank();
  for (std::size_t i = 0; i < blocked.values.size(); ++i) {
    // The sync of a whole segment takes long on a healthy disk too. Opening or renaming a file does not.
    const double other_calls = pool.values[i] - or_zero(syncs.values[i]) - or_zero(reads.values[i]);
    blocked.values[i] =
        std::fmax(std::fmax(writes.values[i], other_calls), produce.values[i] >= felt_seconds ? syncs.values[i] : 0);
  }
  const double limit = std::fmax(4, 20 * initial_level(time, blocked));
  std::vector<std::size_t> points;
  for (std::size_t i = 1; i < blocked.values.size(); ++i) {
    if (blocked.values[i] >= limit && node.scraped.values[i] == 1 && node.restarts.values[i] == 0) points.push_back(i);
  }
  // A call also takes long if the process pauses during it.
  const double stalled = time.growth(view.series_of(node, "squall_event_loop_stall_seconds_sum")).sum(time.all());
  if (found.contains(node) || !is_recurring(time, points) || stalled - or_zero(writes.sum(time.all())) >= limit) return;
  const double longest = blocked.max(time.all());
  found.add(node,
            {.text = fmt::format("Disk calls blocked in {} sampling intervals, for up to {} in one.", points.size(),
                                 duration_text(longest)),
             .metric = "squall_disk_operation_seconds",
             .value = longest},
            1, time.first_time(blocked, limit));
}

// A host has other devices too, so only a busy one counts.
void add_slow_devices(const ClusterView& view, const NodeView& node, NodeCandidates& found) {
  const Timeline& time = view.time;
  for (const auto& [device, series] : by_label(view.series_of(node, "squall_host_disk_busy_seconds_total"), "device")) {
    const Signal busy = time.rate(series);
    const double share = current_level(time, busy);
    if (!(share >= 0.8) || !is_sustained(time, busy, 0.8)) continue;
    const Signal seconds = view.mean_seconds(node, "squall_host_disk_operation_seconds", {{"device", device}});
    const double latency = current_level(time, seconds);
    const Points last = closing_points(time, 30);
    const bool hangs =
        busy.min(last) >= 0.8 &&
        time.growth(view.series_of(node, "squall_host_disk_operation_seconds_count", {{"device", device}})).sum(last) == 0;
    const bool has_slowed = latency >= 0.1 && latency >= 10 * initial_level(time, seconds);
    if (!hangs && !has_slowed && !(latency >= 0.02 && slower_produce(view, node))) continue;
    found.add(node,
              {.text = fmt::format("Device {} is {} busy, and its requests {}.", device, percent_text(share),
                                   hangs ? "do not return" : "take " + duration_text(latency)),
               .metric = "squall_host_disk_busy_seconds_total",
               .value = share},
              share, time.onset(busy, 0.8));
  }
}

// ZooKeeper servers are not among the nodes, but every change of the metadata waits for their syncs.
std::optional<Candidate> slow_zookeeper_disks(const ClusterView& view) {
  const Timeline& time = view.time;
  Finding finding{.subject = "cluster",
                  .summary = "The disks of ZooKeeper are slow.",
                  .remedy = "Check the devices with `iostat -x 5`, and give the transaction log a disk of its own."};
  for (const Series* server : view.metrics.select("squall_zookeeper_leader")) {
    const std::string_view instance = server->label("instance");
    const Signal seconds = time.growth(view.metrics.select("squall_disk_operation_seconds_sum", {{"instance", instance}}));
    const Signal mean =
        seconds.divided_by(time.growth(view.metrics.select("squall_disk_operation_seconds_count", {{"instance", instance}})));
    const double limit = std::clamp(10 * or_zero(initial_level(time, mean)), 0.05, 0.5);
    if (mean.count_at_least(limit, time.recent()) < 2 || !(seconds.sum(time.recent()) >= 4)) continue;
    const double worst = mean.max(time.recent());
    const std::optional<TimeMs> since_ms = time.first_time(mean, limit);
    finding.since_ms = finding.evidence.empty() ? since_ms : std::min(finding.since_ms, since_ms);
    finding.evidence.push_back({.text = fmt::format("The mean disk call of {} takes up to {}.", instance, duration_text(worst)),
                                .metric = "squall_disk_operation_seconds",
                                .value = worst});
  }
  return finding.evidence.empty() ? std::nullopt : std::optional{Candidate{.finding = std::move(finding)}};
}

}  // namespace

Candidates find_slow_disks(const ClusterView& view) {
  NodeCandidates found{view};
  add_slow_disk_calls(view, found);
  for (const NodeView& node : view.nodes) {
    add_hung_disk(view, node, found);
    add_slow_devices(view, node, found);
    found.add_freeze(node, view.time.rate(view.series_of(node, "squall_disk_operation_seconds_sum", {{"operation", "write"}})),
                     "blocked in disk writes", "squall_disk_operation_seconds");
    add_recurring_disk_stalls(view, node, found);
  }
  Candidates all =
      found.finish("The disk of {} is slow.",
                   "Check the device with `iostat -x 5`, and the volume's IOPS and throughput limits and burst credits. "
                   "Until it is fixed, move leaders off the broker by reordering replicas with kafka-reassign-partitions.sh.");
  if (std::optional<Candidate> ensemble = slow_zookeeper_disks(view)) all.push_back(std::move(*ensemble));
  return all;
}

}  // namespace squall::doctor
