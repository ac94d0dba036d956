// Flushing: what is durable, and the recovery point that says so.
#include <algorithm>
#include <mutex>

#include "core/base/assert.h"
#include "core/base/reached.h"
#include "core/log/files.h"
#include "core/log/partition/epoch_overwrite.h"
#include "core/log/partition/log_state.h"
#include "core/log/producers/producer_snapshot.h"
#include "core/runtime/events.h"

namespace squall::log {
namespace {

// Ends a flush round however it ends, also by cancellation.
struct FlushRound {
  explicit FlushRound(LogState& its_log) : log{its_log} { log.flushing = true; }
  ~FlushRound() {
    log.flushing = false;
    log.flushed.notify_all();
  }
  FlushRound(const FlushRound&) = delete;
  FlushRound& operator=(const FlushRound&) = delete;
  LogState& log;
};

std::expected<void, LogError> sync_names(LogState& log) {
  if (!log.names_dirty) return {};
  log.names_dirty = false;
  if (auto synced = log.world.sync_dir(log.path); !synced) {
    log.names_dirty = true;
    return log.failed(synced.error(), "sync directory");
  }
  return {};
}

// Recovery rebuilds a missing offset or time index, but it cannot tell that a transaction index is missing, or that any index
// is stale. Those must be durable before the recovery point passes their segment. Does not wait: an index that is not durable
// is in memory.
bool needs_index_sync(Segment& segment) {
  if (!segment.is_closing() || !segment.sealed() || segment.indexes_durable()) return false;
  if (segment.had_index_files()) return true;
  const auto index = segment.transactions();
  return index && !(*index)->entries().empty();
}

// If the active segment is empty, this replaces the snapshot written at the last roll. Recovery cannot replay remote or
// deleted segments, so a failed write must leave the old file. The caller syncs the directory.
std::expected<void, LogError> write_final_snapshot(LogState& log, ByteView bytes) {
  const bool is_needed = log.remote_start != no_offset || !log.producers.producers().empty();
  if (!is_needed || log.log_end > log.active().base_offset()) return log.write_snapshot(log.log_end, bytes);
  const auto written =
      write_file_for_sync_dir(log.world, log.path + "/" + segment_file_name(log.log_end, snapshot_suffix), bytes);
  if (!written) return log.failed(written.error(), "snapshot");
  return {};
}

// Whether the files of the last clean shutdown, which are durable, still describe the log. The manifest and the snapshot are
// read again, so that a shutdown still replaces one that was removed or corrupted meanwhile.
bool is_as_last_closed(LogState& log) {
  const auto is_stored = [](const auto& one) {
    return one->indexes_durable() && !one->has_lost_transactions() && !one->is_damaged();
  };
  if (!log.dir->was_clean || !log.appending->batches.empty() || log.truncations > 0 || log.needs_replay ||
      log.snapshots_dirty || log.dir->damage_of(log.partition) || !std::ranges::all_of(log.segments, is_stored) ||
      log.manifest.has_changed()) {
    return false;
  }
  const auto read = [&](std::string_view name) {
    return read_file(log.world, log.path + "/" + std::string{name}).value_or(std::nullopt).value_or(ByteBuffer{});
  };
  const ByteBuffer text = read(log_manifest_name);
  const auto stored = parse_log_manifest(as_text(text));
  if (!stored || !stored->active || stored->generation != log.manifest.generation() || stored->flushed != log.log_end)
    return false;
  SegmentRecord active = log.active().record(log.log_end);
  if (active.size == 0) active.checksums = stored->active->checksums;  // a start drops those of an empty segment
  if (active != *stored->active || !active.checksums.times || read(log_manifest_copy_name) != text) return false;
  const ByteBuffer snapshot = read(segment_file_name(log.log_end, snapshot_suffix));
  return snapshot == encode_producer_snapshot(log.producers.producers());
}

// Syncs every segment that reaches above the recovery point.
std::expected<void, LogError> flush_round(LogState& log) {
  FlushRound round{log};
  const Offset end = log.log_end;
  const std::uint64_t truncations = log.truncations;
  std::vector<std::shared_ptr<Segment>> segments;
  for (std::size_t i = 0; i < log.segments.size(); ++i) {
    const Offset next = i + 1 < log.segments.size() ? log.segments[i + 1]->base_offset() : end + 1;
    const bool was_flushed_while_active = next == log.recovery_point && needs_index_sync(*log.segments[i]);
    if (was_flushed_while_active) reached<"log: a flush writes the indexes of a rolled segment">();
    if (next > log.recovery_point || was_flushed_while_active) segments.push_back(log.segments[i]);
  }
  for (const auto& segment : segments) {
    // Recovery takes a time index for proof that the earlier segments are durable, which includes their directory entries.
    if (segments.size() > 1 && segment == segments[1] && segment->sealed()) {
      reached<"regression: a flush covers several rolled segments">();
      if (auto synced = sync_names(log); !synced) return synced;
    }
    if (segment->sealed()) {
      if (auto written = segment->write_indexes(true); !written) return log.failed(written.error(), "flush index");
      log.names_dirty = true;
    }
    if (auto synced = segment->sync_records(); !synced) return log.failed(synced.error(), "flush");
  }
  if (auto synced = sync_names(log); !synced) return synced;
  const bool has_policy = log.config->flush_messages != unlimited || log.config->flush_ms != unlimited;
  if (log.flushes_exclusively && has_policy && !segments.empty()) {
    if (auto indexed = segments.back()->sync_active_indexes(); !indexed) return log.failed(indexed.error(), "flush index");
  }
  // Otherwise the next start would not miss this log. A shutdown writes the checkpoint after all flushes.
  if (!log.closed && log.dir->is_unlisted(log.partition)) {
    if (auto listed = log.dir->list_new_logs(); !listed) return listed;
  }
  if (const auto usable = log.usable(); !usable && usable.error() == LogError::storage_error) return usable;
  if (truncations != log.truncations) reached<"log: a log is cut while it is flushed">();
  if (truncations == log.truncations && end > log.recovery_point) {
    SQUALL_ASSERT(end <= log.log_end, "the log end falls only in a counted truncation");
    log.recovery_point = end;
    log.world.emit(runtime::EventName::log_flushed, {{"partition", log.name()}, {"offset", end.value()}});
  }
  return {};
}

}  // namespace

std::expected<void, LogError> LogState::flush_until(Offset end) {
  while (recovery_point < std::min(end, log_end)) {
    if (!dir->online() || quarantined) return std::unexpected(LogError::storage_error);
    if (removed) return std::unexpected(LogError::not_found);
    if (flushing) {
      flushed.wait();
      continue;
    }
    if (auto done = flush_round(*this); !done) return done;
  }
  return {};
}

void LogState::write_rolled_indexes(Segment& segment) {
  // A truncation may have cut the flush short. Recovery takes a time index for proof that all earlier segments are durable.
  if (!segment.sealed() || segment.indexes_durable() || segment.base_offset() > recovery_point) return;
  if (const auto written = segment.write_indexes(true); !written) {
    (void)failed(written.error(), "flush index");
    return;
  }
  names_dirty = true;  // of the index files
  segment.drop_indexes();
}

std::expected<void, LogError> LogState::write_snapshot(Offset at, ByteView bytes) {
  auto file = world.open(path + "/" + segment_file_name(at, snapshot_suffix), runtime::OpenMode::create);
  if (!file) return failed(file.error(), "snapshot");
  if (auto emptied = (*file)->truncate(0); !emptied) return failed(emptied.error(), "snapshot");
  if (auto written = runtime::pwrite_all(**file, bytes, 0); !written) return failed(written.error(), "snapshot");
  if (auto synced = (*file)->sync(); !synced) return failed(synced.error(), "snapshot");
  names_dirty = true;
  return {};
}

std::expected<void, LogError> LogState::sync_snapshots_below(Offset start) {
  if (segments.size() < 2 || segments[1]->base_offset() > start) return {};
  // If the log start does not move, no manifest write syncs the name of the segment that becomes the first.
  const bool may_lose_first = start == log_start && (names_dirty || flushing);
  if (!snapshots_dirty && !may_lose_first) return {};
  while (snapshots_dirty && snapshots_pending > 0 && usable()) flushed.wait();
  if (const auto state = usable(); !state) return state;
  if (auto synced = world.sync_dir(path); !synced) return failed(synced.error(), "sync directory");
  snapshots_dirty = false;
  return usable();
}

std::expected<void, LogError> LogState::write_epochs() {
  epochs.check_invariants();
  epochs_dirty = true;
  if (lacks_files) return {};  // they come with the first record, and are written before it
  const std::string text = epochs.to_text();
  if (auto done = write_file_atomically(world, path + "/" + std::string{epoch_checkpoint_name}, as_bytes(text)); !done) {
    return failed(done.error(), epoch_checkpoint_name);
  }
  epochs_dirty = false;
  return {};
}

std::expected<void, LogError> LogState::store_log_start() {
  if (auto stored = commit(edit::CurrentState{}); !stored) return stored;
  return dir->checkpoint_log_starts();
}

void LogState::arm_flush_timer(const std::shared_ptr<Log>& self) {
  if (flush_timer || dir->stopping()) return;
  auto inside = dir->gate().enter();
  if (!inside) return;
  flush_timer = true;
  const Instant due = world.now() + std::chrono::milliseconds{std::min<std::int64_t>(config->flush_ms, 1'000'000'000'000)};
  world.spawn("log-flush-ms", [log = self, in = std::move(*inside), due] {
    LogState& state = log->state();
    state.dir->wait_until(due);
    state.flush_timer = false;
    if (state.dir->stopping() || !state.usable()) return;
    (void)state.flush_until(state.log_end);
  });
}

std::expected<void, LogError> Log::flush() {
  if (const auto usable = state().usable(); !usable) return usable;
  if (auto flushed = state().flush_until(state().log_end); !flushed) return flushed;
  state().policy_end = std::max(state().policy_end, std::min(state().recovery_point, state().log_end));
  return {};
}

std::expected<void, LogError> Log::checkpoint_recovery_point() {
  if (const auto usable = state().usable(); !usable) return usable;
  return state().dir->checkpoint_recovery_points(Shortage::keeps_old);
}

std::expected<void, LogError> Log::assign_epoch_start(LeaderEpoch epoch, Offset start) {
  if (idle() != nullptr && start == Offset{0} && idle_usable()) {
    SQUALL_ASSERT(epoch >= LeaderEpoch{0}, "an epoch that begins is not 'none'");
    idle_.epoch = epoch;
    return {};
  }
  LogState& log = state();
  std::lock_guard turn{log.writing};
  if (const auto usable = log.usable(); !usable) return usable;
  const auto known = log.epochs.entries();
  const bool replaces_empty_epoch = !known.empty() && known.back().start == start && start == log.log_end;
  if (!log.epochs.assign(epoch, start) && !log.epochs_dirty) return {};
  if (!replaces_empty_epoch || log.epochs_dirty || log.lacks_files) return log.write_epochs();
  log.epochs_dirty = true;
  const auto overwritten = overwrite_epochs(log);
  if (!overwritten) return log.failed(overwritten.error(), epoch_checkpoint_name);
  if (!*overwritten) return log.write_epochs();
  log.epochs_dirty = false;
  return {};
}

std::expected<void, LogError> close_cleanly(LogState& log) {
  std::lock_guard turn{log.writing};
  if (const auto usable = log.usable(); !usable) return usable;
  log.closed = true;  // nothing is appended any more
  if (log.lacks_files) return {};
  if (auto flushed = log.flush_until(log.log_end); !flushed) return flushed;
  SQUALL_ASSERT(log.recovery_point == log.log_end, "a cleanly closed log is fully flushed");
  if (log.epochs_dirty) {
    if (auto written = log.write_epochs(); !written) return written;
  }
  if (is_as_last_closed(log)) return log.commit(edit::Correction{});
  log.active().seal();
  for (const auto& segment : log.segments) {
    if (segment->indexes_durable() && !segment->has_lost_transactions()) continue;
    if (auto written = segment->write_indexes(true); !written) return log.failed(written.error(), "flush index");
  }
  // Without a snapshot, the next start replays the producers and finds the corrupt batch.
  if (!log.needs_replay) {
    const ByteBuffer snapshot = encode_producer_snapshot(log.producers.producers());
    if (auto written = write_final_snapshot(log, snapshot); !written) return written;
  }
  return log.commit(edit::CurrentState{});  // which syncs the directory
}

}  // namespace squall::log
