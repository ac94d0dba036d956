// A group processes every record at least once: it commits no offset beyond one that nobody has processed, and in the end it
// has processed all that was acknowledged.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "sim/features/groups/history/commits_kept.h"
#include "sim/model/history.h"
#include "sim/model/offset_ranges.h"
#include "sim/verdict/check.h"

namespace squall::scenarios {

inline const CheckInfo delivered_at_least_once_check{"delivered_at_least_once", CheckKind::safety, Listed::always,
                                                     "A group processes every record before it commits an offset beyond it."};

class DeliveredAtLeastOnce final : public Check {
 public:
  explicit DeliveredAtLeastOnce(CheckList& checks) : Check{checks, delivered_at_least_once_check} {}

  // The group begins there, if it has not begun. What lies below is not its business.
  void begins(std::string_view group, PartitionId partition, std::int64_t offset);
  // The records below `offset` were deleted on purpose: the group is not waited for there.
  void deleted_below(std::string_view group, PartitionId partition, std::int64_t offset);
  // A member without a valid position has moved to the latest offset.
  void reset_to_latest(const History& history, std::string_view group, PartitionId partition, std::int64_t offset);
  // A member has received the record at `next`. The frontier moves past the earlier records that compaction may have removed.
  void skip_compacted(const History& history, std::string_view group, PartitionId partition, std::int64_t next);
  // A member has processed [from, to).
  void processed(std::string_view group, PartitionId partition, std::int64_t from, std::int64_t to);
  void committed(const History& history, std::string_view group, PartitionId partition, std::int64_t offset, Instant at) {
    compare(history, group, partition, offset, at);
  }
  // The workloads are over, and the group had time to come to the end.
  void ended(const History& history, std::string_view group, PartitionId partition, Instant at) {
    compare(history, group, partition, std::nullopt, at);
  }

  // The first offset that the group has not processed.
  [[nodiscard]] std::int64_t frontier(std::string_view group, PartitionId partition) const;
  // Records that were processed more than once, each time but the first.
  [[nodiscard]] std::uint64_t repeated(std::string_view group) const;

 private:
  struct Progress {
    std::int64_t begin = -1;
    std::int64_t frontier = 0;  // all from `begin` to here is processed
    OffsetRanges processed;
  };
  struct Group {
    std::map<PartitionId, Progress> partitions;
    std::uint64_t repeated = 0;
  };

  [[nodiscard]] Progress& progress(std::string_view group, PartitionId partition);
  void compare(const History& history, std::string_view group, PartitionId partition, std::optional<std::int64_t> commit,
               Instant at);

  std::map<std::string, Group, std::less<>> groups_;
};

}  // namespace squall::scenarios
