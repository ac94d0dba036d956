// Feature levels in a cluster that Apache Kafka has formatted or run.
//
// Kafka enables its newer group protocols by default, and with `kafka-features upgrade --release-version`. The level of a
// protocol that Squall does not serve only selects client APIs, which Squall does not advertise, and records of internal
// topics, which it stores unchanged. So a node tolerates such a level.
#pragma once

#include <optional>
#include <string>

#include "raft/metadata/metadata_image.h"

namespace squall::raft {

// The features of those protocols, with the levels of Kafka 4.4.
[[nodiscard]] SupportedFeatures served_protocol_features();
[[nodiscard]] SupportedFeatures unserved_features();
// The levels of the served ones in a new cluster.
[[nodiscard]] std::map<std::string, std::int16_t> default_protocol_levels(std::int16_t metadata_version);
// `supported_features()` and `unserved_features()`: the levels with which a node can run.
[[nodiscard]] SupportedFeatures accepted_features();
// The metadata.version of the first Kafka release that has this level of such a feature, or else 0.
[[nodiscard]] std::int16_t metadata_version_needed(std::string_view feature, std::int16_t level);

// The unserved features that `image` has finalized, each with the range from 0 to its level.
[[nodiscard]] SupportedFeatures tolerated_features(const MetadataImage& image);

// A message for the operator if a finalized level of `image` is neither supported nor tolerated.
[[nodiscard]] std::optional<std::string> unsupported_feature(const MetadataImage& image);

}  // namespace squall::raft
