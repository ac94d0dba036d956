// The batches of a log with a digest of each record, for the checks that must tell which records compaction has removed.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/types.h"

namespace squall::protocol {
struct RecordView;
}

namespace squall::scenarios {

struct LoggedRecord {
  Offset offset;
  std::int64_t timestamp_ms = -1;
  std::optional<std::uint64_t> key{};  // a digest; empty for a null key
  std::uint64_t digest = 0;            // of the offset, timestamp, key, value and headers
  bool is_tombstone = false;
  std::uint64_t content = 0;  // `content_digest`
};

// A digest of a record's key, value and headers.
[[nodiscard]] std::uint64_t content_digest(const protocol::RecordView& record);

struct LoggedBatch {
  // A control batch whose marker was removed is `other_control`.
  enum class Kind : std::uint8_t { plain, transactional, commit, abort, other_control };

  Offset base;
  Offset end;
  LeaderEpoch leader_epoch;
  Kind kind = Kind::plain;
  ProducerId producer = no_producer;
  ProducerEpoch producer_epoch{-1};
  std::uint64_t identity = 0;  // a digest of its producer, sequence and type
  std::int64_t max_timestamp_ms = -1;
  std::optional<std::int64_t> delete_horizon_ms{};
  std::int64_t bytes = 0;
  bool is_intact = true;  // its checksum is correct, and its records can be decoded
  bool starts_segment = false;
  std::vector<LoggedRecord> records{};
  bool is_summary = false;  // it has a record at each offset, and `records` has one entry for all of them

  [[nodiscard]] bool is_control() const { return kind != Kind::plain && kind != Kind::transactional; }
  [[nodiscard]] const LoggedRecord* find(Offset offset) const;
  // Whether both can be cleaned versions of one batch. A batch that is kept only for its offsets may lose its producer.
  [[nodiscard]] bool has_same_origin(const LoggedBatch& other) const;
};

// No cleaner may change a preloaded batch, whose keys are unique. A summary has one record at the batch's last offset, with a
// digest of all its bytes, so the checks on records still find any change.
enum class PreloadDetail : std::uint8_t { records, summary };

// The whole batches at the start of `bytes`, which count as one segment.
[[nodiscard]] std::vector<LoggedBatch> parse_logged_batches(ByteView bytes, PreloadDetail detail = PreloadDetail::records);
// Likewise for a segment file of `size` bytes, which `read(at, length)` returns in blocks.
[[nodiscard]] std::vector<LoggedBatch> parse_logged_segment(std::uint64_t size,
                                                            const std::function<ByteBuffer(std::uint64_t, std::uint64_t)>& read,
                                                            PreloadDetail detail);
// The batch of an ascending `log` that starts at `base`, or null.
[[nodiscard]] const LoggedBatch* find_logged_batch(std::span<const LoggedBatch> log, Offset base);

// The table that a read_committed consumer would restore from a log.
class LoggedTable {
 public:
  // `log` is ascending and outlives this object.
  LoggedTable(std::span<const LoggedBatch> log, Offset high_watermark);

  // The high watermark, or the first record of a transaction without a marker. A marker counts even above the high watermark:
  // its decision is final, and a replica that restarts no longer knows that the marker is not replicated.
  [[nodiscard]] Offset stable_end() const { return stable_end_; }
  [[nodiscard]] bool is_aborted(const LoggedBatch& batch) const { return aborted_.contains(batch.base); }
  // Whether the log still has a record of the transaction that this control batch ends.
  [[nodiscard]] bool has_data(const LoggedBatch& marker) const { return markers_with_data_.contains(marker.base); }
  // The first and the last committed record of a key below `stable_end`, or null.
  [[nodiscard]] const LoggedRecord* oldest(std::uint64_t key) const;
  [[nodiscard]] const LoggedRecord* latest(std::uint64_t key) const;
  [[nodiscard]] bool is_superseded(const LoggedRecord& record) const;

 private:
  struct Versions {
    const LoggedRecord* oldest = nullptr;
    const LoggedRecord* latest = nullptr;
  };

  Offset stable_end_;
  std::set<Offset> aborted_;  // base offsets
  std::set<Offset> markers_with_data_;
  std::map<std::uint64_t, Versions> keys_;
};

}  // namespace squall::scenarios
