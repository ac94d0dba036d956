// Tells the simulated disks and the object store how to generate the workloads' record batches.
// Invariant: every batch that a file or object refers to through it has a correct CRC.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <vector>

#include "sim/model/content/described_batches.h"
#include "sim/model/content/preloaded_batches.h"
#include "sim/world/byte_source.h"

namespace squall::scenarios {

class BatchCatalog final : public sim::FrameCatalog {
 public:
  [[nodiscard]] std::uint64_t frame_size(ByteView bytes) const override;
  [[nodiscard]] sim::SourcePosition find_or_add(ByteView frame) override;

  void add_preload(const std::shared_ptr<const PreloadedBatches>& batches) { preloads_[batches->records().topic] = batches; }

 private:
  struct Partition {
    std::vector<std::weak_ptr<DescribedBatches>> sources;  // files and objects own them
    std::weak_ptr<DescribedBatches> highest;               // has the highest offset
  };

  [[nodiscard]] sim::SourcePosition find_or_add(Partition& partition, const protocol::RecordBatchView& batch);

  std::shared_ptr<BatchWorkspace> workspace_ = std::make_shared<BatchWorkspace>();
  std::map<std::uint32_t, Partition> partitions_;                              // by RecordTag::partition
  std::map<std::uint32_t, std::shared_ptr<const PreloadedBatches>> preloads_;  // by topic
  ByteBuffer descriptor_;
};

}  // namespace squall::scenarios
