// Moving the log's ends: truncation, DeleteRecords, retention.
#include <algorithm>
#include <mutex>
#include <utility>

#include "core/base/assert.h"
#include "core/base/reached.h"
#include "core/log/damage/examine.h"
#include "core/log/damage/transaction_check.h"
#include "core/log/files.h"
#include "core/log/partition/log_start.h"
#include "core/log/partition/log_state.h"
#include "core/log/partition/truncation_point.h"
#include "core/log/producers/producer_snapshot.h"
#include "core/log/recovery/recovery.h"
#include "core/log/tiering/tiering.h"
#include "core/runtime/events.h"

namespace squall::log {

using runtime::EventName;

std::expected<void, LogError> LogState::delete_segments(std::size_t first, std::size_t count) {
  const std::vector<std::shared_ptr<Segment>> gone(segments.begin() + static_cast<std::ptrdiff_t>(first),
                                                   segments.begin() + static_cast<std::ptrdiff_t>(first + count));
  if (auto committed = commit(edit::RemoveSegments{first, count}); !committed) return committed;
  // A crash can leave some of these segments after a gap. Recovery would report that gap if a time index showed it as flushed.
  if (first > 0 && count > 2) {
    for (const auto& segment : gone) {
      if (auto removed = segment->remove_time_index(); !removed) return failed(removed.error(), "delete segment");
    }
    if (auto synced = world.sync_dir(path); !synced) return failed(synced.error(), "delete segment");
  }
  for (const auto& segment : gone) {
    auto marked = segment->mark_deleted();
    if (!marked) return failed(marked.error(), "delete segment");
    dir->delete_later(std::move(*marked), config->file_delete_delay_ms);
    world.emit(EventName::segment_deleted, {{"partition", name()}, {"base", segment->base_offset().value()}});
  }
  names_dirty = names_dirty || !gone.empty();
  return {};
}

namespace {

bool is_metadata_log(const TopicPartition& partition) { return partition.topic == "__cluster_metadata"; }

// Everything that depends on the log end is brought down to it. First the recovery point, on disk too: what will be written
// above is not flushed, whatever an old checkpoint says.
std::expected<void, LogError> lower_ends(LogState& log, Offset end) {
  SQUALL_ASSERT(log.writing.locked() && log.swapping.locked(), "a truncation excludes appends and swaps");
  SQUALL_ASSERT(end < log.log_end, "a truncation lowers the log end");
  const bool lowers_high_watermark = log.high_watermark > end;
  // The removal of a committed marker reopens its transaction, which may have started anywhere.
  log.frozen_stable = lowers_high_watermark ? Offset{0} : log.last_stable();
  ++log.truncations;
  log.truncating = true;
  log.log_end = end;
  log.high_watermark = std::min(log.high_watermark, end);
  log.log_start = std::min(log.log_start, end);
  log.policy_end = std::min(log.policy_end, end);
  log.copied_end = std::min(log.copied_end, end);
  const bool lowers_recovery_point = log.recovery_point > end;
  log.recovery_point = std::min(log.recovery_point, end);
  if (auto stored = log.commit(edit::Correction{}); !stored) return stored;
  // With the old checkpoint, a start would take the records that replace the removed ones for committed.
  if (lowers_high_watermark) {
    if (auto written = log.dir->checkpoint_high_watermarks(); !written) return written;
  }
  if (lowers_recovery_point) {
    reached<"log: a log is cut below what was flushed">();
    if (auto written = log.dir->checkpoint_recovery_points(); !written) return written;
  }
  if (auto lowered = log.dir->lower_cleaned_end(log.partition, end); !lowered) return lowered;
  if (log.epochs.truncate_from_end(end)) {
    if (auto written = log.write_epochs(); !written) return written;
  }
  return {};
}

// What was exposed before: what an operator wants to know of a truncation is whether it took any of it.
struct Bounds {
  explicit Bounds(const LogState& log) : high_watermark{log.high_watermark}, log_start{log.first_offset()} {}
  Offset high_watermark;
  Offset log_start;
  Offset gap_end = no_offset;  // the offsets from the new log end up to this one had no record
};

// The end of the gap that precedes the removed batches, but at most `offset`. `no_offset` if corruption hides it.
SegmentResult<Offset> find_gap_end(Segment& segment, Offset offset, const TruncationPoint& point) {
  const auto found = segment.find(offset);
  if (!found && found.error().code != LogError::corrupt_message) return std::unexpected(found.error());
  if (!found || point.position != (*found ? (*found)->position : segment.size())) return no_offset;
  return *found ? std::min(offset, (*found)->base_offset) : offset;
}

void tell_truncated(LogState& log, Offset end, const Bounds& before) {
  if (before.gap_end > end) {
    log.world.emit(EventName::log_truncated, {{"partition", log.name()},
                                              {"offset", end.value()},
                                              {"high_watermark", before.high_watermark.value()},
                                              {"log_start", before.log_start.value()},
                                              {"gap_end", before.gap_end.value()}});
    return;
  }
  log.world.emit(EventName::log_truncated, {{"partition", log.name()},
                                            {"offset", end.value()},
                                            {"high_watermark", before.high_watermark.value()},
                                            {"log_start", before.log_start.value()}});
}

}  // namespace

std::expected<Offset, LogError> Log::truncate_to(Offset offset) {
  LogState& log = state();
  std::unique_lock turn{log.writing};
  if (const auto usable = log.usable(); !usable) return std::unexpected(usable.error());
  if (offset >= log.log_end) {
    if (log.needs_replay) return std::unexpected(LogError::corrupt_message);
    // No record goes, but an epoch that begins at the log end and wrote nothing does: a follower that is told to cut here would
    // else ask about that epoch for ever (KIP-279).
    if (offset == log.log_end && log.epochs.truncate_from_end(offset)) {
      reached<"log: an epoch that wrote nothing is cut off">();
      if (auto written = log.write_epochs(); !written) return std::unexpected(written.error());
    }
    return log.log_end;
  }
  std::unique_lock no_swap{log.swapping};
  if (const auto usable = log.usable(); !usable) return std::unexpected(usable.error());
  const bool cuts_remote = log.remote_start != no_offset && offset < log.log_start;
  const std::shared_ptr<Segment> target = cuts_remote ? nullptr : log.segment_of(offset);
  if (target == nullptr) {
    // The producer state at a remote offset is unknown. From the log start, the follower gets it like a new replica.
    if (cuts_remote) {
      reached<"tiered: a log is truncated below its local start">();
      offset = std::min(offset, log.remote_start);
    }
    no_swap.unlock();
    turn.unlock();
    if (auto done = truncate_fully_and_start_at(offset); !done) return std::unexpected(done.error());
    return offset;
  }
  const auto point = find_truncation_point(log, *target, offset);
  // The log stays as it is. Removing the whole corrupt range could remove committed records from a replica in the ISR.
  if (!point && point.error().code == LogError::corrupt_message) (void)examine_for_use(log, target);
  if (!point) return log.failed(point.error(), "truncate");
  // The log must not end in a gap: the next start would find less than its recovery point.
  const TruncationPoint kept = point_before_gap(log, *point);
  const auto [position, end, keeps_corruption] = kept;
  const std::shared_ptr<Segment> segment = log.segment_of(end);
  if (end < offset && log.config->cleanup_compact) reached<"cleaner: a log is truncated in a gap">();
  // A voter may have acknowledged all records below `offset`, and no peer repairs its log in place.
  if ((end != offset || keeps_corruption) && is_metadata_log(log.partition)) return std::unexpected(LogError::corrupt_message);
  const auto at = std::ranges::find(log.segments, segment);
  const auto index = static_cast<std::size_t>(at - log.segments.begin());
  SQUALL_ASSERT(at != log.segments.end(), "the segment to truncate is still in the log");
  SQUALL_ASSERT(end <= offset, "a truncation keeps no record at or above its target");
  const std::optional<std::uint64_t> hash = hash_before(log, *segment, kept);
  Bounds before{log};
  if (end < offset && log.config->cleanup_compact) {
    const auto gap_end = find_gap_end(*target, offset, *point);
    if (!gap_end) return log.failed(gap_end.error(), "truncate");
    before.gap_end = *gap_end;
  }
  const Offset old_end = log.log_end;
  const bool removes_compacted = end < log.manifest.compacted_end();
  // The log start falls before the deleted records above it are removed, so a start in between must find an empty log.
  const bool lowers_start = end < log.log_start;
  if (lowers_start) {
    if (auto stored = log.commit(edit::BeginEmptying{end}); !stored) return std::unexpected(stored.error());
  }
  if (auto lowered = lower_ends(log, end); !lowered) return std::unexpected(lowered.error());
  SQUALL_ASSERT(log.recovery_point <= end && log.high_watermark <= end, "offsets are lowered before records are removed");
  SQUALL_ASSERT(log.epochs.entries().empty() || log.epochs.entries().back().start < end,
                "no epoch starts in the truncated range");
  if (auto deleted = log.delete_segments(index + 1, log.segments.size() - index - 1); !deleted) {
    return std::unexpected(deleted.error());
  }
  if (auto synced = log.world.sync_dir(log.path); !synced) return log.failed(synced.error(), "truncate");
  const auto cut = segment->truncate_to(position, end);
  if (!cut && (cut.error().code == LogError::storage_error || segment->sealed() || segment->size() != position)) {
    return log.failed(cut.error().io, "truncate");
  }
  segment->integrity.checksums.hash = hash;
  log.not_in_use(segment);
  log.tail_dirty = log.truncating = false;
  limit_damage(log, old_end, offset);
  // With the old checkpoint, the next start would delete the records that are appended below the old log start.
  if (lowers_start) {
    if (auto written = log.dir->checkpoint_log_starts(); !written) return std::unexpected(written.error());
    if (auto ended = log.commit(edit::EndEmptying{}); !ended) return std::unexpected(ended.error());
  }
  // The compacted records above `end` are gone, so a later gap there is a loss.
  if (removes_compacted) {
    if (auto stored = log.commit(edit::CurrentState{}); !stored) return std::unexpected(stored.error());
  }
  const auto rebuilt = rebuild_producers(log);
  if (!rebuilt && rebuilt.error() != LogError::corrupt_message) return std::unexpected(rebuilt.error());
  log.check_invariants();
  log.needs_replay = !cut || !rebuilt;
  log.frozen_stable = no_offset;
  tell_truncated(log, end, before);
  if (log.needs_replay) {
    postpone_replay(log);
    return std::unexpected(LogError::corrupt_message);
  }
  SQUALL_ASSERT(segment == log.segments.back() && segment->size() == position, "the log ends at the truncation point");
  SQUALL_ASSERT(log.producers.end() == end, "the producer state is rebuilt up to the new log end");
  return end;
}

std::expected<void, LogError> Log::truncate_fully_and_start_at(Offset offset) {
  LogState& log = state();
  std::lock_guard turn{log.writing};
  const std::lock_guard no_swap{log.swapping};
  if (const auto usable = log.usable(); !usable) return usable;
  if (auto made = log.make_files(); !made) return made;
  const Bounds before{log};
  if (auto emptied = empty_log(log, offset); !emptied) return emptied;
  // After a crash before this event, recovery reports the restart.
  log.world.emit(EventName::log_truncated, {{"partition", log.name()},
                                            {"offset", offset.value()},
                                            {"high_watermark", before.high_watermark.value()},
                                            {"log_start", before.log_start.value()},
                                            {"restarted", 1}});
  return log.commit(edit::EndEmptying{});
}

std::expected<void, LogError> empty_log(LogState& log, Offset offset) {
  SQUALL_ASSERT(log.writing.locked() && log.swapping.locked(), "emptying a log excludes appends and swaps");
  if (auto stored = log.commit(edit::BeginEmptying{offset}); !stored) return stored;
  limit_damage(log, log.log_end, offset);
  // Without its remote checkpoint, the old log would begin at its local start. So that file goes last if the start falls.
  const bool ends_in_remote = log.remote_start != no_offset && offset < log.log_start;
  if (ends_in_remote) {
    log.remote_start = std::min(log.remote_start, offset);
  } else if (auto forgotten = forget_remote_records(log); !forgotten) {
    return forgotten;
  }
  log.copied_end = Offset{0};
  ++log.truncations;
  log.truncating = true;
  log.frozen_stable = Offset{0};
  const bool lowers_high_watermark = log.high_watermark > offset;
  // At once: a flush that goes on or begins meanwhile must not claim what lies above.
  for (Offset* end : {&log.log_start, &log.high_watermark, &log.policy_end, &log.log_end}) *end = std::min(*end, offset);
  // Nothing is kept: names that a power cut brings back or forgets in the midst of this are no damaged log.
  // The recovery point must not pass unflushed records, which the first segment may have below the log start.
  log.recovery_point = std::min(std::max(log.recovery_point, log.segments.front()->base_offset()), log.log_start);
  if (auto written = log.dir->checkpoint_recovery_points(); !written) return written;
  if (lowers_high_watermark) {
    if (auto written = log.dir->checkpoint_high_watermarks(); !written) return written;
  }
  if (auto lowered = log.dir->lower_cleaned_end(log.partition, offset); !lowered) return lowered;
  log.epochs.clear();
  if (auto written = log.write_epochs(); !written) return written;
  // The new segment comes before the old ones go, so that the log is never without one.
  const std::size_t old = log.segments.size();
  std::shared_ptr<Segment> reused;
  for (const auto& segment : log.segments) {
    if (segment->base_offset() == offset) reused = segment;
  }
  log.tail_dirty = false;
  if (reused != nullptr) {
    if (auto cut = reused->truncate_to(0, offset); !cut) return log.failed(cut.error(), "truncate");
    log.not_in_use(reused);
    const auto index = static_cast<std::size_t>(std::ranges::find(log.segments, reused) - log.segments.begin());
    if (auto deleted = log.delete_segments(index + 1, old - index - 1); !deleted) return deleted;
    if (auto deleted = log.delete_segments(0, index); !deleted) return deleted;
  } else {
    if (ends_in_remote) {
      if (auto written = log.dir->checkpoint_log_starts(); !written) return written;
    }
    if (auto started = log.start_segment(offset); !started) return started;
    if (ends_in_remote) {
      if (auto synced = log.world.sync_dir(log.path); !synced) return log.failed(synced.error(), "truncate");
    }
    if (auto deleted = log.delete_segments(0, old); !deleted) return deleted;
  }
  log.log_start = log.log_end = log.high_watermark = log.policy_end = offset;
  log.truncating = false;
  if (auto synced = log.world.sync_dir(log.path); !synced) return log.failed(synced.error(), "truncate");
  if (auto written = log.dir->checkpoint_log_starts(); !written) return written;
  log.producers.reset({}, offset, to_ms(log.world.wall_now()));
  log.frozen_stable = no_offset;
  log.needs_replay = false;
  if (auto forgotten = forget_remote_records(log); !forgotten) return forgotten;
  if (auto removed = remove_snapshots_above(log, Offset{-1}); !removed) return log.failed(removed.error(), "truncate");
  log.copied_end = Offset{0};
  log.check_invariants();
  SQUALL_ASSERT(log.segments.size() == 1 && log.active().size() == 0, "an emptied log has one empty segment");
  SQUALL_ASSERT(log.active().base_offset() == offset && log.first_offset() == offset, "an emptied log starts at its target");
  SQUALL_ASSERT(log.epochs.entries().empty() && log.producers.producers().empty(), "an emptied log has no epochs or producers");
  return {};
}

std::expected<void, LogError> Log::delete_records_before(Offset offset) {
  if (const auto usable = state().usable(); !usable) return usable;
  if (offset > state().high_watermark) return std::unexpected(LogError::offset_out_of_range);
  if (offset > state().first_offset()) return advance_log_start(offset);
  // The writer that moved the log start may still be making it durable.
  const std::lock_guard turn{state().writing};
  return state().usable();
}

std::expected<void, LogError> Log::advance_log_start(Offset offset) {
  return advance_log_start_if(*this, offset, [] { return true; });
}

std::expected<void, LogError> forget_deleted_transactions(Log& self) {
  LogState& log = self.state();
  if (auto moved = self.advance_log_start(log.log_end); !moved) return moved;
  const std::lock_guard turn{log.writing};
  if (const auto usable = log.usable(); !usable) return usable;
  // A replay starts from the snapshot at the base of the new segment, so that segment must be durable.
  if (auto rolled = log.roll(self.shared_from_this(), log.log_end); !rolled) return rolled;
  if (auto synced = log.sync_snapshots_below(log.log_end); !synced) return synced;
  std::vector<ProducerEntry> entries;
  for (const auto& [id, entry] : log.producers.producers()) entries.emplace_back(entry).current_txn_first_offset = no_offset;
  log.producers.reset(entries, log.log_end, to_ms(log.world.wall_now()));
  const auto written =
      write_file_atomically(log.world, log.active().path(snapshot_suffix), encode_producer_snapshot(log.producers.producers()));
  if (!written) return log.failed(written.error(), "snapshot");
  return {};
}

std::expected<void, LogError> advance_log_start_if(Log& self, Offset offset, const std::function<bool()>& is_due) {
  LogState& log = self.state();
  if (const auto usable = log.usable(); !usable) return usable;
  if (offset <= log.first_offset()) return {};
  if (offset > log.log_end) return std::unexpected(LogError::offset_out_of_range);
  std::lock_guard turn{log.writing};
  // Removed meanwhile, its path may be that of another log of the same name by now.
  if (const auto usable = log.usable(); !usable) return usable;
  if (offset > log.log_end) return std::unexpected(LogError::offset_out_of_range);
  if (!is_due()) return {};
  if (auto moved = advance_remote_start(log, offset); !moved || offset <= log.log_start) return moved;
  if (auto synced = log.sync_snapshots_below(offset); !synced) return synced;
  if (!is_due()) return {};
  SQUALL_ASSERT(log.log_start < offset && offset <= log.log_end, "the log start advances within the log");
  SQUALL_ASSERT(log.remote_start == no_offset, "remote records are deleted before local ones");
  log.log_start = offset;
  log.high_watermark = std::max(log.high_watermark, offset);
  log.producers.on_log_start(offset);
  log.world.emit(EventName::log_start_moved, {{"partition", log.name()}, {"offset", offset.value()}});
  // In this order: the epochs of what a start still counts as records must be known to it.
  if (auto written = log.store_log_start(); !written) return written;
  if (!log.epochs.truncate_from_start(offset)) return {};
  return log.write_epochs();
}

}  // namespace squall::log
