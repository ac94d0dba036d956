// To which partition a record goes that names none: by the hash of its key, as Java's clients do; without a key, to a partition
// that is kept until a batch's worth of bytes has gone there (KIP-480, KIP-794).
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>

#include "core/base/bytes.h"
#include "core/base/random.h"
#include "core/base/time.h"
#include "core/base/types.h"

namespace squall::client {

[[nodiscard]] std::uint32_t murmur2(ByteView bytes);
// `partitions` > 0.
[[nodiscard]] PartitionIndex partition_for_key(ByteView key, std::size_t partitions);
// The same for librdkafka, which hashes with CRC-32.
[[nodiscard]] PartitionIndex partition_for_key_crc32(ByteView key, std::size_t partitions);

// What a producer knows about one partition.
struct PartitionLoad {
  bool has_leader = true;
  std::size_t queued_batches = 0;  // not counting those in flight
  bool has_open_batch = false;
};
using PartitionLoads = std::function<PartitionLoad(std::size_t partition)>;

// Chooses the partitions of one producer's records without a key. `partitions` > 0.
class StickyPartition {
 public:
  // The Java client (KIP-794): switches after `batch_bytes`, and prefers partitions with a short queue.
  [[nodiscard]] std::size_t by_bytes(std::size_t partitions, std::size_t record_bytes, std::size_t batch_bytes,
                                     const PartitionLoads& loads, Random& random);
  // librdkafka: switches after `linger`, whatever the queues hold.
  [[nodiscard]] std::size_t by_time(std::size_t partitions, Instant now, Duration linger, const PartitionLoads& loads,
                                    Random& random);

 private:
  std::size_t current_ = SIZE_MAX;
  std::size_t sent_bytes_ = 0;
  Instant chosen_at_{};
};

}  // namespace squall::client
