// Feature levels in a cluster that Apache Kafka has formatted or run.
//
// Kafka enables transactions, share groups and streams groups by default. Squall implements none of them, but their levels only
// select client APIs and records of internal topics, which Squall does not offer and stores unchanged. So a node tolerates
// those levels where they are already finalized, and never agrees to raise them.
#pragma once

#include <optional>
#include <string>

#include "raft/metadata/metadata_image.h"

namespace squall::raft {

// The finalized features of `image` that are tolerated, each with the range from 0 to its level. A node registers these
// together with `supported_features()`.
[[nodiscard]] SupportedFeatures tolerated_features(const MetadataImage& image);

// A message for the operator if a finalized level of `image` is neither supported nor tolerated.
[[nodiscard]] std::optional<std::string> unsupported_feature(const MetadataImage& image);

}  // namespace squall::raft
