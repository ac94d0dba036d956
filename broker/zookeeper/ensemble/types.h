// Who is who in an ensemble.
#pragma once

#include <cstdint>

#include "broker/zookeeper/wire/types.h"
#include "core/base/types.h"

namespace squall::zookeeper {

// `N` of `server.N`, and what `myid` holds: 1 to 255.
using ServerId = Strong<struct ServerIdTag, std::int64_t>;
inline constexpr ServerId no_server{0};

// Generation of an ensemble's leadership: the upper half of the zxids that its leader makes. 0: before the first.
using Epoch = Strong<struct ZabEpochTag, std::int32_t>;
[[nodiscard]] constexpr Epoch leader_epoch(Zxid zxid) { return Epoch{epoch_of(zxid)}; }
[[nodiscard]] constexpr Zxid zxid_in(Epoch epoch, std::uint32_t counter) { return make_zxid(epoch.value(), counter); }

}  // namespace squall::zookeeper
