// The committed metadata and the elections of one cluster, which the observers of all its nodes share.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "sim/features/quorum/history/quorum_waivers.h"
#include "sim/features/quorum/nodes/committed_metadata.h"
#include "sim/features/quorum/nodes/quorum_monitor.h"
#include "sim/model/invariant_scope.h"

namespace squall::sim {
class Node;
}  // namespace squall::sim

namespace squall::scenarios {

class RestartSampler;
struct TrialRestart;

class MetadataTracker {
 public:
  MetadataTracker(CheckList& its_checks, InvariantScope its_scope, PartitionListener listener, std::function<void()> committed)
      : checks{its_checks},
        scope{std::move(its_scope)},
        metadata{checks, unclean, std::move(listener)},
        on_commit{std::move(committed)} {}
  MetadataTracker(const MetadataTracker&) = delete;
  MetadataTracker& operator=(const MetadataTracker&) = delete;

  // No invariant can be evaluated once the committed metadata is unknown.
  [[nodiscard]] bool is_checked() const {
    return !has_failed && (!state_.has_waivers() || !state_.is_waived("", whole_cluster));
  }
  // The same, but counts one `skipped` comparison as waived.
  [[nodiscard]] bool can_check(const CheckInfo& skipped) const {
    return !has_failed && (!state_.has_waivers() || !skips(skipped));
  }
  // `fault` says what has made the committed metadata unknown.
  void lose_track(std::string fault) { checks.waivers().open(metadata_unknown_waiver, {}, {checks.now(), std::move(fault)}); }

  CheckList& checks;
  const InvariantScope scope;
  UncleanElections unclean;
  ElectionMonitor elections{checks};
  CommittedMetadata metadata;
  std::function<void()> on_commit;
  std::shared_ptr<RestartSampler> restarts;                            // null unless restart_matches is on
  std::map<NodeId, std::pair<sim::Node*, std::string>> metadata_logs;  // the machine and path of each copy
  bool has_failed = false;  // a commit could not be replayed, and that violation ends the run

 private:
  [[nodiscard, gnu::noinline]] bool skips(const CheckInfo& skipped) const {
    return !is_checked() && Check{checks, skipped}.skips("", whole_cluster);
  }

  Check state_{checks, metadata_state_committed_check};
};

}  // namespace squall::scenarios
