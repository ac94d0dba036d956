// Batches of one partition in offset order, stored as descriptors. All replicas and remote copies of them refer to one
// instance.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "core/protocol/compression.h"
#include "core/protocol/record_batch.h"
#include "sim/world/byte_source.h"

namespace squall::scenarios {

// The working memory of all instances in a run.
struct BatchWorkspace {
  using Key = std::pair<std::uint64_t, std::size_t>;  // an instance, and a batch's index in it

  protocol::Compressor compressor;
  ByteBuffer record;
  ByteBuffer records;
  std::uint64_t instances = 0;
  // Recently compressed records: followers and consumers read a batch soon after it is written.
  std::map<Key, ByteBuffer> cache;
  std::deque<Key> cache_order;
  std::size_t cache_bytes = 0;
};

class DescribedBatches final : public sim::ByteSource {
 public:
  explicit DescribedBatches(std::shared_ptr<BatchWorkspace> workspace)
      : workspace_{std::move(workspace)}, id_{++workspace_->instances} {}

  [[nodiscard]] std::uint64_t size() const override { return ends_.empty() ? 0 : ends_.back().bytes; }
  void read(MutableBytes into, std::uint64_t at) const override;

  // The position of the batch with this descriptor, if it has been added.
  [[nodiscard]] std::optional<std::uint64_t> find(Offset base, ByteView descriptor) const;
  // An instance is kept small, because it is freed only when retention has deleted all of it.
  [[nodiscard]] bool can_add(Offset base) const;
  [[nodiscard]] Offset last_base() const { return last_base_; }
  // Returns the batch's position.
  std::uint64_t add(const protocol::RecordBatchView& batch, ByteView descriptor);

 private:
  struct End {
    std::uint32_t bytes = 0;
    std::uint32_t descriptor = 0;
  };

  [[nodiscard]] End start_of(std::size_t index) const { return index == 0 ? End{} : ends_[index - 1]; }
  [[nodiscard]] ByteView descriptor_of(std::size_t index) const;
  [[nodiscard]] bool is_full() const;
  void read_batch(std::size_t index, MutableBytes into, std::uint64_t at) const;
  [[nodiscard]] ByteView compressed_records(std::size_t index, const protocol::RecordBatchView& header, ByteView rest) const;

  std::shared_ptr<BatchWorkspace> workspace_;
  std::uint64_t id_;
  std::vector<End> ends_;  // by batch
  ByteBuffer descriptors_;
  Offset first_base_ = no_offset;
  Offset last_base_ = no_offset;
};

}  // namespace squall::scenarios
