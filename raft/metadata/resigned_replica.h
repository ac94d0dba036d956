// The mark of a replica that has resigned its leadership because its log is damaged (broker/partition/core/resignation.h).
//
// Its broker assigns it to the bitwise complement of its directory's id (KIP-858). No broker has registered that id, so Kafka
// and all releases of Squall treat the replica as offline. Unlike Kafka's LOST, the mark still identifies the directory.
#pragma once

#include "core/base/uuid.h"

namespace squall::raft {

// This function is its own inverse.
[[nodiscard]] constexpr Uuid resigned_directory(Uuid directory) {
  return {~directory.most_significant, ~directory.least_significant};
}

}  // namespace squall::raft
