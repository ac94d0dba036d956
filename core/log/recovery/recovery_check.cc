// Recovery's steps over files: tidying the directory, and checking segments batch by batch.
#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "core/base/assert.h"
#include "core/base/reached.h"
#include "core/log/cleaner/swap.h"
#include "core/log/damage/segment_check.h"
#include "core/log/files.h"
#include "core/log/manifest/tail_gap.h"
#include "core/log/partition/log_state.h"
#include "core/log/recovery/recovery.h"
#include "core/log/segment/old_format.h"
#include "core/log/tiering/tiering.h"
#include "core/runtime/cost.h"
#include "core/runtime/events.h"

namespace squall::log {

using runtime::EventName;

namespace {

bool ends_with_any(std::string_view name, std::initializer_list<std::string_view> suffixes) {
  return std::ranges::any_of(suffixes, [&](std::string_view suffix) { return name.ends_with(suffix); });
}

std::expected<void, LogError> remove(LogState& log, const std::string& name) {
  if (auto removed = remove_if_exists(log.world, log.path + "/" + name); !removed) return log.failed(removed.error(), "load");
  return {};
}

// Reads a segment's bytes in order, whole batches at a time; and writes those that were never flushed again, as they were read
// and checked. After a failed sync the page cache shows bytes that the disk lacks and counts them as saved (fsyncgate): another
// process cannot tell, and no later sync would write them.
class BatchReader {
 public:
  BatchReader(runtime::File& file, std::uint64_t end) : file_{file}, end_{end} {}

  // What lies from `position` on is to be written again. The first call counts.
  void write_again_from(std::uint64_t position) {
    if (!again_from_) again_from_ = position;
  }
  // Writes again what is to be, below `position`. Everything below was returned by `at`, and lies in the buffer.
  runtime::Result<void> write_again_until(std::uint64_t position) {
    if (!again_from_ || *again_from_ >= position) return {};
    const ByteView bytes = view(*again_from_).first(static_cast<std::size_t>(position - *again_from_));
    const std::uint64_t at = std::exchange(*again_from_, position);
    return runtime::pwrite_all(file_, bytes, at);
  }

  // The batch at `position`; nothing where none begins or it reaches beyond the end.
  runtime::Result<std::optional<protocol::RecordBatchView>> at(std::uint64_t position) {
    if (end_ - position < protocol::batch_header_bytes) return std::nullopt;
    if (auto held = hold(position, protocol::batch_header_bytes); !held) return std::unexpected(held.error());
    if (held_ < protocol::batch_header_bytes) return std::nullopt;
    const protocol::RecordBatchView header{view(position)};
    const auto frame = header.validate_frame();
    if (!frame && frame.error() != protocol::BatchError::truncated) return std::nullopt;
    const std::size_t bytes = header.size_bytes();
    if (bytes > end_ - position) return std::nullopt;
    if (auto held = hold(position, bytes); !held) return std::unexpected(held.error());
    if (from_ + held_ < position + bytes) return std::nullopt;
    return protocol::RecordBatchView{view(position)};
  }

 private:
  [[nodiscard]] ByteView view(std::uint64_t position) const {
    const auto skip = static_cast<std::size_t>(position - from_);
    return ByteView{buffer_}.subspan(skip, held_ - skip);
  }
  // [position, position + bytes) is in the buffer, if the file has it.
  runtime::Result<void> hold(std::uint64_t position, std::size_t bytes) {
    if (position >= from_ && position + bytes <= from_ + held_) return {};
    if (auto done = write_again_until(position); !done) return done;
    constexpr std::size_t chunk = 256U << 10;
    const auto wanted = static_cast<std::size_t>(std::min<std::uint64_t>(std::max(bytes, chunk), end_ - position));
    if (buffer_.size() < wanted) buffer_.resize(wanted);
    held_ = 0;
    const auto read = runtime::pread_full(file_, MutableBytes{buffer_}.first(wanted), position);
    if (!read) return std::unexpected(read.error());
    from_ = position;
    held_ = *read;
    return {};
  }

