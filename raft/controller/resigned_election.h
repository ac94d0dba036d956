// The unclean election by which an operator accepts the loss of a damaged replica (raft/metadata/resigned_replica.h).
#pragma once

#include <optional>

#include "raft/metadata/metadata_image.h"

namespace squall::raft {

// Elects an active replica that has resigned, if the leaderless partition waits for one. That loses less than electing a
// replica outside the ISR, because the new leader keeps its intact records and copies what its peers have.
// The replica keeps its mark, by which its broker recognises this election.
[[nodiscard]] std::optional<protocol::PartitionChangeRecord> elect_resigned_replica(const MetadataImage& image,
                                                                                    PartitionKey key);

}  // namespace squall::raft
