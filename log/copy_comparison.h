// Compares two unloaded copies of a partition's log, batch by batch.
#pragma once

#include <compare>

#include "log/log_dir.h"
#include "log/topic_partition.h"

namespace squall::log {

// Whether the copy in `kept` can replace the copy in `other` without loss. It must reach at least as far, and hold every intact
// batch of `other` from its own first segment on, with no corrupt batch in between. The compared segments of `kept` are synced.
// May read both copies in full. An I/O error fails its directory, and the result is then false.
[[nodiscard]] bool copy_contains(LogDir& kept, LogDir& other, const TopicPartition& partition);

struct CopyEnd {
  LeaderEpoch epoch = no_epoch;  // of the last intact batch
  Offset offset{0};
  auto operator<=>(const CopyEnd&) const = default;
};

// Reads the whole copy. An I/O error fails `dir`.
[[nodiscard]] CopyEnd read_copy_end(LogDir& dir, const TopicPartition& partition);

struct CopyDifference {
  Offset offset{0};          // of the first batch of `other` that `kept` lacks; the end of `other` if there is none
  bool is_conflict = false;  // `kept` has a batch of another leader epoch there, and no corrupt batch before it
};

// Reads and syncs like `copy_contains`. The result is meaningless if a directory has failed.
[[nodiscard]] CopyDifference first_difference(LogDir& kept, LogDir& other, const TopicPartition& partition);

}  // namespace squall::log
