// Where a partition has stopped mirroring. The controller stores it with the topic's settings, for the life of the topic.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "core/base/types.h"

namespace squall::raft {

// Followed by the partition's index.
inline constexpr std::string_view mirror_end_key_prefix = "squall.mirror.end.";

struct MirrorEnd {
  // Every mirrored batch has a lower leader epoch, and every batch that this cluster writes has at least this one.
  LeaderEpoch first_local_epoch = no_epoch;
  Offset offset = no_offset;  // the log end of the leader that reported the stop

  bool operator==(const MirrorEnd&) const = default;
};

[[nodiscard]] std::string mirror_end_key(std::int32_t partition);
[[nodiscard]] std::string mirror_end_value(const MirrorEnd& end);
// By partition.
[[nodiscard]] std::map<std::int32_t, MirrorEnd> mirror_ends(const std::map<std::string, std::string, std::less<>>& settings);

}  // namespace squall::raft
