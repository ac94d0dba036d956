// The finalized level of transaction.version (KIP-890).
#pragma once

#include <cstdint>

#include "broker/node/metadata_image.h"
#include "raft/metadata/record_version.h"

namespace squall::broker {

// 0: the original protocol, and always in ZooKeeper mode. 1: flexible records in __transaction_state. 2: an epoch bump after
// every transaction, and partitions are added implicitly.
[[nodiscard]] inline std::int16_t transaction_version(const MetadataImage& image) {
  return image.feature(raft::transaction_version_feature);
}

}  // namespace squall::broker
