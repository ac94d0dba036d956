#include "core/log/recovery/recovery.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "core/base/assert.h"
#include "core/base/reached.h"
#include "core/log/damage/examine.h"
#include "core/log/files.h"
#include "core/log/partition/epoch_overwrite.h"
#include "core/log/partition/log_state.h"
#include "core/log/tiering/tiering.h"
#include "core/runtime/events.h"

namespace squall::log {

using runtime::EventName;

void RecoveryReport::note(RecoveryCase found) {
  if (!has(found)) cases.push_back(found);
}

bool RecoveryReport::has(RecoveryCase found) const { return std::ranges::find(cases, found) != cases.end(); }

bool RecoveryReport::has_file(Offset base, std::string_view suffix) const {
  return std::ranges::binary_search(files, segment_file_name(base, suffix), {}, &runtime::DirectoryEntry::name);
}

namespace {

void ignored(LogState& log, RecoveryReport& report, RecoveryCase found, std::string_view file) {
  report.note(found);
  log.world.emit(EventName::checkpoint_ignored, {{"partition", log.name()}, {"file", file}});
}

// Row 17: every batch says its epoch.
SegmentResult<void> rebuild_epochs(LogState& log) {
  log.epochs.clear();
  for (const auto& segment : log.segments) {
    BatchScanner scanner{*segment->file(), 0, segment->size()};
    BatchInfo batch;
    while (true) {
      const auto more = scanner.next(batch);
      if (!more && more.error().code == LogError::storage_error) return std::unexpected(more.error());
      if (!more || !*more) break;
      if (batch.leader_epoch > log.epochs.latest()) (void)log.epochs.assign(batch.leader_epoch, batch.base_offset);
    }
  }
  return {};
}

std::expected<bool, LogError> read_epochs(LogState& log) {
  const auto bytes = read_file(log.world, log.path + "/" + std::string{epoch_checkpoint_name});
  if (!bytes) return log.failed(bytes.error(), epoch_checkpoint_name);
  if (!*bytes) return false;
  auto epochs = LeaderEpochs::parse(as_text(**bytes));
  if (!epochs) return false;
  log.epochs = std::move(*epochs);
  return true;
}

// The checkpoints have no checksum, so they count only where no manifest does.
void apply_manifests(LogState& log, LoadInput& input) {
  const std::int64_t listed_generation = input.listed ? input.listed->generation : 0;
  if (input.manifest && input.manifest->is_emptied && input.manifest->generation < listed_generation) input.manifest.reset();
  log.manifest.begin_recovery(input.manifest);
  if (!input.manifest) {
    if (!input.listed || listed_generation == 0) return;
    log.has_lost_manifest = true;
    input.recovery_point = std::max(input.recovery_point, {input.listed->flushed});
    if (!input.log_start && !log.config->may_be_tiered) input.log_start = input.listed->start;
    return;
  }
  LogManifest& manifest = *input.manifest;
  if (input.listed && manifest.generation < listed_generation) {  // the log was rolled back
    manifest.start = std::max(manifest.start, input.listed->start);
    manifest.local_start = std::max(manifest.local_start, manifest.start);
    (void)manifest.epochs.truncate_from_start(manifest.start);
  }
  input.log_start = manifest.local_start;
  input.clean = input.clean && manifest.active && manifest.generation >= listed_generation;
  if (input.listed) input.recovery_point = input.listed->flushed;
  // A log that was rolled back has a clean manifest too, so a file outside the log must confirm it.
  const bool is_confirmed = input.listed || (is_partition_log(log.partition) && input.high_watermark == manifest.flushed);
  input.recovery_point = (input.clean && is_confirmed) || manifest.is_emptied
                             ? manifest.flushed
                             : std::max(input.recovery_point, {manifest.flushed});
  if (manifest.is_emptied) input.high_watermark.reset();
}

// Without tiered storage, the epochs below the log start are removed before any segment is. So earlier epochs show that the
// remote checkpoint is lost. Taking the local log start for the log start would delete the remote records.
bool has_lost_remote_checkpoint(const LogState& log, const LoadInput& input, const RecoveryReport& report) {
  if (input.is_new) return false;  // no segment is deleted before a manifest says so
  if (!log.config->may_be_tiered || log.epochs.entries().empty() || report.has(RecoveryCase::below_log_start)) return false;
  const Offset first = log.segments.front()->base_offset();
  return log.epochs.entries().front().start < first && input.log_start.value_or(first) == first;
}

// Rows 6 and 12 for the active segment after a clean stop.
std::expected<bool, LogError> trust_active(LogState& log, RecoveryReport& report) {
  Segment& active = log.active();
  const auto rebuilt = active.load_indexes();
  if (!rebuilt) {
    if (rebuilt.error().code == LogError::corrupt_message) return false;
    return log.failed(rebuilt.error(), "load");
  }
  if (*rebuilt && active.size() > 0) ignored(log, report, RecoveryCase::index_rebuilt, index_suffix);
  const auto end = active.rescan_tail();
  if (!end) {
    if (end.error().code == LogError::corrupt_message) return false;
    return log.failed(end.error(), "load");
  }
  log.log_end = std::max(*end, active.base_offset());
  active.integrity.appended_from = SegmentPoint{active.size(), log.log_end};
  if (active.size() == 0) active.integrity = {};
  if (log.has_recovery_checkpoint) active.integrity.checkpointed_size = read_checkpointed_size(log);
  report.note(RecoveryCase::clean);
  return true;
}

// Rows 20 to 24.
std::expected<void, LogError> place_offsets(LogState& log, const LoadInput& input, RecoveryReport& report) {
  const Offset first = log.segments.front()->base_offset();
  if (!input.log_start || *input.log_start < first) report.note(RecoveryCase::log_start_missing);
  log.log_start = std::max(input.log_start.value_or(first), first);
  if (log.log_start > log.log_end) {
    report.note(RecoveryCase::log_start_above_end);
    const std::size_t old = log.segments.size();
    if (auto started = log.start_segment(log.log_start); !started) return started;
    if (auto synced = log.world.sync_dir(log.path); !synced) return log.failed(synced.error(), "recover");
    if (auto deleted = log.delete_segments(0, old); !deleted) return deleted;
    log.log_end = log.log_start;
    if (!input.manifest || input.manifest->start == log.log_start) log.epochs.clear();
  }
  log.recovery_point = input.clean ? log.log_end : input.recovery_point.value_or(Offset{0});
  if (input.recovery_point && *input.recovery_point > log.log_end) report.note(RecoveryCase::recovery_point_above_end);
  log.recovery_point = std::min(log.recovery_point, log.log_end);
  if (!input.high_watermark || *input.high_watermark < log.log_start) report.note(RecoveryCase::high_watermark_missing);
  log.high_watermark = std::max(input.high_watermark.value_or(log.log_start), log.log_start);
  if (log.high_watermark > log.log_end) {
    reached<"log: a start finds less than was committed">();
    report.note(RecoveryCase::high_watermark_above_end);
    log.unflushed_end = std::exchange(log.high_watermark, log.log_end);
  }
  if (report.bytes_cut > 0 && !input.clean) log.unflushed_end = std::max(log.unflushed_end, log.log_end + 1);
  return {};
}

// The last process may have overwritten an empty epoch, and died before or in the sync. After a failed sync, only another
// write reaches the disk.
std::expected<void, LogError> sync_empty_epoch(LogState& log) {
  const auto known = log.epochs.entries();
  if (log.dir->was_clean || !is_partition_log(log.partition) || known.empty() || known.back().start < log.log_end) return {};
  const auto written = overwrite_epochs(log);
  if (!written && written.error() != runtime::IoError::no_space) return log.failed(written.error(), epoch_checkpoint_name);
  log.epochs_dirty = !written.value_or(false);  // the log stays readable, and its first append replaces the file
  return {};
}

// Rows 17 and 18.
std::expected<void, LogError> settle_epochs(LogState& log, const LoadInput& input, RecoveryReport& report) {
  bool changed = log.epochs_dirty;
  const bool holds_records = log.log_end > log.segments.front()->base_offset();
  if (!report.knows_all_epochs) {
    if (auto rebuilt = input.manifest ? SegmentResult<void>{} : rebuild_epochs(log); !rebuilt)
      return log.failed(rebuilt.error(), "load");
    if (holds_records) ignored(log, report, RecoveryCase::epochs_rebuilt, epoch_checkpoint_name);
    changed = changed || !log.epochs.entries().empty();
  }
  report.last_epoch = log.epochs.at(std::max(input.recovery_point, input.high_watermark).value_or(Offset{0}) - 1);
  const Offset end = log.log_end;
  if (!log.epochs.entries().empty() && log.epochs.entries().back().start > end) {
    report.note(RecoveryCase::epochs_above_end);
    changed = log.epochs.truncate_from_end(end + 1) || changed;
  }
  if (input.manifest) {
    if (auto restored = restore_remote_start(log, input.manifest->start, report.has_remote_checkpoint); !restored)
      return restored;
  } else if (report.has_remote_checkpoint) {
    const auto restored = load_remote_checkpoint(log);
    if (!restored) return std::unexpected(restored.error());
    changed = changed || *restored;
  }
  changed = log.epochs.truncate_from_start(log.first_offset()) || changed;
  return changed ? log.write_epochs() : sync_empty_epoch(log);
}

std::expected<void, LogError> open_segments(LogState& log, LoadInput& input, RecoveryReport& report) {
  const auto bases = tidy_directory(log, input, report);
  if (!bases) return std::unexpected(bases.error());
  for (const Offset base : *bases) {
    auto segment = Segment::open(log.world, log.path, base);
    if (!segment) return log.failed(segment.error(), "open segment");
    (void)log.commit(edit::AddSegment{std::move(*segment)});
  }
  if (!log.segments.empty()) {
    std::size_t below = 0;
    while (input.log_start && below + 1 < log.segments.size() && log.segments[below + 1]->base_offset() <= *input.log_start) {
      ++below;
    }
    if (below == 0) return {};
    report.note(RecoveryCase::below_log_start);
    return log.delete_segments(0, below);
  }
  reached<"log: a start finds a log without a segment">();
  report.note(RecoveryCase::no_segment);
  return log.start_segment(input.log_start.value_or(Offset{0}));
}

// Without a manifest, the check begins with this segment: the one that holds the recovery point, or ends at it. The latter may
// have been active when the checkpoint was written, so its index files may be stale.
std::size_t first_unflushed(const LogState& log, Offset recovery_point) {
  std::size_t first = 0;
  while (first + 1 < log.segments.size() && log.segments[first + 1]->base_offset() < recovery_point) ++first;
  return first;
}

// No flush covers a segment below the recovery point, so its rebuilt indexes are written here.
std::expected<void, LogError> write_rebuilt_indexes(LogState& log) {
  for (std::size_t i = 0; i + 1 < log.segments.size() && log.segments[i + 1]->base_offset() <= log.recovery_point; ++i) {
    if (log.segments[i]->indexes_durable()) continue;
    if (auto written = log.segments[i]->write_indexes(true); !written) return log.failed(written.error(), "recover");
  }
  return {};
}

// Row 26. Kafka's segments stay below it, since their indexes hold positions of 31 bits.
bool holds_too_large_segment(LogState& log, RecoveryReport& report) {
  constexpr std::uint64_t bytes_max = std::numeric_limits<std::int32_t>::max();
  for (const auto& segment : log.segments) {
    if (segment->size() <= bytes_max) continue;
    report.note(RecoveryCase::segment_too_large);
    log.quarantine(segment->base_offset(), "segment-of-2-gib-or-more");
    return true;
  }
  return false;
}

// If an older backup was unpacked over the log: the first segment that is newer than the backup. Otherwise null.
const Segment* segment_after_restored_ones(const LogState& log, const LoadInput& input) {
  if (!input.manifest || !input.manifest->active || !is_partition_log(log.partition)) return nullptr;
  if (!input.clean && (!input.listed || input.manifest->generation >= input.listed->generation)) return nullptr;
  const SegmentRecord& last = *input.manifest->active;
  const auto restored = std::ranges::find(log.segments, last.base, &Segment::base_offset);
  if (restored == log.segments.end() || (*restored)->size() != last.size || restored + 1 == log.segments.end()) return nullptr;
  return (restored + 1)->get();
}

// A flush fills a closed segment's time index only after it has synced all earlier segments. That file outlasts a backup of a
// running broker that is unpacked over the log, whereas the recovery point does not.
Offset indexed_end(const LogState& log, const LoadInput& input) {
  if (!input.manifest || !is_partition_log(log.partition)) return Offset{0};
  for (std::size_t i = log.segments.size() - 1; i-- > 0 && log.segments[i]->base_offset() > input.manifest->tail;) {
    const auto index = log.world.open(log.segments[i]->path(time_index_suffix), runtime::OpenMode::read);
    if (index && (*index)->size().value_or(0) > 0) return log.segments[i]->base_offset();
  }
  return Offset{0};
}

// Otherwise the skipped batches are needed: to find damage, or to restore the epochs or the snapshot of the last roll.
bool may_use_checkpoint(const LogState& log, const LoadInput& input, const RecoveryReport& report, std::size_t index) {
  if (!log.has_recovery_checkpoint || log.dir->checkpoint_bytes_min == UINT64_MAX) return false;
  // A release that writes manifests without the partition's name keeps the file when it truncates the log.
  if (input.clean || !input.manifest || !input.manifest->partition || !report.knows_all_epochs) return false;
  if (report.damage || log.dir->damage_of(log.partition) || log.segments[index]->is_damaged()) return false;
  return index == 0 || report.has_file(log.segments[index]->base_offset(), snapshot_suffix);
}

std::expected<std::size_t, LogError> load_segments(LogState& log, LoadInput& input, RecoveryReport& report) {
  if (holds_too_large_segment(log, report)) return 0;
  const std::optional<SegmentRecord> active = input.clean && input.manifest ? input.manifest->active : std::nullopt;
  const bool is_as_closed = active && active->base == log.active().base_offset() && active->size == log.active().size();
  if (active && is_as_closed) log.active().expect(*active);
  if (input.clean && (is_as_closed || !active)) {
    const auto trusted = trust_active(log, report);
    if (!trusted) return std::unexpected(trusted.error());
    // Another end than the checkpoint's may come from a corrupt base offset.
    if (*trusted && input.recovery_point.value_or(log.log_end) == log.log_end) return log.segments.size();
  }
  report.note(RecoveryCase::unclean);
  if (!input.recovery_point) report.note(RecoveryCase::recovery_point_missing);
  const Offset recovery_point = input.recovery_point.value_or(Offset{0});
  const std::size_t first = first_unflushed(log, input.manifest ? input.manifest->tail + 1 : recovery_point);
  // A log that is longer than at its clean shutdown has had older files restored over it, so a later epoch is no torn write.
  const bool is_longer = active && is_partition_log(log.partition) &&
                         std::pair{log.active().base_offset(), log.active().size()} > std::pair{active->base, active->size};
  const Segment* const later = segment_after_restored_ones(log, input);
  const bool is_mixed = later != nullptr && later->base_offset() > input.manifest->active->end &&
                        (log.manifest.allows_gaps() || log.dir->cleaned_end(log.partition));
  // The later segments were closed long ago, so a gap before them is no torn write either.
  const Offset flushed = std::max(recovery_point, later != nullptr ? log.active().base_offset() : indexed_end(log, input));
  const bool has_checkpoint = std::exchange(
      report.knows_all_epochs, report.knows_all_epochs && !is_longer && later == nullptr && flushed == recovery_point);
  if (may_use_checkpoint(log, input, report, first)) {
    auto checkpoint = read_recovery_checkpoint(log, first);
    if (!checkpoint) return std::unexpected(checkpoint.error());
    report.checkpoint = *std::move(checkpoint);
  }
  const auto checked = check_segments(log, first, input.log_start.value_or(Offset{0}), flushed, report);
  report.knows_all_epochs = has_checkpoint;
  if (!checked) return std::unexpected(checked.error());
  // The cleaner may have removed the tombstones of the restored records, in the gap or in the later segments.
  if (is_mixed || (later != nullptr && report.lacks_offsets))
    report.add({.kind = DamageKind::outdated, .from = input.log_start.value_or(Offset{0}), .to = log.log_end});
  if (active && is_as_closed && !log.quarantined) {
    if (log.log_end != active->end) {
      const Offset from = report.tail_gap ? report.tail_gap->from : active->base;
      report.add({.kind = DamageKind::corrupt_batch, .from = std::min(from, active->end), .to = active->end});
      log.active().integrity.trust = SegmentTrust::damaged;
      log.log_end = active->end;
    }
    report.tail_gap.reset();
    log.active().integrity.checksums.hash = active->checksums.hash;
  } else if (active && log.log_end > active->end) {
    input.clean = false;  // the marker is from an earlier shutdown
  }
  return first;
}

// A restart does not make a listed range trusted again. Its repair checks each segment first.
void distrust_listed_range(LogState& log) {
  if (const auto damage = log.dir->damage_of(log.partition)) distrust_segments(log, *damage);
}

std::expected<void, LogError> settle_cleaned_end(LogState& log, const LoadInput& input) {
  const Offset limit = input.manifest ? input.manifest->cleaned.value_or(log.log_start) : log.log_end;
  if (input.manifest && input.manifest->cleaned > Offset{0}) log.dir->note_cleaned(log.partition);
  return log.dir->lower_cleaned_end(log.partition, std::min(limit, log.log_end));
}

void emit_recovered(LogState& log, const LoadInput& input, const RecoveryReport& report) {
  const runtime::EventField name{"partition", log.name()};
  const runtime::EventField end{"end", log.log_end.value()};
  const runtime::EventField cut{"bytes_cut", static_cast<std::int64_t>(report.bytes_cut)};
  if (report.has(RecoveryCase::log_start_above_end) || (input.manifest && input.manifest->is_emptied)) {
    log.world.emit(EventName::log_recovered, {name, end, cut, {"restarted", 1}});
  } else {
    log.world.emit(EventName::log_recovered, {name, end, cut});
  }
}

std::expected<RecoveryReport, LogError> recover_log_files(LogState& log, LoadInput& input) {
  RecoveryReport report;
  const auto has_epochs = input.manifest && input.manifest->is_emptied ? false : read_epochs(log);
  if (!has_epochs) return std::unexpected(has_epochs.error());
  report.knows_all_epochs = input.manifest ? merge_epochs(log, *input.manifest, *has_epochs) : *has_epochs;
  // Whoever moves the log start also cuts the epochs there.
  if (!input.log_start && !log.epochs.entries().empty() && log.epochs.entries().front().start == input.superseded_start)
    input.log_start = input.superseded_start;
  if (auto opened = open_segments(log, input, report); !opened) return std::unexpected(opened.error());
  compare_segments(log, input, report);
  if (!input.manifest && has_lost_remote_checkpoint(log, input, report)) report.has_remote_checkpoint = true;
  const auto checked_from = load_segments(log, input, report);
  if (!checked_from) return std::unexpected(checked_from.error());
  if (log.quarantined) {
    log.log_end = std::max(log.log_end, log.segments.back()->base_offset());
    const Offset first = std::min(log.log_end, log.segments.front()->base_offset());
    log.log_start = log.high_watermark = std::clamp(input.log_start.value_or(first), first, log.log_end);
    // The checkpoint keeps saying what was flushed, or the next start would take the damage for a torn tail and cut it off.
    log.recovery_point = input.recovery_point.value_or(Offset{0});
    return report;
  }
  compare_tail(log, input, report);
  if (auto placed = place_offsets(log, input, report); !placed) return std::unexpected(placed.error());
  if (auto settled = settle_cleaned_end(log, input); !settled) return std::unexpected(settled.error());
  if (auto settled = settle_epochs(log, input, report); !settled) return std::unexpected(settled.error());
  distrust_listed_range(log);
  auto transactions_from = adopt_segments(log, *checked_from, report);
  if (!transactions_from) return std::unexpected(transactions_from.error());
  if (!*transactions_from && *checked_from < log.segments.size()) {
    *transactions_from = log.segments[*checked_from]->base_offset();
  }
  if (auto replayed = replay_producers(log, to_ms(log.world.wall_now()), *transactions_from, &report); !replayed) {
    if (replayed.error().code == LogError::storage_error) return log.failed(replayed.error(), "replay producers");
    report.note(RecoveryCase::flushed_chain_broken);
    if (!is_partition_log(log.partition)) {
      log.quarantine(log.log_start, "broken-chain");
      return report;
    }
    log.needs_replay = true;
    for (std::size_t i = 0; i < log.segments.size(); ++i) {
      if (i >= *checked_from || !log.segments[i]->expects_transactions()) log.segments[i]->lose_transactions();
    }
  }
  log.producers.on_high_watermark(log.high_watermark);
  log.policy_end = log.log_end;
  log.segment_created_ms = to_ms(log.world.wall_now());
  log.check_invariants();
  SQUALL_ASSERT(log.needs_replay || log.producers.end() == log.log_end, "recovery replays the producers up to the log end");
  if (report.has(RecoveryCase::unclean)) {
    emit_recovered(log, input, report);
    if (auto written = write_rebuilt_indexes(log); !written) return std::unexpected(written.error());
    // What is exposed from here on is on the disk, names and all, whatever became of the syncs before.
    if (auto synced = log.world.sync_dir(log.path); !synced) return log.failed(synced.error(), "recover");
    log.names_dirty = false;
    // The flush below has nothing to do then, but the last process may have died between a truncation and its sync.
    if (log.recovery_point == log.log_end) {
      if (auto synced = log.active().sync_records(); !synced) return log.failed(synced.error(), "recover");
    }
    if (auto flushed = log.flush_until(log.log_end); !flushed) return std::unexpected(flushed.error());
  } else if (!input.manifest) {
    // The first manifest must list every adopted segment, or the next start would take their gaps for losses.
    if (auto written = write_rebuilt_indexes(log); !written) return std::unexpected(written.error());
  }
  return report;
}

}  // namespace

std::expected<RecoveryReport, LogError> load_log(LogState& log, LoadInput& input) {
  apply_manifests(log, input);
  auto report = recover_log_files(log, input);
  log.manifest.end_recovery(input.listed ? input.listed->generation : 0, input.has_both_manifests);
  return report;
}

}  // namespace squall::log
