#include "sim/model/content/preloaded_batches.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "core/base/assert.h"
#include "core/base/crc32c.h"
#include "core/protocol/record_batch_builder.h"

namespace squall::scenarios {

ByteBuffer preloaded_batch_pattern(const PreloadedRecords& records, std::size_t value_bytes, protocol::Codec codec) {
  protocol::RecordBatchBuilder builder;
  builder.start({.codec = codec, .partition_leader_epoch = LeaderEpoch{0}});
  ByteBuffer value(value_bytes);
  for (std::int64_t offset = 0; offset < records.batch_records; ++offset) {
    write_payload(value, records.stored_tag(offset));
    std::array<std::uint8_t, sizeof(std::uint64_t)> key{};
    store_be(key.data(), preloaded_key(0, offset));
    builder.append(0, records.has_keys ? protocol::NullableBytes{ByteView{key}} : std::nullopt, ByteView{value});
  }
  protocol::Compressor compressor;
  const ByteView batch = builder.finish(compressor);
  return {batch.begin(), batch.end()};
}

PreloadedBatches::PreloadedBatches(const PreloadedRecords& records, ByteBuffer pattern)
    : records_{records}, pattern_{std::move(pattern)} {
  const ByteView body = protocol::RecordBatchView{pattern_}.payload();
  records_crc_ = crc32c(body);
  for (unsigned bit = 0; bit < crc_changes_.size(); ++bit) crc_changes_[bit] = crc32c(body, 1U << bit) ^ records_crc_;
  records_.batch_bytes = std::ssize(pattern_);
  if (!records_.has_keys) return;
  const protocol::RecordBatchView batch{pattern_};
  SQUALL_ASSERT(batch.codec() == protocol::Codec::none, "keys are written in place");
  SQUALL_ASSERT(preloaded_key(0, records_.batch_records) < preloaded_key(1, 0), "keys are unique");
  protocol::Compressor compressor;
  ByteBuffer scratch;
  auto reader = protocol::RecordReader::open(batch, compressor, scratch, pattern_.size());
  for (protocol::RecordView record; reader && reader->next(record);) {
    key_positions_.push_back(static_cast<std::size_t>(record.key->data() - pattern_.data()));
  }
  ByteBuffer changed = pattern_;
  for (std::int64_t number = 1; number < records_.batches; number *= 2) {
    write_keys(changed, 0, number);
    key_crc_changes_.push_back(crc32c(protocol::RecordBatchView{changed}.payload()) ^ records_crc_);
  }
}

void PreloadedBatches::write_keys(MutableBytes part, std::size_t at, std::int64_t batch) const {
  std::array<std::uint8_t, sizeof(std::uint64_t)> key{};
  const std::size_t end = at + part.size();
  for (auto position = std::ranges::upper_bound(key_positions_, at - std::min(at, key.size()));
       position != key_positions_.end() && *position < end; ++position) {
    store_be(key.data(), preloaded_key(batch, position - key_positions_.begin()));
    const std::size_t from = std::max(*position, at);
    std::memcpy(part.data() + (from - at), key.data() + (from - *position), std::min(*position + key.size(), end) - from);
  }
}

PreloadedBatches::Header PreloadedBatches::header_of(std::int64_t batch) const {
  constexpr std::size_t crc_at = 17;
  constexpr std::size_t base_timestamp_at = 27;
  constexpr std::size_t max_timestamp_at = 35;
  Header header;
  std::memcpy(header.data(), pattern_.data(), header.size());
  const std::int64_t base = batch * records_.batch_records;
  const std::int64_t timestamp_ms = records_.timestamp_ms(base);
  protocol::set_base_offset(header, Offset{base});
  store_be(header.data() + base_timestamp_at, timestamp_ms);
  store_be(header.data() + max_timestamp_at, timestamp_ms);
  const std::uint32_t initial = crc32c(ByteView{header}.subspan(crc_at + 4));
  std::uint32_t crc = records_crc_;
  for (unsigned bit = 0; bit < crc_changes_.size(); ++bit) crc ^= (initial >> bit & 1U) * crc_changes_[bit];
  for (unsigned bit = 0; bit < key_crc_changes_.size(); ++bit) {
    if ((batch >> bit & 1) != 0) crc ^= key_crc_changes_[bit];
  }
  store_be(header.data() + crc_at, crc);
  return header;
}

void PreloadedBatches::read(MutableBytes into, std::uint64_t at) const {
  SQUALL_ASSERT(at + into.size() <= size(), "a read lies within the source");
  while (!into.empty()) {
    const std::size_t inside = at % pattern_.size();
    const std::size_t count = std::min(into.size(), pattern_.size() - inside);
    std::memcpy(into.data(), pattern_.data() + inside, count);
    const auto batch = static_cast<std::int64_t>(at / pattern_.size());
    if (records_.has_keys) write_keys(into.first(count), inside, batch);
    if (inside < protocol::batch_header_bytes) {
      const Header header = header_of(batch);
      std::memcpy(into.data(), header.data() + inside, std::min(count, header.size() - inside));
    }
    into = into.subspan(count);
    at += count;
  }
}

}  // namespace squall::scenarios
