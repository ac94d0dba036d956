#include "sim/world/chunk.h"

#include <lz4.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <utility>
#include <vector>

#include "core/base/assert.h"
#include "core/base/crc32c.h"

namespace squall::sim {

void Chunk::pack() {
  if (packed_ != nullptr || bytes_.empty()) return;
  constexpr std::size_t slots = 4096;
  thread_local std::vector<std::weak_ptr<const Packed>> recent(slots);  // allowed: only saves memory
  std::weak_ptr<const Packed>& slot = recent[crc32c(bytes_) % slots];
  packed_ = slot.lock();
  if (packed_ == nullptr || unpacked() != bytes_) {
    packed_.reset();
    ByteBuffer packed(bytes_.size() - bytes_.size() / 4);
    const int size = LZ4_compress_default(reinterpret_cast<const char*>(bytes_.data()), reinterpret_cast<char*>(packed.data()),
                                          static_cast<int>(bytes_.size()), static_cast<int>(packed.size()));
    if (size <= 0) return;
    static std::atomic<std::uint64_t> last_id{0};
    packed_ = std::make_shared<const Packed>(++last_id, bytes_.size(), ByteBuffer(packed.begin(), packed.begin() + size));
    slot = packed_;
  }
  bytes_ = ByteBuffer{};
}

const ByteBuffer& Chunk::unpacked() const {
  struct Recent {
    std::uint64_t id = 0;
    ByteBuffer bytes;
  };
  thread_local std::array<Recent, 61> recent;  // allowed: only saves time
  auto& [id, bytes] = recent[packed_->id % recent.size()];
  if (std::exchange(id, packed_->id) == packed_->id) return bytes;
  bytes.resize(packed_->unpacked_size);
  const int size =
      LZ4_decompress_safe(reinterpret_cast<const char*>(packed_->bytes.data()), reinterpret_cast<char*>(bytes.data()),
                          static_cast<int>(packed_->bytes.size()), static_cast<int>(bytes.size()));
  SQUALL_ASSERT(std::cmp_equal(size, bytes.size()), "what was packed is unpacked");
  return bytes;
}

void Chunk::unpack() {
  bytes_ = unpacked();
  packed_.reset();
}

}  // namespace squall::sim
