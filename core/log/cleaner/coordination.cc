#include "core/log/cleaner/coordination.h"

#include <algorithm>
#include <utility>

#include "core/log/partition/log_state.h"

namespace squall::log {
namespace {

Offset own_passed_end(const LogState& log) {
  return std::max(log.dir->cleaned_end(log.partition).value_or(Offset{0}), log.log_start);
}

}  // namespace

CompactionState& compaction_of(LogState& log) {
  if (log.compaction == nullptr) log.compaction = std::make_shared<CompactionState>(log.world);
  return *log.compaction;
}

const CompactionState* find_compaction(const Log& log) {
  return log.idle() != nullptr ? nullptr : log.state().compaction.get();
}

bool has_compaction(const Log& log) {
  return log.config().cleanup_compact || log.dir().cleaned_end(log.partition()).has_value();
}

void set_compaction_peers(Log& log, std::span<const NodeId> peers, std::function<void()> poll) {
  CompactionState& state = compaction_of(log.state());
  std::erase_if(state.peers, [&](const auto& known) { return std::ranges::count(peers, known.first) == 0; });
  for (const NodeId peer : peers) state.peers.try_emplace(peer, Offset{0});
  if (!state.held && !log.state().dir->cleaned_end(log.partition())) state.held = HeldRecords{};
  state.poll_peers = std::move(poll);
}

Offset passed_by_all(LogState& log) {
  const CompactionState& state = compaction_of(log);
  if (state.peers.empty()) return Offset{unlimited};
  Offset passed = own_passed_end(log);
  for (const auto& [peer, end] : state.peers) passed = std::min(passed, end);
  return passed;
}

// A marker expires after its transaction's records were replaced, by records anywhere in the clean section. A peer that has
// passed only the marker may still have those of the transaction.
RemovalLimits next_removal_limits(LogState& log, std::int64_t now_ms) {
  CompactionState& state = compaction_of(log);
  const Offset passed = passed_by_all(log);
  const Offset own = own_passed_end(log);
  if (passed >= std::min(state.pending_end, own)) {
    state.settled_ms = passed >= own ? now_ms : state.pending_ms;
    state.pending_end = own;
    state.pending_ms = now_ms;
  }
  return {.passed_end = passed, .marker_horizon_ms = state.settled_ms, .marker_release_end = state.pending_end};
}

runtime::Result<CompactionStatus> report_compaction(Log& log, Offset requested_end) {
  LogState& own = log.state();
  const auto history = compaction_history(own);
  if (!history) return std::unexpected(history.error());
  CompactionState& state = compaction_of(own);
  if (requested_end > state.requested_end && requested_end <= own.last_stable()) {
    state.requested_end = requested_end;
    own.notify_cleaner();
  }
  // After a loss the history can reach past the log. Followers would then take the next leader's batches for another loss.
  Offset compacted_end = std::min(std::max(history->cleaned_end, history->inherited_end), own.log_end);
  // A refill must not combine uncleaned records with a copy that lacks their tombstones. The records before an inherited gap
  // are uncleaned, and so are segments that are back from before their cleaning.
  const Offset checkpoint = own.dir->cleaned_end(own.partition).value_or(history->cleaned_end);
  if (own.dir->damage_of(own.partition)) compacted_end = std::min({compacted_end, checkpoint, history->cleaned_end});
  // A damaged replica has yet to copy some of its records again.
  return CompactionStatus{.passed_end = own.dir->damage_of(own.partition) ? Offset{0} : own_passed_end(own),
                          .compacted_end = compacted_end,
                          .removed_end = history->removed_end,
                          .removals = state.removals};
}

bool is_cleaning_requested(const LogState& log) {
  if (log.compaction == nullptr) return false;
  const Offset end = log.compaction->requested_end;
  return end > log.log_start && end <= log.high_watermark && end > own_passed_end(log);
}

bool has_released_records(LogState& log) {
  const HeldRecords held = compaction_of(log).held.value_or(HeldRecords{});
  return held.count > 0 && passed_by_all(log) >= held.until;
}

}  // namespace squall::log
