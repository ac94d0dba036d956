// The phases that end the workloads and read back everything that they wrote.
#include <algorithm>
#include <map>
#include <utility>

#include "harness/engine/phases.h"
#include "harness/engine/workloads.h"
#include "harness/verdict/impact/meter.h"

namespace squall::scenarios {
namespace {

constexpr Duration final_read_limit = std::chrono::seconds{120};
constexpr Duration replication_wait = std::chrono::seconds{1};
constexpr Duration longest_awaited_interval = std::chrono::seconds{10};  // a slower producer is not waited for

// Waits until no client is `pending`. A client that still is at the time limit violates `stays_available`,
// unless `may_continue` starts the limit again.
void wait_for_clients(ActiveRun& run, std::string_view phase, std::string_view problem,
                      const std::function<bool(const ClientNode&)>& pending,
                      const std::function<bool()>& may_continue = nullptr) {
  RunContext& context = run.context;
  if (!context.atlas.lost_partitions().empty()) return;
  Instant limit = context.now() + stop_limit;
  const auto any = [&] { return std::ranges::any_of(context.clients, [&](const auto& client) { return pending(*client); }); };
  while (!run.stopped() && context.now() < limit && any()) {
    run.driver.run_until(phase, std::min(limit, context.now() + RunDriver::step), nullptr);
    if (context.now() >= limit && may_continue && may_continue()) limit = context.now() + stop_limit;
  }
  for (const auto& client : context.clients) {
    if (!run.stopped() && pending(*client)) context.checks.availability().stands_still(client->name, problem, context.now());
  }
}

// New clients have written to every partition since the heal. The producers that experienced the faults must recover too.
void await_producers(ActiveRun& run) {
  const RunContext& context = run.context;
  wait_for_clients(run, "producers recover", "none of its records is acknowledged", [&](const ClientNode& client) {
    const WorkloadPlan& plan = context.plan.workloads[client.workload];
    const bool sends =
        (plan.kind == WorkloadKind::produce || plan.table) && !client.finished && context.now() >= context.begun + plan.start;
    return sends && Duration{plan.interval_ns} <= longest_awaited_interval && !client.goes_on;
  });
}

// A partition that cannot be repaired may accept no write. A producer then exits only when its last records have expired.
Duration producer_stop_limit(const RunContext& context) {
  Duration expiry{};
  if (!context.atlas.lost_partitions().empty()) {
    for (const WorkloadPlan& workload : context.plan.workloads) {
      // A transactional writer flushes, ends its transaction, and initialises a new producer. Each call can time out.
      const std::int64_t calls = workload.table && workload.table->is_transactional() ? 3 : 1;
      expiry = std::max(expiry, calls * workload.delivery_timeout);
    }
  }
  return stop_limit + expiry;
}

// With acks=0 or 1 the last records are not committed yet, and the final read must not count them as lost.
void await_replication(ActiveRun& run) {
  RunContext& context = run.context;
  const auto is_weak = [](const WorkloadPlan& one) { return one.kind == WorkloadKind::produce && one.acks != "all"; };
  if (std::ranges::none_of(context.plan.workloads, is_weak)) return;
  const Instant limit = context.now() + settle_limit;
  do {
    run.driver.run_until("replicating", context.now() + replication_wait, nullptr);
  } while (!run.stopped() && context.now() < limit && !context.impact->all_committed());
}

// A commit below replica.fetch.min.bytes is replicated only when the followers' fetches time out. A member that commits after
// each poll then reads one segment per partition in each replica.fetch.wait.max.ms, as in Kafka.
bool polls_wait_for_followers(const Plan& plan) {
  const auto commits_each_poll = [](const WorkloadPlan& one) { return one.group && !one.group->auto_commit; };
  return parse_quantity(plan.broker_value("replica.fetch.min.bytes").value_or(""), Unit::count).value_or(1) > 1 &&
         std::ranges::any_of(plan.workloads, commits_each_poll);
}

// Grows only when a group processes a record for the first time.
std::int64_t group_progress(RunContext& context) {
  std::int64_t sum = 0;
  for (const WorkloadPlan& workload : context.plan.workloads) {
    for (PartitionId id = 0; workload.group && id < context.checks.history().size(); ++id) {
      sum += context.checks.groups().delivered->frontier(workload.group->name, id);
    }
  }
  return sum;
}

// A large backlog takes longer than the time limit on any hardware. The limit starts again after this many records, which are
// about 1 MB for each of its seconds.
std::int64_t steady_progress_records(const Plan& plan) {
  std::int64_t record_bytes = 1'000;
  for (const WorkloadPlan& workload : plan.workloads) record_bytes = std::max(record_bytes, workload.record_size_max);
  return std::max<std::int64_t>(1, stop_limit / std::chrono::seconds{1} * 1'000'000 / record_bytes / plan.scale);
}

void drain_groups(ActiveRun& run) {
  run.groups.ended();
  // A partition with permitted loss counts as drained at once, but a run should not end before it has read any record.
  const Tally& tally = run.context.checks.tally();
  const auto has_read = [&] { return tally.records_read > 0 || tally.records_acked == 0; };
  const auto is_done = [&] { return run.groups.drained() && has_read(); };
  // A backlog in a slow object store can take a download for each batch.
  const bool has_slow_polls = run.context.plan.store || polls_wait_for_followers(run.context.plan);
  const std::int64_t required = has_slow_polls ? 1 : steady_progress_records(run.context.plan);
  for (bool continues = true; continues;) {
    const std::int64_t before = group_progress(run.context);
    const bool done = run.driver.run_until("groups catch up", run.context.now() + stop_limit, is_done);
    continues = !done && !run.stopped() && group_progress(run.context) - before >= required;
  }
  if (!run.stopped()) run.groups.judge_end();
}

// For consumers that are not in a group. A backlog in a slow object store can take a download for each batch, so with a store
// the time limit starts again if every consumer that is still behind has advanced.
void drain_consumers(ActiveRun& run) {
  const RunContext& context = run.context;
  const auto backlog = [](const ClientNode& client) -> std::int64_t { return client.behind ? client.behind() : 0; };
  std::map<const ClientNode*, std::int64_t> before;
  const std::int64_t required = context.plan.store ? 1 : steady_progress_records(context.plan);
  const auto all_advanced = [&] {
    bool advanced = true;
    for (const auto& client : context.clients) {
      const std::int64_t left = backlog(*client);
      const std::int64_t earlier = std::exchange(before[&*client], left);
      if (left > 0 && earlier - left < required) advanced = false;
    }
    return advanced;
  };
  for (const auto& client : context.clients) before[&*client] = backlog(*client);
  wait_for_clients(
      run, "consumers catch up", "it does not read the remaining records",
      [&](const ClientNode& client) { return backlog(client) > 0; }, all_advanced);
}

// Allows a millisecond for each record.
Duration time_to_read_logs(RunContext& context) {
  constexpr std::int64_t month_ms = std::int64_t{30} * 86'400'000;
  std::int64_t records = 0;
  for (const PartitionId id : context.partitions) records += std::min(context.checks.history().partition(id).end(), month_ms);
  return std::chrono::milliseconds{std::min(records, month_ms / context.plan.scale) * context.plan.scale};
}

}  // namespace

void end_workloads(ActiveRun& run) {
  RunContext& context = run.context;
  await_producers(run);
  if (!run.stopped()) await_transactions(run);
  if (run.stopped()) return;
  context.sending = false;
  const auto finished = [&](WorkloadKind kind) {
    return std::ranges::all_of(context.clients, [&](const auto& client) {
      return context.plan.workloads[client->workload].kind != kind || client->finished;
    });
  };
  // A producer with a backlog gets more time for as long as its records are acknowledged.
  for (bool progressed = true; progressed;) {
    const std::uint64_t acknowledged = context.checks.tally().records_acked;
    run.driver.run_until("workloads end", context.now() + producer_stop_limit(context), [&] {
      return finished(WorkloadKind::produce) && finished(WorkloadKind::admin) && finished(WorkloadKind::znodes) &&
             finished(WorkloadKind::table);
    });
    if (run.stopped() || (finished(WorkloadKind::produce) && finished(WorkloadKind::table))) break;
    context.settle_clients();
    progressed = context.checks.tally().records_acked > acknowledged;
  }
  if (!run.stopped()) context.impact->producers_finished();
  if (!run.stopped()) await_replication(run);
  if (!run.stopped() && run.groups.has_groups() && context.atlas.lost_partitions().empty()) drain_groups(run);
  if (!run.stopped()) drain_consumers(run);
  if (!run.stopped()) drain_pipelines(run);
  if (run.stopped()) return;
  context.stopping = true;
  run.driver.run_until("workloads end", context.now() + stop_limit,
                       [&] { return finished(WorkloadKind::consume) && finished(WorkloadKind::transactions); });
  if (run.stopped()) return;
  for (const auto& client : context.clients) check_exit(context, client->node, client->finished);
}

void final_read(ActiveRun& run) {
  RunContext& context = run.context;
  context.timeline.add(context.now(), EntryKind::phase, "the final read of all data starts");
  if (!context.ensemble.empty()) {
    run.driver.run_control_task("reading all znodes", final_read_limit, [&context](runtime::World& world, Instant deadline) {
      sweep_znodes(context, world, deadline);
    });
  }
  if (run.stopped() || !context.plan.has_brokers()) return;
  final_read_committed(run);
  if (run.stopped()) return;
  verify_preloaded_files(run);
  // With a slow store and small blocks, each batch takes several round trips. A read that stalls still ends early.
  const Duration limit = (context.scenario.store ? 20 * final_read_limit : final_read_limit) + time_to_read_logs(context);
  const bool finished = run.driver.run_control_task(
      "final read", limit, [&context](runtime::World& world, Instant deadline) { sweep_partitions(context, world, deadline); });
  if (!finished && !run.stopped() && !context.partitions.empty()) {
    context.checks.availability().never_worked(context.checks.history().partition(context.partitions.front()), context.now());
  }
}

}  // namespace squall::scenarios
