// Finds the decisions in a batch of the metadata log. Kafka's controller writes several into one batch.
#pragma once

#include <cstddef>
#include <span>
#include <vector>

#include "core/protocol/messages/metadata_records.h"

namespace squall::scenarios {

// Returns the end of each part of `records`. A part changes each partition once, and fences or unfences at most one broker.
[[nodiscard]] std::vector<std::size_t> decision_ends(std::span<const protocol::MetadataRecord> records);

}  // namespace squall::scenarios
