// The parts of the phases that only runs with transactions have.
#include <fmt/format.h>

#include <algorithm>

#include "broker/config/config.h"
#include "harness/engine/phases.h"
#include "harness/engine/workloads.h"
#include "harness/features/transactions/history/transaction_checks.h"
#include "harness/verdict/impact/meter.h"
#include "protocol/internal_topics.h"

namespace squall::scenarios {
namespace {

// The time in which abandoned transactions time out and groups rebalance.
Duration transaction_limit(const RunContext& context) {
  Duration longest{};
  for (const WorkloadPlan& workload : context.plan.workloads) {
    if (workload.kind != WorkloadKind::transactions) continue;
    const TransactionPlan& own = workload.transactions;
    longest = std::max(longest, own.timeout + own.group.session_timeout + own.group.max_poll_interval +
                                    workload.delivery_timeout + 2 * Duration{workload.interval_ns});
  }
  const broker::BrokerConfig& config = *context.servers.front().config;
  return stop_limit + longest + config.milliseconds("transaction.abort.timed.out.transaction.cleanup.interval.ms");
}

// A real cluster may run Kafka or an older release, where a replica can lag for longer than the cleaner keeps markers.
bool may_miss_markers(const RunContext& context, const std::string& topic) {
  const Plan& plan = context.plan;
  if (context.inspector != nullptr || plan.faults.empty() || plan.replication_of(topic) < 2) return false;
  if (!plan.topic_value(topic, "cleanup.policy", "log.cleanup.policy").value_or("").contains("compact")) return false;
  const auto retention_ms = parse_quantity(
      plan.topic_value(topic, "delete.retention.ms", "log.cleaner.delete.retention.ms").value_or(""), Unit::count);
  return retention_ms && *retention_ms < to_ms(context.scenario.run.duration + context.scenario.run.heal);
}

bool is_transactional_producer(const RunContext& context, const ClientNode& client) {
  const WorkloadPlan& workload = context.plan.workloads[client.workload];
  return workload.kind == WorkloadKind::transactions && !workload.transactions.is_pipeline();
}

}  // namespace

void track_transactions(ActiveRun& run) {
  RunContext& context = run.context;
  if (!context.plan.uses_transaction_coordinator()) return;
  History& history = context.checks.history();
  TransactionChecks& checks = context.checks.transactions();
  const auto track = [&](std::string_view topic, std::int32_t index) {
    const PartitionId id = history.partition_id(topic, index);
    run.tracked_partitions.set(std::string{topic}, PartitionIndex{index}, id);
    return id;
  };
  for (std::int32_t index = 0; index < context.plan.transaction_state_partitions(); ++index) {
    track(protocol::transaction_state_topic_name, index);
  }
  if (!context.plan.verifies_transactions()) checks.verification_is_off();
  for (const WorkloadPlan& workload : context.plan.workloads) {
    if (workload.kind != WorkloadKind::transactions) continue;
    const TransactionPlan& own = workload.transactions;
    if (may_miss_markers(context, workload.topic)) checks.markers_may_be_missed();
    if (own.is_pipeline()) checks.uses(track(offsets_topic, context.plan.offsets_partition_of(own.group.name)));
    for (const PartitionId id : context.partitions) {
      PartitionHistory& partition = history.partition(id);
      if (partition.topic() == workload.topic) partition.allow_gaps();
      if (partition.topic() == workload.topic || partition.topic() == own.input) checks.uses(id);
    }
  }
}

void await_transactions(ActiveRun& run) {
  RunContext& context = run.context;
  if (!context.plan.has_transactions()) return;
  TransactionChecks& checks = context.checks.transactions();
  const auto is_pending = [&](const std::unique_ptr<ClientNode>& client) {
    const WorkloadPlan& workload = context.plan.workloads[client->workload];
    const bool has_stopped = workload.stop && context.now() >= context.begun + *workload.stop;
    return is_transactional_producer(context, *client) && !client->goes_on && !has_stopped;
  };
  run.driver.run_until("transactions recover", context.now() + transaction_limit(context),
                       [&] { return std::ranges::none_of(context.clients, is_pending); });
  for (const auto& client : context.clients) {
    if (run.stopped() || !is_transactional_producer(context, *client)) continue;
    checks.progress().expect(!is_pending(client) || checks.may_hang(), context.now(),
                             [&] { return fmt::format("{} commits no transaction after the heal", client->name); });
  }
}

void drain_pipelines(ActiveRun& run) {
  RunContext& context = run.context;
  if (!context.plan.has_transactions()) return;
  run.driver.run_until("transactions end", context.now() + stop_limit, [&] {
    return std::ranges::all_of(
        context.clients, [&](const auto& client) { return client->finished || !is_transactional_producer(context, *client); });
  });
  for (const WorkloadPlan& workload : context.plan.workloads) {
    if (run.stopped() || !workload.transactions.is_pipeline() || workload.stop) continue;
    // The task has its own limit, which starts again whenever the pipeline advances.
    const Duration limit = transaction_limit(context);
    run.driver.run_control_task("pipelines catch up", std::chrono::hours{24}, [&, limit](runtime::World& world, Instant) {
      drain_pipeline(context, world, workload.transactions, world.now() + limit);
    });
  }
}

void final_read_committed(ActiveRun& run) {
  RunContext& context = run.context;
  if (!context.plan.has_transactions()) return;
  const Duration limit = transaction_limit(context);
  const Duration remote_reads = context.plan.store ? 20 * limit : Duration{};
  // The audit gets half of the time, so that each partition can still be read after a permitted hang.
  const bool finished = run.driver.run_control_task(
      "final read_committed", 2 * limit + remote_reads,
      [&context, limit](runtime::World& world, Instant) { audit_transactions(context, world, world.now() + limit); });
  if (run.stopped()) return;
  TransactionChecks& checks = context.checks.transactions();
  checks.hanging().expect(finished || checks.may_hang(), context.now(),
                          [] { return "the final read_committed read does not end"; });
  context.impact->transactions_judged();
}

}  // namespace squall::scenarios
