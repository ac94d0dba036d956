// Feature levels in a cluster that Apache Kafka has formatted or run.
//
// Kafka enables share groups and streams groups by default, and with `kafka-features upgrade --release-version`. Squall
// implements neither, but their levels only select client APIs, which Squall does not advertise, and records of internal
// topics, which it stores unchanged. So a node tolerates those levels.
#pragma once

#include <optional>
#include <string>

#include "raft/metadata/metadata_image.h"

namespace squall::raft {

// Those features, with the levels of Kafka 4.4.
[[nodiscard]] SupportedFeatures unserved_features();
// `supported_features()` and `unserved_features()`: the levels with which a node can run.
[[nodiscard]] SupportedFeatures accepted_features();
// The metadata.version of the first Kafka release that has this level of an unserved feature, or else 0.
[[nodiscard]] std::int16_t metadata_version_needed(std::string_view feature, std::int16_t level);

// The unserved features that `image` has finalized, each with the range from 0 to its level.
[[nodiscard]] SupportedFeatures tolerated_features(const MetadataImage& image);

// A message for the operator if a finalized level of `image` is neither supported nor tolerated.
[[nodiscard]] std::optional<std::string> unsupported_feature(const MetadataImage& image);

}  // namespace squall::raft
