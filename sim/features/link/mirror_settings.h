// The topic settings that a mirror must have, by "What a link follows" in docs/reference/cluster-linking.md.
#pragma once

#include <optional>
#include <string>

#include "raft/metadata/metadata_image.h"
#include "sim/engine/cluster.h"

namespace squall::scenarios {

// Describes a followed setting in which the mirror of `topic` differs from its source. The mirror must exist.
[[nodiscard]] std::optional<std::string> find_unfollowed_setting(const Cluster& source, const raft::MetadataImage& destination,
                                                                 const std::string& topic);

}  // namespace squall::scenarios
