// The topic's codec, where it is not the producer's (`compression.type` other than `producer`).
#pragma once

#include "broker/partition/partition.h"
#include "core/base/bytes.h"
#include "core/protocol/error_code.h"

namespace squall::broker {

struct Recompressed {
  ByteBuffer bytes;  // empty without an error: the batch has the topic's codec already
  protocol::ErrorCode error = protocol::ErrorCode::none;
};

// One batch of a client, which has been framed but not validated. May wait.
[[nodiscard]] Recompressed recompress(runtime::World& world, const Partition& partition, ByteView batch);

}  // namespace squall::broker
