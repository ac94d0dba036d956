// Reads the records of a batch with their stored bytes, and builds a batch from some of them.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "core/base/bytes.h"
#include "core/log/cleaner/offset_map.h"
#include "core/protocol/record_batch.h"
#include "core/runtime/job.h"

namespace squall::log {

// The wall-clock time from which the batch's tombstones or its marker may be removed (KIP-534).
[[nodiscard]] std::optional<std::int64_t> delete_horizon_ms(const protocol::RecordBatchView& batch);

struct StoredRecord {
  ByteView bytes;  // uncompressed, with the length prefix
  Offset offset;
  std::int64_t timestamp_ms = 0;
  KeyHash key;  // valid if `has_key`
  bool has_key = false;
  bool has_value = false;
  std::uint32_t index = 0;  // in its batch
};

// A summary of the records that were passed to `BatchRewriter::keep`.
struct KeptRecords {
  std::int32_t count = 0;
  std::size_t bytes = 0;
  std::int64_t max_timestamp_ms = 0;

  [[nodiscard]] bool empty() const { return count == 0; }
};

// Each result is valid until the next call of the same function.
class BatchRewriter {
 public:
  // A compressed batch can hold millions of records, so they are read in chunks.
  static constexpr std::size_t chunk_records = 1024;

  // With a `world`, `read` and `with_records` run as jobs and may wait.
  explicit BatchRewriter(runtime::World* world = nullptr) : world_{world} {}

  // The first chunk. Null if the records are malformed or decompress to more than the limit. Hashes and prefetches each key in
  // `map`.
  [[nodiscard]] std::vector<StoredRecord>* read(const protocol::RecordBatchView& batch, const OffsetMap& map);
  // Replaces that chunk with the next, which is empty at the end. False if the records are malformed.
  [[nodiscard]] bool read_more(const OffsetMap& map);
  // Selects records of the batch that was read last.
  const KeptRecords& keep(std::span<const StoredRecord> records);
  // The size of the records that `read` decompressed last; 0 if they had no codec.
  [[nodiscard]] std::size_t decompressed_bytes() const { return decompressed_bytes_; }

  // `batch` with only `records`. Offsets, leader epoch and producer fields stay, and so does the codec unless no record does.
  [[nodiscard]] ByteView with_records(const protocol::RecordBatchView& batch, const KeptRecords& records,
                                      std::optional<std::int64_t> new_horizon_ms);
  // An empty batch without a producer, which preserves only the offsets and the leader epoch of `batch`.
  [[nodiscard]] ByteView placeholder(const protocol::RecordBatchView& batch);

 private:
  template <class Work>
  auto as_job(Duration estimate, const Work& work);
  std::vector<StoredRecord>* read_first(const protocol::RecordBatchView& batch, const OffsetMap& map);
  ByteView build(const protocol::RecordBatchView& batch, const KeptRecords& records,
                 std::optional<std::int64_t> new_horizon_ms);
  void append_kept(std::int64_t timestamp_shift, ByteBuffer& to);
  void append_record(ByteView record, std::int64_t timestamp_shift, ByteBuffer& to);

  runtime::World* world_;
  protocol::Compressor compressor_;
  ByteBuffer decompressed_;
  std::size_t decompressed_bytes_ = 0;
  std::optional<protocol::RecordReader> reader_;
  ByteView stored_;  // all records, uncompressed
  const std::uint8_t* unread_ = nullptr;
  std::vector<StoredRecord> records_;
  std::vector<bool> is_kept_;  // for each record read so far
  KeptRecords kept_;
  ByteBuffer payload_;
  ByteBuffer batch_;
};

}  // namespace squall::log
