#include "core/log/partition/truncation_point.h"

#include <algorithm>

#include "core/log/damage/segment_check.h"
#include "core/log/damage/transaction_check.h"
#include "core/log/partition/log_state.h"

namespace squall::log {
namespace {

// Reads the whole segment, and checks every CRC.
SegmentResult<TruncationPoint> checked_truncation_point(LogState& log, Segment& segment, Offset offset) {
  constexpr SegmentError undecidable{.code = LogError::corrupt_message, .io = runtime::IoError::io_failure};
  const SegmentBounds bounds{.size = segment.size(), .base = segment.base_offset(), .next_base = end_of_segment(log, segment)};
  TruncationPoint point{.position = bounds.size, .end = bounds.base};
  const auto on_batch = [&](const BatchInfo& batch) {
    if (batch.last_offset < offset) {
      point.end = batch.next_offset();
    } else {
      point.position = std::min(point.position, batch.position);
    }
  };
  const LeaderEpochs epochs = log.epochs;
  const auto check = check_segment_file(log.world, *segment.file(), bounds, epochs, {.on_batch = on_batch});
  // The file is shorter than the segment.
  if (!check && check.error() == runtime::IoError::invalid_argument) return std::unexpected(undecidable);
  if (!check) return segment_error(check.error());
  for (const SegmentFlaw& flaw : check->flaws) {
    if (flaw.position >= point.position) break;
    if (flaw.from == offset) {
      point.position = flaw.position;
      break;
    }
    if (!flaw.to || *flaw.to > offset) return std::unexpected(undecidable);
    point.end = std::max(point.end, *flaw.to);
    point.keeps_corruption = true;
  }
  if (segment.is_damaged() && point.position == bounds.size && point.end < offset) return std::unexpected(undecidable);
  return point;
}

}  // namespace

SegmentResult<TruncationPoint> find_truncation_point(LogState& log, Segment& segment, Offset offset) {
  if (auto loaded = segment.load_indexes(); !loaded) return std::unexpected(loaded.error());
  if (offset == segment.base_offset()) return TruncationPoint{.position = 0, .end = offset};
  const auto found = segment.find(offset);
  if (!found && found.error().code != LogError::corrupt_message) return std::unexpected(found.error());
  if (const auto batch = found.value_or(std::nullopt); batch && batch->base_offset == offset && !segment.is_damaged()) {
    const auto kept_end = segment.end_offset_before(batch->position);
    if (!kept_end && kept_end.error().code != LogError::corrupt_message) return std::unexpected(kept_end.error());
    if (kept_end && *kept_end == offset) return TruncationPoint{.position = batch->position, .end = offset};
  }
  return checked_truncation_point(log, segment, offset);
}

std::optional<std::uint64_t> hash_before(const LogState& log, Segment& segment, const TruncationPoint& point) {
  if (point.position == 0) return 0;
  std::optional<std::uint64_t> hash = segment.integrity.checksums.hash;
  if (!hash || segment.is_damaged()) return std::nullopt;
  BatchScanner scanner{*segment.file(), point.position, segment.size()};
  BatchInfo batch;
  for (Offset next = point.end; scanner.position() < segment.size(); next = batch.next_offset()) {
    if (!scanner.next(batch).value_or(false) || batch.base_offset != next || batch.leader_epoch != log.epochs.at(next) ||
        !segment.verify(batch))
      return std::nullopt;
    *hash -= batch_hash(batch);
  }
  return hash;
}

}  // namespace squall::log
