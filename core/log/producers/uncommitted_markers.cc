#include "core/log/producers/uncommitted_markers.h"

#include <algorithm>
#include <functional>
#include <map>

#include "core/base/reached.h"
#include "core/log/files.h"
#include "core/log/partition/log_state.h"
#include "core/log/producers/producer_snapshot.h"
#include "core/log/recovery/replay_check.h"

namespace squall::log {
namespace {

struct OpenTransactionsAt {
  Offset offset;
  std::map<ProducerId, Offset> first_offsets{};
};

// Visits the transactional batches and markers from `from` up to the end of the producer state.
SegmentResult<void> scan_transactional_batches(LogState& log, Offset from, const std::function<void(const BatchInfo&)>& visit) {
  constexpr SegmentError corrupt{.code = LogError::corrupt_message};
  const Offset first_base = log.segment_of(from)->base_offset();
  Offset next = first_base;
  for (const std::shared_ptr<Segment>& segment : std::vector{log.segments}) {
    if (segment->base_offset() < first_base || segment->base_offset() >= log.producers.end()) continue;
    if (segment->is_damaged()) return std::unexpected(corrupt);
    std::uint64_t position = 0;
    if (segment->base_offset() < from) {
      const auto found = segment->find(from);
      if (!found) return std::unexpected(found.error());
      log.used(segment);
      position = found->value_or(BatchInfo{.position = segment->size()}).position;
    }
    BatchScanner scanner{*segment->file(), position, segment->size()};
    ReplayCheck check{*segment->file(), false};
    for (BatchInfo batch; scanner.position() < segment->size(); next = batch.next_offset()) {
      const auto more = scanner.next(batch);
      if (!more) return std::unexpected(more.error());
      if (!*more || batch.base_offset < next || batch.last_offset >= log.log_end) return std::unexpected(corrupt);
      if (const auto checked = check.add(batch); !checked) return std::unexpected(checked.error());
      if (batch.transactional && batch.base_offset < log.producers.end()) visit(batch);
    }
    if (auto checked = check.end_run(); !checked) return checked;
  }
  return {};
}

// A snapshot lacks the producer of a marker only after its expiry or a producer reset. So a log without such a producer is
// searched only over a short range, and its read errors are left to its readers.
SegmentResult<bool> has_marker_from(LogState& log, Offset from) {
  constexpr std::int64_t short_range_offsets = 10'000;
  const bool had_marker = std::ranges::any_of(log.producers.producers(), [](const auto& producer) {
    return producer.second.coordinator_epoch >= 0 || producer.second.batches().empty();
  });
  if (!had_marker && log.producers.end() - from > short_range_offsets) return false;
  bool has_marker = false;
  const auto scanned =
      scan_transactional_batches(log, from, [&](const BatchInfo& batch) { has_marker = has_marker || batch.control; });
  if (!scanned && had_marker) return std::unexpected(scanned.error());
  return has_marker;
}

// Reads the newest valid snapshot of a segment that starts at or below `limit`.
SegmentResult<OpenTransactionsAt> open_transactions_before(LogState& log, Offset limit) {
  for (auto segment = log.segment_of(limit); segment != nullptr; segment = log.segment_of(segment->base_offset() - 1)) {
    const auto bytes = read_file(log.world, segment->path(snapshot_suffix));
    if (!bytes) return segment_error(bytes.error());
    const auto entries = decode_producer_snapshot(bytes->value_or(ByteBuffer{}), segment->base_offset());
    if (!entries) continue;
    OpenTransactionsAt open{.offset = segment->base_offset()};
    for (const ProducerEntry& entry : *entries) {
      if (entry.current_txn_first_offset != no_offset) open.first_offsets[entry.producer_id] = entry.current_txn_first_offset;
    }
    return open;
  }
  return OpenTransactionsAt{.offset = log.segments.front()->base_offset()};
}

}  // namespace

SegmentResult<void> restore_uncommitted_markers(LogState& log) {
  // The stored high watermark may lag, and the cleaner has passed only committed markers.
  const Offset committed = std::max(
      {log.high_watermark, log.dir->cleaned_end(log.partition).value_or(Offset{0}), log.segments.front()->base_offset()});
  if (committed >= log.producers.end() || !is_partition_log(log.partition)) return {};
  const auto has_marker = has_marker_from(log, committed);
  if (!has_marker) return std::unexpected(has_marker.error());
  if (!*has_marker) return {};
  auto open = open_transactions_before(log, committed);
  if (!open) return std::unexpected(open.error());
  return scan_transactional_batches(log, open->offset, [&](const BatchInfo& batch) {
    if (!batch.control) {
      open->first_offsets.try_emplace(batch.producer_id, batch.base_offset);
    } else if (const auto ended = open->first_offsets.extract(batch.producer_id); ended && batch.base_offset >= committed) {
      reached<"regression: a snapshot follows an uncommitted marker">();
      log.producers.add_unreplicated(ended.mapped(), batch.base_offset);
    }
  });
}

}  // namespace squall::log