  runtime::File& file_;
  std::uint64_t end_;
  ByteBuffer buffer_;
  std::uint64_t from_ = 0;
  std::size_t held_ = 0;
  std::optional<std::uint64_t> again_from_;
};

enum class Found : std::uint8_t { whole, cut, broken };

// Checks the base offset and the leader epoch, which the CRC does not cover.
class HeaderCheck {
 public:
  // `batch_end` is an offset at which a batch is known to end, or 0.
  HeaderCheck(const LeaderEpochs& epochs, bool knows_all_epochs, Offset batch_end)
      : has_checkpoint_{knows_all_epochs && !epochs.entries().empty()}, latest_{epochs.latest()}, batch_end_{batch_end} {}

  // An epoch is checkpointed before its first batch, and is removed only if its batches are about to be truncated.
  [[nodiscard]] bool has_unknown_epoch(const protocol::RecordBatchView& batch) const {
    return has_checkpoint_ && batch.partition_leader_epoch() > latest_;
  }
  // If an intact batch does not fit after a batch that follows a gap, the base offset of either may be corrupt.
  // If it would not fit without the gap either, its own is wrong, as after a torn write.
  [[nodiscard]] bool follows_gap(Offset base) const { return last_gap_ && base > last_gap_->from; }
  void accept(const BatchInfo& batch, std::int32_t records, Offset expected) {
    lacks_offsets_ = lacks_offsets_ || expected + records != batch.next_offset();
    last_gap_.reset();
    if (gaps_) gaps_->to = batch.next_offset();
    if (batch.base_offset == expected) {
      resumes_after_gap_ = gaps_.has_value();
      return;
    }
    last_gap_ = Damage{.kind = DamageKind::corrupt_batch, .from = expected, .to = batch.next_offset()};
    if (!gaps_) gaps_ = last_gap_;
    skips_batch_end_ = skips_batch_end_ || (expected < batch_end_ && batch_end_ < batch.next_offset());
  }
  [[nodiscard]] bool lacks_offsets() const { return lacks_offsets_; }
  [[nodiscard]] std::optional<Damage> tail_gap() const {
    return !resumes_after_gap_ || skips_batch_end_ ? gaps_ : std::nullopt;
  }

