// A decision to delete the first records of a partition. Remote segments are deleted only after it has been recorded.
#pragma once

#include <cstdint>

#include "core/base/types.h"

namespace squall::broker {

// The values are stored in __remote_log_metadata.
enum class DeletionCause : std::uint8_t { retention = 1, delete_records = 2, mirror_source = 3, tiering_disabled = 4 };

// Covers the records below `end` whose leader epoch is at most `epoch`. A later leader may reuse those offsets.
struct RecordDeletion {
  Offset end = no_offset;
  LeaderEpoch epoch = no_epoch;
  DeletionCause cause = DeletionCause::retention;
  bool operator==(const RecordDeletion&) const = default;
};

}  // namespace squall::broker
