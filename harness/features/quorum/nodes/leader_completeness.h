// Who is elected leader of the quorum holds everything that was ever committed, whoever knew that it was.
// Raft guarantees this only for commits of earlier epochs: a delayed vote can elect a leader after its successor has committed.
#pragma once

#include <functional>
#include <map>
#include <string_view>

#include "base/types.h"
#include "harness/verdict/check.h"

namespace squall::scenarios {

class LeaderCompleteness final : public Check {
 public:
  LeaderCompleteness() : Check("leader_completeness", "A new quorum leader has every committed record in its log.") {}

  // A node has replayed the records up to `end`, the last of `epoch`.
  void replayed(Offset end, LeaderEpoch epoch);
  // A node says that everything below is committed.
  void high_watermark(Offset end) { known_.committed = end > known_.committed ? end : known_.committed; }
  // `node` has become the leader in `epoch`. `epoch_before` tells the epoch of its record before an offset.
  void elected(std::string_view node, LeaderEpoch epoch, Offset log_end, const std::function<LeaderEpoch(Offset)>& epoch_before,
               Instant at);
  void forget_all();

 private:
  struct Commits {
    Offset committed{0};     // the highest that any node has reported
    Offset replayed_end{0};  // the highest that any node has replayed
    LeaderEpoch replayed_epoch{0};
  };

  Commits known_;
  std::map<LeaderEpoch, Commits> required_;  // of the leader of each epoch
};

}  // namespace squall::scenarios
