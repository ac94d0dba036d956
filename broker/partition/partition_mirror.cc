// A partition that mirrors another cluster's, or once did (docs/internals/mirroring.md).
#include <fmt/format.h>

#include <algorithm>
#include <limits>
#include <utility>
#include <vector>

#include "broker/partition/partition.h"
#include "broker/partition/partition_writing.h"
#include "core/base/assert.h"
#include "core/base/reached.h"
#include "core/log/producers/producer_reset.h"
#include "core/protocol/record_batch_builder.h"
#include "core/runtime/events.h"

namespace squall::broker {

namespace {

// In the abort markers that end a mirror. It exceeds the epoch of every coordinator, and the producer reset removes it.
constexpr std::int32_t mirror_end_coordinator_epoch = std::numeric_limits<std::int32_t>::max();

// Whether the log has the markers and the producer reset. They precede every client's batch, but a replica that is elected
// before it has copied them, or loses them in a crash, has none or only some.
bool has_mirror_end(const log::Log& log, const raft::MirrorEnd& end) {
  const bool has_only_markers = std::ranges::any_of(log.producers().producers(), [](const auto& producer) {
    return producer.second.coordinator_epoch == mirror_end_coordinator_epoch;
  });
  if (has_only_markers) return false;
  const Offset log_end = log.log_end_offset();
  const LeaderEpoch last = log.log_start_offset() < log_end ? log.epoch_at(log_end - 1) : no_epoch;
  return last == no_epoch ? log_end > end.offset : last >= end.first_local_epoch;
}

}  // namespace

void Partition::configure_mirror(const MirrorConfig& config) {
  if (const raft::MirrorEnd end = config.end_of(name().partition.value()); end != seldom_->mirror_end)
    seldom_.change().mirror_end = end;
  mirror_is_stopping_ = config.is_stopping;
}

// A producer that waits for the end of a promotion retries.
protocol::ErrorCode Partition::mirror_write_error() const {
  return mirror_is_stopping_ ? protocol::ErrorCode::not_leader_or_follower : protocol::ErrorCode::policy_violation;
}

// A mirror's log has no entry for its leader's own epoch. It responds as if that epoch began at the log end.
log::EpochEnd Partition::end_offset_for_epoch(LeaderEpoch epoch) const {
  const LeaderEpoch latest = log_->latest_epoch();
  if (!is_mirror() || epoch <= latest || epoch > leader_epoch()) return log_->end_offset_for_epoch(epoch);
  return {.epoch = latest == no_epoch ? epoch : latest, .end_offset = log_->log_end_offset()};
}

template <class Change>
std::expected<void, log::LogError> Partition::change_mirror(const Change& change) {
  SQUALL_ASSERT(leads_ && is_mirror(), "only the leader of a mirror follows the source");
  const Writing writing{*this};
  const std::expected<void, log::LogError> done = change();
  log_moved();
  notify();
  return done;
}

std::expected<void, log::LogError> Partition::append_mirrored(MutableBytes batches) {
  return change_mirror([&] { return append_fetched(batches, leader_epoch() - 1); });
}

std::expected<void, log::LogError> Partition::advance_mirror_start(Offset offset) {
  return change_mirror([&] { return log_->delete_records_before(offset); });
}

std::expected<void, log::LogError> Partition::restart_mirror_at(Offset offset) {
  SQUALL_ASSERT(offset > log_->log_end_offset(), "a mirror drops only records that its source has deleted");
  return change_mirror([&] {
    if (observer_ != nullptr) observer_->truncating(*this, offset);
    return log_->truncate_fully_and_start_at(offset);
  });
}

// Called while the role changes, so no client's batch comes first.
void Partition::end_mirror() {
  if (is_mirror() || seldom_->mirror_end.first_local_epoch == no_epoch || has_mirror_end(*log_, seldom_->mirror_end)) return;
  if (leader_epoch() > seldom_->mirror_end.first_local_epoch) reached<"mirror: a later leader writes the end of the mirror">();
  std::vector<std::pair<ProducerId, ProducerEpoch>> open;
  for (const auto& [id, producer] : log_->producers().producers()) {
    if (producer.current_txn_first_offset != no_offset) open.emplace_back(id, producer.producer_epoch);
  }
  SQUALL_ASSERT(core_.leader() != nullptr, "only a leader ends a mirror");
  const Offset offset = log_->log_end_offset();
  const std::int64_t now_ms = to_ms(world_.wall_now());
  protocol::RecordBatchBuilder builder;
  for (const auto& [id, epoch] : open) {
    reached<"mirror: an open transaction of the source is aborted">();
    const std::string reason = fmt::format("aborts the open transaction of producer {} from offset {}", id.value(),
                                           log_->producers().find(id)->current_txn_first_offset.value());
    world_.emit(runtime::EventName::link_incomplete,
                {{"subject", log::directory_name(name())},
                 {"reason", reason},
                 {"remedy", std::string_view{"if the source committed it, compare the other partitions that it wrote to"}}});
    builder.start({.transactional = true, .control = true, .producer_id = id, .producer_epoch = epoch});
    builder.append_end_transaction_marker(now_ms, false, mirror_end_coordinator_epoch);
    if (!log_->append(builder.finish(), leader_epoch(), log::AppendOrigin::coordinator)) return fail();
  }
  if (!log_->append(log::build_producer_reset(builder, now_ms), leader_epoch(), log::AppendOrigin::coordinator)) return fail();
  world_.emit(runtime::EventName::mirror_stopped,
              {{"partition", log::directory_name(name())}, {"offset", offset.value()}, {"aborted", std::ssize(open)}});
  carry_out(core_.leader()->step(world_.now(), LocalLogMoved{.leader_epoch = leader_epoch(), .log = local_log()}));
}

}  // namespace squall::broker
