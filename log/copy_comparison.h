// Compares two unloaded copies of a partition's log, batch by batch.
#pragma once

#include "log/log_dir.h"
#include "log/topic_partition.h"

namespace squall::log {

// Whether the copy in `kept` can replace the copy in `other` without loss. It must reach at least as far, and hold every intact
// batch of `other` from its own first segment on, with no corrupt batch in between. The compared segments of `kept` are synced.
// May read both copies in full. An I/O error fails its directory, and the result is then false.
[[nodiscard]] bool copy_contains(LogDir& kept, LogDir& other, const TopicPartition& partition);

}  // namespace squall::log
