#include "core/log/cleaner/offset_map.h"

#include <xxhash.h>

#include <algorithm>
#include <limits>
#include <utility>

#include "core/base/assert.h"
#include "core/log/log_config.h"

namespace squall::log {
namespace {

constexpr std::uint64_t shard_bytes_min = std::uint64_t{64} << 10U;
constexpr std::uint64_t shard_count_max = 1024;
constexpr std::uint64_t shard_slots_limit = std::uint64_t{1} << 31U;
constexpr std::size_t shard_slots_first = 8;
constexpr std::size_t shard_reserve_fraction = 128;

// Maps 32 uniform bits to [0, count).
std::size_t scale_to(std::uint64_t bits, std::size_t count) { return ((bits & 0xFFFF'FFFFU) * count) >> 32U; }

}  // namespace

OffsetMap::OffsetMap(Offset first, std::uint64_t bytes_max, std::int64_t load_factor_ppm, Random& random)
    : first_{first},
      load_factor_ppm_{std::clamp<std::int64_t>(load_factor_ppm, 1, one_in_ppm)},
      shards_(std::clamp<std::uint64_t>(bytes_max / shard_bytes_min, 1, shard_count_max)),
      // One share is spare: a growing shard has two tables.
      shard_slots_max_{std::clamp<std::uint64_t>(bytes_max / (shards_.size() + 1) / entry_bytes, 2, shard_slots_limit)} {
  for (std::size_t at = 0; at < secret_.size(); at += sizeof(std::uint64_t)) store_be(secret_.data() + at, random.next());
}

KeyHash OffsetMap::hash(ByteView key) const {
  const XXH128_hash_t digest = XXH3_128bits_withSecret(key.data(), key.size(), secret_.data(), secret_.size());
  return {digest.high64, digest.low64};
}

std::size_t OffsetMap::shard_of(const KeyHash& key) const { return scale_to(key.low >> 32U, shards_.size()); }

std::size_t OffsetMap::Shard::home(const KeyHash& key) const { return scale_to(key.low, slots.size()); }

std::optional<std::size_t> OffsetMap::Shard::find(const KeyHash& key) const {
  if (used == 0) return std::nullopt;
  std::size_t at = home(key);
  while (slots[at].distance != 0 && slots[at].key() > key) at = at + 1 == slots.size() ? 0 : at + 1;
  if (slots[at].distance != 0 && slots[at].key() == key) return at;
  return std::nullopt;
}

void OffsetMap::Shard::insert(Slot slot) {
  std::size_t at = home(slot.key());
  for (; slots[at].distance != 0; at = at + 1 == slots.size() ? 0 : at + 1) {
    if (slots[at].key() < slot.key()) std::swap(slots[at], slot);
  }
  slots[at] = slot;
}

bool OffsetMap::grow(Shard& shard) {
  if (shard.slots.size() == shard_slots_max_) return false;
  const std::size_t count = std::min(std::max(shard.slots.size() * 2, shard_slots_first), shard_slots_max_);
  const std::vector<Slot> old = shard.slots;
  // Larger tables grow in place, because the heap would keep their freed predecessors. Reserved pages take no memory until
  // used.
  if (count * shard_reserve_fraction > shard_slots_max_) shard.slots.reserve(shard_slots_max_);
  shard.slots.assign(count, Slot{});
  for (const Slot& slot : old) {
    if (slot.distance != 0) shard.insert(slot);
  }
  slots_ += count - old.size();
  // A sparse table is faster, so only the last size is filled to the load factor.
  const std::int64_t load_ppm = count == shard_slots_max_ ? load_factor_ppm_ : std::min(load_factor_ppm_, one_in_ppm / 2);
  shard.used_max = std::clamp<std::size_t>(count * static_cast<std::size_t>(load_ppm) / one_in_ppm, 1, count - 1);
  return true;
}

void OffsetMap::prefetch(const KeyHash& key) const {
  const Shard& shard = shards_[shard_of(key)];
  if (shard.used > 0) __builtin_prefetch(&shard.slots[shard.home(key)]);
}

bool OffsetMap::put(const KeyHash& key, Offset offset) {
  SQUALL_ASSERT(offset >= first_, "the map holds no offset below its first");
  if (offset - first_ >= std::int64_t{std::numeric_limits<std::uint32_t>::max()}) return false;
  const auto distance = static_cast<std::uint32_t>(offset - first_ + 1);
  Shard& shard = shards_[shard_of(key)];
  if (const auto at = shard.find(key)) {
    shard.slots[*at].distance = distance;
    return true;
  }
  while (shard.used >= shard.used_max) {
    if (!grow(shard)) return false;
  }
  SQUALL_ASSERT(shard.used + 1 < shard.slots.size(), "a free slot remains to end each probe");
  shard.insert({.high = key.high, .low = key.low, .distance = distance});
  ++shard.used;
  ++size_;
  return true;
}

std::optional<Offset> OffsetMap::find(const KeyHash& key) const {
  const Shard& shard = shards_[shard_of(key)];
  const auto at = shard.find(key);
  if (!at) return std::nullopt;
  return first_ + (std::int64_t{shard.slots[*at].distance} - 1);
}

}  // namespace squall::log
