// The log start offset of a tiered log, local retention, and the start of a replica after the remote records.
#include "core/log/tiering/tiering.h"

#include <fmt/format.h>

#include <algorithm>
#include <mutex>

#include "core/base/assert.h"
#include "core/base/reached.h"
#include "core/log/damage/failed_read.h"
#include "core/log/directory/checkpoint_text.h"
#include "core/log/files.h"
#include "core/log/partition/log_state.h"
#include "core/log/producers/producer_snapshot.h"
#include "core/runtime/events.h"

namespace squall::log {
namespace {

std::string remote_checkpoint_path(const LogState& log) { return log.path + "/" + std::string{remote_checkpoint_name}; }

// Stores the epochs that have a record in [log_start, local_start).
std::expected<void, LogError> write_remote_checkpoint(LogState& log, Offset log_start, Offset local_start,
                                                      LeaderEpochs epochs) {
  (void)epochs.truncate_from_end(local_start);
  (void)epochs.truncate_from_start(log_start);
  const std::string text = fmt::format("{}\n{}", log_start, epochs.to_text());
  const auto written = write_file_atomically(log.world, remote_checkpoint_path(log), as_bytes(text));
  if (!written) return log.failed(written.error(), remote_checkpoint_name);
  return {};
}

std::expected<void, LogError> remove_remote_checkpoint(LogState& log) {
  auto removed = remove_if_exists(log.world, remote_checkpoint_path(log));
  if (removed) removed = log.world.sync_dir(log.path);
  if (!removed) return log.failed(removed.error(), remote_checkpoint_name);
  return {};
}

// A timestamp in the future would keep the segment on the disk until then, so the time of the last write replaces it.
SegmentResult<bool> exceeds_local_retention_time(LogState& log, const std::shared_ptr<Segment>& segment) {
  const std::int64_t retention_ms = log.config->local_retention_ms;
  if (retention_ms < 0) return false;
  const auto newest_ms = read_max_timestamp(log, segment);
  if (!newest_ms) return std::unexpected(newest_ms.error());
  log.used(segment);
  const std::int64_t now_ms = to_ms(log.world.wall_now());
  if (*newest_ms >= 0 && *newest_ms <= now_ms) return now_ms - *newest_ms > retention_ms;
  const auto modified = segment->file()->modified_at();
  if (!modified) return segment_error(modified.error());
  return now_ms - to_ms(*modified) > retention_ms;
}

struct LocalExpiry {
  std::size_t count = 0;      // of the oldest segments, which may be deleted
  bool rolls_active = false;  // it has expired too, and can be uploaded only once it is closed
};

SegmentResult<LocalExpiry> find_local_expiry(Log& self, std::size_t at_least) {
  LogState& log = self.state();
  LocalExpiry expiry{.count = at_least};
  const std::int64_t limit = log.config->local_retention_bytes;
  for (std::uint64_t size = bytes_from(self, log.segments[at_least]->base_offset());; ++expiry.count) {
    const std::shared_ptr<Segment> segment = log.segments[expiry.count];
    const bool is_active = expiry.count + 1 == log.segments.size();
    const Offset end = is_active ? log.log_end : log.segments[expiry.count + 1]->base_offset();
    if (end > log.high_watermark || (is_active && segment->size() == 0)) return expiry;
    if (!is_active && end > log.copied_end) return expiry;
    size -= segment->size();
    if (is_active && segment->is_damaged()) return expiry;
    if (segment->size() > 0 && !segment->is_damaged() && (limit < 0 || size < static_cast<std::uint64_t>(limit))) {
      const auto is_old = exceeds_local_retention_time(log, segment);
      if (!is_old) return std::unexpected(is_old.error());
      if (!*is_old) return expiry;
    }
    expiry.rolls_active = is_active;
    if (is_active) return expiry;
  }
}

// After a failed sync, only a new write makes cached bytes durable. Writing the same bytes in place is safe in a crash,
// and needs no space unless the file system is copy-on-write.
std::expected<void, LogError> rewrite_snapshot(LogState& log, Offset at, ByteView bytes) {
  const auto file = log.world.open(log.path + "/" + segment_file_name(at, snapshot_suffix), runtime::OpenMode::create);
  if (!file) return log.failed(file.error(), "snapshot");
  auto done = runtime::pwrite_all(**file, bytes, 0);
  if (done) done = (*file)->sync();
  if (!done) return log.failed(done.error(), "snapshot");
  return {};
}

// A crash can lose the snapshot of a roll, and recovery cannot replay the segments that are about to be deleted.
std::expected<void, LogError> ensure_snapshot(Log& self, Offset at) {
  LogState& log = self.state();
  while (log.snapshots_pending > 0 && log.snapshots_dirty && log.usable()) log.flushed.wait();
  if (auto synced = log.sync_snapshots_below(at); !synced) return synced;
  const auto stored = read_file(log.world, log.path + "/" + segment_file_name(at, snapshot_suffix));
  if (!stored) return log.failed(stored.error(), "snapshot");
  if (*stored && decode_producer_snapshot(**stored, at)) {
    // An earlier process may have left the snapshot only in the page cache.
    const std::shared_ptr<Segment> next = log.segment_of(at);
    const bool may_predate_process = next != nullptr && next->had_index_files();
    return may_predate_process ? rewrite_snapshot(log, at, **stored) : std::expected<void, LogError>{};
  }
  if (log.snapshots_pending > 0) return {};
  const auto snapshot = producer_snapshot_at(self, at);
  if (!snapshot) return std::unexpected(snapshot.error());
  if (auto written = log.write_snapshot(at, *snapshot); !written) return written;
  if (auto synced = log.world.sync_dir(log.path); !synced) return log.failed(synced.error(), "sync directory");
  return {};
}

// Leaves the start where it is if `config` is replaced, or `copied_end` falls below `start`, during the disk writes.
std::expected<void, LogError> move_local_start(Log& self, Offset start, const LogConfigRef& config) {
  LogState& log = self.state();
  if (auto stored = ensure_snapshot(self, start); !stored) return stored;
  const Offset log_start = log.first_offset();
  if (log_start == log.log_start || log.epochs.at(start - 1) != log.epochs.at(log.log_start - 1)) {
    if (auto written = write_remote_checkpoint(log, log_start, start, log.epochs); !written) return written;
  }
  if (log.config != config || start > log.copied_end) {
    if (log_start < log.log_start) return {};
    // After a later move of the log start, recovery would take the unused checkpoint for proof of remote records.
    log.remote_start = log_start;
    return forget_remote_records(log);
  }
  reached<"tiered: local retention deletes a copied segment">();
  SQUALL_ASSERT(log.log_start < start && start <= log.high_watermark, "local retention deletes only committed records");
  log.remote_start = log_start;
  log.log_start = start;
  log.world.emit(runtime::EventName::local_log_start_moved, {{"partition", log.name()}, {"offset", start.value()}});
  // As in retention.cc, this is durable before any file is deleted.
  return log.store_log_start();
}

}  // namespace

std::optional<RemoteCheckpoint> parse_remote_checkpoint(std::string_view text) {
  const std::size_t line_end = text.find('\n');
  if (line_end == std::string_view::npos) return std::nullopt;
  const auto start = parse_number<std::int64_t>(text.substr(0, line_end));
  auto epochs = LeaderEpochs::parse(text.substr(line_end + 1));
  if (!start || *start < 0 || !epochs) return std::nullopt;
  // The file has no checksum, and a wrong offset would delete remote segments. The first epoch repeats the offset.
  if (!epochs->entries().empty() && epochs->entries().front().start < Offset{*start}) return std::nullopt;
  return RemoteCheckpoint{.log_start = Offset{*start}, .epochs = *std::move(epochs)};
}

std::expected<void, LogError> restore_remote_start(LogState& log, Offset start, bool has_checkpoint) {
  if (start >= log.log_start) {
    if (!has_checkpoint) return {};
    reached<"tiered: a start finds a remote checkpoint that has not taken effect">();
    return remove_remote_checkpoint(log);
  }
  log.remote_start = start;
  const auto bytes = read_file(log.world, remote_checkpoint_path(log));
  if (!bytes) return log.failed(bytes.error(), remote_checkpoint_name);
  const auto stored = parse_remote_checkpoint(as_text(bytes->value_or(ByteBuffer{})));
  if (stored && stored->log_start == start) return {};
  if (!stored)
    log.world.emit(runtime::EventName::checkpoint_ignored, {{"partition", log.name()}, {"file", remote_checkpoint_name}});
  return write_remote_checkpoint(log, start, log.log_start, log.epochs);
}

std::expected<bool, LogError> load_remote_checkpoint(LogState& log) {
  const auto bytes = read_file(log.world, remote_checkpoint_path(log));
  if (!bytes) return log.failed(bytes.error(), remote_checkpoint_name);
  auto stored = *bytes ? parse_remote_checkpoint(as_text(**bytes)) : std::nullopt;
  const bool is_corrupt = !stored;
  const bool has_older_epochs = !log.epochs.entries().empty() && log.epochs.entries().front().start < log.log_start;
  if (!stored) {
    log.world.emit(runtime::EventName::checkpoint_ignored, {{"partition", log.name()}, {"file", remote_checkpoint_name}});
    stored = {.log_start = has_older_epochs ? log.epochs.entries().front().start : log.log_start, .epochs = log.epochs};
  }
  if (stored->log_start >= log.log_start) {
    if (auto removed = restore_remote_start(log, stored->log_start, true); !removed) return std::unexpected(removed.error());
    return false;
  }
  log.remote_start = stored->log_start;
  if (is_corrupt) {
    const auto written = write_remote_checkpoint(log, log.remote_start, log.log_start, log.epochs);
    if (!written) return std::unexpected(written.error());
  }
  LeaderEpochs merged = std::move(stored->epochs);
  (void)merged.truncate_from_end(log.log_start);
  if (merged.entries().empty() || (has_older_epochs && log.epochs.entries().front().start <= merged.entries().front().start)) {
    return false;
  }
  reached<"tiered: a start restores the epochs of remote records">();
  for (const EpochStart& entry : log.epochs.entries()) {
    if (entry.epoch > merged.latest()) (void)merged.assign(entry.epoch, entry.start);
  }
  log.epochs = std::move(merged);
  return true;
}

std::expected<void, LogError> forget_remote_records(LogState& log) {
  if (log.remote_start == no_offset) return {};
  // It stays set until the file is gone, so that the next call repeats a removal that was cancelled.
  log.remote_start = log.log_start;
  if (auto removed = remove_remote_checkpoint(log); !removed) return removed;
  log.remote_start = no_offset;
  return {};
}

std::expected<void, LogError> advance_remote_start(LogState& log, Offset offset) {
  SQUALL_ASSERT(log.writing.locked(), "the remote start moves under the write lock");
  offset = std::min(offset, log.log_start);
  if (log.remote_start == no_offset || (offset <= log.remote_start && offset < log.log_start)) return {};
  log.remote_start = offset;
  log.world.emit(runtime::EventName::log_start_moved, {{"partition", log.name()}, {"offset", offset.value()}});
  if (auto recorded = log.commit(edit::CurrentState{}); !recorded) return recorded;
  const auto stored =
      offset == log.log_start ? forget_remote_records(log) : write_remote_checkpoint(log, offset, log.log_start, log.epochs);
  if (!stored || !log.epochs.truncate_from_start(offset)) return stored;
  return log.write_epochs();
}

std::expected<std::size_t, LogError> delete_copied_segments(Log& self, std::size_t at_least) {
  LogState& log = self.state();
  SQUALL_ASSERT(log.writing.locked() && log.swapping.locked(), "local retention excludes appends and swaps");
  if (log.segments.empty()) return 0;
  const LogConfigRef config = log.config;
  const auto expiry = find_local_expiry(self, at_least);
  if (!expiry) return log.failed(expiry.error(), "retention");
  if (expiry->rolls_active) {
    reached<"tiered: local retention rolls an idle segment">();
    if (auto rolled = log.roll(self.shared_from_this(), log.log_end); !rolled) return std::unexpected(rolled.error());
  }
  if (expiry->count == 0) return 0;
  SQUALL_ASSERT(expiry->count < log.segments.size(), "local retention keeps an active segment");
  const Offset start = log.segments[expiry->count]->base_offset();
  const auto moved = start > log.log_start ? move_local_start(self, start, config) : log.sync_snapshots_below(start);
  if (!moved) return std::unexpected(moved.error());
  if (start > log.log_start) return 0;  // the next pass applies the new configuration
  if (auto deleted = log.delete_segments(0, expiry->count); !deleted) return std::unexpected(deleted.error());
  return expiry->count;
}

void Log::set_copied_end(Offset offset) {
  if (state_) state_->copied_end = std::min(offset, state_->log_end);
}

// The manifest commits the change. Until then recovery finds an empty log at `log_start`, and removes the rest.
std::expected<void, LogError> Log::restart_after_remote(Offset log_start, Offset local_start, std::vector<EpochStart> epochs,
                                                        ByteView producer_snapshot) {
  SQUALL_ASSERT(log_start <= local_start, "the remote records come first");
  if (log_start == local_start) return truncate_fully_and_start_at(local_start);
  const auto producers = decode_producer_snapshot(producer_snapshot, local_start);
  if (!producers) return std::unexpected(LogError::corrupt_message);
  LeaderEpochs history;
  for (const EpochStart& entry : epochs) (void)history.assign(entry.epoch, entry.start);
  (void)history.truncate_from_end(local_start);
  (void)history.truncate_from_start(log_start);

  LogState& log = state();
  const std::lock_guard turn{log.writing};
  const std::lock_guard no_swap{log.swapping};
  if (const auto usable = log.usable(); !usable) return usable;
  if (auto made = log.make_files(); !made) return made;
  const Offset old_high_watermark = log.high_watermark;
  const Offset old_start = log.first_offset();
  if (auto emptied = empty_log(log, log_start); !emptied) return emptied;
  if (auto written = log.write_snapshot(local_start, producer_snapshot); !written) return written;
  if (auto written = write_remote_checkpoint(log, log_start, local_start, history); !written) return written;
  ++log.truncations;
  if (auto started = log.start_segment(local_start); !started) return started;
  log.remote_start = log_start;
  log.log_start = log.log_end = log.high_watermark = log.policy_end = local_start;
  log.epochs = std::move(history);
  log.producers.reset(*producers, local_start, to_ms(log.world.wall_now()));
  if (auto synced = log.world.sync_dir(log.path); !synced) return log.failed(synced.error(), "truncate");
  if (auto written = log.dir->checkpoint_log_starts(); !written) return written;
  if (auto written = log.write_epochs(); !written) return written;
  if (auto deleted = log.delete_segments(0, 1); !deleted) return deleted;
  if (auto synced = log.world.sync_dir(log.path); !synced) return log.failed(synced.error(), "truncate");
  if (auto ended = log.commit(edit::EndEmptying{}); !ended) return ended;
  log.check_invariants();
  SQUALL_ASSERT(log.segments.size() == 1 && log.active().base_offset() == local_start,
                "a restored log has one segment, which follows the remote records");
  SQUALL_ASSERT(log.first_offset() == log_start && log.producers.end() == local_start,
                "a restored log has the start and the producer state of the remote records");
  log.world.emit(runtime::EventName::log_truncated, {{"partition", log.name()},
                                                     {"offset", local_start.value()},
                                                     {"high_watermark", old_high_watermark.value()},
                                                     {"log_start", old_start.value()}});
  return {};
}

}  // namespace squall::log
