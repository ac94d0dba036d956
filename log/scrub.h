// Checks the segments of a log that is in use, and overwrites corrupt batches with intact copies.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "base/bytes.h"
#include "log/log.h"
#include "log/segment_check.h"

namespace squall::log {

class Segment;

struct ScrubFinding {
  std::shared_ptr<Segment> segment;
  SegmentFlaw flaw;               // `to` is set
  std::uint64_t truncations = 0;  // of the log, before the segment was read
  bool is_read_error = false;     // the flaw spans the segment, and its kind means nothing
};

struct ScrubHooks {
  std::function<void(std::uint64_t bytes)> on_read;     // may wait
  std::function<void(const ScrubFinding&)> on_finding;  // may wait
};

// Reads every segment, the active one up to its present end. A segment that is truncated or deleted meanwhile gives no
// finding. May wait.
void scrub_log(Log& log, const ScrubHooks& hooks);

// Overwrites the flaw durably, if `batches` are intact and have exactly its size, offsets and leader epochs. May wait.
[[nodiscard]] bool overwrite_flaw(Log& log, const ScrubFinding& finding, ByteView batches);

}  // namespace squall::log
