// The bytes of a preloaded log, from offset 0 on. Its memory does not depend on its size, and a header costs O(1).
#pragma once

#include <array>
#include <cstdint>
#include <vector>

#include "core/protocol/record_batch.h"
#include "sim/model/preloaded_records.h"
#include "sim/world/byte_source.h"

namespace squall::scenarios {

// One batch of `records`, with the offset and timestamp 0. Records with keys must be uncompressed.
[[nodiscard]] ByteBuffer preloaded_batch_pattern(const PreloadedRecords& records, std::size_t value_bytes,
                                                 protocol::Codec codec);

class PreloadedBatches final : public sim::ByteSource {
 public:
  using Header = std::array<std::uint8_t, protocol::batch_header_bytes>;

  PreloadedBatches(const PreloadedRecords& records, ByteBuffer pattern);

  [[nodiscard]] std::uint64_t size() const override { return position_of(records_.batches); }
  void read(MutableBytes into, std::uint64_t at) const override;

  [[nodiscard]] const PreloadedRecords& records() const { return records_; }
  [[nodiscard]] std::uint64_t position_of(std::int64_t batch) const {
    return static_cast<std::uint64_t>(batch) * pattern_.size();
  }
  [[nodiscard]] Header header_of(std::int64_t batch) const;

 private:
  // `part` is the pattern from position `at` on.
  void write_keys(MutableBytes part, std::size_t at, std::int64_t batch) const;

  PreloadedRecords records_;
  ByteBuffer pattern_;
  // A CRC is affine in its initial value: the records' CRC from 0, and the change that each initial bit causes.
  std::uint32_t records_crc_ = 0;
  std::array<std::uint32_t, 32> crc_changes_{};
  std::vector<std::size_t> key_positions_;      // in the pattern
  std::vector<std::uint32_t> key_crc_changes_;  // for each bit of the batch number, which every key contains
};

}  // namespace squall::scenarios
