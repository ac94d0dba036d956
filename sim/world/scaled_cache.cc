#include "sim/world/scaled_cache.h"

#include <algorithm>

#include "core/base/assert.h"
#include "sim/world/directory.h"
#include "sim/world/node_world.h"

namespace squall::sim {
namespace {

constexpr std::uint64_t real_block_bytes_max = std::uint64_t{4} << 20;

// A chunk's worth of real bytes, unless each record would then span many blocks.
std::uint64_t scaled_block_bytes(std::uint64_t factor) {
  return std::max(PageCache::chunk_bytes / factor, std::clamp<std::uint64_t>(real_block_bytes_max / factor, 16, 512));
}

}  // namespace

ScaledCache::ScaledCache(const DataScale& scale, std::uint64_t real_bytes)
    : scale_{scale}, block_bytes_{scaled_block_bytes(scale.factor)} {
  set_limit(real_bytes);
}

std::uint64_t ScaledCache::load(const Disk& disk, const Inode& file, std::uint64_t at, std::uint64_t length) {
  const std::uint64_t size = file.image.size();
  if (!scale_.is_timed || length == 0 || at >= size) return 0;
  std::uint64_t missing = 0;
  for (std::uint64_t index = at / block_bytes_; index * block_bytes_ < std::min(at + length, size); ++index) {
    const auto [position, is_new] = positions_.try_emplace({&disk, file.id, index});
    if (is_new) {
      position->second = blocks_.insert(blocks_.begin(), position->first);
      missing += std::min(block_bytes_, size - index * block_bytes_);
    } else {
      blocks_.splice(blocks_.begin(), blocks_, position->second);
    }
  }
  evict_excess();
  return missing * scale_.factor;
}

std::uint64_t ScaledCache::request_bytes_max() const {
  return std::max(std::uint64_t{512} << 10, block_bytes_ * scale_.factor);
}

void ScaledCache::set_limit(std::uint64_t real_bytes) {
  blocks_max_ = std::max<std::uint64_t>(1, real_bytes / scale_.factor / block_bytes_);
  evict_excess();
}

void ScaledCache::clear() {
  positions_.clear();
  blocks_.clear();
}

void ScaledCache::evict_excess() {
  for (; blocks_.size() > blocks_max_; blocks_.pop_back()) positions_.erase(blocks_.back());
  SQUALL_ASSERT(blocks_.size() == positions_.size(), "each cached block is listed once");
}

void charge_scaled_append(NodeWorld& world, const DataScale& scale, std::uint64_t bytes) {
  if (!scale.is_timed) return;
  const std::uint64_t omitted = bytes * (scale.factor - 1);
  world.charge(runtime::Cost::checksummed_byte, omitted);
  world.charge(runtime::Cost::record, omitted / scale.record_bytes);
}

}  // namespace squall::sim
