// The changes that `LogState::commit` applies to a log's segment list and manifest (docs/internals/log.md).
#pragma once

#include <cstddef>
#include <memory>
#include <variant>

#include "core/base/types.h"
#include "core/log/segment/segment_record.h"

namespace squall::log {

class Segment;

namespace edit {

// Adds the new active segment. A later commit lists it, once it is durable. Does not wait or fail.
struct AddSegment {
  std::shared_ptr<Segment> segment;
};
// Removes segments below the log start or above the log end. The caller may delete their files afterwards.
struct RemoveSegments {
  std::size_t first = 0;
  std::size_t count = 0;
};
// Replaces `count` segments, from the base offset of `segment` on. Does not wait or fail.
struct ReplaceSegments {
  std::shared_ptr<Segment> segment;
  std::size_t count = 1;
};

// A start accepts the cleaner's output or its input, until the replacement or `CancelSwap`.
struct BeginSwap {
  SegmentRecord output;
};
struct CancelSwap {};
// A start finds an empty log at `start`, whatever files there are, until `EndEmptying`.
struct BeginEmptying {
  Offset start{0};
};
struct EndEmptying {};
// The log copies compacted batches. Whole segments may be missing below `end`.
struct AllowGaps {
  Offset end{0};
};

// Stores the log as it is now. If that fails, the log accepts no append until a later commit succeeds.
struct CurrentState {};
// Stores the log only if recovery, a truncation or a failed commit has left the stored state wrong.
struct Correction {};
// Stores new segments, epochs and checksums, if there are any. The old manifest is still true, so this may be postponed.
struct Progress {};

}  // namespace edit

using LogEdit =
    std::variant<edit::AddSegment, edit::RemoveSegments, edit::ReplaceSegments, edit::BeginSwap, edit::CancelSwap,
                 edit::BeginEmptying, edit::EndEmptying, edit::AllowGaps, edit::CurrentState, edit::Correction, edit::Progress>;

}  // namespace squall::log
