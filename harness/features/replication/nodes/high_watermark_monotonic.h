// On each replica the high watermark only rises, and nothing below it is cut off, unless a fault excuses it.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/name_map.h"
#include "base/types.h"
#include "harness/verdict/check.h"

namespace squall::scenarios {

struct Truncation {
  Offset end;                             // where the log ends now
  Offset high_watermark;                  // before
  Offset log_start;                       // before
  std::int64_t excused_from = INT64_MAX;  // what lies from here on a fault may have cost
  Instant excused_until = end_of_time;    // offsets that were first committed after this time are guaranteed again
  Offset gap_end = no_offset;             // the offsets from `end` up to this one had no record
  NodeId server = no_node;
};

inline const CheckInfo high_watermark_monotonic_check{
    "high_watermark_monotonic", CheckKind::safety, Listed::with_inspector,
    "A replica's high watermark never decreases, and no record below it is truncated."};

class HighWatermarkMonotonic final : public Check {
 public:
  explicit HighWatermarkMonotonic(CheckList& checks) : Check{checks, high_watermark_monotonic_check} {}

  // Nodes are numbered. This is told with most requests.
  void moved(std::uint32_t node, std::string_view node_name, std::string_view partition, Offset to, Instant at) {
    const auto [known, first] = place(node, partition, to);
    auto& peaks = known->commits->peaks;
    if (peaks.empty() || to > peaks.back().second) peaks.emplace_back(at, to);
    if (first) return;
    to > known->offset ? pass("decreased", {}) : fell(node_name, partition, known->offset, to);
    known->offset = to;
  }
  void truncated(std::uint32_t node, std::string_view node_name, std::string_view partition, const Truncation& cut);
  // A broker began to lead after its successor had. It may commit records of its own although every waiver has ended.
  void stale_leader_started(std::string_view partition) { commits_[std::string{partition}].had_stale_leader = true; }
  void leader_started(std::string_view partition, LeaderEpoch epoch, Offset log_end);
  // Whether some leader lacked offsets that had been committed, or could commit offsets that its successor lacks.
  [[nodiscard]] bool has_lost_commits(std::string_view partition) const;
  // The replica went from the node; one that comes later is another.
  void removed(std::uint32_t node, std::string_view partition);
  // A process begins with the high watermarks of its checkpoint.
  void started(std::uint32_t node);

 private:
  // One per partition, for all its replicas.
  struct Commits {
    std::vector<std::pair<Instant, Offset>> peaks;  // each new maximum of the high watermarks
    bool had_stale_leader = false;
    bool had_short_leader = false;
  };
  struct Mark {
    Offset offset;
    Commits* commits;
  };
  using Marks = NameMap<Mark>;
  struct Place {
    Mark* known;
    bool first;
  };
  Place place(std::uint32_t node, std::string_view partition, Offset first);
  void fell(std::string_view node, std::string_view partition, Offset from, Offset to) const;
  [[nodiscard]] static bool may_lose(const Commits& commits, const Truncation& cut, Offset offset);

  std::vector<Marks> nodes_;
  std::map<std::string, Commits> commits_;
};

}  // namespace squall::scenarios
