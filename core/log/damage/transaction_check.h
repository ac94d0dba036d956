// Compares transaction indexes, which have no checksum, with the markers in their segments, and rebuilds a wrong one.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "core/log/log_error.h"
#include "core/log/segment/indexes.h"
#include "core/protocol/record_batch.h"

namespace squall::log {

class Segment;
struct LogState;

// Pure. It may begin anywhere in a log, and accepts an index from before compaction or retention removed batches.
class TransactionCheck {
 public:
  explicit TransactionCheck(Offset log_start) : log_start_{log_start} {}

  // Takes consecutive batches. A data batch needs only its header.
  void add(const protocol::RecordBatchView& batch);
  // Whether a marker was added since the last comparison.
  [[nodiscard]] bool has_markers() const { return has_markers_; }
  [[nodiscard]] bool has_open_transaction_below(Offset offset) const;
  // Compares a segment's index with its batches, which were added up to `read_end`. Call it before adding the next segment.
  [[nodiscard]] bool compare(const TransactionIndex& index, Offset read_end, Offset segment_end);

 private:
  // The bounds for the index entry of an ABORT marker.
  struct Abort {
    ProducerId producer = no_producer;
    Offset last_commit = no_offset;
    std::optional<Offset> first_record;  // without one, the entry is optional
    std::optional<Offset> first_open;    // of the other producers' transactions
  };

  Offset log_start_;
  std::map<ProducerId, Offset> open_;
  std::map<ProducerId, Offset> last_commits_;
  std::map<Offset, Abort> aborts_;
  bool has_markers_ = false;
};

enum class IndexRebuild : std::uint8_t {
  unchanged,
  replaced,
  postponed,      // the log has changed or is moving, or a file could not be read
  corrupt_batch,  // the batches need their repair first
};

// Replays the transactions from the nearest producer snapshot, and replaces the segment's index if it differs. The log stays in
// use. `on_read` may wait, and so may this.
[[nodiscard]] IndexRebuild rebuild_transaction_index(LogState& log, const std::shared_ptr<Segment>& segment,
                                                     const std::function<void(std::uint64_t bytes)>& on_read);

// The segment's index, for a reader. An index whose file has changed since the start is rebuilt first. Until that succeeds, the
// result is storage_error, which clients retry; the directory stays online. May wait.
[[nodiscard]] std::expected<const TransactionIndex*, LogError> load_transaction_index(LogState& log,
                                                                                      const std::shared_ptr<Segment>& segment);

// The base offset of the next segment, or else the log end.
[[nodiscard]] Offset end_of_segment(const LogState& log, const Segment& segment);

}  // namespace squall::log
