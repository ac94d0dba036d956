#include "core/log/cleaner/consumer_read.h"

#include <algorithm>
#include <cstring>
#include <memory>
#include <utility>
#include <vector>

#include "core/base/reached.h"
#include "core/log/cleaner/coordination.h"
#include "core/log/damage/failed_read.h"
#include "core/log/partition/log_state.h"

namespace squall::log {
namespace {

struct StrippedBatches {
  std::size_t whole_bytes = 0;  // of the whole batches before any was removed
  bool has_empty = false;
  ByteBuffer last_removed{};
};

// A corrupt batch stays, so that the consumer sees the error.
StrippedBatches strip_empty_batches(ByteBuffer& bytes, Offset bound) {
  StrippedBatches result;
  std::size_t kept = 0;
  protocol::BatchCursor cursor{bytes};
  for (protocol::RecordBatchView batch; cursor.next(batch);) {
    const ByteView stored = batch.bytes();
    const bool is_empty = batch.record_count() == 0 && batch.validate();
    result.has_empty = result.has_empty || is_empty;
    if (is_empty && batch.next_offset() < bound) {
      result.last_removed.assign(stored.begin(), stored.end());
    } else {
      if (kept != result.whole_bytes) std::memmove(bytes.data() + kept, stored.data(), stored.size());
      kept += stored.size();
    }
    result.whole_bytes += stored.size();
  }
  bytes.resize(kept);
  return result;
}

FileRange range_in_memory(ByteBuffer bytes) {
  const auto owner = std::make_shared<const ByteBuffer>(std::move(bytes));
  return {.file = nullptr,
          .bytes = owner->size(),
          .memory = std::make_shared<const std::vector<MemoryPiece>>(1, MemoryPiece{.owner = owner, .bytes = *owner})};
}

// The reference is valid until the caller waits.
CompactionState::DenseRange& dense_range_of(LogState& log, const FileRange& range) {
  auto& ranges = compaction_of(log).dense_ranges;
  std::erase_if(ranges, [&](const auto& one) { return one.file.expired() || one.truncations != log.truncations; });
  const auto found = std::ranges::find_if(ranges, [&](const auto& one) { return one.file.lock() == range.file; });
  if (found != ranges.end()) return *found;
  return ranges.emplace_back(CompactionState::DenseRange{.file = range.file, .truncations = log.truncations});
}

bool is_known_dense(LogState& log, const FileRange& range) {
  const CompactionState::DenseRange& known = dense_range_of(log, range);
  return range.position >= known.begin && range.position + range.bytes <= known.end;
}

void note_dense(LogState& log, const FileRange& range, std::uint64_t bytes) {
  CompactionState::DenseRange& known = dense_range_of(log, range);
  const std::uint64_t end = range.position + bytes;
  const bool touches = range.position <= known.end && end >= known.begin;
  known.begin = touches ? std::min(known.begin, range.position) : range.position;
  known.end = touches ? std::max(known.end, end) : end;
}

// A pass raises the history before its first swap, and the checkpoint only after its last.
bool may_be_cleaned_at(LogState& log, Offset from, Offset own_start) {
  const std::optional<CompactionHistory>& history = compaction_of(log).history;
  if (from < own_start) return true;
  if (!history) return false;
  // A pass whose map fills up ends inside a segment, but empties the aborted batches in all of it.
  const std::shared_ptr<Segment> segment = log.segment_of(from);
  return (segment == nullptr ? from : segment->base_offset()) < history->cleaned_end;
}

}  // namespace

std::expected<ReadResult, LogError> read_for_consumer(Log& log, Offset from, const ReadLimits& limits, Offset own_start) {
  if (log.idle() != nullptr) return log.read(from, limits);
  LogState& state = log.state();
  for (ByteBuffer skipped;;) {
    const std::uint64_t truncations = state.truncations;
    auto result = log.read(from, limits);
    if (!result) return result;
    FileRange& range = result->range;
    if (result->readable_bytes == 0 && !skipped.empty()) {
      result->readable_bytes = skipped.size();
      result->range_bound = from;
      range = range_in_memory(std::move(skipped));
      return result;
    }
    if (range.bytes == 0 || !result->may_have_empty_batches) return result;
    if (!may_be_cleaned_at(state, from, own_start) || is_known_dense(state, range)) return result;
    ByteBuffer bytes(range.bytes);
    const auto read = runtime::pread_full(*range.file, bytes, range.position);
    if (!read) return state.failed(read.error(), "read");
    if (truncations != state.truncations) continue;
    bytes.resize(*read);
    StrippedBatches stripped = strip_empty_batches(bytes, limits.upper_bound);
    if (!stripped.has_empty) note_dense(state, range, stripped.whole_bytes);
    if (stripped.last_removed.empty()) return result;
    reached<"cleaner: a consumer's fetch skips empty batches">();
    if (!bytes.empty()) {
      range = range_in_memory(std::move(bytes));
      return result;
    }
    skipped = std::move(stripped.last_removed);
    const Offset next = protocol::RecordBatchView{skipped}.next_offset();
    // The CRC does not cover the base offset.
    if (next <= from)
      return std::unexpected(report_failed_read(log, from, from) ? LogError::corrupt_message : LogError::storage_error);
    from = next;
  }
}

FileRange remove_empty_batches(FileRange& range, Offset upper_bound) {
  std::vector<MemoryPiece> kept;
  ByteView removed;
  for (const MemoryPiece& piece : *range.memory) {
    ByteView rest = piece.bytes;
    protocol::BatchCursor cursor{piece.bytes};
    for (protocol::RecordBatchView batch; cursor.next(batch);) {
      if (batch.record_count() != 0 || batch.next_offset() >= upper_bound) continue;
      removed = batch.bytes();
      const auto before = static_cast<std::size_t>(removed.data() - rest.data());
      if (before > 0) kept.push_back({.owner = piece.owner, .bytes = rest.first(before)});
      rest = rest.subspan(before + removed.size());
      range.bytes -= removed.size();
    }
    if (!rest.empty()) kept.push_back({.owner = piece.owner, .bytes = rest});
  }
  if (removed.empty()) return {};
  FileRange last = range_in_memory({removed.begin(), removed.end()});
  range.memory = std::make_shared<const std::vector<MemoryPiece>>(std::move(kept));
  return last;
}

}  // namespace squall::log
