// The parts of ServerObserver that deal with where a log starts: retention, and the two tiers of a tiered log.
#include <algorithm>

#include "broker/broker.h"
#include "broker/partition/partition.h"
#include "core/base/reached.h"
#include "core/log/damage/damage.h"
#include "core/log/partition/log_state.h"
#include "core/protocol/internal_topics.h"
#include "sim/features/tiered/nodes/tier_monitor.h"
#include "sim/targets/sim/observers/partition_facts.h"
#include "sim/targets/sim/observers/server_observer.h"
#include "sim/world/simulation.h"

namespace squall::scenarios {

TieredReplica ServerObserver::tiered_view(const Replica& replica) const {
  const log::Log& log = replica.partition.log();
  return {.node = machine_.name(),
          .key = {replica.partition.topic_id(), replica.partition.name().partition.value()},
          .log = replica.monitor.log(id_),
          .files = replica.files,
          .config = log.config(),
          .local_start = replica.monitor.local_start(id_),
          .stable_end = log.last_stable_offset()};
}

// The epochs of the records in the store come from the leader-epoch cache. `check_remote_part` compares them with the objects.
LogShape ServerObserver::load_shape(StoredLog& files, const log::Log& log, Offset end) {
  const Offset start = std::min(log.log_start_offset(), end);
  const Offset local_start = std::min(log.local_log_start_offset(), end);
  LogShape shape = files.load(local_start, end);
  if (local_start <= start || shape.start > local_start) return shape;
  const Offset first_local = shape.runs.empty() ? shape.end : shape.runs.front().base;
  std::vector<LogShape::Run> runs;
  const auto add = [&runs](LogShape::Run run) {
    if (!runs.empty() && runs.back().base == run.base) runs.pop_back();
    if (runs.empty() || runs.back().epoch != run.epoch) runs.push_back(run);
  };
  for (const log::EpochStart& epoch : log.leader_epochs()) {
    if (epoch.start < first_local) add({epoch.epoch, epoch.start});
  }
  std::ranges::for_each(shape.runs, add);
  shape.runs = std::move(runs);
  shape.start = start;
  return shape;
}

void ServerObserver::check_remote_part(const Replica& replica, Offset start_max) {
  const log::Log& log = replica.partition.log();
  const LogShape& shape = replica.monitor.log(id_);
  const Offset local_start = std::min(log.local_log_start_offset(), shape.end);
  replica.monitor.local_start_moved(id_, local_start);
  if (cluster_.tiers == nullptr) return;
  // A mirror may skip to its source's log start.
  if (const log::TopicPartition& name = replica.partition.name(); replica.partition.is_mirror())
    start_max = std::max(start_max, cluster_.scope.deletable_below(name.topic, name.partition.value()).value_or(shape.start));
  // As a leader, such a replica would hide the records that it has forgotten.
  start_max = std::max(start_max, cluster_.tiers->disabled_end(tiered_view(replica).key));
  check(tiered_deletes_safe_check)
      .expect(!log.config().remote_storage || shape.start <= start_max, "start_too_high", subject(replica.partition),
              "{} starts {} at offset {}, but no log start has moved beyond {}", machine_.name(), log.path(), shape.start,
              start_max);
  if (local_start <= shape.start) return;
  check(tiered_copies_identical_check)
      .expect(!shape.runs.empty() && shape.runs.front().base <= shape.start, "remote_epoch_missing", subject(replica.partition),
              "{} has {} from offset {}, but its leader-epoch cache has no epoch there", machine_.name(), log.path(),
              shape.start);
  cluster_.tiers->relies_on_store(tiered_view(replica), shape.start, local_start, TierMonitor::Reliance::lacks);
}

void ServerObserver::local_start_moved(Replica& replica, Offset start) {
  const Offset from = replica.monitor.local_start(id_);
  if (start <= from) return;
  const log::Log& log = replica.partition.log();
  if (cluster_.tiers != nullptr)
    cluster_.tiers->relies_on_store(tiered_view(replica), from, start, TierMonitor::Reliance::deletes);
  const log::TopicPartition& name = replica.partition.name();
  const auto requested = cluster_.scope.deletable_below(name.topic, name.partition.value());
  if (requested && start > std::max(*requested, replica.monitor.log_start_max()) && start > log.log_start_offset()) {
    log::LogConfig local = log.config();
    local.retention_ms = local.local_retention_ms;
    local.retention_bytes = local.local_retention_bytes;
    const auto check_range = [&](Offset first, Offset end) {
      if (first < end) check_expiry(check(tiered_deletes_safe_check), replica.files, local, start_move(replica, first, end));
    };
    // A damaged segment needs only its copy in the store. `log_damaged` has checked that a fault caused the damage.
    Offset next = from;
    const auto& segments = log.state().segments;
    for (std::size_t i = 0; i + 1 < segments.size() && segments[i]->base_offset() < start; ++i) {
      if (!segments[i]->is_damaged()) continue;
      reached<"regression: local retention deletes an unreadable segment">();
      check_range(next, segments[i]->base_offset());
      next = std::max(next, segments[i + 1]->base_offset());
    }
    check_range(next, start);
  }
  replica.files.start_at(start);
  replica.monitor.local_start_moved(id_, start);
}

// An accepted loss moves the start of a transaction state log.
void ServerObserver::records_lost(const runtime::ProductEvent& event) {
  const auto name = log::parse_directory_name(event.text("partition").value_or(""));
  const bool is_accepted = log::parse_damage_kind(event.text("reason").value_or("")).has_value();
  if (!is_checked() || !is_accepted || !name || name->topic != protocol::transaction_state_topic_name) return;
  const broker::Partition* const partition = broker_->partition(name->topic, name->partition.value());
  PartitionMonitor* const monitor = partition == nullptr ? nullptr : cluster_.find(partition_key_of(*partition));
  const std::int64_t to = event.number("to").value_or(-1);
  if (monitor != nullptr) monitor->drops_states(Offset{to < 0 ? event.number("from").value_or(0) : to});
}

LogStartMove ServerObserver::start_move(const Replica& replica, Offset from, Offset to) const {
  return {.node = machine_.name(),
          .from = from,
          .to = to,
          .high_watermark = replica.partition.log().high_watermark(),
          .now_ms = cluster_.scope.wall_clock(machine_.index()).highest_ms,
          .server = id_};
}

// A follower also takes over the log start of its leader. While segments are uploaded, it has no other reason to move it.
void ServerObserver::check_retention(const Replica& replica, Offset start) const {
  const broker::Partition& partition = replica.partition;
  if (start <= replica.monitor.log_start_max()) return;
  const log::LogConfig& config = partition.log().config();
  if (cluster_.tiers != nullptr) {
    const raft::PartitionKey key = tiered_view(replica).key;
    const bool uploads = partition.core().leader() != nullptr && config.remote_storage && !config.remote_copy_disabled;
    cluster_.tiers->log_start_advanced(key, config, uploads ? partition.leader_epoch() : no_epoch);
    if (start <= cluster_.tiers->disabled_end(key)) return;
  }
  if (partition.core().leader() == nullptr) {
    if (!config.remote_storage || config.remote_copy_disabled) return;
    check(tiered_deletes_safe_check)
        .expect(false, "follower_moved_start", subject(replica.partition),
                "{} follows {} and moves its log start to {}, but no leader has moved it beyond {}", machine_.name(),
                replica.files.path(), start, replica.monitor.log_start_max());
    return;
  }
  const auto requested = cluster_.scope.deletable_below(partition.name().topic, partition.name().partition.value());
  if (!requested || start <= *requested) return;
  if (cluster_.tiers != nullptr && config.remote_storage) {
    const Offset from = std::max(*requested, replica.monitor.log_start_max());
    Subject deleted = subject(partition);
    deleted.offsets = {from.value(), start.value()};
    if (check(tiered_deletes_safe_check).skips("retained_deleted", deleted)) return;
    return cluster_.tiers->check_expiry(tiered_view(replica), start_move(replica, from, start));
  }
  // Disabling remote storage deletes the records that are not local.
  const Offset from = replica.monitor.local_start(id_);
  if (start <= from) return;
  std::optional<StoredLog> cleaned;
  if (replica.monitor.is_compacted()) {
    cleaned = replica.files;
    cleaned->load(from, start);
  }
  check_expiry(check(isr_has_committed_check), cleaned ? *cleaned : replica.files, config, start_move(replica, from, start));
}

void ServerObserver::for_each_tiered_leader(const std::function<void(const TieredReplica&)>& visit) {
  if (!is_checked()) return;
  for (const auto& status : broker_->replicas()) {
    const broker::Partition* const partition = status.leads ? broker_->partition(status.topic, status.partition) : nullptr;
    if (partition == nullptr || !partition->online() || !partition->log().config().remote_storage) continue;
    const Replica* const replica = find_tracked(*partition);
    if (replica == nullptr) continue;
    const TieredReplica view = tiered_view(*replica);
    const raft::PartitionImage* const committed = cluster_.metadata.image().find(view.key);
    if (committed != nullptr && committed->leader == id_) visit(view);
  }
}

}  // namespace squall::scenarios
