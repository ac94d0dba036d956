#include "broker/tiered/read/timestamp_search.h"

#include "core/log/partition/validation.h"

namespace squall::broker {

bool TimestampSearch::may_improve(std::int64_t max_timestamp_ms, Offset offset) const {
  if (target_ms_) return max_timestamp_ms >= *target_ms_ && (!best_ || offset < best_->offset);
  if (!best_) return max_timestamp_ms >= 0;
  return max_timestamp_ms > best_->timestamp_ms || (max_timestamp_ms == best_->timestamp_ms && offset < best_->offset);
}

std::expected<void, protocol::BatchError> TimestampSearch::scan(ByteView batches, Offset from, Offset to) {
  protocol::Compressor compressor;
  ByteBuffer scratch;
  protocol::BatchCursor cursor{batches};
  for (protocol::RecordBatchView batch; cursor.next(batch) && batch.base_offset() < to;) {
    if (batch.next_offset() <= from || !may_improve(batch.max_timestamp_ms(), batch.base_offset())) continue;
    if (const auto valid = batch.validate_header(); !valid) return valid;
    auto reader = protocol::RecordReader::open(batch, compressor, scratch, log::decompressed_bytes_max);
    if (!reader) return std::unexpected{reader.error()};
    for (protocol::RecordView record; reader->next(record);) {
      if (record.offset < from || record.offset >= to || !may_improve(record.timestamp_ms, record.offset)) continue;
      best_ = log::TimestampOffset{record.timestamp_ms, record.offset, batch.partition_leader_epoch()};
    }
    if (reader->failed()) return std::unexpected{protocol::BatchError::bad_record};
  }
  return {};
}

}  // namespace squall::broker
