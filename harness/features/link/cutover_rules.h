// What a promotion or failover must keep and drop, given the faults around it. Pure.
#pragma once

#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "base/types.h"
#include "client/topic_partition.h"

namespace squall::scenarios {

// By group and partition. A partition without a commit is left out.
using OffsetsByGroup = std::map<std::pair<std::string, client::TopicPartition>, Offset>;

struct MirroredRecords {
  Offset end;  // of the source's records in one replica of the destination
  Offset high_watermark;
  bool is_current_leader = false;
};

// A follower or a deposed leader may still have an uncommitted tail, which it truncates when it returns.
[[nodiscard]] inline bool ends_by_cutover(const MirroredRecords& replica, Offset cutover) {
  return replica.end <= cutover || (!replica.is_current_leader && replica.high_watermark <= cutover);
}

// The source's offset wins during a drain. So a commit from `before` it is lowered or dropped only as far as the source has
// lost it, which `after` shows.
[[nodiscard]] inline OffsetsByGroup surviving_offsets(const OffsetsByGroup& before, const OffsetsByGroup& after) {
  OffsetsByGroup kept;
  for (const auto& [key, offset] : before) {
    if (const auto later = after.find(key); later != after.end()) kept.emplace(key, std::min(offset, later->second));
  }
  return kept;
}

}  // namespace squall::scenarios
