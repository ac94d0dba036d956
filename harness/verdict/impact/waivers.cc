#include "harness/verdict/impact/waivers.h"

#include <fmt/format.h>

#include <ranges>
#include <set>

#include "base/plural.h"
#include "harness/engine/context.h"
#include "harness/features/transactions/history/transaction_checks.h"
#include "harness/targets/sim/observers/invariant_checks.h"
#include "protocol/internal_topics.h"
#include "raft/metadata/metadata_topic.h"

namespace squall::scenarios {
namespace {

std::string partition_list(const History& history, const std::vector<PartitionId>& ids) {
  constexpr std::size_t named_max = 6;
  std::string text;
  for (std::size_t at = 0; at < std::min(ids.size(), named_max); ++at) {
    text += (at == 0 ? "" : ", ") + history.partition(ids[at]).name();
  }
  return ids.size() > named_max ? fmt::format("{} and {} more partitions", text, ids.size() - named_max) : text;
}

void waive_for_workload(const Plan& plan, const WorkloadPlan& workload, std::vector<Waiver>& into) {
  const std::string subject = fmt::format("workload \"{}\"", workload.name);
  if (workload.group && !workload.from_earliest) {
    into.push_back({{"delivered_at_least_once"}, subject, "members that start at the latest offset skip records"});
  } else if (workload.group && workload.stop) {
    into.push_back({{"delivered_at_least_once"}, subject, "members that stop early need not reach the log end"});
  }
  if (workload.kind != WorkloadKind::produce) return;
  if (workload.acks == "0" || (workload.acks == "1" && plan.replication_of(workload.topic) > 1)) {
    into.push_back({{"acknowledged_survive", "delivered_at_least_once"},
                    subject,
                    fmt::format("Kafka does not guarantee that acks={} records survive", workload.acks)});
  }
  if (!workload.idempotence || workload.acks != "all" || workload.in_flight > 5) {
    into.push_back({{"no_duplicates", "order_kept"}, subject, "the producer is not idempotent"});
  }
}

void waive_for_partitions(RunContext& run, std::vector<Waiver>& into) {
  const History& history = run.checks.history();
  for (const auto& [reason, ids] : run.atlas.waived()) {
    std::vector<PartitionId> data;
    std::vector<PartitionId> offsets;
    for (const PartitionId id : ids) {
      const std::string& topic = history.partition(id).topic();
      if (topic != protocol::transaction_state_topic_name) (topic == offsets_topic ? offsets : data).push_back(id);
    }
    if (!data.empty()) {
      into.push_back(
          {{"acknowledged_survive", "reads_stable", "no_duplicates", "order_kept", "offsets_dense", "offsets_for_times",
            "timestamps_kept", "positions_kept", "watermarks_monotonic", "high_watermark_monotonic", "delivered_at_least_once"},
           partition_list(history, data),
           std::string{reason}});
    }
    if (!offsets.empty()) {
      into.push_back({{"commits_kept", "generations_grow", "one_owner_a_generation", "released_before_given"},
                      "groups stored in " + partition_list(history, offsets),
                      std::string{reason}});
    }
  }
  std::vector<PartitionId> deleted;
  for (const PartitionId id : run.partitions) {
    if (history.partition(id).deletable_below() > 0) deleted.push_back(id);
  }
  if (deleted.empty()) return;
  into.push_back({{"acknowledged_survive", "delivered_at_least_once"},
                  partition_list(history, deleted),
                  "retention or DeleteRecords removed the records below the log start offset"});
}

void waive_for_tables(RunContext& run, std::vector<Waiver>& into) {
  const History& history = run.checks.history();
  const TableChecks& tables = run.checks.tables();
  for (const PartitionId id : std::views::keys(tables.returned_keys())) {
    into.push_back({{"table_deletes_kept"},
                    history.partition(id).name(),
                    "a replica lagged for longer than delete.retention.ms, and missed tombstones"});
  }
  std::vector<PartitionId> lossy;
  std::vector<PartitionId> unreliable;
  for (const PartitionId id : run.partitions) {
    if (!tables.has_partition(id)) continue;
    if (history.partition(id).excused_until() > Instant{}) lossy.push_back(id);
    if (!tables.are_transactions_reliable(id)) unreliable.push_back(id);
  }
  if (!lossy.empty()) {
    into.push_back({{"table_latest_survives", "table_deletes_kept", "table_lag_respected"},
                    partition_list(history, lossy),
                    "a key is not checked while its last write may be lost"});
  }
  if (unreliable.empty()) return;
  into.push_back(
      {{"table_latest_survives", "table_deletes_kept", "table_lag_respected", "table_aborts_hidden", "compaction_progresses"},
       partition_list(history, unreliable),
       "transaction markers may be lost, or a replica of a real cluster lagged for longer than delete.retention.ms"});
}

void waive_for_transactions(const RunContext& run, std::vector<Waiver>& into) {
  const TransactionChecks& checks = run.checks.transactions();
  std::vector<std::string_view> names{"transactions_atomic", "reads_committed", "exactly_once"};
  if (checks.may_hang()) {
    names.insert(names.end(), {"zombies_fenced", "producer_epochs_valid", "no_hanging_transaction", "transactions_progress"});
    into.push_back({names, "all transactions",
                    checks.may_have_lost_data() ? "a partition that they use may have lost records, markers or producer state"
                                                : "partition verification is off under the old protocol"});
  } else if (const std::int64_t exposed = checks.exposed_to_late_requests(); exposed > 0) {
    into.push_back({names, counted(exposed, "transaction"),
                    "under the old protocol, a late EndTxn, TxnOffsetCommit or marker may act on a later transaction"});
  }
}

void waive_for_servers(RunContext& run, std::vector<Waiver>& into) {
  const auto waive = [&](const std::set<NodeId>& ids, std::vector<std::string_view> checks, std::string reason) {
    std::vector<std::string_view> names;
    for (const ServerPlan& server : run.plan.servers) {
      if (ids.contains(server.id)) names.emplace_back(server.name);
    }
    if (!names.empty()) into.push_back({std::move(checks), fmt::format("{}", fmt::join(names, ", ")), std::move(reason)});
  };
  waive(run.atlas.unlocated_damage(), {"replicas_equal", "log_matching", "recovers"}, "a fault corrupted the disk");
  if (run.target.inspector() != nullptr) {
    waive(run.atlas.forgetful_servers(), {"committed_never_truncated"},
          "a power cut or wipe may shorten the local metadata log");
  }
  if (!run.atlas.beyond_repair().empty()) {
    into.push_back({{"replicas_equal", "recovers"},
                    fmt::format("{}", fmt::join(run.atlas.beyond_repair(), ", ")),
                    "a replica was damaged, and its repair is not guaranteed"});
  }
  if (!run.atlas.lost_partitions().empty()) {
    into.push_back({{"stays_available", "groups_settle", "delivered_at_least_once"},
                    "clients after the heal",
                    "a partition that cannot be repaired may stay offline"});
  }
  if (run.checks.metadata().destroyed()) {
    into.push_back({{"metadata_durable", "metadata_linearizable", "identity_kept", "one_leader_an_epoch", "log_matching",
                     "committed_never_truncated", "leader_completeness", "replayed_equally", "recovers"},
                    "cluster",
                    "at least half of the controllers were wiped or corrupted"});
  }
  Waiver ensemble{{}, "ZooKeeper ensemble", "a disk of the ensemble was wiped or corrupted"};
  for (const Check* check : run.checks.checks()) {
    const auto* const znode_check = dynamic_cast<const ZnodeCheck*>(check);
    if (znode_check != nullptr && znode_check->destroyed()) ensemble.checks.push_back(check->name());
  }
  if (!ensemble.checks.empty()) into.push_back(std::move(ensemble));
}

// The checks that read the servers' files, or that expect no errors.
void waive_for_corruption(RunContext& run, std::vector<Waiver>& into) {
  const Atlas& atlas = run.atlas;
  const std::vector<std::string_view> log_checks{
      "isr_has_committed", "logs_never_diverge",          "durability_claims_true",   "producer_state_matches_log",
      "compaction_valid",  "transaction_decisions_valid", "high_watermark_monotonic", "compaction_progresses"};
  std::set<std::string> replicas;
  std::vector<std::string_view> metadata_copies;
  std::vector<std::string_view> disks;
  for (const ServerPlan& server : run.plan.servers) {
    if (atlas.unlocated_damage().contains(server.id)) disks.emplace_back(server.name);
    if (atlas.had_metadata_damage(server.id)) metadata_copies.emplace_back(server.name);
    for (const auto& [log, id] : atlas.damaged_replicas()) {
      if (id == server.id && log != raft::metadata_log_name) replicas.insert(fmt::format("{} on {}", log, server.name));
    }
  }
  const auto waive = [&](std::vector<std::string_view> checks, const auto& subjects, std::string reason) {
    if (!subjects.empty()) into.push_back({std::move(checks), fmt::format("{}", fmt::join(subjects, ", ")), std::move(reason)});
  };
  waive(log_checks, replicas, "a damaged replica is not checked until it is repaired");
  waive(log_checks, atlas.beyond_repair(), "any replica may have copied a corrupt or incomplete log");
  waive(log_checks, disks, "any file of the server may be corrupt");
  waive({"quorum_commit_durable", "durability_claims_true"}, metadata_copies,
        "the files of a damaged metadata log are not checked until it is repaired");
  std::set<std::string> tested;
  for (const auto& [log, id] : atlas.damaged_replicas()) {
    if (log.starts_with(protocol::offsets_topic_name)) tested.insert(log);
  }
  waive({"api_conforms"}, tested, "group requests may fail until it is repaired");
  const std::string_view responses = run.checks.service().responses->name();
  waive({responses}, replicas, "its server may return storage errors until it is repaired");
  waive({responses}, metadata_copies, "it may return storage errors until its metadata log is repaired");
  waive({"api_conforms", responses}, atlas.beyond_repair(), "requests for it may get errors and wrong results");
  waive({"api_conforms", responses}, disks, "corruption at an unknown place may cause errors and wrong results anywhere");
  const bool is_destroyed = atlas.controller_corrupted() && run.checks.metadata().destroyed();
  if (!is_destroyed && !atlas.have_invariants_lost_track()) return;
  Waiver all{.checks = {},
             .subject = "the rest of the run",
             .reason = is_destroyed
                           ? "at least half of the controllers were wiped or corrupted"
                           : "a wipe, undetectable corruption or the rollback of a migration may have lost committed metadata"};
  for (const Check* check : run.checks.checks()) {
    if (dynamic_cast<const Invariant*>(check) != nullptr) all.checks.push_back(check->name());
  }
  into.push_back(std::move(all));
}

void waive_time_bounds(RunContext& run, std::vector<Waiver>& into) {
  const ExpectSpec& expect = run.scenario.expect;
  const StaysAvailable& availability = run.checks.availability();
  const Duration suspended = availability.suspended(run.now());
  if ((expect.unavailable_max || expect.produce_latency_max) && suspended.count() > 0) {
    into.push_back({{"stays_available"},
                    "unavailable_max and produce_latency_max",
                    fmt::format("too few in-sync replicas or controllers were up for {}; outage_max counts that time too",
                                show_rounded(suspended))});
  }
  if (expect.controller_failover && availability.lacked_quorum()) {
    into.push_back({{"stays_available"}, "controller_failover", "time without a majority of controllers is not counted"});
  }
}

}  // namespace

std::vector<Waiver> waivers_of(RunContext& run) {
  std::vector<Waiver> waivers;
  for (const WorkloadPlan& workload : run.plan.workloads) waive_for_workload(run.plan, workload, waivers);
  waive_for_partitions(run, waivers);
  waive_for_tables(run, waivers);
  waive_for_transactions(run, waivers);
  waive_for_servers(run, waivers);
  if (run.target.inspector() != nullptr) waive_for_corruption(run, waivers);
  waive_time_bounds(run, waivers);
  return waivers;
}

}  // namespace squall::scenarios
