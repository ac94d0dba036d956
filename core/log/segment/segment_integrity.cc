// The parts of a segment that the manifest and repairs use.
#include <utility>

#include "core/base/assert.h"
#include "core/log/files.h"
#include "core/log/segment/segment.h"

namespace squall::log {

SegmentRecord Segment::record(Offset end) const {
  return {.base = base_, .end = end, .size = integrity.recorded_size.value_or(size_), .checksums = integrity.checksums};
}

void Segment::expect(const SegmentRecord& record) {
  SQUALL_ASSERT(!loaded_ && record.base == base_, "the checksums are known before the indexes are read");
  integrity.checksums = record.checksums;
  transactions_crc_ = record.checksums.transactions;
  none_aborted_ = transactions_crc_ == 0U;
}

SegmentResult<void> Segment::resume(const SegmentRecord& record, const OffsetIndex& offsets, const TimeIndex& times) {
  SQUALL_ASSERT(loaded_ && size_ == 0 && record.base == base_, "only a restarted segment resumes");
  size_ = record.size;
  known_.change().built.offsets = offsets;
  known_.change().built.times = times;
  integrity = {.checksums = record.checksums,
               .trust = SegmentTrust::unverified,
               .appended_from = SegmentPoint{record.size, record.end},
               .checkpointed_size = record.size};
  const auto end = rescan_tail();
  if (!end) return std::unexpected(end.error());
  if (*end != record.end) return std::unexpected(SegmentError{LogError::corrupt_message, runtime::IoError::io_failure});
  return {};
}

void Segment::keep_unreadable(std::uint64_t size) {
  size_ = size;
  integrity = {.checksums = {}, .trust = SegmentTrust::damaged};
}

SegmentResult<void> Segment::rebuild_indexes() {
  const std::uint64_t size = size_;
  const std::uint64_t shape = shape_;
  const bool was_sealed = sealed_;
  auto builder = rebuilt();
  if (!builder) return std::unexpected(builder.error());
  if (auto loaded = load_indexes(); !loaded) return std::unexpected(loaded.error());
  if (size != size_ || shape != shape_ || was_sealed != sealed_) return std::unexpected(SegmentError{LogError::not_found});
  known_.change().built = std::move(*builder);
  known_.change().source = IndexSource::verified;
  ++shape_;  // a write of the old indexes may be in flight
  forget_index_files();
  return {};
}

runtime::Result<void> Segment::take_transactions_of(const Segment& other) {
  SQUALL_ASSERT(loaded_ && other.base_ == base_, "a replacement has its indexes in memory");
  const auto file = read_file(world_, path(transaction_index_suffix));
  if (!file) return std::unexpected(file.error());
  transactions_crc_ = other.transactions_crc_;
  if (other.loaded_) {
    known_.change().transactions = other.known_->transactions;
    has_lost_transactions_ = other.has_lost_transactions_;
  } else {
    load_transactions(file->value_or(ByteBuffer{}));
  }
  return {};
}

}  // namespace squall::log
