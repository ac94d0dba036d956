// Reads the segments that Kafka's local plug-in keeps in the directory of tiered storage.
#pragma once

#include <string_view>

#include "sim/engine/cluster.h"

namespace squall::scenarios {

// The end of the records that the store has without a gap from `from` on. That is `from` if it lacks this offset.
[[nodiscard]] Offset stored_end(const Cluster& cluster, std::string_view topic, std::int32_t partition, Offset from);

}  // namespace squall::scenarios
