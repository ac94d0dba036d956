#include "sim/world/chunk.h"

#include <lz4.h>

#include "core/base/assert.h"

namespace squall::sim {

void Chunk::pack() {
  if (packed_from_ != 0 || bytes_.empty()) return;
  ByteBuffer packed(bytes_.size() - bytes_.size() / 4);
  const int size = LZ4_compress_default(reinterpret_cast<const char*>(bytes_.data()), reinterpret_cast<char*>(packed.data()),
                                        static_cast<int>(bytes_.size()), static_cast<int>(packed.size()));
  if (size <= 0) return;
  packed_from_ = static_cast<std::uint32_t>(bytes_.size());
  bytes_ = ByteBuffer(packed.begin(), packed.begin() + size);
}

void Chunk::unpack() const {
  ByteBuffer bytes(packed_from_);
  const int size = LZ4_decompress_safe(reinterpret_cast<const char*>(bytes_.data()), reinterpret_cast<char*>(bytes.data()),
                                       static_cast<int>(bytes_.size()), static_cast<int>(bytes.size()));
  SQUALL_ASSERT(size == static_cast<int>(bytes.size()), "what was packed is unpacked");
  bytes_ = std::move(bytes);
  packed_from_ = 0;
}

}  // namespace squall::sim
