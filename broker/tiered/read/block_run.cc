#include "broker/tiered/read/block_run.h"

#include <algorithm>

#include "core/base/assert.h"
#include "core/base/crc32c.h"
#include "core/protocol/record_batch.h"

namespace squall::broker {
namespace {

std::span<const AbortEntry> markers_from_offset(std::span<const AbortEntry> entries, Offset offset) {
  return {std::ranges::lower_bound(entries, offset, {}, &AbortEntry::last_offset), entries.end()};
}

}  // namespace

void BlockRun::keep_first(std::size_t count) {
  SQUALL_ASSERT(count > 0, "a run has a block");
  if (count >= blocks.size()) return;
  to = blocks[count].base_offset;
  blocks.resize(count);
}

BlockRun plan_block_run(const RemoteSegment& segment, const SegmentIndex& index, Offset offset, Offset stop,
                        std::uint64_t bytes_max) {
  const std::vector<SegmentBlock>& all = index.blocks;
  std::size_t at = index.block_of(offset);
  BlockRun run{.from = at == 0 ? segment.start_offset : all[at].base_offset,
               .to = segment.end_offset,
               .blocks = {all[at]},
               .aborted = {},
               .first_open_offset = index.first_open_offset};
  for (++at; at < all.size() && all[at].base_offset < stop && run.bytes() + all[at].bytes <= bytes_max; ++at) {
    run.blocks.push_back(all[at]);
  }
  if (at < all.size()) run.to = all[at].base_offset;
  for (const AbortEntry& entry : markers_from_offset(index.aborted, run.from)) {
    if (entry.first_offset < run.to) run.aborted.push_back(entry);
    if (entry.last_stable_offset >= run.to) break;
  }
  return run;
}

std::size_t count_intact_blocks(const BlockRun& run, ByteView data) {
  const auto is_intact = [&](const SegmentBlock& block) {
    return crc32c(data.subspan(block.position - run.position(), block.bytes)) == block.crc;
  };
  return static_cast<std::size_t>(std::ranges::find_if_not(run.blocks, is_intact) - run.blocks.begin());
}

BatchSlice slice_batches(const BlockRun& run, ByteView data, Offset from, const log::ReadLimits& limits) {
  auto block = std::ranges::upper_bound(run.blocks, from, {}, &SegmentBlock::base_offset);
  if (block != run.blocks.begin()) --block;
  std::size_t begin = block->position - run.position();
  std::size_t bytes = 0;
  Offset next = from;
  protocol::BatchCursor cursor{data.first(run.bytes()).subspan(begin)};
  for (protocol::RecordBatchView batch; cursor.next(batch);) {
    if (batch.next_offset() <= from) {
      begin += batch.size_bytes();
      continue;
    }
    const bool fits = bytes + batch.size_bytes() <= limits.max_bytes || (bytes == 0 && limits.min_one_message);
    if (!fits || batch.next_offset() > limits.upper_bound) break;
    bytes += batch.size_bytes();
    next = batch.next_offset();
  }
  return {data.subspan(begin, bytes), begin + bytes == run.bytes() ? run.to : next};
}

bool add_aborted(std::span<const AbortEntry> entries, Offset markers_from, Offset markers_to, Offset begin_below,
                 std::vector<log::AbortedTransaction>& aborted) {
  for (const AbortEntry& entry : markers_from_offset(entries, markers_from)) {
    if (entry.last_offset >= markers_to) break;
    if (entry.first_offset < begin_below) aborted.push_back({entry.producer_id, entry.first_offset});
    if (entry.last_stable_offset >= begin_below) return true;
  }
  return false;
}

}  // namespace squall::broker
