// Consecutive blocks of a remote segment: the unit that is downloaded, verified and cached. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "broker/tiered/segment_layout.h"
#include "core/base/bytes.h"

namespace squall::broker {

using AbortEntry = log::TransactionIndex::Entry;

// It has all that a read needs from the segment's index.
struct BlockRun {
  Offset from{0};
  Offset to{0};                      // exclusive
  std::vector<SegmentBlock> blocks;  // not empty
  std::vector<AbortEntry> aborted;   // those of the segment that overlap [from, to)
  Offset first_open_offset{0};       // of the segment

  [[nodiscard]] std::uint64_t position() const { return blocks.front().position; }
  [[nodiscard]] std::uint64_t bytes() const { return std::uint64_t{blocks.back().position} + blocks.back().bytes - position(); }
  void keep_first(std::size_t count);
};

// The block that holds `offset`, and the next ones as long as they begin below `stop` and fit into `bytes_max`.
[[nodiscard]] BlockRun plan_block_run(const RemoteSegment& segment, const SegmentIndex& index, Offset offset, Offset stop,
                                      std::uint64_t bytes_max);

// How many blocks at the start of `data` match their checksums.
[[nodiscard]] std::size_t count_intact_blocks(const BlockRun& run, ByteView data);

struct BatchSlice {
  ByteView bytes;
  Offset next{0};  // where the next read continues; the run's end if nothing of it is left
};

// The whole batches of `data` from the one that holds `from`, within `limits`.
[[nodiscard]] BatchSlice slice_batches(const BlockRun& run, ByteView data, Offset from, const log::ReadLimits& limits);

// Adds the transactions that begin below `begin_below` and whose marker lies in [markers_from, markers_to). Returns true if one
// of those markers shows that no later one can abort a record below `begin_below`.
bool add_aborted(std::span<const AbortEntry> entries, Offset markers_from, Offset markers_to, Offset begin_below,
                 std::vector<log::AbortedTransaction>& aborted);

}  // namespace squall::broker
