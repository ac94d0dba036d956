// Maps a 128-bit hash of each key to its latest offset, within a memory limit. Pure.
//
// The table is split into shards that start empty and grow one at a time. Memory therefore follows the number of keys, and no
// call rehashes more than one shard.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/random.h"
#include "core/base/types.h"

namespace squall::log {

struct KeyHash {
  std::uint64_t high = 0;
  std::uint64_t low = 0;
  auto operator<=>(const KeyHash&) const = default;
};

class OffsetMap {
 public:
  static constexpr std::size_t entry_bytes = 20;

  // Holds offsets from `first` on, and at least one key. `random` keys the hash, so that clients cannot choose collisions.
  OffsetMap(Offset first, std::uint64_t bytes_max, std::int64_t load_factor_ppm, Random& random);

  [[nodiscard]] KeyHash hash(ByteView key) const;
  // Starts to load the key's slot into the CPU cache.
  void prefetch(const KeyHash& key) const;
  // False, and no change, if the key is new and there is no room, or if `offset` is 2^32 - 1 or more after the first.
  [[nodiscard]] bool put(const KeyHash& key, Offset offset);
  [[nodiscard]] std::optional<Offset> find(const KeyHash& key) const;

  [[nodiscard]] std::size_t size() const { return size_; }
  [[nodiscard]] std::uint64_t allocated_bytes() const { return slots_ * entry_bytes; }

 private:
#pragma pack(push, 4)
  struct Slot {
    std::uint64_t high = 0;
    std::uint64_t low = 0;
    std::uint32_t distance = 0;  // offset - first + 1; 0: the slot is free
    [[nodiscard]] KeyHash key() const { return {high, low}; }
  };
#pragma pack(pop)
  static_assert(sizeof(Slot) == entry_bytes);

  // Linear probing, with the hashes of each probe sequence in descending order (Amble and Knuth). A search for an absent key
  // stops at the first smaller hash, so it stays short in a full table.
  // Invariant: a shard with slots has a free one.
  struct Shard {
    std::vector<Slot> slots;
    std::size_t used = 0;
    std::size_t used_max = 0;

    [[nodiscard]] std::size_t home(const KeyHash& key) const;
    [[nodiscard]] std::optional<std::size_t> find(const KeyHash& key) const;
    void insert(Slot slot);
  };

  [[nodiscard]] std::size_t shard_of(const KeyHash& key) const;
  [[nodiscard]] bool grow(Shard& shard);

  Offset first_;
  std::int64_t load_factor_ppm_;
  std::vector<Shard> shards_;
  std::size_t shard_slots_max_;
  std::size_t size_ = 0;
  std::uint64_t slots_ = 0;
  std::array<std::uint8_t, 192> secret_{};
};

}  // namespace squall::log
