#include "core/log/damage/scrub.h"

#include <algorithm>
#include <vector>

#include "core/log/damage/examine.h"
#include "core/log/damage/transaction_check.h"
#include "core/log/partition/log_state.h"
#include "core/protocol/corrupt_batch.h"
#include "core/runtime/cost.h"

namespace squall::log {
namespace {

// Checks the transaction index of a segment whose batches below `end` have been added to `check`.
void scrub_transaction_index(LogState& log, const std::shared_ptr<Segment>& segment, Offset end, TransactionCheck& check,
                             const ScrubHooks& hooks) {
  if (!check.has_markers() && !segment->has_lost_transactions()) return;
  const auto is_stored = [&] { return log.usable() && log.segment_of(segment->base_offset()) == segment; };
  const TransactionIndex* const index = is_stored() ? segment->transactions().value_or(nullptr) : nullptr;
  if (index == nullptr || !is_stored()) {
    check = TransactionCheck{log.log_start};
    return;
  }
  const bool agrees = check.compare(*index, end, end_of_segment(log, *segment));
  log.used(segment);
  if (!agrees || segment->has_lost_transactions()) (void)rebuild_transaction_index(log, segment, hooks.on_read);
}

bool looks_intact(const LogState& log, ByteView records, Offset from) {
  if (protocol::find_corrupt_batch(records, from)) return false;
  Offset next = from;
  protocol::BatchCursor cursor{records};
  for (protocol::RecordBatchView batch; cursor.next(batch); next = batch.next_offset()) {
    if (!has_expected_epoch(batch, log.epochs)) return false;
  }
  return next > from;
}

// A gap may come from compaction or an accepted loss. A corrupt base offset overlaps a neighbour instead, which may lie outside
// the range that was read. So this reads the headers from below the offset `from` until two batches after the position `to`.
bool has_ordered_offsets(LogState& log, const std::shared_ptr<Segment>& segment, Offset from, std::uint64_t to) {
  if (!segment->load_indexes()) return false;
  Offset next = segment->base_offset();
  const std::uint64_t start = from > next ? segment->indexes()->offsets.lookup(from - next - 1) : 0;
  if (!is_current_segment(log, segment)) return true;
  log.used(segment);
  const Offset end = end_of_segment(log, *segment);
  BatchScanner scanner{*segment->file(), start, segment->size()};
  BatchInfo batch;
  for (int beyond = 0; beyond < 2; next = batch.next_offset()) {
    const auto more = scanner.next(batch);
    if (!more || !*more) return more.has_value();
    if (batch.base_offset < next || batch.last_offset >= end) return false;
    if (batch.position >= to) ++beyond;
  }
  return true;
}

}  // namespace

void scrub_log(Log& self, const ScrubHooks& hooks) {
  LogState& log = self.state();
  // Weak, because a scrub can take hours, and an open file keeps its disk space after it is deleted.
  const std::vector<std::weak_ptr<Segment>> segments{log.segments.begin(), log.segments.end()};
  TransactionCheck transactions{log.log_start};
  const auto add = [&](const protocol::RecordBatchView& batch) { transactions.add(batch); };
  Offset intact_end = no_offset;
  for (const std::weak_ptr<Segment>& entry : segments) {
    const std::shared_ptr<Segment> segment = entry.lock();
    if (segment == nullptr || end_of_segment(log, *segment) <= std::max(log.log_start, segment->base_offset())) continue;
    if (intact_end != segment->base_offset()) transactions = TransactionCheck{log.log_start};
    const std::optional<Examination> found = examine_segment(log, segment, {.on_read = hooks.on_read, .on_transactional = add});
    intact_end = found && found->flaws.empty() ? found->records_end : no_offset;
    if (!found) continue;
    if (found->flaws.empty()) scrub_transaction_index(log, segment, found->end.offset, transactions, hooks);
    for (const SegmentFlaw& flaw : found->flaws) {
      if (!is_current_segment(log, segment) && !segment->is_damaged()) break;
      hooks.on_finding(
          {.flaw = flaw, .segment_end = end_of_segment(log, *segment), .is_in_active_segment = log.segments.back() == segment});
    }
  }
}

void scrub_unsent(std::span<const std::shared_ptr<Log>> logs, std::span<const FileRange> ranges) {
  for (const FileRange& range : ranges) {
    if (range.file == nullptr) continue;
    ByteBuffer records(range.bytes);
    if (runtime::pread_full(*range.file, records, range.position).value_or(0) == range.bytes) continue;
    for (const std::shared_ptr<Log>& log : logs) {
      // A truncation by the broker also shortens the segment.
      if (log->idle() != nullptr) continue;
      const auto found = std::ranges::find_if(log->state().segments, [&](const auto& one) {
        return one->file() == range.file && one->size() >= range.position + range.bytes;
      });
      if (found != log->state().segments.end()) (void)examine_for_use(log->state(), std::shared_ptr{*found});
    }
  }
}

void scrub_range(Log& self, Offset from, const FileRange& range) {
  LogState& log = self.state();
  ByteBuffer records(range.bytes);
  records.resize(runtime::pread_full(*range.file, records, range.position).value_or(0));
  log.world.charge(runtime::Cost::checksummed_byte, records.size());
  const std::shared_ptr<Segment> holder = log.segment_of(from);
  const bool is_intact =
      records.size() == range.bytes && looks_intact(log, records, from) && (!holder || !is_foreign_file(log, *holder));
  if (is_intact && !protocol::find_unexpected_batch(records, from, no_epoch, Offset{0})) return;
  const auto last = std::ranges::find_if(log.segments, [&](const auto& one) { return one->file() == range.file; });
  if (last == log.segments.end()) return;
  // A read skips a batch whose base offset is too low, also into the next segment. The list may change during an examination.
  const auto first = std::find(log.segments.begin(), last, log.segment_of(from));
  const std::vector<std::shared_ptr<Segment>> segments(first, std::next(last));
  for (const std::shared_ptr<Segment>& segment : segments) {
    const bool has_range = segment == segments.back();
    const std::uint64_t to = has_range ? range.position + range.bytes : segment->size();
    if ((has_range && !is_intact) || !has_ordered_offsets(log, segment, from, to)) (void)examine_for_use(log, segment);
  }
}

}  // namespace squall::log
