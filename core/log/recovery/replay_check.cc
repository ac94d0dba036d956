#include "core/log/recovery/replay_check.h"

#include <algorithm>
#include <utility>

#include "core/base/crc32c.h"
#include "core/log/producers/producer_reset.h"

namespace squall::log {

SegmentResult<std::optional<TransactionMarker>> ReplayCheck::add(const BatchInfo& batch) {
  if (is_checked_) return batch.control && batch.producer_id > no_producer ? read(batch) : std::nullopt;
  if (unread_ && unread_->next_offset() == batch.base_offset) unread_.reset();
  if (const auto checked = end_run(); !checked) return std::unexpected(checked.error());
  if (batch.producer_id == no_producer && !is_producer_reset(batch)) return std::nullopt;
  if (batch.control || !continues_producer(batch)) return read(batch);
  unread_ = batch;
  return std::nullopt;
}

SegmentResult<void> ReplayCheck::end_run() {
  if (const std::optional<BatchInfo> last = std::exchange(unread_, std::nullopt)) {
    if (const auto checked = read(*last); !checked) return std::unexpected(checked.error());
  }
  return {};
}

bool ReplayCheck::continues_producer(const BatchInfo& batch) {
  const BatchInfo previous = std::exchange(last_batches_[batch.producer_id], batch);
  return previous.last_sequence >= 0 && batch.first_sequence == next_sequence(previous.last_sequence) &&
         batch.producer_epoch == previous.producer_epoch && batch.transactional == previous.transactional &&
         batch.max_timestamp_ms >= previous.max_timestamp_ms;
}

SegmentResult<std::optional<TransactionMarker>> ReplayCheck::read(const BatchInfo& batch) {
  constexpr std::size_t crc_start = 21;
  constexpr std::uint64_t chunk_bytes = std::uint64_t{256} << 10U;  // a corrupt length can span the whole segment
  constexpr SegmentError corrupt{.code = LogError::corrupt_message};
  ByteBuffer chunk;
  std::uint32_t crc = 0;
  for (std::uint64_t at = 0; at < batch.bytes; at += chunk.size()) {
    chunk.resize(std::min(chunk_bytes, batch.bytes - at));
    const auto count = runtime::pread_full(file_, chunk, batch.position + at);
    if (!count) return segment_error(count.error());
    if (*count < chunk.size()) return std::unexpected(corrupt);
    crc = crc32c(ByteView{chunk}.subspan(at == 0 ? crc_start : 0), crc);
  }
  if (crc != batch.crc) return std::unexpected(corrupt);
  if (!batch.control || chunk.size() < batch.bytes) return std::nullopt;
  const protocol::RecordBatchView whole{chunk};
  if (!whole.validate_frame()) return std::unexpected(corrupt);
  return marker_of(whole);
}

}  // namespace squall::log