 private:
  bool has_checkpoint_;
  LeaderEpoch latest_;
  Offset batch_end_;
  std::optional<Damage> last_gap_;  // from the expected offset to the end of the previous batch
  std::optional<Damage> gaps_;      // from the first gap to the end of the previous batch
  bool resumes_after_gap_ = false;
  bool skips_batch_end_ = false;
  bool lacks_offsets_ = false;
};

// Empties the segment's state, or sets it to the checkpoint and `next` to its end.
std::expected<void, LogError> begin_check(LogState& log, Segment& segment, Offset& next, RecoveryReport& report) {
  segment.restart();
  if (!report.checkpoint || report.checkpoint->segment.base != segment.base_offset()) return {};
  const auto resumed = segment.resume(report.checkpoint->segment, report.checkpoint->offsets, report.checkpoint->times);
  if (resumed) {
    reached<"log: recovery begins at a checkpoint">();
    next = report.checkpoint->segment.end;
    return {};
  }
  if (resumed.error().code != LogError::corrupt_message) return log.failed(resumed.error(), "recover");
  report.checkpoint.reset();
  segment.restart();
  return {};
}

// Rows 7, 8, 10 and 11 for one segment. `next`: the first offset that the segment may hold; afterwards, its end.
std::expected<Found, LogError> check_segment(LogState& log, Segment& segment, Offset recovery_point, Offset& next,
                                             HeaderCheck& headers, RecoveryReport& report) {
  const std::uint64_t end = segment.size();
  BatchReader reader{*segment.file(), end};
  if (auto begun = begin_check(log, segment, next, report); !begun) return std::unexpected(begun.error());
  Found end_found = Found::whole;
  while (segment.size() < end) {
    const auto read = reader.at(segment.size());
    if (!read) return log.failed(read.error(), "recover");
    bool good = read->has_value();
    if (good) {
      const protocol::RecordBatchView& batch = **read;
      log.world.charge(runtime::Cost::checksummed_byte, batch.size_bytes());
      const auto valid = batch.validate();
      const bool flushed = batch.last_offset() < recovery_point;
      good = batch.base_offset() >= next && batch.last_offset_delta() >= 0 && segment.fits(batch.last_offset());
      if (valid && !good && headers.follows_gap(batch.base_offset())) return Found::broken;
      const bool has_bad_epoch = headers.has_unknown_epoch(batch);
      if (batch.partition_leader_epoch() <= log.epochs.latest() && !has_expected_epoch(batch, log.epochs) &&
          !segment.is_damaged()) {
        segment.integrity.trust = SegmentTrust::unverified;
        segment.integrity.appended_from.reset();
      }
      if (good && (!valid || has_bad_epoch)) {
        good = flushed;
        if (flushed) {
          report.note(RecoveryCase::flushed_batch_corrupt);
          report.add({.kind = DamageKind::corrupt_batch, .from = batch.base_offset(), .to = batch.next_offset()});
          segment.integrity = {.checksums = {}, .trust = SegmentTrust::damaged};
          log.world.emit(EventName::checkpoint_ignored, {{"partition", log.name()},
                                                         {"file", log_suffix},
                                                         {"at", batch.base_offset().value()},
                                                         {"reason", "corrupt-batch"}});
        }
      }
      if (good) {
        if (!flushed) reader.write_again_from(segment.size());
        const BatchInfo info = describe(batch, segment.size());
        headers.accept(info, batch.record_count(), next);
        if (!has_bad_epoch && info.leader_epoch > log.epochs.latest()) {
          log.epochs_dirty = log.epochs.assign(info.leader_epoch, info.base_offset) || log.epochs_dirty;
        }
        segment.note(info, log.config->index_interval_bytes);
        next = info.next_offset();
      }
    }
    if (!good) {
      if (next < recovery_point) return Found::broken;
      const auto is_old = is_old_message(*segment.file(), segment.size(), end);
      if (!is_old) return log.failed(is_old.error(), "recover");
      if (*is_old) return Found::broken;  // intact records are no torn write
      end_found = Found::cut;
      break;
    }
  }
  if (auto written = reader.write_again_until(segment.size()); !written) return log.failed(written.error(), "recover");
  return end_found;
}

std::expected<void, LogError> cut_tail(LogState& log, Segment& segment, std::uint64_t end, RecoveryReport& report) {
  report.note(RecoveryCase::torn_tail);
  report.bytes_cut += end - segment.size();
  if (auto cut = segment.file()->truncate(segment.size()); !cut) return log.failed(cut.error(), "recover");
  if (auto synced = segment.sync_records(); !synced) return log.failed(synced.error(), "recover");
  return {};
}

// Row 11. Returns the segment's end.
std::expected<Offset, LogError> keep_broken_segment(LogState& log, std::size_t index, std::uint64_t size, Offset from,
                                                    Offset recovery_point, RecoveryReport& report) {
  Segment& segment = *log.segments[index];
  segment.keep_unreadable(size);
  log.world.emit(EventName::log_quarantined, {{"partition", log.name()}, {"at", from.value()}, {"reason", "broken-chain"}});
  const auto check = check_segment_file(
      log.world, *segment.file(), {.size = size, .base = segment.base_offset(), .recovery_point = recovery_point}, log.epochs);
  if (!check) return log.failed(check.error(), "recover");
  const Offset end =
      index + 1 < log.segments.size() ? log.segments[index + 1]->base_offset() : std::max(recovery_point, check->end);
  report.has_lost_tail = index + 1 == log.segments.size() && check->end < recovery_point;
  if (!check->flaws.empty()) from = std::min(from, check->flaws.front().from);
  report.add({.kind = DamageKind::unreadable, .from = std::min(from, end), .to = end});
  return end;
}

// Kafka's cleaner leaves gaps between segments, and writes its checkpoint only after the last swap. Other gaps are lost writes.
bool was_cleaned_before(const LogState& log, std::size_t index, const RecoveryReport& report) {
  if (log.segments[index]->base_offset() <= log.dir->cleaned_end(log.partition)) return true;
  if (index == 0 || log.manifest.generation() > 0 || !is_partition_log(log.partition)) return false;
  const Offset previous = log.segments[index - 1]->base_offset();
  return report.has_file(previous, ".log.swap") || report.has_file(previous, ".log.deleted");
}

// Kafka's followers copy the gaps of compacted logs, so a log without a manifest is examined once its cleanup policy is known.
void note_flushed_gap(LogState& log, Segment& previous, Offset from, Offset to, RecoveryReport& report) {
  previous.integrity.checksums.hash.reset();
  const bool is_loss = log.manifest.generation() > 0 && is_partition_log(log.partition) &&
                       is_lost_tail_range(from, to, log.manifest.compacted_end());
  if (!is_loss) return log.suspects.change().push_back(previous.base_offset());
  previous.integrity.recorded_size = previous.size() + unknown_segment_size;
  previous.integrity.trust = SegmentTrust::damaged;
  report.add({.kind = DamageKind::segment_missing, .from = from, .to = to});
}

std::vector<Offset> segment_bases(std::span<const runtime::DirectoryEntry> entries) {
  std::vector<Offset> bases;
  for (const auto& entry : entries) {
    const auto name = parse_segment_file_name(entry.name);
    if (!entry.is_directory && name && name->suffix == log_suffix) bases.push_back(name->base);
  }
  return bases;
}

// Row 4.
std::vector<std::string> find_orphan_indexes(std::span<const runtime::DirectoryEntry> entries, std::span<const Offset> bases,
                                             RecoveryReport& report) {
  std::vector<std::string> orphans;
  for (const auto& entry : entries) {
    if (entry.is_directory || !ends_with_any(entry.name, {index_suffix, time_index_suffix, transaction_index_suffix})) continue;
    const auto name = parse_segment_file_name(entry.name);
    if (!name || std::ranges::binary_search(bases, name->base)) continue;
    reached<"log: a start finds an index without its segment">();
    report.note(RecoveryCase::orphan_index);
    orphans.push_back(entry.name);
  }
  return orphans;
}

}  // namespace

std::expected<void, LogError> remove_files_durably(LogState& log, std::span<const std::string> names) {
  if (names.empty()) return {};
  for (const std::string& name : names) {
    if (auto removed = remove(log, name); !removed) return removed;
  }
  if (auto synced = log.world.sync_dir(log.path); !synced) return log.failed(synced.error(), "load");
  return {};
}

std::expected<std::vector<Offset>, LogError> tidy_directory(LogState& log, LoadInput& input, RecoveryReport& report) {
  auto entries = log.world.list(log.path);
  if (!entries) return log.failed(entries.error(), "load");
  report.files = *std::move(entries);
  // The last process may have died before the manifest's rename was durable.
  if (!input.clean && input.manifest) {
    if (auto synced = log.world.sync_dir(log.path); !synced) return log.failed(synced.error(), "load");
  }
  const auto has_changed = recover_swaps(log, report.files, report);
  if (!has_changed) return std::unexpected(has_changed.error());
  if (*has_changed) {
    entries = log.world.list(log.path);
    if (!entries) return log.failed(entries.error(), "load");
    std::erase_if(report.files, [](const auto& entry) { return !entry.name.ends_with(swap_suffix); });
    report.files.insert(report.files.end(), entries->begin(), entries->end());
    std::ranges::sort(report.files, {}, &runtime::DirectoryEntry::name);
  }
  report.has_remote_checkpoint = std::ranges::count(report.files, remote_checkpoint_name, &runtime::DirectoryEntry::name) > 0;
  log.has_recovery_checkpoint = std::ranges::count(report.files, recovery_checkpoint_name, &runtime::DirectoryEntry::name) > 0;
  std::vector<Offset> bases = segment_bases(report.files);
  const auto completed = input.manifest ? add_missing_segments(log, *input.manifest, bases, report)
                                        : infer_missing_segments(log, input, bases, report);
  if (!completed) return std::unexpected(completed.error());
  std::vector<std::string> orphans = find_orphan_indexes(report.files, bases, report);
  const auto has = [&](std::string_view name) {
    return std::ranges::count(report.files, name, &runtime::DirectoryEntry::name) > 0;
  };
  // A release that writes version 1 has used the log since this copy was written.
  if (has(version_1_copy_name) && has(log_manifest_copy_name) && !has(last_use_marker_name))
    orphans.emplace_back(log_manifest_copy_name);
  if (auto removed = remove_files_durably(log, orphans); !removed) return std::unexpected(removed.error());
  for (const auto& entry : report.files) {
    if (entry.is_directory || is_last_use_marker(entry.name)) continue;
    if (!ends_with_any(entry.name, {deleted_suffix, cleaned_suffix, temporary_suffix})) continue;
    report.note(entry.name.ends_with(deleted_suffix) ? RecoveryCase::deleted_file : RecoveryCase::unfinished_file);
    if (auto removed = remove(log, entry.name); !removed) return std::unexpected(removed.error());
  }
  return bases;
}

std::expected<void, LogError> check_segments(LogState& log, std::size_t first, Offset log_start, Offset recovery_point,
                                             RecoveryReport& report) {
  const bool epochs_known = !log.epochs.entries().empty();
  Offset next = log.segments[first]->base_offset();
  // The cleaner may have removed the batch that ended at the recovery point.
  HeaderCheck headers{log.epochs, report.knows_all_epochs, log.dir->cleaned_end(log.partition) ? Offset{0} : recovery_point};
  std::size_t keep = log.segments.size();
  for (std::size_t i = first; i < keep; ++i) {
    Segment& segment = *log.segments[i];
    const bool gap = i > first && segment.base_offset() != next;
    const bool may_have_gaps = segment.base_offset() > next && was_cleaned_before(log, i, report);
    // A power cut can restore a deleted segment, so the previous one may end below the log start.
    if (gap && !may_have_gaps && std::max(next, log_start) >= recovery_point) {
      reached<"log: a start finds a segment missing">();
      report.note(RecoveryCase::missing_segment);
      keep = i;
      break;
    }
    if (gap && !may_have_gaps)
      note_flushed_gap(log, *log.segments[i - 1], std::max(next, log_start), segment.base_offset(), report);
    if (segment.is_damaged() && i + 1 < keep) {
      segment.lose_transactions();
      next = log.segments[i + 1]->base_offset();
      continue;
    }
    next = std::max(next, segment.base_offset());
    const std::uint64_t end = segment.size();
    const auto found = check_segment(log, segment, recovery_point, next, headers, report);
    if (!found) return std::unexpected(found.error());
    if (*found == Found::broken) {
      report.note(RecoveryCase::flushed_chain_broken);
      if (!is_partition_log(log.partition)) {
        log.log_end = next;
        log.quarantine(next, "broken-chain");
        return {};
      }
      const auto kept = keep_broken_segment(log, i, end, next, recovery_point, report);
      if (!kept) return std::unexpected(kept.error());
      next = *kept;
    }
    if (*found == Found::cut) {
      reached<"log: a start cuts off a torn batch">();
      if (auto cut = cut_tail(log, segment, end, report); !cut) return cut;
      keep = i + 1;
    }
    if (i + 1 < keep) segment.seal();
  }
  log.log_end = next;
  report.tail_gap = headers.tail_gap();
  report.lacks_offsets = headers.lacks_offsets();
  if (!epochs_known && log.epochs.entries().empty()) log.epochs_dirty = false;
  if (keep == log.segments.size()) return {};
  for (std::size_t i = keep; i < log.segments.size(); ++i) report.bytes_cut += log.segments[i]->size();
  if (auto deleted = log.delete_segments(keep, log.segments.size() - keep); !deleted) return deleted;
  if (auto synced = log.world.sync_dir(log.path); !synced) return log.failed(synced.error(), "recover");
  // The last one that stayed had been sealed in the belief that another follows.
  if (log.active().sealed()) {
    const auto tail = log.active().rescan_tail();
    if (!tail) return log.failed(tail.error(), "recover");
  }
  return {};
}

}  // namespace squall::log
