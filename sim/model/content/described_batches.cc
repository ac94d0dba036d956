#include "sim/model/content/described_batches.h"

#include <algorithm>
#include <array>
#include <cstring>

#include "core/base/assert.h"
#include "sim/model/content/batch_descriptor.h"

namespace squall::scenarios {

ByteView DescribedBatches::descriptor_of(std::size_t index) const {
  return ByteView{descriptors_}.first(ends_[index].descriptor).subspan(start_of(index).descriptor);
}

bool DescribedBatches::is_full() const {
  return descriptors_.size() >= std::size_t{60} * 1024 || size() >= std::uint64_t{1} << 30;
}

bool DescribedBatches::can_add(Offset base) const { return base > last_base_ && !is_full(); }

std::uint64_t DescribedBatches::add(const protocol::RecordBatchView& batch, ByteView descriptor) {
  SQUALL_ASSERT(can_add(batch.base_offset()), "base offsets rise");
  const std::uint64_t position = size();
  last_base_ = batch.base_offset();
  if (ends_.empty()) first_base_ = last_base_;
  descriptors_.insert(descriptors_.end(), descriptor.begin(), descriptor.end());
  ends_.push_back({static_cast<std::uint32_t>(position + batch.size_bytes()), static_cast<std::uint32_t>(descriptors_.size())});
  if (is_full()) {
    descriptors_.shrink_to_fit();
    ends_.shrink_to_fit();
  }
  return position;
}

std::optional<std::uint64_t> DescribedBatches::find(Offset base, ByteView descriptor) const {
  if (base < first_base_ || base > last_base_) return std::nullopt;
  const auto index_of = [this](const End& end) { return static_cast<std::size_t>(&end - ends_.data()); };
  const std::size_t index = index_of(*std::ranges::partition_point(ends_, [&](const End& end) {
    std::array<std::uint8_t, protocol::batch_header_bytes> header{};
    generate_header(descriptor_of(index_of(end)), header);
    return protocol::RecordBatchView{header}.base_offset() < base;
  }));
  if (!std::ranges::equal(descriptor_of(index), descriptor)) return std::nullopt;
  return start_of(index).bytes;
}

void DescribedBatches::read(MutableBytes into, std::uint64_t at) const {
  SQUALL_ASSERT(at + into.size() <= size(), "a read lies within the source");
  std::size_t index = ends_.size() - 1;
  if (at < start_of(index).bytes) {
    index = static_cast<std::size_t>(std::ranges::upper_bound(ends_, at, {}, &End::bytes) - ends_.begin());
  }
  for (; !into.empty(); ++index) {
    const std::size_t count = std::min<std::uint64_t>(into.size(), ends_[index].bytes - at);
    read_batch(index, into.first(count), at - start_of(index).bytes);
    into = into.subspan(count);
    at += count;
  }
}

void DescribedBatches::read_batch(std::size_t index, MutableBytes into, std::uint64_t at) const {
  std::array<std::uint8_t, protocol::batch_header_bytes> bytes{};
  const ByteView rest = generate_header(descriptor_of(index), bytes);
  if (at < bytes.size()) {
    const std::size_t count = std::min<std::size_t>(into.size(), bytes.size() - at);
    std::memcpy(into.data(), bytes.data() + at, count);
    into = into.subspan(count);
    at += count;
  }
  if (into.empty()) return;
  at -= bytes.size();
  const protocol::RecordBatchView header{bytes};
  if (header.codec() == protocol::Codec::none) return generate_records(rest, into, at, workspace_->record);
  std::memcpy(into.data(), compressed_records(index, header, rest).data() + at, into.size());
}

ByteView DescribedBatches::compressed_records(std::size_t index, const protocol::RecordBatchView& header, ByteView rest) const {
  constexpr std::size_t cache_bytes_max = std::size_t{32} << 20;
  BatchWorkspace& shared = *workspace_;
  const BatchWorkspace::Key key{id_, index};
  if (const auto found = shared.cache.find(key); found != shared.cache.end()) return found->second;
  for (; shared.cache_bytes > cache_bytes_max; shared.cache_order.pop_front()) {
    shared.cache_bytes -= shared.cache.extract(shared.cache_order.front()).mapped().capacity();
  }
  shared.records.resize(generated_records_size(rest));
  generate_records(rest, shared.records, 0, shared.record);
  ByteBuffer& compressed = shared.cache[key];
  shared.compressor.compress(header.codec(), shared.records, compressed);
  // Another compression level gives other bytes. The disk then notices the difference, and keeps the original.
  compressed.resize(header.size_bytes() - protocol::batch_header_bytes);
  shared.cache_order.push_back(key);
  shared.cache_bytes += compressed.capacity();
  return compressed;
}

}  // namespace squall::scenarios
