#include "core/log/cleaner/batch_rewrite.h"

#include <algorithm>
#include <array>

#include "core/base/assert.h"
#include "core/base/crc32c.h"
#include "core/base/varint.h"
#include "core/log/partition/job_scratch.h"
#include "core/log/partition/validation.h"

namespace squall::log {
namespace {

// Positions and attribute bits in a batch header; see core/protocol/record_batch.h.
namespace batch_field {
constexpr std::size_t length = 8;
constexpr std::size_t crc = 17;
constexpr std::size_t attributes = 21;
constexpr std::size_t base_timestamp = 27;
constexpr std::size_t max_timestamp = 35;
constexpr std::size_t record_count = 57;
constexpr unsigned codec_bits = 0x07;
constexpr unsigned transaction_bits = 0x30;  // transactional, control
constexpr unsigned horizon_bit = 0x40;
}  // namespace batch_field

std::int64_t wrapping_add(std::int64_t left, std::int64_t right) {
  return static_cast<std::int64_t>(static_cast<std::uint64_t>(left) + static_cast<std::uint64_t>(right));
}

}  // namespace

std::optional<std::int64_t> delete_horizon_ms(const protocol::RecordBatchView& batch) {
  if ((batch.attributes() & batch_field::horizon_bit) == 0) return std::nullopt;
  return batch.base_timestamp_ms();
}

template <class Work>
auto BatchRewriter::as_job(Duration estimate, const Work& work) {
  runtime::JobCosts unused;
  return world_ != nullptr ? runtime::compute(*world_, estimate, work) : work(unused);
}

std::vector<StoredRecord>* BatchRewriter::read(const protocol::RecordBatchView& batch, const OffsetMap& map) {
  return as_job(estimated_read_time(batch, batch.size_bytes()), [&](runtime::JobCosts& costs) {
    std::vector<StoredRecord>* const records = read_first(batch, map);
    costs.charge(runtime::Cost::decompressed_byte, decompressed_bytes_);
    return records;
  });
}

std::vector<StoredRecord>* BatchRewriter::read_first(const protocol::RecordBatchView& batch, const OffsetMap& map) {
  records_.clear();
  is_kept_.clear();
  kept_ = {};
  reader_.reset();
  decompressed_bytes_ = 0;
  if (batch.record_count() == 0) return &records_;
  auto reader = protocol::RecordReader::open(batch, compressor_, decompressed_, decompressed_bytes_max);
  if (!reader) return nullptr;
  const bool is_compressed = batch.codec() != protocol::Codec::none;
  if (is_compressed) decompressed_bytes_ = decompressed_.size();
  reader_ = *reader;
  stored_ = is_compressed ? ByteView{decompressed_} : batch.payload();
  unread_ = stored_.data();
  return read_more(map) ? &records_ : nullptr;
}

bool BatchRewriter::read_more(const OffsetMap& map) {
  records_.clear();
  if (!reader_) return true;
  for (protocol::RecordView record; records_.size() < chunk_records && reader_->next(record);) {
    const std::uint8_t* const end = record.header_bytes.data() + record.header_bytes.size();
    const KeyHash key = record.key ? map.hash(*record.key) : KeyHash{};
    map.prefetch(key);
    records_.push_back({.bytes = ByteView{unread_, end},
                        .offset = record.offset,
                        .timestamp_ms = record.timestamp_ms,
                        .key = key,
                        .has_key = record.key.has_value(),
                        .has_value = record.value.has_value(),
                        .index = static_cast<std::uint32_t>(is_kept_.size() + records_.size())});
    unread_ = end;
  }
  is_kept_.resize(is_kept_.size() + records_.size());
  return !reader_->failed();
}

const KeptRecords& BatchRewriter::keep(std::span<const StoredRecord> records) {
  for (const StoredRecord& record : records) {
    is_kept_[record.index] = true;
    kept_.max_timestamp_ms = kept_.empty() ? record.timestamp_ms : std::max(kept_.max_timestamp_ms, record.timestamp_ms);
    kept_.bytes += record.bytes.size();
    ++kept_.count;
  }
  return kept_;
}

void BatchRewriter::append_kept(std::int64_t timestamp_shift, ByteBuffer& to) {
  const std::uint8_t* begin = stored_.data();
  for (const bool is_kept : is_kept_) {
    std::int32_t length = 0;
    const std::uint8_t* const body = read_varint(begin, unread_, length);
    SQUALL_ASSERT(body != nullptr, "the record has been parsed");
    if (is_kept) append_record(ByteView{begin, body + length}, timestamp_shift, to);
    begin = body + length;
  }
}

// A record is: length, attributes, timestamp delta, and a rest that does not depend on the base timestamp.
void BatchRewriter::append_record(ByteView record, std::int64_t timestamp_shift, ByteBuffer& to) {
  const std::uint8_t* rest = record.data();
  const std::uint8_t* const end = rest + record.size();
  if (timestamp_shift != 0) {
    std::int32_t length = 0;
    const std::uint8_t* const attributes = read_varint(rest, end, length);
    SQUALL_ASSERT(attributes != nullptr, "the record has been parsed");
    std::int64_t delta = 0;
    rest = read_varlong(attributes + 1, end, delta);
    SQUALL_ASSERT(rest != nullptr, "the record has been parsed");
    delta = wrapping_add(delta, timestamp_shift);
    std::array<std::uint8_t, varint_bytes_max + 1 + varlong_bytes_max> prefix{};
    const std::size_t body_bytes = 1 + varlong_size(delta) + static_cast<std::size_t>(end - rest);
    std::uint8_t* at = write_varint(prefix.data(), static_cast<std::int32_t>(body_bytes));
    *at++ = *attributes;
    to.insert(to.end(), prefix.data(), write_varlong(at, delta));
  }
  to.insert(to.end(), rest, end);
}

ByteView BatchRewriter::with_records(const protocol::RecordBatchView& batch, const KeptRecords& records,
                                     std::optional<std::int64_t> new_horizon_ms) {
  const runtime::Cost cost =
      batch.codec() == protocol::Codec::none ? runtime::Cost::checksummed_byte : runtime::Cost::compressed_byte;
  return as_job(runtime::estimated_time(cost, records.bytes), [&](runtime::JobCosts& costs) {
    costs.charge(cost, records.bytes);
    return build(batch, records, new_horizon_ms);
  });
}

ByteView BatchRewriter::build(const protocol::RecordBatchView& batch, const KeptRecords& records,
                              std::optional<std::int64_t> new_horizon_ms) {
  const ByteView old_header = batch.bytes().first(protocol::batch_header_bytes);
  batch_.assign(old_header.begin(), old_header.end());
  unsigned attributes = batch.attributes();
  if (records.empty()) {
    attributes &= ~(batch_field::codec_bits | batch_field::horizon_bit);
    store_be(batch_.data() + batch_field::base_timestamp, protocol::no_timestamp);
  } else {
    std::int64_t shift = 0;
    if (new_horizon_ms) {
      attributes |= batch_field::horizon_bit;
      store_be(batch_.data() + batch_field::base_timestamp, *new_horizon_ms);
      shift = wrapping_add(batch.base_timestamp_ms(), -*new_horizon_ms);
    }
    store_be(batch_.data() + batch_field::max_timestamp, records.max_timestamp_ms);
    const bool is_compressed = batch.codec() != protocol::Codec::none;
    payload_.clear();
    append_kept(shift, is_compressed ? payload_ : batch_);
    if (is_compressed) compressor_.compress(batch.codec(), payload_, batch_);
  }
  store_be(batch_.data() + batch_field::length, static_cast<std::int32_t>(batch_.size() - protocol::batch_overhead_bytes));
  store_be(batch_.data() + batch_field::attributes, static_cast<std::uint16_t>(attributes));
  store_be(batch_.data() + batch_field::record_count, records.count);
  store_be(batch_.data() + batch_field::crc, crc32c(ByteView{batch_}.subspan(batch_field::attributes)));
  return batch_;
}

ByteView BatchRewriter::placeholder(const protocol::RecordBatchView& batch) {
  const unsigned attributes = protocol::RecordBatchView{with_records(batch, {}, std::nullopt)}.attributes();
  store_be(batch_.data() + batch_field::attributes, static_cast<std::uint16_t>(attributes & ~batch_field::transaction_bits));
  protocol::set_producer_state(batch_, no_producer, protocol::no_producer_epoch, protocol::no_sequence);
  return batch_;
}

}  // namespace squall::log
