// Which segments go: by age, by size, because the log start has passed them. Never one that reaches above the high watermark.
#include <algorithm>
#include <mutex>

#include "core/base/assert.h"
#include "core/log/damage/failed_read.h"
#include "core/log/partition/log_state.h"
#include "core/log/tiering/tiering.h"
#include "core/runtime/events.h"

namespace squall::log {
namespace {

// Whether the oldest segments up to `index` may go as far as the high watermark is concerned.
bool below_high_watermark(const LogState& log, std::size_t index) {
  const Offset end = index + 1 < log.segments.size() ? log.segments[index + 1]->base_offset() : log.log_end;
  return end <= log.high_watermark;
}

// An index without a checksum is rebuilt from its whole segment. Appends must not wait for that.
void prepare_segment_ages(LogState& log) {
  const bool is_tiered = log.config->remote_storage && !log.config->remote_copy_disabled;
  const std::int64_t retention_ms = is_tiered ? log.config->local_retention_ms : log.config->retention_ms;
  if (!log.config->cleanup_delete || retention_ms < 0) return;
  for (std::size_t i = 0; log.usable() && i < log.segments.size() && below_high_watermark(log, i); ++i) {
    const std::shared_ptr<Segment> segment = log.segments[i];
    if (segment->is_damaged() || !segment->had_index_files()) return;
    const auto newest_ms = read_max_timestamp(log, segment);
    if (!newest_ms) return (void)log.failed(newest_ms.error(), "retention");
    log.used(segment);
    if (*newest_ms < 0 || to_ms(log.world.wall_now()) - *newest_ms <= retention_ms) return;
  }
}

// The number of oldest segments that are too old. A segment is as old as its newest record or, if no
// record has a timestamp, as its file's last modification.
SegmentResult<std::size_t> too_old(LogState& log, std::int64_t now_ms) {
  if (!log.config->cleanup_delete || log.config->retention_ms < 0) return 0;
  const std::vector<std::shared_ptr<Segment>> segments = log.segments;
  std::size_t count = 0;
  for (; count < segments.size() && below_high_watermark(log, count); ++count) {
    if (segments[count]->is_damaged()) break;  // its age is not known
    if (segments[count]->size() == 0 && count + 1 == segments.size()) break;
    const auto newest_ms = read_max_timestamp(log, segments[count]);
    if (!newest_ms) return std::unexpected(newest_ms.error());
    log.used(segments[count]);
    std::int64_t time_ms = *newest_ms;
    if (time_ms < 0) {
      const auto modified = segments[count]->file()->modified_at();
      if (!modified) return segment_error(modified.error());
      time_ms = to_ms(*modified);
    }
    if (now_ms - time_ms <= log.config->retention_ms) break;
  }
  return count;
}

std::size_t too_much(const LogState& log) {
  if (!log.config->cleanup_delete || log.config->retention_bytes < 0) return 0;
  std::uint64_t size = 0;
  for (const auto& segment : log.segments) size += segment->size();
  const auto limit = static_cast<std::uint64_t>(log.config->retention_bytes);
  std::size_t count = 0;
  while (count < log.segments.size() && below_high_watermark(log, count)) {
    const std::uint64_t bytes = log.segments[count]->size();
    const bool is_last = count + 1 == log.segments.size();
    if (log.segments[count]->is_damaged() || (bytes == 0 && is_last) || size < limit || size - limit < bytes) break;
    size -= bytes;
    ++count;
  }
  return count;
}

std::size_t below_log_start(const LogState& log) {
  std::size_t count = 0;
  while (count + 1 < log.segments.size() && log.segments[count + 1]->base_offset() <= log.log_start) ++count;
  return count;
}

}  // namespace

std::expected<std::size_t, LogError> Log::delete_old_segments() {
  if (idle() != nullptr && idle_usable()) return 0;
  LogState& log = state();
  prepare_segment_ages(log);
  // Waits for a swap first, so that appends do not.
  log.swapping.lock();
  log.swapping.unlock();
  std::lock_guard turn{log.writing};
  const std::lock_guard no_swap{log.swapping};
  if (const auto usable = log.usable(); !usable) return std::unexpected(usable.error());
  if (log.config->remote_storage && !log.config->remote_copy_disabled)
    return delete_copied_segments(*this, below_log_start(log));
  const LogConfigRef config = log.config;
  const auto old = too_old(log, to_ms(log.world.wall_now()));
  if (!old) return log.failed(old.error(), "retention");
  if (log.config != config) return 0;  // changed while the indexes were loaded
  const std::size_t count = std::max({*old, too_much(log), below_log_start(log)});
  if (count == 0) return 0;
  // Remote records are older than the local ones that expire.
  if (count > below_log_start(log)) {
    if (auto moved = advance_remote_start(log, log.log_start); !moved) return std::unexpected(moved.error());
  }
  // All of them: the log goes on in a new, empty one.
  if (count == log.segments.size()) {
    if (auto rolled = log.roll(shared_from_this(), log.log_end); !rolled) return std::unexpected(rolled.error());
  }
  SQUALL_ASSERT(count < log.segments.size(), "retention keeps an active segment");
  const Offset start = log.segments[count]->base_offset();
  SQUALL_ASSERT(start <= log.high_watermark, "retention deletes only committed records");
  if (auto synced = log.sync_snapshots_below(start); !synced) return std::unexpected(synced.error());
  if (start > log.log_start) {
    if (log.config != config) return 0;  // changed during the disk writes: the next pass decides again
    log.log_start = start;
    log.producers.on_log_start(start);
    log.world.emit(runtime::EventName::log_start_moved, {{"partition", log.name()}, {"offset", start.value()}});
    // Durable before any file goes: names are forgotten in no order, and a start after a power cut must not take an old
    // segment that came back, with a gap behind it, for the log's beginning.
    if (auto written = log.store_log_start(); !written) return std::unexpected(written.error());
    if (log.epochs.truncate_from_start(start)) {
      if (auto written = log.write_epochs(); !written) return std::unexpected(written.error());
    }
  }
  SQUALL_ASSERT(log.segments[count]->base_offset() <= log.log_start, "retention deletes only segments below the log start");
  if (auto deleted = log.delete_segments(0, count); !deleted) return std::unexpected(deleted.error());
  return count;
}

}  // namespace squall::log
