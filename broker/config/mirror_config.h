// What a topic's `squall.mirror.*` settings mean for writes to its partitions.
#pragma once

#include <cstdint>
#include <limits>
#include <map>
#include <string>

#include "core/base/types.h"
#include "raft/metadata/mirror_end.h"

namespace squall::broker {

struct MirrorConfig {
  bool is_mirror = false;                          // and not yet promoted or failed over as a whole
  bool is_stopping = false;                        // its partitions are about to become writable
  std::map<std::int32_t, raft::MirrorEnd> ends{};  // of the partitions that have

  // The first local epoch is `no_epoch` if the partition was never a mirror, and above every epoch while it is one.
  [[nodiscard]] raft::MirrorEnd end_of(std::int32_t partition) const {
    if (const auto at = ends.find(partition); at != ends.end()) return at->second;
    return {.first_local_epoch = is_mirror ? LeaderEpoch{std::numeric_limits<std::int32_t>::max()} : no_epoch};
  }
  bool operator==(const MirrorConfig&) const = default;
};

[[nodiscard]] MirrorConfig resolve_mirror_config(const std::map<std::string, std::string, std::less<>>& settings);
// Whether the topic is a mirror whose promotion has not begun.
[[nodiscard]] bool rejects_local_writes(const std::map<std::string, std::string, std::less<>>& settings);

}  // namespace squall::broker
