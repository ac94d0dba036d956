// Keeps corrupt batches out of a replay, whose producer state would outlast their repair.
//
// A replay reads only headers. Corruption breaks the continuity of a producer's sequences or of the log's offsets, so only
// markers and the batches at such a break need a CRC check.
#pragma once

#include <map>
#include <optional>

#include "core/log/segment/batch_scanner.h"

namespace squall::log {

// The calls may wait. They fail with corrupt_message at a wrong CRC.
class ReplayCheck {
 public:
  // `is_checked`: every CRC of the file has just been checked.
  ReplayCheck(runtime::File& file, bool is_checked) : file_{file}, is_checked_{is_checked} {}

  // Takes the segment's batches in order. Returns the batch's marker, if it has one.
  SegmentResult<std::optional<TransactionMarker>> add(const BatchInfo& batch);
  // Call after the last batch, because no successor confirms its last offset.
  SegmentResult<void> end_run();

 private:
  bool continues_producer(const BatchInfo& batch);
  SegmentResult<std::optional<TransactionMarker>> read(const BatchInfo& batch);

  runtime::File& file_;
  bool is_checked_;
  std::map<ProducerId, BatchInfo> last_batches_;
  std::optional<BatchInfo> unread_;  // the latest batch, if it has a producer and only its header was read
};

}  // namespace squall::log
