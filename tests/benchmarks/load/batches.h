// Record batches that are encoded before the measurement and sent many times.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "tests/benchmarks/load/options.h"

namespace squall::kafka_load {

inline constexpr std::int64_t batch_header_bytes = 61;

struct Batch {
  std::string bytes;
  std::int64_t file_offset = 0;  // of the same bytes in BatchPool::file()
  // For each bit of the CRC's state after the header, the bits of the final CRC that it flips.
  std::array<std::uint32_t, 32> crc_flips{};

  // The header for this producer in epoch 0. Its CRC is derived without reading the records.
  [[nodiscard]] std::string header_for(std::int64_t producer_id, std::int64_t sequence) const;
};

// About 4 MB of distinct batches without a producer id. A copy in a memory file lets sendfile send them without copying.
class BatchPool {
 public:
  explicit BatchPool(const Options& options);
  ~BatchPool();
  BatchPool(const BatchPool&) = delete;
  BatchPool& operator=(const BatchPool&) = delete;

  const Batch& next() { return batches_[sent_++ % batches_.size()]; }
  [[nodiscard]] int file() const { return file_; }

 private:
  std::vector<Batch> batches_;
  std::size_t sent_ = 0;
  int file_;
};

// Whether a whole batch has the CRC that its header states.
[[nodiscard]] bool has_valid_crc(std::string_view batch);

}  // namespace squall::kafka_load
