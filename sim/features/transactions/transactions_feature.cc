#include "sim/features/transactions/transactions_feature.h"

#include <fmt/format.h>

#include <algorithm>

#include "broker/config/config.h"
#include "core/log/damage/damage.h"
#include "core/protocol/internal_topics.h"
#include "sim/engine/cluster_run.h"
#include "sim/features/records/read_pace.h"
#include "sim/model/invariant_scope.h"
#include "sim/scenario/plan/program_settings.h"
#include "sim/targets/node_inspector.h"
#include "sim/targets/server_programs.h"

namespace squall::scenarios {
namespace {

// A run does not wait for the default of transaction.max.timeout.ms.
constexpr Duration longest_awaited_abort = std::chrono::minutes{3};

// The time in which a leader finds and aborts a hanging transaction. It looks for them at least every five seconds.
Duration leader_abort_time(const Cluster& cluster) {
  return cluster.servers.front().config->milliseconds("transaction.max.timeout.ms") * 6 / 5 + std::chrono::seconds{15};
}

// The time in which abandoned transactions time out and groups rebalance.
Duration transaction_limit(const Cluster& cluster, const TransactionChecks& checks) {
  Duration longest{};
  for (const WorkloadPlan& workload : cluster.plan.workloads) {
    if (workload.kind != WorkloadKind::transactions) continue;
    const TransactionPlan& own = workload.transactions;
    longest = std::max(longest, own.timeout + own.group.session_timeout + own.group.max_poll_interval +
                                    workload.delivery_timeout + 2 * Duration{workload.interval_ns});
  }
  const broker::BrokerConfig& config = *cluster.servers.front().config;
  if (checks.awaits_aborts()) longest += leader_abort_time(cluster);
  return stop_limit + longest + config.milliseconds("transaction.abort.timed.out.transaction.cleanup.interval.ms");
}

bool is_transactional_producer(const Cluster& cluster, const ClientNode& client) {
  const WorkloadPlan& workload = cluster.plan.workloads[client.workload];
  return workload.kind == WorkloadKind::transactions && !workload.transactions.is_pipeline();
}

}  // namespace

void watch_replica_lag(ClusterRun& run, PartitionId id, std::function<void()> lags) {
  const Cluster& cluster = run.cluster;
  if (cluster.inspector != nullptr) return;
  run.hooks.on_sample([&cluster, &history = run.model.history.partition(id), lags = std::move(lags), epoch = -1]() mutable {
    if (cluster.stopping) return;
    const auto state = cluster.view().partition(history.topic(), history.partition());
    if (state && state->replicas.size() == 1 && cluster.plan.replication_of(history.topic()) == 1) return;
    // A replica may have left and rejoined the ISR since the last sample.
    const bool has_changed = !state || std::exchange(epoch, state->partition_epoch) != state->partition_epoch;
    if (has_changed || state->in_sync.size() < state->replicas.size()) lags();
  });
}

ClockSource clocks_of(const Cluster& cluster) {
  return [&cluster]() -> const ClockHistory& {
    if (ServerPrograms* const programs = cluster.target.server_programs()) return programs->clocks();
    return cluster.inspector == nullptr ? exact_clocks() : cluster.inspector->clocks();
  };
}

void TransactionsFeature::prepare_epochs() {
  if (!cluster_.has_apache_kafka || cluster_.servers.front().config->integer(initial_epoch_setting) == 0) return;
  constexpr Duration limit = std::chrono::minutes{30};
  const auto why = std::make_shared<std::string>("raising a producer's epoch took too long");
  run_.driver.run_control_task("using up epochs", limit, [this, why](runtime::World& world, Instant deadline) {
    if (use_up_epochs(clients_, world, deadline, *why)) why->clear();
  });
  if (!why->empty()) run_.hooks.add_unmet_requirement(*why);
}

TransactionsFeature::TransactionsFeature(ClusterRun& run, ImpactMeter& impact, HistoryChecks& records)
    : run_{run},
      cluster_{run.cluster},
      checks_{run.checks, run.model.history, clocks_of(cluster_)},
      clients_{cluster_, run.model, records, checks_, impact} {
  if (cluster_.plan.uses_transaction_coordinator()) run.hooks.on(RunStage::track, [this] { track_partitions(); }, Turn::late);
  if (!cluster_.plan.has_transactions()) return;
  run.hooks.add_workload([](const WorkloadPlan& one) { return one.kind == WorkloadKind::transactions; },
                         [this](ClientNode& client, runtime::World& world) { run_transactions(clients_, client, world); });
  run.hooks.on(RunStage::preload, [this] { prepare_epochs(); });
  run.hooks.on(RunStage::clients_recover, [this] { await_commits(); }, Turn::late);
  run.hooks.on(RunStage::drain, [this] { drain_pipelines(); }, Turn::late);
  run.hooks.on(RunStage::final_read, [this] { final_read(); });
  run.hooks.on_event([this](const runtime::ProductEvent& event) { note_arrivals(event); });
  if (cluster_.inspector != nullptr) {
    checks_.arrivals_are_reported();
    checks_.exposed_offsets_are_reported();
  }
  impact.on_finish([this](Impact& total) { total.transactions = checks_.counts(); });
}

void TransactionsFeature::track_partitions() {
  History& history = run_.model.history;
  for (std::int32_t index = 0; index < cluster_.plan.transaction_state_partitions(); ++index) {
    run_.model.track(protocol::transaction_state_topic_name, index);
  }
  if (!cluster_.plan.verifies_transactions()) checks_.verification_is_off();
  if (cluster_.inspector != nullptr && !cluster_.plan.disables("squall.log.repair.enable") &&
      leader_abort_time(cluster_) <= longest_awaited_abort)
    checks_.leaders_abort_hanging();
  for (const WorkloadPlan& workload : cluster_.plan.workloads) {
    if (workload.kind != WorkloadKind::transactions) continue;
    const TransactionPlan& own = workload.transactions;
    const Plan& plan = cluster_.plan;
    if (own.is_pipeline()) {
      checks_.add_workload({workload.topic, own.input, own.group.name,
                            run_.model.track(offsets_topic, plan.offsets_partition_of(own.group.name))});
    } else {
      checks_.add_workload({.output = workload.topic});
    }
    for (const PartitionId id : run_.model.partitions) track_output(workload, id);
    run_.cluster.added_partitions.observe([this, &workload, &history](const TopicPlan& topic, std::int32_t index) {
      track_output(workload, history.partition_id(topic.name, index));
    });
  }
}

void TransactionsFeature::track_output(const WorkloadPlan& workload, PartitionId id) {
  PartitionHistory& history = run_.model.history.partition(id);
  if (history.topic() != workload.topic) return;
  history.allow_gaps();
  if (!cluster_.plan.may_be_compacted(workload.topic)) return;
  const std::int64_t retention_ms =
      compaction_times(cluster_.plan, workload.topic).value_or(CompactionTimes{}).delete_retention_ms;
  const Duration retention = std::min<std::chrono::milliseconds>(std::chrono::milliseconds{retention_ms}, std::chrono::days{1});
  watch_replica_lag(run_, id, [this, id, retention] { checks_.replica_lags(id, retention); });
}

void TransactionsFeature::note_arrivals(const runtime::ProductEvent& event) {
  if (cluster_.inspector == nullptr) return;
  const auto pending = [&](protocol::ApiKey api) {
    return std::bind_front(&NodeInspector::has_pending_request, cluster_.inspector, event.node, api);
  };
  if (event.name == runtime::EventName::records_appended) {
    if (event.text("partition").value_or("").starts_with(offsets_topic))
      checks_.offsets_appended(pending(protocol::ApiKey::txn_offset_commit));
  } else if (event.name == runtime::EventName::high_watermark_moved || event.name == runtime::EventName::leader_elected) {
    const Subject log = log_subject(event.text("partition").value_or(""));
    if (log.partition < 0) return;
    if (const auto id = run_.model.tracked.get(std::string{log.topic}, PartitionIndex{log.partition}))
      checks_.exposed(*id, event.number(event.name == runtime::EventName::leader_elected ? "log_end" : "offset").value_or(0));
  } else if (event.name == runtime::EventName::records_lost && log::parse_damage_kind(event.text("reason").value_or(""))) {
    const Subject log = log_subject(event.text("partition").value_or(""));
    const auto id = run_.model.tracked.get(std::string{log.topic}, PartitionIndex{log.partition});
    if (id && log.topic == protocol::transaction_state_topic_name && !cluster_.plan.disables("squall.log.repair.enable"))
      checks_.states_dropped(*id);
    if (id && event.number("to") == -1) checks_.end_given_up(*id, event.number("from").value_or(0));
  } else if (event.name == runtime::EventName::transaction_state_changed &&
             event.text("state").value_or("").starts_with("Prepare")) {
    checks_.end_decided(event.text("transactional_id").value_or(""), pending(protocol::ApiKey::end_txn));
  }
}

void TransactionsFeature::await_commits() {
  const auto is_pending = [&](const std::unique_ptr<ClientNode>& client) {
    const WorkloadPlan& workload = cluster_.plan.workloads[client->workload];
    const bool has_stopped = workload.stop && cluster_.now() >= cluster_.begun + *workload.stop;
    return is_transactional_producer(cluster_, *client) && !client->goes_on && !has_stopped;
  };
  run_.driver.await("transactions recover", transaction_limit(cluster_, checks_),
                    [&] { return std::ranges::none_of(cluster_.clients, is_pending); });
  checks_.waive_blocked_transactions();
  for (const auto& client : cluster_.clients) {
    if (run_.stopped() || !is_transactional_producer(cluster_, *client)) continue;
    const Subject subject{.topic = cluster_.plan.workloads[client->workload].topic,
                          .node = client->name,
                          .item = checks_.transactional_id_of(client->name)};
    checks_.progress().expect(!is_pending(client), "no_commit", subject,
                              [&] { return fmt::format("{} commits no transaction after the heal", client->name); });
  }
}

void TransactionsFeature::drain_pipelines() {
  run_.driver.await("transactions end", stop_limit, [&] {
    return std::ranges::all_of(cluster_.clients, [&](const auto& client) {
      return client->finished || !is_transactional_producer(cluster_, *client);
    });
  });
  for (const WorkloadPlan& workload : cluster_.plan.workloads) {
    if (run_.stopped() || !workload.transactions.is_pipeline() || workload.stop) continue;
    // The task has its own limit, which starts again whenever the pipeline advances.
    const Duration limit = transaction_limit(cluster_, checks_);
    run_.driver.run_control_task("pipelines catch up", advancing_task_limit, [&, limit](runtime::World& world, Instant) {
      drain_pipeline(clients_, world, workload.transactions, world.now() + limit);
    });
  }
}

void TransactionsFeature::final_read() {
  const Duration limit = transaction_limit(cluster_, checks_);
  // The audit has its own limit, which counts only stalls.
  const bool finished = run_.driver.run_control_task(
      "final read_committed", advancing_task_limit,
      [this, limit](runtime::World& world, Instant) { audit_transactions(clients_, world, world.now() + limit); });
  if (run_.stopped()) return;
  if (!finished) checks_.hanging().fail("final_read_stalls", {}, "the final read_committed read does not end");
  clients_.impact.transactions_judged(checks_.counts());
}

}  // namespace squall::scenarios
