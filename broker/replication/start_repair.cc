#include "broker/replication/start_repair.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/fetch/remote_tier.h"
#include "core/base/reached.h"
#include "core/log/damage/damaged_start.h"
#include "core/log/partition/log_start.h"

namespace squall::broker {

StartRepair::StartRepair(runtime::World& world, const BrokerConfig& config, PartitionTable::Repair& repair,
                         Partition& partition, raft::PartitionImage state, PeerConnections& peers, RemoteTier* store)
    : world_{world},
      config_{config},
      repair_{repair},
      partition_{partition},
      log_{partition.log()},
      log_config_{log_.shared_config()},
      state_{std::move(state)},
      peers_{peers},
      store_{store} {}

std::optional<log::RepairResult> StartRepair::run() {
  drop_uploaded_segments();
  if (awaits_store_ && world_.now() < repair_.store_deadline) return log::RepairResult::postponed;
  const bool leads = state_.leader == config_.node_id || repair_.resignation.acts_as_leader();
  // While segments are uploaded, the leader decides which records expire. A follower's size may include a divergent tail.
  if (!leads && partition_.online() && log_config_->remote_storage && !log_config_->remote_copy_disabled) {
    if (log::lacks_only_start(log_)) reached<"regression: a damaged follower leaves remote retention to its leader">();
  } else {
    const Offset expired =
        log::expired_damage_end(log_, [this](std::int64_t since_ms) { return first_offset_since(since_ms); });
    if (expired > log_.log_start_offset() && advance_to(expired)) reached<"log: retention passes damaged segments">();
  }
  const auto result = leads && log::lacks_only_start(log_) ? skip_lost_records() : std::nullopt;
  if (log::has_passed_damage(log_)) return log::repair_segments(log_, {});
  const bool lacks_room = !result && log::lacks_only_start(log_) && !log::has_room_for_start(log_);
  repair_.prefers_other_leader = lacks_room && has_copy_in_sync_;
  if (!lacks_room) return result;
  return postpone(
      "the oldest segments are missing, and are copied from another replica once that leaves 10% of the disk free; add "
      "space, move a partition away, or wait until retention passes them");
}

// Local retention deletes a damaged segment of any age once its copy is confirmed. Only an online replica confirms copies.
void StartRepair::drop_uploaded_segments() {
  if (store_ == nullptr || !partition_.online() || !log::lacks_only_start(log_)) return;
  const Offset end = log::missing_start_end(log_);
  awaits_store_ = log_.copied_end() < std::min(end, store_->tiered_end(log_).value_or(end));
  repair_.store_deadline = std::min(repair_.store_deadline, world_.now() + std::chrono::seconds{30});
  if (log_.copied_end() > log_.local_log_start_offset() && !log_config_->remote_copy_disabled) (void)log_.delete_old_segments();
}

std::expected<Offset, log::RepairResult> StartRepair::first_offset_since(std::int64_t timestamp_ms) {
  log::RepairResult failure = log::RepairResult::no_copy;
  for (const NodeId peer : state_.replicas) {
    if (peer == config_.node_id) continue;
    const auto found = peers_.first_offset_since(peer, log_, timestamp_ms);
    // A replica outside the ISR may have diverged.
    if (found && state_.in_sync_replicas.contains(peer)) return found;
    failure = std::min(failure, found ? log::RepairResult::postponed : found.error());
  }
  if (store_ == nullptr) {
    return std::unexpected(log_.log_start_offset() < log_.local_log_start_offset() ? log::RepairResult::postponed : failure);
  }
  const auto end = store_->tiered_end(log_);
  if (!end) return std::unexpected(log::RepairResult::postponed);
  const auto stored =
      store_->offset_for_timestamp(partition_.shared_from_this(), timestamp_ms, *end, world_.now() + std::chrono::seconds{5});
  return std::unexpected(stored && !*stored ? failure : log::RepairResult::postponed);
}

std::optional<log::RepairResult> StartRepair::skip_lost_records() {
  const Offset start = log_.local_log_start_offset();
  Offset first = log::missing_start_end(log_);
  Offset lost_from = state_.replicas.size() == 1 ? start : first;  // all peers have deleted the earlier records on purpose
  NodeId silent = no_node;
  for (const NodeId peer : state_.replicas) {
    if (peer == config_.node_id) continue;
    const std::optional<log::StartCopy> copy = log::find_start_copy(log_, *peers_.source(peer, log_));
    if (!copy) {
      silent = peer;
      continue;
    }
    first = std::min(first, copy->first);
    lost_from = std::min(lost_from, std::max(start, copy->log_start));
    has_copy_in_sync_ = has_copy_in_sync_ || (copy->first <= start && state_.in_sync_replicas.contains(peer));
  }
  if (first <= log_.local_log_start_offset()) return std::nullopt;
  if (awaits_store_) {
    return postpone(
        "the oldest local segments are missing, and the object store may have them; make the store and __remote_log_metadata "
        "readable");
  }
  // A recorded copy counts even if it is unreadable now, because the broker may have the wrong store.
  if (log_.log_start_offset() < start || (store_ != nullptr && store_->has_restore_point(log_, start))) return std::nullopt;
  if (silent != no_node) {
    return postpone(fmt::format(
        "the oldest segments are missing, and broker {} may have them, but its replica is offline; start that broker; to "
        "continue without the records, run `squall-broker accept-loss --config FILE --partition {}`",
        silent, log::directory_name(log_.partition())));
  }
  const bool is_loss = lost_from < first;
  if (is_loss && !config_.boolean("squall.log.skip.missing.start.enable")) return log::RepairResult::no_copy;
  // The replica goes offline, and the next attempt has the log to itself.
  if (!may_advance_to(first)) return log::RepairResult::no_copy;
  if (is_loss) log::report_lost_start(log_, lost_from, first);
  if (!advance_to(first)) return log::RepairResult::postponed;
  reached<"log: the log start passes segments that no replica has">();
  return std::nullopt;
}

// A move past the high watermark raises it, which only a replica without a role may do.
bool StartRepair::may_advance_to(Offset start) const {
  return repair_.leader_epoch == state_.leader_epoch && log_.config() == *log_config_ &&
         (repair_.has_log_to_itself || start <= log_.high_watermark());
}

bool StartRepair::advance_to(Offset start) {
  if (!log::advance_log_start_if(log_, start, [&] { return may_advance_to(start); })) return false;
  partition_.retention_applied();
  partition_.notify();
  return log_.log_start_offset() >= start;
}

log::RepairResult StartRepair::postpone(std::string_view remedy) {
  if (world_.now() >= repair_.next_start_report) {
    repair_.next_start_report = world_.now() + std::chrono::minutes{5};
    log::report_damage(log_, remedy);
  }
  return log::RepairResult::postponed;
}

}  // namespace squall::broker
