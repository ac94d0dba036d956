// Recovery's producers: the newest usable snapshot, and the batches behind it.
#include <algorithm>
#include <map>
#include <mutex>

#include "core/log/files.h"
#include "core/log/partition/log_state.h"
#include "core/log/producers/paced_producers.h"
#include "core/log/producers/producer_reset.h"
#include "core/log/producers/producer_snapshot.h"
#include "core/log/producers/uncommitted_markers.h"
#include "core/log/recovery/recovery.h"
#include "core/log/recovery/replay_check.h"
#include "core/log/tiering/tiering.h"
#include "core/runtime/events.h"

namespace squall::log {
namespace {

std::vector<Offset> snapshots_among(std::span<const runtime::DirectoryEntry> entries) {
  std::vector<Offset> offsets;
  for (const auto& entry : entries) {
    const auto name = parse_segment_file_name(entry.name);
    if (name && name->suffix == snapshot_suffix) offsets.push_back(name->base);
  }
  return offsets;
}

runtime::Result<std::vector<Offset>> snapshots_of(LogState& log) {
  // A roll writes its snapshot in the background. A truncation must neither miss that file nor take it for corrupt.
  while (log.snapshots_pending > 0 && log.usable()) {
    log.snapshots_dirty = true;
    log.flushed.wait();
  }
  const auto entries = log.world.list(log.path);
  if (!entries) return std::unexpected(entries.error());
  return snapshots_among(*entries);
}

std::string snapshot_path(const LogState& log, Offset at) { return log.path + "/" + segment_file_name(at, snapshot_suffix); }

void replace_producers(LogState& log, std::vector<ProducerEntry> entries, Offset end, std::int64_t now_ms) {
  ProducerStateManager old = log.producers.replace(runtime::compute_if_large(log.world, entries.size(), [&] {
    ProducerStateManager loaded;
    loaded.reset(std::exchange(entries, {}), end, now_ms);
    return loaded;
  }));
  const std::size_t count = old.producers().size();
  runtime::dispose(log.world, count, std::move(old));
}

// The newest snapshot at or below `limit` that can be read; the producers are set to it. Where the replay begins.
runtime::Result<Offset> load_snapshot(LogState& log, std::vector<Offset> offsets, Offset limit, std::int64_t now_ms,
                                      RecoveryReport* report) {
  std::ranges::sort(offsets, std::greater{});
  const Offset first = log.segments.front()->base_offset();
  for (const Offset at : offsets) {
    // A replay from below the first segment would miss batches, and could leave an ended transaction open for ever.
    if (at > limit || at < first) continue;
    const auto bytes = read_file(log.world, snapshot_path(log, at));
    if (!bytes) return std::unexpected(bytes.error());
    if (!*bytes) continue;
    const ByteView stored = **bytes;
    auto entries = runtime::compute_if_large(log.world, stored.size() / snapshot_entry_bytes,
                                             [&] { return decode_producer_snapshot(stored, at); });
    if (entries) {
      replace_producers(log, *std::move(entries), at, now_ms);
      // An earlier start may have made this snapshot from the local records alone.
      if (log.remote_start != no_offset && std::ranges::count(offsets, first) == 0) log.lacks_remote_ids = true;
      return at;
    }
    if (report != nullptr) report->note(RecoveryCase::snapshot_corrupt);
    log.world.emit(runtime::EventName::checkpoint_ignored, {{"partition", log.name()}, {"file", snapshot_suffix}});
    if (auto removed = remove_if_exists(log.world, snapshot_path(log, at)); !removed) return std::unexpected(removed.error());
  }
  if (report != nullptr && log.log_end > first) report->note(RecoveryCase::snapshot_missing);
  replace_producers(log, {}, first, now_ms);
  log.lacks_remote_ids = log.remote_start != no_offset;
  return first;
}

// `next` is the lowest offset at which a batch may begin. `is_checked`: this start has checked every CRC of the segment.
// `index` has the segment's transactions that were aborted below `from`.
SegmentResult<void> replay_segment(LogState& log, Segment& segment, Offset from, Offset& next, std::int64_t now_ms,
                                   bool transactions, bool is_checked, TransactionIndex index) {
  if (segment.is_damaged() && is_partition_log(log.partition)) return std::unexpected(SegmentError{LogError::corrupt_message});
  const auto begin = segment.find(from);
  if (!begin) return std::unexpected(begin.error());
  if (*begin) {
    BatchScanner scanner{*segment.file(), (*begin)->position, segment.size()};
    ReplayCheck check{*segment.file(), is_checked};
    BatchInfo batch;
    while (true) {
      const auto more = scanner.next(batch);
      if (!more) return std::unexpected(more.error());
      if (!*more) break;
      if (batch.base_offset < next || batch.last_offset >= log.log_end) {
        return std::unexpected(SegmentError{LogError::corrupt_message, runtime::IoError::io_failure});
      }
      next = batch.next_offset();
      // The metadata log has no producers, and a snapshot may replace its corrupt batches.
      const auto marker = is_partition_log(log.partition) ? check.add(batch) : std::nullopt;
      if (!marker) return std::unexpected(marker.error());
      if (batch.has_producer_data()) {
        const ProducerBatch produced = batch.producer_batch();
        log.producers.update(produced, last_seen_when_loaded(produced.timestamp_ms, now_ms));
      }
      if (is_producer_reset(batch)) log.producers.forget_producers();

      if (!*marker) continue;
      const auto completed = log.producers.update(**marker, last_seen_when_loaded((*marker)->timestamp_ms, now_ms));
      if (completed && completed->aborted) {
        index.append({completed->producer_id, completed->first_offset, completed->last_offset,
                      log.producers.last_stable_offset_after(*completed)});
      }
    }
    if (auto checked = check.end_run(); !checked) return checked;
  }
  if (transactions) segment.adopt_transactions(std::move(index));
  return {};
}

// A crash can lose the snapshot of a roll, or leave it in the page cache only. Once the earlier segments are deleted, it is the
// only record of their producers and open transactions. A valid file is rewritten with its own bytes, which is safe in a crash.
runtime::Result<void> restore_snapshot(LogState& log, Offset at) {
  if (log.producers.producers().empty()) return {};
  auto stored = read_file(log.world, snapshot_path(log, at));
  if (!stored) return std::unexpected(stored.error());
  const bool is_valid = *stored && decode_producer_snapshot(**stored, at);
  const ByteBuffer bytes = is_valid ? std::move(**stored) : encode_producer_snapshot(log.world, log.producers);
  const auto file = log.world.open(snapshot_path(log, at), runtime::OpenMode::create);
  if (!file) return std::unexpected(file.error());
  log.names_dirty = log.snapshots_dirty = true;
  auto done = is_valid ? runtime::Result<void>{} : (*file)->truncate(0);
  if (done) done = runtime::pwrite_all(**file, bytes, 0);
  if (done) done = (*file)->sync();
  if (!done && !is_valid) (void)remove_if_exists(log.world, snapshot_path(log, at));
  return done;
}

// Snapshots belong to the segments that begin where they were taken; of the others only the newest is of use.
runtime::Result<void> remove_strays(LogState& log, const std::vector<Offset>& offsets) {
  if (offsets.empty()) return {};
  const Offset newest = *std::ranges::max_element(offsets);
  for (const Offset at : offsets) {
    const bool of_segment = std::ranges::binary_search(log.segments, at, {}, &Segment::base_offset);
    if (at == newest || of_segment) continue;
    if (auto removed = remove_if_exists(log.world, snapshot_path(log, at)); !removed) return removed;
  }
  return {};
}

// Null if there is none, or if an earlier segment's transaction index must be rebuilt.
RecoveryCheckpoint* checkpoint_to_replay_from(const LogState& log, std::optional<Offset> transactions_from,
                                              RecoveryReport* report) {
  if (report == nullptr || !report->checkpoint || report->damage) return nullptr;
  const SegmentRecord& segment = report->checkpoint->segment;
  const bool is_in_log = log.segments.front()->base_offset() <= segment.base && segment.end <= log.log_end;
  return is_in_log && transactions_from == segment.base ? &*report->checkpoint : nullptr;
}

}  // namespace

runtime::Result<void> remove_snapshots_above(LogState& log, Offset offset) {
  if (auto removed = remove_recovery_checkpoint(log); !removed) return removed;
  const auto offsets = snapshots_of(log);
  if (!offsets) return std::unexpected(offsets.error());
  for (const Offset at : *offsets) {
    if (at <= offset) continue;
    if (auto removed = remove_if_exists(log.world, snapshot_path(log, at)); !removed) return removed;
  }
  // Once the log has grown again, a snapshot that a power cut brings back would look valid.
  if (std::ranges::any_of(*offsets, [&](Offset at) { return at > offset; })) return log.world.sync_dir(log.path);
  return {};
}

SegmentResult<void> replay_producers(LogState& log, std::int64_t now_ms, std::optional<Offset> transactions_from,
                                     RecoveryReport* report) {
  const bool is_listed = report != nullptr && report->cases == std::vector{RecoveryCase::clean};
  auto offsets = is_listed ? snapshots_among(report->files) : snapshots_of(log);
  if (!offsets) return segment_error(offsets.error());
  if (std::ranges::any_of(*offsets, [&](Offset at) { return at > log.log_end; })) {
    if (report != nullptr) report->note(RecoveryCase::snapshot_above_end);
    if (auto removed = remove_snapshots_above(log, log.log_end); !removed) return segment_error(removed.error());
  }
  std::erase_if(*offsets, [&](Offset at) { return at > log.log_end; });
  // An unused checkpoint may have outlived a truncation, and would match again once the same batches are fetched.
  const bool is_unused = report == nullptr || (report->has(RecoveryCase::unclean) && !report->checkpoint);
  if (is_unused || report->damage || log.dir->damage_of(log.partition)) {
    if (auto removed = remove_recovery_checkpoint(log); !removed) return segment_error(removed.error());
  }
  RecoveryCheckpoint* const checkpoint = checkpoint_to_replay_from(log, transactions_from, report);
  if (checkpoint != nullptr) replace_producers(log, std::move(checkpoint->producers), checkpoint->segment.end, now_ms);
  const Offset limit = std::max(transactions_from.value_or(log.log_end), log.segments.front()->base_offset());
  const auto from = checkpoint != nullptr ? checkpoint->segment.end : load_snapshot(log, *offsets, limit, now_ms, report);
  if (!from) return segment_error(from.error());
  if (auto restored = restore_uncommitted_markers(log); !restored) return restored;
  const std::vector<std::shared_ptr<Segment>> segments = log.segments;
  // Kafka may take an empty snapshot at the log start, which can lie inside a batch.
  Offset next = log.producers.producers().empty() ? Offset{0} : *from;
  for (std::size_t i = 0; i < segments.size(); ++i) {
    const Offset end = i + 1 < segments.size() ? segments[i + 1]->base_offset() : log.log_end;
    const bool is_trusted = report != nullptr && segments[i]->expects_transactions();
    const bool transactions = !is_trusted && transactions_from && segments[i]->base_offset() >= *transactions_from;
    if (segments[i]->base_offset() > (checkpoint != nullptr ? checkpoint->segment.base : *from)) {
      // A full disk must not prevent a start, a repair or a truncation.
      const auto restored = restore_snapshot(log, segments[i]->base_offset());
      if (!restored && restored.error() != runtime::IoError::no_space) return segment_error(restored.error());
    }
    if (end <= *from && !transactions) continue;
    const bool is_checked = report != nullptr && segments[i]->integrity.trust == SegmentTrust::verified;
    const bool resumes = checkpoint != nullptr && checkpoint->segment.base == segments[i]->base_offset();
    const auto done = replay_segment(log, *segments[i], *from, next, now_ms, transactions, is_checked,
                                     resumes ? checkpoint->transactions : TransactionIndex{});
    if (!done) return done;
  }
  log.producers.set_end(log.log_end);
  for_each_producer(log.world, log.producers,
                    [&](ProducerId id, const ProducerEntry& entry) { log.producers.check_entry(id, entry); });
  log.producers.check_open_transactions();
  if (report != nullptr) {
    if (auto removed = remove_strays(log, *offsets); !removed) return segment_error(removed.error());
  }
  return {};
}

bool lacks_remote_producers(const Log& log) {
  return log.state().lacks_remote_ids && log.log_start_offset() < log.local_log_start_offset();
}

bool restore_remote_producers(Log& self, std::vector<ProducerEntry> remote) {
  LogState& log = self.state();
  const std::scoped_lock turn{log.writing};
  if (!log.usable() || log.needs_replay) return false;
  auto offsets = snapshots_of(log);
  if (!offsets) return false;
  const Offset first = log.segments.front()->base_offset();
  std::erase_if(remote, [&](const ProducerEntry& entry) {
    return entry.last_offset() >= first || entry.current_txn_first_offset != no_offset ||
           log.producers.find(entry.producer_id) != nullptr;
  });
  for (const Offset at : *offsets) {
    const auto bytes = read_file(log.world, snapshot_path(log, at));
    if (!bytes) return false;
    const auto stored = decode_producer_snapshot(bytes->value_or(ByteBuffer{}), at);
    if (at < first || !stored) continue;
    std::map<ProducerId, ProducerEntry> entries;
    for (const ProducerEntry& entry : remote) entries[entry.producer_id] = entry;
    for (const ProducerEntry& entry : *stored) entries[entry.producer_id] = entry;
    if (!write_file_atomically(log.world, snapshot_path(log, at), encode_producer_snapshot(entries))) return false;
  }
  for (const ProducerEntry& entry : remote) log.producers.restore(entry, to_ms(log.world.wall_now()));
  log.producers.check_invariants();
  log.lacks_remote_ids = false;
  return true;
}

}  // namespace squall::log
