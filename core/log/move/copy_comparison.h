// Compares two unloaded copies of a partition's log, batch by batch.
#pragma once

#include <compare>
#include <cstdint>
#include <string_view>

#include "core/log/directory/log_dir.h"
#include "core/log/topic_partition.h"

namespace squall::log {

// Whether the kept copy needs the batches before its first segment, or retention may have deleted them.
enum class EarlierBatches : std::uint8_t { required, may_be_deleted };

// Whether the copy in `kept` can replace the copy in `other` without loss. It must reach at least as far as `other` and its
// recovery point, and hold every intact batch of `other`, with no corrupt batch in between. Batches do not count as deleted
// if their leader epoch is later than the one in which `kept` starts. The compared segments of `kept` are synced.
// May read both copies in full. An I/O error fails its directory, and the result is then false.
[[nodiscard]] bool copy_contains(LogDir& kept, LogDir& other, const TopicPartition& partition, EarlierBatches earlier);

// The log's entry in an offset checkpoint of `dir`, or zero. An I/O error fails `dir`.
[[nodiscard]] Offset checkpointed_offset(LogDir& dir, std::string_view checkpoint, const TopicPartition& partition);

struct CopyEnd {
  LeaderEpoch epoch = no_epoch;  // of the last intact batch; without one, of the leader epoch checkpoint
  Offset offset{0};
  auto operator<=>(const CopyEnd&) const = default;
};

// Reads the whole copy. An I/O error fails `dir`.
[[nodiscard]] CopyEnd read_copy_end(LogDir& dir, const TopicPartition& partition);

struct CopyDifference {
  Offset offset{0};          // of the first batch of `other` that `kept` lacks; the end of `other` if there is none
  bool is_conflict = false;  // `kept` has another batch of another leader epoch there, and no corrupt batch before it
  bool is_corrupt = false;   // `kept` has a corrupt batch there or before
};

// Reads and syncs like `copy_contains`. The result is meaningless if a directory has failed.
[[nodiscard]] CopyDifference first_difference(LogDir& kept, LogDir& other, const TopicPartition& partition);

}  // namespace squall::log
