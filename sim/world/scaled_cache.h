// The page cache of a node's data files in a scaled run (data_scale.h).
//
// A chunk of the PageCache would stand for a large part of the whole cache, so this is an LRU list of smaller blocks. It only
// decides whether a read costs disk time. Blocks of a deleted file stay until they are the oldest.
#pragma once

#include <cstdint>
#include <list>
#include <unordered_map>

#include "sim/world/data_scale.h"

namespace squall::sim {

class Disk;
class NodeWorld;
struct Inode;

class ScaledCache {
 public:
  // `scale` must outlive the cache.
  ScaledCache(const DataScale& scale, std::uint64_t real_bytes);

  [[nodiscard]] const DataScale& scale() const { return scale_; }
  // Makes the range the most recently used. Returns how many real bytes were not cached.
  std::uint64_t load(const Disk& disk, const Inode& file, std::uint64_t at, std::uint64_t length);
  // The most real bytes of one device request. Other requests can come between those of a large read.
  [[nodiscard]] std::uint64_t request_bytes_max() const;
  void set_limit(std::uint64_t real_bytes);
  void clear();

 private:
  struct Block {
    const Disk* disk = nullptr;
    std::uint64_t file = 0;
    std::uint64_t index = 0;
    bool operator==(const Block&) const = default;
  };
  struct BlockHash {
    std::size_t operator()(const Block& block) const noexcept { return block.file * 0x9E37'79B9'7F4A'7C15U + block.index; }
  };
  void evict_excess();

  const DataScale& scale_;
  std::uint64_t block_bytes_;
  std::uint64_t blocks_max_ = 1;
  std::list<Block> blocks_;                                                     // newest first
  std::unordered_map<Block, std::list<Block>::iterator, BlockHash> positions_;  // looked up only
};

// Charges the CPU time for the data that `bytes` appended bytes stand for, apart from these bytes themselves.
void charge_scaled_append(NodeWorld& world, const DataScale& scale, std::uint64_t bytes);

}  // namespace squall::sim
