#include "core/client/partitioner.h"

#include <algorithm>

#include "core/base/assert.h"

namespace squall::client {
namespace {

// A partition's weight is one more than the longest queue, less its own queue. Rejection sampling avoids a pass over all
// partitions while the queues are empty.
std::size_t sample_by_load(std::size_t partitions, const PartitionLoads& loads, Random& random) {
  std::size_t chosen = random.below(partitions);
  if (const PartitionLoad load = loads(chosen); load.has_leader && load.queued_batches == 0) return chosen;
  std::size_t shortest = SIZE_MAX;
  std::size_t longest = 0;
  for (std::size_t index = 0; index < partitions; ++index) {
    const PartitionLoad load = loads(index);
    if (!load.has_leader) continue;
    shortest = std::min(shortest, load.queued_batches);
    longest = std::max(longest, load.queued_batches);
  }
  if (shortest == SIZE_MAX) return chosen;  // no partition has a leader
  for (;; chosen = random.below(partitions)) {
    const PartitionLoad load = loads(chosen);
    if (load.has_leader && random.chance(longest + 1 - load.queued_batches, longest + 1 - shortest)) return chosen;
  }
}

}  // namespace

// MurmurHash2 (Austin Appleby), 32 bits, with the seed and the byte order of Java's clients.
std::uint32_t murmur2(ByteView bytes) {
  constexpr std::uint32_t seed = 0x9747b28c;
  constexpr std::uint32_t multiplier = 0x5bd1e995;
  constexpr unsigned shift = 24;
  std::uint32_t hash = seed ^ static_cast<std::uint32_t>(bytes.size());
  std::size_t at = 0;
  for (; at + 4 <= bytes.size(); at += 4) {
    std::uint32_t word = std::uint32_t{bytes[at]} | std::uint32_t{bytes[at + 1]} << 8 | std::uint32_t{bytes[at + 2]} << 16 |
                         std::uint32_t{bytes[at + 3]} << 24;
    word *= multiplier;
    word ^= word >> shift;
    word *= multiplier;
    hash = hash * multiplier ^ word;
  }
  const std::size_t rest = bytes.size() - at;
  for (std::size_t index = rest; index > 0; --index) hash ^= std::uint32_t{bytes[at + index - 1]} << (8 * (index - 1));
  if (rest > 0) hash *= multiplier;
  hash ^= hash >> 13;
  hash *= multiplier;
  return hash ^ hash >> 15;
}

PartitionIndex partition_for_key(ByteView key, std::size_t partitions) {
  SQUALL_ASSERT(partitions > 0, "a topic has a partition");
  return PartitionIndex{static_cast<std::int32_t>((murmur2(key) & 0x7FFFFFFF) % partitions)};
}

PartitionIndex partition_for_key_crc32(ByteView key, std::size_t partitions) {
  SQUALL_ASSERT(partitions > 0, "a topic has a partition");
  constexpr std::uint32_t polynomial = 0xedb88320;
  std::uint32_t crc = UINT32_MAX;
  for (const std::uint8_t byte : key) {
    crc ^= byte;
    for (unsigned bit = 0; bit < 8; ++bit) crc = (crc >> 1U) ^ ((crc & 1U) * polynomial);
  }
  return PartitionIndex{static_cast<std::int32_t>(~crc % partitions)};
}

std::size_t StickyPartition::by_bytes(std::size_t partitions, std::size_t record_bytes, std::size_t batch_bytes,
                                      const PartitionLoads& loads, Random& random) {
  // The switch waits for an open batch to fill up, but at most for a second batch of bytes.
  if (current_ >= partitions || sent_bytes_ >= 2 * batch_bytes ||
      (sent_bytes_ >= batch_bytes && !loads(current_).has_open_batch)) {
    current_ = sample_by_load(partitions, loads, random);
    sent_bytes_ = 0;
  }
  sent_bytes_ += record_bytes;
  return current_;
}

std::size_t StickyPartition::by_time(std::size_t partitions, Instant now, Duration linger, const PartitionLoads& loads,
                                     Random& random) {
  if (current_ < partitions && now - chosen_at_ < linger && loads(current_).has_leader) return current_;
  chosen_at_ = now;
  current_ = random.below(partitions);
  if (!loads(current_).has_leader) current_ = random.below(partitions);  // librdkafka tries only once more
  return current_;
}

}  // namespace squall::client
