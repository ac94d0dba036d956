#include "harness/features/transactions/transactions_feature.h"

#include <fmt/format.h>

#include <algorithm>

#include "broker/config/config.h"
#include "harness/engine/cluster_run.h"
#include "protocol/internal_topics.h"

namespace squall::scenarios {
namespace {

// The time in which abandoned transactions time out and groups rebalance.
Duration transaction_limit(const Cluster& cluster) {
  Duration longest{};
  for (const WorkloadPlan& workload : cluster.plan.workloads) {
    if (workload.kind != WorkloadKind::transactions) continue;
    const TransactionPlan& own = workload.transactions;
    longest = std::max(longest, own.timeout + own.group.session_timeout + own.group.max_poll_interval +
                                    workload.delivery_timeout + 2 * Duration{workload.interval_ns});
  }
  const broker::BrokerConfig& config = *cluster.servers.front().config;
  return stop_limit + longest + config.milliseconds("transaction.abort.timed.out.transaction.cleanup.interval.ms");
}

// A real cluster may run Kafka or an older release, where a replica can lag for longer than the cleaner keeps markers.
bool may_miss_markers(const Cluster& cluster, const std::string& topic) {
  const Plan& plan = cluster.plan;
  if (cluster.inspector != nullptr || plan.faults.empty() || plan.replication_of(topic) < 2) return false;
  if (!plan.topic_value(topic, "cleanup.policy", "log.cleanup.policy").value_or("").contains("compact")) return false;
  const auto retention_ms = parse_quantity(
      plan.topic_value(topic, "delete.retention.ms", "log.cleaner.delete.retention.ms").value_or(""), Unit::count);
  return retention_ms && *retention_ms < to_ms(cluster.scenario.run.duration + cluster.scenario.run.heal);
}

bool is_transactional_producer(const Cluster& cluster, const ClientNode& client) {
  const WorkloadPlan& workload = cluster.plan.workloads[client.workload];
  return workload.kind == WorkloadKind::transactions && !workload.transactions.is_pipeline();
}

}  // namespace

TransactionsFeature::TransactionsFeature(ClusterRun& run, ImpactMeter& impact, HistoryChecks& records)
    : run_{run},
      cluster_{run.cluster},
      checks_{run.checks, run.model.history},
      clients_{cluster_, run.model, records, checks_, impact} {
  if (cluster_.plan.uses_transaction_coordinator()) run.hooks.on(RunStage::track, [this] { track_partitions(); }, Turn::late);
  if (!cluster_.plan.has_transactions()) return;
  run.hooks.add_workload([](const WorkloadPlan& one) { return one.kind == WorkloadKind::transactions; },
                         [this](ClientNode& client, runtime::World& world) { run_transactions(clients_, client, world); });
  run.hooks.on(RunStage::clients_recover, [this] { await_commits(); }, Turn::late);
  run.hooks.on(RunStage::drain, [this] { drain_pipelines(); }, Turn::late);
  run.hooks.on(RunStage::final_read, [this] { final_read(); });
  impact.on_finish([this](Impact& total) { total.transactions = checks_.counts(); });
}

void TransactionsFeature::track_partitions() {
  History& history = run_.model.history;
  for (std::int32_t index = 0; index < cluster_.plan.transaction_state_partitions(); ++index) {
    run_.model.track(protocol::transaction_state_topic_name, index);
  }
  if (!cluster_.plan.verifies_transactions()) checks_.verification_is_off();
  for (const WorkloadPlan& workload : cluster_.plan.workloads) {
    if (workload.kind != WorkloadKind::transactions) continue;
    const TransactionPlan& own = workload.transactions;
    if (may_miss_markers(cluster_, workload.topic)) checks_.markers_may_be_missed();
    if (own.is_pipeline()) checks_.uses(run_.model.track(offsets_topic, cluster_.plan.offsets_partition_of(own.group.name)));
    for (const PartitionId id : run_.model.partitions) {
      PartitionHistory& partition = history.partition(id);
      if (partition.topic() == workload.topic) partition.allow_gaps();
      if (partition.topic() == workload.topic || partition.topic() == own.input) checks_.uses(id);
    }
  }
}

void TransactionsFeature::await_commits() {
  const auto is_pending = [&](const std::unique_ptr<ClientNode>& client) {
    const WorkloadPlan& workload = cluster_.plan.workloads[client->workload];
    const bool has_stopped = workload.stop && cluster_.now() >= cluster_.begun + *workload.stop;
    return is_transactional_producer(cluster_, *client) && !client->goes_on && !has_stopped;
  };
  run_.driver.run_until("transactions recover", cluster_.now() + transaction_limit(cluster_),
                        [&] { return std::ranges::none_of(cluster_.clients, is_pending); });
  for (const auto& client : cluster_.clients) {
    if (run_.stopped() || !is_transactional_producer(cluster_, *client)) continue;
    checks_.progress().expect(!is_pending(client) || checks_.may_hang(), "no_commit", {.node = client->name},
                              [&] { return fmt::format("{} commits no transaction after the heal", client->name); });
  }
}

void TransactionsFeature::drain_pipelines() {
  run_.driver.run_until("transactions end", cluster_.now() + stop_limit, [&] {
    return std::ranges::all_of(cluster_.clients, [&](const auto& client) {
      return client->finished || !is_transactional_producer(cluster_, *client);
    });
  });
  for (const WorkloadPlan& workload : cluster_.plan.workloads) {
    if (run_.stopped() || !workload.transactions.is_pipeline() || workload.stop) continue;
    // The task has its own limit, which starts again whenever the pipeline advances.
    const Duration limit = transaction_limit(cluster_);
    run_.driver.run_control_task("pipelines catch up", std::chrono::hours{24}, [&, limit](runtime::World& world, Instant) {
      drain_pipeline(clients_, world, workload.transactions, world.now() + limit);
    });
  }
}

void TransactionsFeature::final_read() {
  const Duration limit = transaction_limit(cluster_);
  const Duration remote_reads = cluster_.plan.store ? 20 * limit : Duration{};
  // The audit gets half of the time, so that each partition can still be read after a permitted hang.
  const bool finished = run_.driver.run_control_task(
      "final read_committed", 2 * limit + remote_reads,
      [this, limit](runtime::World& world, Instant) { audit_transactions(clients_, world, world.now() + limit); });
  if (run_.stopped()) return;
  checks_.hanging().expect(finished || checks_.may_hang(), "final_read_stalls", {},
                           [] { return "the final read_committed read does not end"; });
  clients_.impact.transactions_judged(checks_.counts());
}

}  // namespace squall::scenarios
