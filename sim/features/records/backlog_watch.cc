#include "sim/features/records/backlog_watch.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "sim/engine/cluster_run.h"
#include "sim/features/records/read_pace.h"
#include "sim/verdict/impact/meter.h"

namespace squall::scenarios {
namespace {

constexpr std::int64_t backlog_limits_awaited = 4;
constexpr std::int64_t large_backlog_bytes = 100'000'000;
constexpr Duration backlog_wait_max = std::chrono::hours{2};

std::int64_t unread_records(const UnreadOffsets& unread) {
  std::int64_t records = 0;
  for (const auto& [partition, offsets] : unread) records += offsets.to - offsets.from;
  return records;
}

// A partition that stands still may only wait for its turn. That shows when the others are done.
bool all_partitions_advance(const UnreadOffsets& before, const UnreadOffsets& after) {
  return std::ranges::all_of(after, [&](const auto& one) {
    const auto earlier = before.find(one.first);
    return earlier != before.end() && earlier->second.from < one.second.from;
  });
}

// A small record counts as 1 KB.
std::int64_t simulated_records_in(const Plan& plan, std::int64_t bytes) {
  std::int64_t record_bytes = 1'000;
  for (const WorkloadPlan& workload : plan.workloads) record_bytes = std::max(record_bytes, workload.record_size_max);
  return std::max<std::int64_t>(1, bytes / record_bytes / plan.scale);
}

// The members of a group may belong to several workloads.
ReadPace slowest_member_pace(const Cluster& cluster, const WorkloadPlan& consumer) {
  ReadPace slowest = slowest_read_pace(cluster, consumer);
  for (const WorkloadPlan& other : cluster.plan.workloads) {
    if (!consumer.group || !other.group || other.group->name != consumer.group->name) continue;
    const ReadPace pace = slowest_read_pace(cluster, other);
    slowest = {std::max(slowest.record, pace.record), std::max(slowest.response, pace.response),
               std::max(slowest.throttle, pace.throttle)};
  }
  return slowest;
}

}  // namespace

BacklogPace backlog_pace(const UnreadOffsets& before, const UnreadOffsets& after, std::int64_t required, std::int64_t large) {
  const std::int64_t left = unread_records(after);
  const std::int64_t read = unread_records(before) - left;
  if (read < required) return BacklogPace::stalled;
  const bool takes_long = left >= large && left / backlog_limits_awaited > read;
  return all_partitions_advance(before, after) && takes_long ? BacklogPace::outlasts_run : BacklogPace::advancing;
}

BacklogWatch::BacklogWatch(ClusterRun& run, ImpactMeter& impact, bool of_groups) : run_{run}, impact_{impact} {
  for (const WorkloadPlan& workload : run.cluster.plan.workloads) {
    if (workload.kind != WorkloadKind::consume || workload.group.has_value() != of_groups) continue;
    if (const ConsumerMeter* const meter = impact.find_consumer(workload))
      consumers_.try_emplace(meter->name(), Watched{&workload, meter, meter->unread(), run.cluster.now()});
  }
}

bool BacklogWatch::extend() {
  bool extends = false;
  for (auto& [name, consumer] : consumers_) extends = (!consumer.is_waived && may_continue(consumer)) || extends;
  return extends;
}

bool BacklogWatch::may_continue(Watched& consumer) {
  const Cluster& cluster = run_.cluster;
  const ReadPace slowest = slowest_member_pace(cluster, *consumer.workload);
  const Duration elapsed = cluster.now() - consumer.since;
  const std::int64_t required = std::max<std::int64_t>(1, elapsed / slowest.record);
  const std::int64_t large =
      std::min(simulated_records_in(cluster.plan, large_backlog_bytes), backlog_wait_max / slowest.record);
  UnreadOffsets unread = consumer.meter->unread();
  const BacklogPace pace = backlog_pace(consumer.unread, unread, required, large);
  const bool has_stalled = pace == BacklogPace::stalled && !unread.empty();
  const bool awaits_response = has_stalled && elapsed < slowest.response;
  if (awaits_response && slowest.throttle < backlog_wait_max) return true;
  const std::int64_t read = unread_records(consumer.unread) - unread_records(unread);
  consumer.unread = std::move(unread);
  consumer.since = cluster.now();
  if (awaits_response || (pace == BacklogPace::outlasts_run && advances_again(consumer, elapsed))) {
    waive(consumer);
    return false;
  }
  if (has_stalled && read > 0) {
    impact_.add_note(
        fmt::format("\"{}\" read {} records in {} after the heal, but its hardware, quotas and settings allow at least {}",
                    consumer.meter->name(), read * cluster.plan.scale, show_rounded(elapsed), required * cluster.plan.scale));
  }
  // An offset reset may come late, but a consumer that keeps resetting makes no progress.
  return pace != BacklogPace::stalled || (read < 0 && !std::exchange(consumer.has_grown, true));
}

// A stall may have begun during the last time limit, so every partition must advance once more.
bool BacklogWatch::advances_again(const Watched& consumer, Duration limit) {
  while (!all_partitions_advance(consumer.unread, consumer.meter->unread())) {
    if (run_.stopped() || run_.cluster.now() >= consumer.since + limit) return false;
    run_.driver.run_until("consumers catch up", run_.cluster.now() + RunDriver::step, nullptr);
  }
  return true;
}

void BacklogWatch::waive(Watched& consumer) {
  const Cluster& cluster = run_.cluster;
  const WorkloadPlan& workload = *consumer.workload;
  const WaiverCause cause{cluster.now(), fmt::format("\"{}\" was reading a backlog of {} records", consumer.meter->name(),
                                                     unread_records(consumer.unread) * cluster.plan.scale)};
  const auto open = [&](const Subject& scope) { run_.checks.waivers().open(backlog_unread_waiver, scope, cause); };
  consumer.is_waived = true;
  if (workload.group) {
    for (const auto& [name, offsets] : consumer.unread)
      open(
          {.topic = name.topic, .partition = name.partition.value(), .offsets = {offsets.from}, .group = workload.group->name});
    return;
  }
  for (const auto& client : cluster.clients) {
    if (impact_.find_consumer(cluster.plan.workloads[client->workload]) == consumer.meter) open({.node = client->name});
  }
}

}  // namespace squall::scenarios
