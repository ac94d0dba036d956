#include "harness/features/quorum/nodes/leader_completeness.h"

#include <fmt/format.h>

namespace squall::scenarios {

void LeaderCompleteness::replayed(Offset end, LeaderEpoch epoch) {
  high_watermark(end);
  if (end <= known_.replayed_end) return;
  known_.replayed_end = end;
  known_.replayed_epoch = epoch;
}

void LeaderCompleteness::elected(std::string_view node, LeaderEpoch epoch, Offset log_end,
                                 const std::function<LeaderEpoch(Offset)>& epoch_before, Instant at) {
  count();
  // A stale leader needs only the records that were committed before the leader of a later epoch was elected.
  const auto successor = required_.upper_bound(epoch);
  const Commits required = successor == required_.end() ? known_ : successor->second;
  required_.emplace(epoch, required);
  if (log_end < required.committed) {
    return violated(at, fmt::format("{} leads the quorum in epoch {} with a log that ends at {}, but {} was committed", node,
                                    epoch, log_end, required.committed));
  }
  if (required.replayed_end == Offset{0}) return;
  const LeaderEpoch has = epoch_before(required.replayed_end);
  if (has == required.replayed_epoch) return;
  violated(at,
           fmt::format("{} leads the quorum in epoch {} with a record of epoch {} before offset {}, but one of epoch {} was "
                       "committed there",
                       node, epoch, has, required.replayed_end, required.replayed_epoch));
}

void LeaderCompleteness::forget_all() {
  known_ = {};
  required_.clear();
}

}  // namespace squall::scenarios
