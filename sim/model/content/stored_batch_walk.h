// Walks the batches of a file or object without holding it in memory. It generates no records.
#pragma once

#include <array>
#include <cstdint>

#include "core/protocol/record_batch.h"
#include "sim/world/trace.h"

namespace squall::scenarios {

// Calls `visit(batch, is_intact)` until that returns false or the bytes are no batch. Of an intact batch, only the header may
// be read. `Content` is sim::Extents or sim::FileImage.
template <class Content, class Visit>
void walk_stored_batches(const Content& content, const Visit& visit) {
  std::array<std::uint8_t, protocol::batch_header_bytes> head{};
  const protocol::RecordBatchView header{head};
  ByteBuffer bytes;
  for (std::uint64_t at = 0; at + head.size() <= content.size(); at += header.size_bytes()) {
    content.read(head, at);
    const std::uint64_t size = header.size_bytes();
    if (header.magic() != protocol::current_magic || size < head.size() || size > content.size() - at) return;
    if (content.is_generated(at, size)) {
      if (!visit(header, true)) return;
      continue;
    }
    bytes.resize(size);
    content.read(bytes, at);
    const protocol::RecordBatchView batch{bytes};
    if (!visit(batch, batch.validate().has_value())) return;
  }
}

// Depends on all bytes of an intact batch: its CRC, and the fields that the CRC does not cover.
[[nodiscard]] inline std::uint64_t intact_batch_digest(const protocol::RecordBatchView& header) {
  const auto epoch = static_cast<std::uint32_t>(header.partition_leader_epoch().value());
  return sim::combine(sim::combine(static_cast<std::uint64_t>(header.base_offset().value()), header.size_bytes()),
                      std::uint64_t{epoch} << 32 | header.crc());
}

}  // namespace squall::scenarios
