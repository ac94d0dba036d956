#include "sim/features/storage/storage_feature.h"

#include <algorithm>
#include <functional>
#include <map>
#include <memory>

#include "broker/config/config.h"
#include "core/protocol/internal_topics.h"
#include "sim/engine/cluster_run.h"
#include "sim/features/replication/nodes/replication_invariants.h"
#include "sim/features/storage/nodes/storage_waivers.h"
#include "sim/features/transactions/history/transaction_checks.h"
#include "sim/model/invariant_scope.h"
#include "sim/targets/node_inspector.h"

namespace squall::scenarios {
namespace {

void start_invariant_checks(ClusterRun& run, TransactionChecks& transactions, const std::shared_ptr<BatchTrees>& batches) {
  const auto is_overdue = [&run](Instant start, Duration delay) {
    return run.cluster.now() - start > delay + 2 * run.model.quiet.allowances().response + std::chrono::seconds{1} &&
           run.model.quiet.covers(start);
  };
  const auto deletable_below = [&run](std::string_view topic, std::int32_t partition) {
    const PartitionHistory* const history = run.model.history.find(topic, partition);
    if (!topic.starts_with("__") && run.cluster.plan.is_outside_topic(topic)) return std::optional<Offset>{};
    // The share coordinator deletes what its snapshots cover. The checks of share groups judge that.
    const bool is_known = history != nullptr && topic != protocol::share_state_topic_name;
    return is_known ? std::optional{Offset{history->deletable_below()}} : std::nullopt;
  };
  const auto replica_damage = [&run](NodeId server, std::string_view log) {
    return ReplicaDamage{.faults = run.model.atlas.faults_on(server, log),
                         .is_unrepaired = run.model.atlas.is_unrepaired(server, log)};
  };
  run.cluster.inspector->check_invariants(
      run.checks,
      {.disk_corrupted = [&run] { return !run.model.atlas.damaged_servers().empty(); },
       .replica_damage = replica_damage,
       .had_disk_errors = [&run](std::uint32_t node) { return run.model.quiet.had_disk_errors(node); },
       .has_unlocated_damage = [&run](NodeId id) { return run.model.atlas.unlocated_damage().contains(id); },
       .may_lose_metadata = [&run] { return run.model.atlas.may_lose_metadata(); },
       .has_undetectable_metadata_damage = [&run](NodeId id) { return run.model.atlas.has_undetectable_metadata_damage(id); },
       .metadata_repaired = [&run](NodeId id) { run.model.atlas.metadata_repaired(id); },
       .wipes = [&run](NodeId server) { return run.model.atlas.wipes(server); },
       .is_overdue = is_overdue,
       .deletable_below = deletable_below,
       .compaction_times = [&run](std::string_view topic) { return compaction_times(run.cluster.plan, topic); },
       .marker_arrived_late = std::bind_front(&TransactionChecks::marker_arrived_late, &transactions),
       .migrates = run.cluster.plan.migration.has_value(),
       .batches = batches});
}

constexpr std::string_view scrub_interval_key = "squall.log.scrub.interval.ms";
constexpr std::string_view scrub_rate_key = "squall.log.scrub.bytes.per.second";

// Zero unless the scrubber runs often and fast enough to finish a pass within a scenario.
Duration scrub_interval_of(const ServerNode& server) {
  const Duration interval = server.config->milliseconds(scrub_interval_key);
  return interval <= std::chrono::minutes{1} && server.config->integer(scrub_rate_key) >= 1 << 20 ? interval : Duration{};
}

// A corrupt batch that one of the server's logs still has, although a peer has an intact copy.
std::optional<StoredDamage> unrepaired_batch(const ClusterRun& run, const ServerNode& server) {
  const ServerInspector* const process = run.cluster.inspect(server);
  for (const auto& [id, damage] : run.model.atlas.repairable_corruption()) {
    if (id != server.plan->id || process == nullptr) continue;
    for (const ReplicaStatus& replica : process->replicas()) {
      if (replica.path.ends_with("/" + damage.log) && damage.batch_end > replica.local_start) return damage;
    }
  }
  return std::nullopt;
}

// The log of a coordinator that cannot load a corrupt batch, and whose broker has not listed that damage.
std::optional<std::string> unreported_load_failure(const ClusterRun& run, const ServerNode& server) {
  const ServerInspector* const process = run.cluster.inspect(server);
  for (const auto& [id, damage] : run.model.atlas.repairable_corruption()) {
    if (id != server.plan->id || process == nullptr) continue;
    for (const ReplicaStatus& replica : process->replicas()) {
      if (replica.path.ends_with("/" + damage.log) && replica.is_coordinator_loading && !replica.awaits_repair)
        return damage.log;
    }
  }
  return std::nullopt;
}

// The operator's restart would hide such a coordinator.
void await_coordinator_loads(ClusterRun& run) {
  for (const ServerNode& server : run.cluster.servers) {
    if (run.stopped() || server.absent || !unreported_load_failure(run, server)) continue;
    run.driver.await("loading", run.cluster.scenario.run.heal, [&] { return !unreported_load_failure(run, server); });
    const auto log = unreported_load_failure(run, server);
    if (run.stopped() || !log) continue;
    Check{run.checks, recovers_check}.fail(
        "damage_unreported", log_subject(*log, server.plan->id),
        fmt::format("the coordinator on {} cannot load {}, and its broker reports no damage", server.name, *log));
  }
}

// An operator does not wait an hour for the scrubber. Preloaded logs are too long to scrub, but a restart is enough for
// clients: the new process verifies each batch at its first read, and then repairs it.
void restart_corrupt_brokers(ClusterRun& run) {
  Cluster& cluster = run.cluster;
  for (ServerNode& server : cluster.servers) {
    if (run.stopped() || server.absent || !run.model.atlas.may_serve_corrupt_batch(server.plan->id) ||
        scrub_interval_of(server) != Duration{})
      continue;
    if (std::ranges::all_of(cluster.plan.topics, [](const TopicPlan& topic) { return topic.preload_bytes == 0; })) {
      broker::ConfigValues values = server.config->given();
      values[std::string{scrub_interval_key}] = "2000";
      values.erase(std::string{scrub_rate_key});
      server.config = std::make_shared<const broker::BrokerConfig>(broker::broker_config_from(values).value().config);
    }
    cluster.timeline.add(cluster.now(), EntryKind::phase, server.name + " is restarted to repair its corrupt batches");
    run.model.quiet.disturb(cluster.now(), false);
    server.serving = false;
    const std::uint32_t incarnation = cluster.target.incarnation(server.node);
    cluster.target.request_stop(server.node);
    run.driver.await("restarting", stop_limit, [&] {
      return server.absent || (server.serving && cluster.target.incarnation(server.node) != incarnation);
    });
  }
}

void await_repairs(ClusterRun& run, const std::map<std::string, Offset>& cleaned_ends) {
  const Cluster& cluster = run.cluster;
  const Atlas& atlas = run.model.atlas;
  for (const ServerNode& server : cluster.servers) {
    const Duration passes = atlas.damaged_servers().contains(server.plan->id) ? 2 * scrub_interval_of(server) : Duration{};
    if (passes == Duration{}) continue;
    run.driver.run_until("scrubbing", cluster.now() + passes, [&] { return !atlas.may_have_corruption_in_removed_file(); });
    run.driver.await("scrubbing", cluster.scenario.run.heal + passes, [&] { return !unrepaired_batch(run, server); });
    const auto left = unrepaired_batch(run, server);
    if (run.stopped() || !left) continue;
    if (cluster.znodes_decide && cleaned_ends.contains(left->log))
      waive_repair_if_compacted(run.checks, server.plan->id, *left, cleaned_ends.at(left->log));
    Check{run.checks, recovers_check}.fail("not_repaired", log_subject(left->log, server.plan->id),
                                           fmt::format("{} has not repaired its corrupt batch of {} that ends at offset {}",
                                                       server.name, left->log, left->batch_end));
  }
}

std::optional<ReplicaProgress> undamaged_replica_progress(const Cluster& cluster, const PartitionHistory& partition,
                                                          NodeId id) {
  for (const ServerNode& server : cluster.servers) {
    const ServerInspector* const process = server.plan->id == id ? cluster.inspect(server) : nullptr;
    if (process == nullptr || !server.serving || !cluster.is_up(server)) continue;
    for (const ReplicaStatus& replica : process->replicas()) {
      if (replica.topic == partition.topic() && replica.partition == partition.partition() && !replica.awaits_repair)
        return ReplicaProgress{replica.leader_epoch, replica.high_watermark, replica.log_end};
    }
  }
  return std::nullopt;
}

}  // namespace

StorageFeature::StorageFeature(ClusterRun& run, TransactionChecks& transactions, const std::shared_ptr<BatchTrees>& batches) {
  if (run.cluster.inspector == nullptr) return;
  start_invariant_checks(run, transactions, batches);
  const Atlas::ReplicaProbe probe = std::bind_front(undamaged_replica_progress, std::cref(run.cluster));
  run.hooks.on_sample([&run, probe] { run.model.atlas.bound_losses(probe, run.cluster.now()); });
  run.hooks.on(RunStage::stop, [&run] { run.model.atlas.reads_ended(); });
  if (run.cluster.plan.disables("squall.log.repair.enable")) return;
  run.hooks.on(RunStage::heal, [&run] {
    await_coordinator_loads(run);
    restart_corrupt_brokers(run);
  });
  const auto cleaned_ends = std::make_shared<std::map<std::string, Offset>>();
  run.hooks.on(RunStage::repair, [&run, cleaned_ends] { await_repairs(run, *cleaned_ends); });
  if (!run.cluster.znodes_decide) return;
  run.hooks.on_rare_event([cleaned_ends](const runtime::ProductEvent& event) {
    if (event.name != runtime::EventName::log_cleaned) return;
    Offset& end = (*cleaned_ends)[std::string{event.text("partition").value_or("")}];
    end = std::max(end, Offset{event.number("to").value_or(0)});
  });
}

}  // namespace squall::scenarios
