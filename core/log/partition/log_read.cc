// Reading: file ranges, offsets by timestamp, aborted transactions.
#include <algorithm>
#include <mutex>
#include <utility>

#include "core/base/assert.h"
#include "core/base/reached.h"
#include "core/log/damage/examine.h"
#include "core/log/damage/failed_read.h"
#include "core/log/damage/transaction_check.h"
#include "core/log/partition/log_state.h"
#include "core/log/partition/validation.h"

namespace squall::log {
namespace {

struct Place {
  std::shared_ptr<Segment> segment;
  OffsetIndex::Place batch;
};

// The one behind `segment`, which may have left the log while somebody waited; null: there is none.
std::shared_ptr<Segment> segment_after(const LogState& log, const Segment& segment) {
  const auto next =
      std::ranges::upper_bound(log.segments, segment.base_offset(), {}, [](const auto& other) { return other->base_offset(); });
  return next == log.segments.end() ? nullptr : *next;
}

// Readers of the metadata log check each batch themselves.
bool needs_verification(const LogState& log, const Segment& segment) {
  return segment.integrity.trust != SegmentTrust::verified && is_partition_log(log.partition);
}

bool is_outdated(const LogState& log) {
  return log.dir->damage_of(log.partition).value_or(Damage{}).kind == DamageKind::outdated;
}

// The batch that holds `offset`, or the first one above it. Nothing if there is none.
std::expected<std::optional<Place>, LogError> place_of(LogState& log, Offset offset) {
  std::shared_ptr<Segment> segment = log.segment_of(offset);
  if (segment == nullptr && !log.segments.empty()) segment = log.segments.front();
  while (segment != nullptr) {
    const auto found = segment->locate(offset);
    if (!found) return report_failed_read(log, segment, found.error(), "read");
    log.used(segment);
    if (*found) return Place{std::move(segment), **found};
    if (needs_verification(log, *segment) && !log.truncating && offset < log.log_end) {
      if (!verify_for_use(log, segment)) return std::unexpected(LogError::storage_error);
      continue;
    }
    segment = segment_after(log, *segment);  // nothing there: an empty segment, or a gap
  }
  return std::nullopt;
}

// Where in `segment` the batches below `bound` end.
std::expected<std::uint64_t, LogError> end_position(LogState& log, const std::shared_ptr<Segment>& segment, Offset bound) {
  // Offset and size are taken together, without a wait between: an append moves both (KAFKA-9835).
  const std::uint64_t size = segment->size();
  if (bound >= log.log_end && !log.truncating) return size;
  const auto next = segment_after(log, *segment);
  if (next != nullptr && bound >= next->base_offset()) return size;
  const auto found = segment->locate(bound);
  if (!found) return report_failed_read(log, segment, found.error(), "read");
  return *found ? (*found)->position : std::min(size, segment->size());  // it may have been truncated meanwhile
}

// `bytes` from `first` on without the batch that they would cut in two, as far as its boundaries are known: nobody can use a
// piece of it, and it would be sent again.
std::uint64_t whole_batches(const Segment& segment, const OffsetIndex::Place& first, std::uint64_t bytes, std::uint64_t end) {
  if (bytes < first.bytes) return 0;
  if (first.position + bytes == end) return bytes;
  const auto cut = segment.cut_batch(first.position + bytes);
  return cut ? *cut - first.position : bytes;
}

// The first record of `batch` that satisfies `wanted`, its bytes read from `segment`.
template <class Wanted>
std::expected<std::optional<TimestampOffset>, LogError> find_record(LogState& log, const std::shared_ptr<Segment>& segment,
                                                                    const BatchInfo& info, Wanted wanted) {
  ByteBuffer bytes(info.bytes);
  const auto read = runtime::pread_full(*segment->file(), bytes, info.position);
  if (!read) return log.failed(read.error(), "read");
  const protocol::RecordBatchView batch{bytes};
  if (*read < bytes.size() || !batch.validate())
    return report_failed_read(log, segment, {.code = LogError::corrupt_message}, "read");
  protocol::Compressor compressor;
  ByteBuffer scratch;
  auto reader = protocol::RecordReader::open(batch, compressor, scratch, decompressed_bytes_max);
  if (!reader) {
    const bool too_large = reader.error() == protocol::BatchError::too_large;
    return std::unexpected(too_large ? LogError::message_too_large : LogError::corrupt_message);
  }
  for (protocol::RecordView record; reader->next(record);) {
    if (wanted(record)) return TimestampOffset{record.timestamp_ms, record.offset, batch.partition_leader_epoch()};
  }
  return std::nullopt;
}

std::expected<ReadResult, LogError> read_range(LogState& log, Offset from, const ReadLimits& limits) {
  while (true) {
    if (const auto usable = log.usable(); !usable) return std::unexpected(usable.error());
    if (from < log.log_start || from > log.log_end) return std::unexpected(LogError::offset_out_of_range);
    ReadResult result{.range = {},
                      .log_start_offset = log.first_offset(),
                      .high_watermark = log.high_watermark,
                      .last_stable_offset = log.last_stable()};
    SQUALL_ASSERT(log.high_watermark <= log.log_end, "a reader never sees a high watermark above the log end");
    const Offset bound = std::min(limits.upper_bound, log.log_end);
    if (from >= bound || (limits.max_bytes == 0 && !limits.min_one_message)) return result;
    if (is_outdated(log)) return std::unexpected(LogError::storage_error);
    const std::uint64_t truncations = log.truncations;
    const auto place = place_of(log, from);
    if (!place) return std::unexpected(place.error());
    if (!*place) {
      if (truncations != log.truncations) continue;
      return result;
    }
    const auto end = end_position(log, (*place)->segment, bound);
    if (!end) return std::unexpected(end.error());
    // A file may have been copied over a closed segment since its last check. A follower would keep those batches for good.
    if (Segment& segment = *(*place)->segment; (*place)->batch.position == 0 && segment.sealed() &&
                                               !needs_verification(log, segment) && is_partition_log(log.partition)) {
      segment.integrity.is_first_batch_checked = false;
      if (belongs_elsewhere(log, (*place)->segment)) return std::unexpected(LogError::storage_error);
    }
    if (truncations != log.truncations) {
      reached<"log: a log is cut while it is read">();
      continue;  // what was found may be gone (KAFKA-18723)
    }
    const OffsetIndex::Place& first = (*place)->batch;
    const bool is_unchecked = needs_verification(log, *(*place)->segment);
    const bool passes_bound = *end < first.position + first.bytes;
    if (passes_bound && is_unchecked) {  // its base offset or its length may be corrupt
      if (!verify_for_use(log, (*place)->segment)) return std::unexpected(LogError::storage_error);
      continue;
    }
    if (*end <= first.position) return result;  // the bound lies in or before this batch
    if (passes_bound) return report_failed_read(log, (*place)->segment, {.code = LogError::corrupt_message}, "read");
    const std::uint64_t room = limits.min_one_message ? std::max(limits.max_bytes, first.bytes) : limits.max_bytes;
    result.readable_bytes = std::min(*end - first.position, room);
    std::uint64_t bytes = whole_batches(*(*place)->segment, first, result.readable_bytes, *end);
    if (bytes > 0 && is_unchecked) {
      const auto verified =
          verify_range(log, (*place)->segment, std::max(from, (*place)->segment->base_offset()), first.position, bytes);
      if (!verified) return std::unexpected(verified.error());
      if (*verified == 0) continue;
      bytes = *verified;
    }
    const auto next = segment_after(log, *(*place)->segment);
    result.has_later_segment = bytes > 0 && next != nullptr && next->base_offset() < bound;
    result.range_bound = result.has_later_segment ? next->base_offset() : bound;
    if (first.position + bytes < *end) {
      result.range_bound =
          std::min(result.range_bound, (*place)->segment->offset_after(first.position + bytes).value_or(bound));
    }
    result.may_have_empty_batches = (*place)->segment->may_have_empty_batches();
    if (bytes > 0) result.range = {(*place)->segment->file(), first.position, bytes};
    return result;
  }
}

std::expected<std::optional<TimestampOffset>, LogError> find_timestamp_offset(LogState& log, std::int64_t timestamp_ms,
                                                                              Offset upper_bound) {
  if (const auto usable = log.usable(); !usable) return std::unexpected(usable.error());
  const std::vector<std::shared_ptr<Segment>> segments = log.segments;
  for (const auto& segment : segments) {
    if (segment->is_damaged()) return std::unexpected(LogError::storage_error);
    const auto newest = read_max_timestamp(log, segment);
    if (!newest) return report_failed_read(log, segment, newest.error(), "read");
    log.used(segment);
    if (*newest < timestamp_ms) continue;
    const auto first = segment->find_timestamp(timestamp_ms, log.log_start);
    log.used(segment);
    if (!first) return report_failed_read(log, segment, first.error(), "read");
    if (!*first) continue;
    BatchScanner scanner{*segment->file(), (*first)->position, segment->size()};
    BatchInfo batch;
    while (true) {
      const auto more = scanner.next(batch);
      if (!more) return report_failed_read(log, segment, more.error(), "read");
      if (!*more) break;
      if (batch.base_offset >= upper_bound) return std::nullopt;
      if (batch.last_offset < log.log_start) continue;
      if (batch.max_timestamp_ms < timestamp_ms) {
        if (const auto intact = segment->verify(batch); !intact)
          return report_failed_read(log, segment, intact.error(), "read");
        continue;
      }
      auto found = find_record(log, segment, batch, [&](const protocol::RecordView& record) {
        return record.timestamp_ms >= timestamp_ms && record.offset >= log.log_start;
      });
      if (!found) return found;
      if (!*found) continue;
      if ((*found)->offset >= upper_bound) return std::nullopt;
      return found;
    }
  }
  return std::nullopt;
}

// Without the indexes, which count the timestamps of batches that compaction has emptied.
std::expected<std::optional<TimestampOffset>, LogError> scan_for_max_timestamp(
    LogState& log, std::span<const std::shared_ptr<Segment>> segments) {
  std::shared_ptr<Segment> best_segment;
  BatchInfo best;
  for (const auto& segment : segments) {
    BatchScanner scanner{*segment->file(), 0, segment->size()};
    BatchInfo batch;
    while (true) {
      const auto more = scanner.next(batch);
      if (!more) return report_failed_read(log, segment, more.error(), "read");
      if (!*more) break;
      if (batch.bytes == protocol::batch_header_bytes || batch.max_timestamp_ms <= best.max_timestamp_ms) continue;
      best = batch;
      best_segment = segment;
    }
    log.world.yield();
  }
  if (best_segment == nullptr) return std::nullopt;
  return find_record(log, best_segment, best,
                     [&](const protocol::RecordView& record) { return record.timestamp_ms >= best.max_timestamp_ms; });
}

std::expected<std::optional<TimestampOffset>, LogError> find_max_timestamp(LogState& log) {
  if (const auto usable = log.usable(); !usable) return std::unexpected(usable.error());
  std::shared_ptr<Segment> best;
  std::int64_t newest = -1;
  const std::vector<std::shared_ptr<Segment>> segments = log.segments;
  for (const auto& segment : segments) {
    if (segment->is_damaged()) return std::unexpected(LogError::storage_error);
    const auto timestamp_ms = read_max_timestamp(log, segment);
    if (!timestamp_ms) return report_failed_read(log, segment, timestamp_ms.error(), "read");
    log.used(segment);
    if (*timestamp_ms <= newest) continue;
    newest = *timestamp_ms;
    best = segment;
  }
  if (best == nullptr) return std::nullopt;
  const auto batch = best->find_timestamp(newest, log.log_start);
  log.used(best);
  if (!batch) return report_failed_read(log, best, batch.error(), "read");
  if (!*batch) return std::nullopt;
  const auto found =
      find_record(log, best, **batch, [&](const protocol::RecordView& record) { return record.timestamp_ms >= newest; });
  return found && !*found ? scan_for_max_timestamp(log, segments) : found;
}

std::expected<std::vector<AbortedTransaction>, LogError> collect_aborted(LogState& log, Offset from, Offset upper_bound) {
  if (const auto usable = log.usable(); !usable) return std::unexpected(usable.error());
  std::vector<AbortedTransaction> aborted;
  std::shared_ptr<Segment> segment = log.segment_of(from);
  if (segment == nullptr && !log.segments.empty()) segment = log.segments.front();
  for (; segment != nullptr; segment = segment_after(log, *segment)) {
    // The start may have built this index without the missing records.
    if (segment->is_damaged() && !segment->integrity.checksums.hash &&
        log.dir->damage_of(log.partition).value_or(Damage{}).kind == DamageKind::segment_missing)
      return std::unexpected(LogError::storage_error);
    const auto index = load_transaction_index(log, segment);
    // Retention or a truncation may have removed the segment meanwhile. The caller checks that its records are still there.
    if (!index && log.usable() && log.segment_of(segment->base_offset()) != segment) continue;
    if (!index) return std::unexpected(index.error());
    if ((*index)->entries().empty()) continue;
    log.used(segment);
    const auto& entries = (*index)->entries();
    const auto first = std::ranges::lower_bound(entries, from, {}, &TransactionIndex::Entry::last_offset);
    for (const TransactionIndex::Entry& entry : std::span{first, entries.end()}) {
      if (entry.first_offset < upper_bound) {
        aborted.push_back({entry.producer_id, entry.first_offset});
      }
      // Every transaction that begins below is decided here: what lies further on cannot reach back (KIP-98).
      if (entry.last_stable_offset >= upper_bound) return aborted;
    }
  }
  return aborted;
}

// A truncation is counted when it starts, and shortens the files some waits later. This value changes then.
std::uint64_t bytes_during_truncation(const LogState& log) {
  if (!log.truncating) return 0;
  std::uint64_t bytes = 0;
  for (const auto& segment : log.segments) bytes += segment->size();
  return bytes;
}

// A search that overlaps a swap or a truncation can skip segments or use the wrong index, so it starts again.
template <class Search>
auto between_swaps(LogState& log, Search search) {
  while (true) {
    const std::uint64_t swaps = log.swaps;
    const std::uint64_t truncations = log.truncations;
    const std::uint64_t bytes = bytes_during_truncation(log);
    auto result = search();
    // No segment is examined during a truncation, so this error does not show damage.
    if (!result && result.error() == LogError::storage_error && log.truncating && is_partition_log(log.partition)) {
      const std::lock_guard truncation_ended{log.writing};
      if (!log.truncating) continue;
    }
    if (bytes != bytes_during_truncation(log)) continue;
    if (swaps == log.swaps && truncations == log.truncations) return result;
    if (swaps != log.swaps) reached<"cleaner: segments are swapped during a read">();
  }
}

}  // namespace

std::expected<ReadResult, LogError> Log::read(Offset from, const ReadLimits& limits) {
  if (idle() != nullptr && from == Offset{0} && idle_usable())
    return ReadResult{.range = {}, .log_start_offset = from, .high_watermark = from, .last_stable_offset = from};
  return between_swaps(state(), [&] { return read_range(state(), from, limits); });
}

std::expected<std::optional<TimestampOffset>, LogError> Log::offset_for_timestamp(std::int64_t timestamp_ms,
                                                                                  Offset upper_bound) {
  return between_swaps(state(), [&] { return find_timestamp_offset(state(), timestamp_ms, upper_bound); });
}

std::expected<std::optional<TimestampOffset>, LogError> Log::offset_of_max_timestamp() {
  return between_swaps(state(), [&] { return find_max_timestamp(state()); });
}

std::expected<std::vector<AbortedTransaction>, LogError> Log::aborted_transactions(Offset from, Offset upper_bound) {
  return between_swaps(state(), [&] { return collect_aborted(state(), from, upper_bound); });
}

}  // namespace squall::log
