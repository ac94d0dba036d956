#include "sim/model/content/batch_catalog.h"

#include "sim/model/content/batch_descriptor.h"

namespace squall::scenarios {
namespace {

constexpr std::size_t described_bytes_max = std::size_t{256} << 20;

}  // namespace

std::uint64_t BatchCatalog::frame_size(ByteView bytes) const {
  if (bytes.size() < protocol::batch_header_bytes) return protocol::batch_header_bytes;
  const protocol::RecordBatchView batch{bytes};
  const bool is_batch = batch.magic() == protocol::current_magic && batch.size_bytes() >= protocol::batch_header_bytes;
  return is_batch && batch.size_bytes() <= described_bytes_max ? batch.size_bytes() : 0;
}

sim::SourcePosition BatchCatalog::find_or_add(ByteView frame) {
  const protocol::RecordBatchView batch{frame};
  if (batch.is_control() || batch.base_offset() < Offset{0} || !batch.validate()) return {};
  ByteView records = batch.payload();
  if (batch.codec() != protocol::Codec::none) {
    if (!workspace_->compressor.decompress(batch.codec(), records, workspace_->records, described_bytes_max)) return {};
    records = workspace_->records;
  }
  const std::optional<RecordTag> tag = describe_batch(frame, records, descriptor_);
  if (!tag) return {};
  if (const auto found = preloads_.find(tag->partition); found != preloads_.end() && tag->workload == preload_workload) {
    const auto& source = found->second;
    return {source, source->position_of(batch.base_offset().value() / source->records().batch_records)};
  }
  return find_or_add(partitions_[tag->partition], batch);
}

// A truncation or the cleaner gives an offset a second batch, which goes into another source.
sim::SourcePosition BatchCatalog::find_or_add(Partition& partition, const protocol::RecordBatchView& batch) {
  const Offset base = batch.base_offset();
  const std::shared_ptr<DescribedBatches> highest = partition.highest.lock();
  if (highest && highest->can_add(base)) return {highest, highest->add(batch, descriptor_)};
  std::erase_if(partition.sources, [](const auto& one) { return one.expired(); });
  std::shared_ptr<DescribedBatches> nearest;
  for (auto one = partition.sources.rbegin(); one != partition.sources.rend(); ++one) {
    const std::shared_ptr<DescribedBatches> source = one->lock();
    if (const auto position = source->find(base, descriptor_)) return {source, *position};
    if (source->can_add(base) && (!nearest || source->last_base() > nearest->last_base())) nearest = source;
  }
  if (!nearest) {
    nearest = std::make_shared<DescribedBatches>(workspace_);
    partition.sources.push_back(nearest);
  }
  if (!highest || base > highest->last_base()) partition.highest = nearest;
  return {nearest, nearest->add(batch, descriptor_)};
}

}  // namespace squall::scenarios
