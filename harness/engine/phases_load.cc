// The first phases of a run: set-up, then workloads under faults.
#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "harness/engine/phases.h"
#include "harness/engine/workloads.h"
#include "harness/verdict/impact/meter.h"
#include "runtime/events.h"

namespace squall::scenarios {
namespace {

// Controllers create partitions one by one, in ZooKeeper mode with one write each.
Duration set_up_limit(const Plan& plan) {
  std::int64_t partitions = 0;
  for (const TopicPlan& topic : plan.topics) partitions += topic.partitions;
  return std::chrono::seconds{60} + partitions * std::chrono::milliseconds{1};
}

// A polled view lags, and a fault at the very start must find its target.
void await_polled_view(const RunContext& context, runtime::World& world, Instant deadline) {
  const auto is_known = [&](const TopicPlan& topic) { return context.view().partition(topic.name, 0).has_value(); };
  const auto is_complete = [&] {
    return (!context.plan.has_brokers() || context.has_active_controller()) &&
           (context.ensemble.empty() || context.ensemble_leader() != nullptr) &&
           std::ranges::all_of(context.plan.topics, is_known);
  };
  while (!is_complete() && world.now() < deadline) world.sleep_until(world.now() + std::chrono::milliseconds{20});
}

void track_partitions(ActiveRun& run) {
  RunContext& context = run.context;
  History& history = context.checks.history();
  const bool looks_up_times = std::ranges::count(context.plan.workloads, WorkloadKind::admin, &WorkloadPlan::kind) > 0;
  for (const TopicPlan& topic : context.plan.topics) {
    for (std::int32_t index = 0; index < topic.partitions; ++index) {
      const PartitionId id = history.partition_id(topic.name, index);
      if (context.plan.may_be_compacted(topic.name) && context.plan.has_keyed_producers(topic.name))
        history.partition(id).allow_compaction();
      if (!looks_up_times) history.partition(id).forget_timestamps();
      if (!context.plan.is_outside_topic(topic.name)) context.partitions.push_back(id);
      run.tracked_partitions.set(topic.name, PartitionIndex{index}, id);
    }
  }
  // Faults affect a group's partition of the offsets topic like any other partition.
  for (const WorkloadPlan& workload : context.plan.workloads) {
    if (!workload.group) continue;
    const std::int32_t index = context.plan.offsets_partition_of(workload.group->name);
    const PartitionId id = history.partition_id(offsets_topic, index);
    history.place_group(workload.group->name, id);
    run.tracked_partitions.set(std::string{offsets_topic}, PartitionIndex{index}, id);
  }
}

// A real broker creates a topic's logs after it has responded, and a JVM loads its classes during the first requests. Without
// a first write and read on each leader, every run would begin with an outage.
void warm_up(ActiveRun& run) {
  RunContext& context = run.context;
  std::map<std::pair<std::string, NodeId>, PartitionId> last_by_leader;
  for (const PartitionId id : context.partitions) {
    const PartitionHistory& history = context.checks.history().partition(id);
    if (context.plan.is_table(history.topic())) continue;  // the table checks do not know its partitions yet
    const auto partition = context.view().partition(history.topic(), history.partition());
    if (partition) last_by_leader[{history.topic(), partition->leader}] = id;
  }
  std::vector<PartitionId> partitions;
  for (const auto& [leader, id] : last_by_leader) partitions.push_back(id);
  if (partitions.empty()) return;
  run.driver.run_control_task("set-up", set_up_limit(context.plan) / 2,
                              [&context, partitions](runtime::World& world, Instant deadline) {
                                probe_partitions(context, world, partitions, deadline, [](const PartitionHistory&, bool) {});
                              });
}

void check_event_count(ActiveRun& run, const EventExpectation& expected, std::int64_t count) {
  const std::string_view event = runtime::to_string(expected.event);
  if (count > expected.most) {
    run.context.checks.report(
        {"expected_events",
         fmt::format("{} happened {} times before the heal, but at most {} is expected", event, count, expected.most),
         run.context.now()});
  } else if (count < expected.least) {
    run.unmet_requirements.push_back(
        fmt::format("{} happened {} times before the heal, but at least {} is expected", event, count, expected.least));
  }
}

}  // namespace

std::expected<void, LanguageError> set_up(ActiveRun& run, const std::function<void()>& on_loaded) {
  RunContext& context = run.context;
  if (auto built = run.supervisor.build_cluster(); !built) return built;
  bool created = false;
  std::string why = "no server responded";
  run.driver.run_control_task("set-up", set_up_limit(context.plan), [&](runtime::World& world, Instant deadline) {
    await_brokers(context, world, deadline);
    created = (context.ensemble.empty() || create_znodes(context, world, deadline, why)) &&
              (!context.plan.has_brokers() || create_declared_topics(context, world, deadline, why)) &&
              create_users(context, world, deadline, why);
    if (created && context.inspector == nullptr) await_polled_view(context, world, deadline);
  });
  if (!created && !run.stopped()) {
    return std::unexpected(LanguageError{context.scenario.file, {}, "", "the cluster never came up: " + why});
  }
  if (auto loaded = preload_topics(run); !loaded) return loaded;
  if (on_loaded) on_loaded();
  if (run.link && !run.stopped()) {
    if (auto linked = set_up_link(run); !linked) return linked;
  }
  track_partitions(run);
  track_transactions(run);
  if (context.inspector == nullptr && !run.stopped()) warm_up(run);
  context.begun = context.now();
  run.is_set_up = !run.stopped();
  return {};
}

void run_under_faults(ActiveRun& run) {
  RunContext& context = run.context;
  context.timeline.add(context.now(), EntryKind::phase, "the workloads start");
  // The service checks need to know the cause of every error, election and metadata write.
  if (context.inspector != nullptr && !context.plan.outside_clients) run.service.emplace(context);
  run.groups.start();
  run.tables.start();
  context.impact->start();
  run.gauges.emplace(context, run.groups);
  start_clients(context);
  run.faults.start();
  if (run.migration) run.migration->start();
  auto before = context.timeline.counts();
  run.under_faults = true;
  if (run.options.serve) {
    run.options.serve(run);
  } else {
    run.driver.run_until("running the workloads", context.begun + context.scenario.run.duration, nullptr);
  }
  run.under_faults = false;
  if (run.stopped()) return;
  context.impact->note_backlogs();
  note_rebuilds_behind_faults(run);
  auto after = context.timeline.counts();
  for (const EventExpectation& expected : context.scenario.expect.events) {
    check_event_count(run, expected, static_cast<std::int64_t>(after[expected.event] - before[expected.event]));
  }
}

}  // namespace squall::scenarios
