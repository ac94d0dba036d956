// What the leader of a mirror partition reports to the controller. raft/controller/mirror_partitions.h encodes it.
#pragma once

#include <cstdint>
#include <string>

#include "core/base/types.h"

namespace squall::protocol {

// A source with a higher leader epoch cannot be mirrored: the destination's epoch must stay above it, with room for elections.
inline constexpr LeaderEpoch source_epoch_max{2'000'000'000};

struct MirrorReport {
  enum class Kind : std::uint8_t {
    raise_epoch,  // the leader epoch must exceed `source_epoch`
    stop,         // the partition no longer mirrors, and its log ends at `end`
    fail,         // the source no longer continues the partition's log, for `reason`
  };

  Kind kind = Kind::raise_epoch;
  LeaderEpoch leader_epoch = no_epoch;  // of the reporting leader
  LeaderEpoch source_epoch = no_epoch;
  Offset end = no_offset;
  std::string reason{};

  bool operator==(const MirrorReport&) const = default;
};

}  // namespace squall::protocol
