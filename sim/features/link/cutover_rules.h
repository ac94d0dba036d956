// What a promotion or failover must keep and drop, given the faults around it. Pure.
#pragma once

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "core/base/types.h"
#include "core/client/topic_partition.h"

namespace squall::scenarios {

// By group and partition. A partition without a commit is left out.
using OffsetsByGroup = std::map<std::pair<std::string, client::TopicPartition>, Offset>;

struct MirroredRecords {
  Offset end;  // of the source's records in one replica of the destination
  Offset high_watermark;
  bool is_current_leader = false;
  Offset log_start{0};
};

// A follower or a deposed leader may still have an uncommitted tail, which it truncates when it returns.
// A skip to the source's log start raises the high watermark to that offset, and commits nothing.
[[nodiscard]] inline bool ends_by_cutover(const MirroredRecords& replica, Offset cutover) {
  return replica.end <= cutover ||
         (!replica.is_current_leader && replica.high_watermark <= std::max(cutover, replica.log_start));
}

// The offsets at which leaders have ended one mirror partition. A failover does not wait for the followers, so the next leader
// may lack the uncommitted tail, and end the mirror lower.
class MirrorStops {
 public:
  // `committed` is the highest high watermark so far.
  void add(Offset end, Offset committed) {
    if (end >= committed) valid_.insert(end);
  }
  // Whether a leader has ended the mirror there without dropping a committed record.
  [[nodiscard]] bool is_valid(Offset end) const { return valid_.contains(end); }

 private:
  std::set<Offset> valid_;
};

[[nodiscard]] inline Offset offset_in(const OffsetsByGroup& offsets, const OffsetsByGroup::key_type& key) {
  const auto found = offsets.find(key);
  return found == offsets.end() ? no_offset : found->second;
}

// The source's offset wins during a drain. It can still change then, for example by a commit whose request was delayed.
[[nodiscard]] inline bool is_drained_offset(Offset mirrored, Offset source_before, Offset source_after) {
  return mirrored >= std::min(source_before, source_after) && mirrored <= std::max(source_before, source_after);
}

// The source's offset has expired, perhaps before the drain read it. A sync only moves the destination's earlier copy towards
// the source's offset, and may clamp it to the mirror's end on the way. The copy may also expire.
[[nodiscard]] inline bool is_copy_of_expired_offset(Offset mirrored, Offset mirrored_before, Offset source_before) {
  return mirrored == no_offset || is_drained_offset(mirrored, mirrored_before, source_before);
}

}  // namespace squall::scenarios
