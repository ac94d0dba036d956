// The committed metadata and the elections of one cluster, which the observers of all its nodes share.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <utility>

#include "harness/features/quorum/nodes/committed_metadata.h"
#include "harness/features/quorum/nodes/quorum_monitor.h"
#include "harness/model/invariant_scope.h"

namespace squall::sim {
class Node;
}  // namespace squall::sim

namespace squall::scenarios {

class MetadataTracker {
 public:
  MetadataTracker(CheckList& its_checks, InvariantScope its_scope, PartitionListener listener, std::function<void()> committed)
      : checks{its_checks},
        scope{std::move(its_scope)},
        metadata{checks, unclean, std::move(listener)},
        on_commit{std::move(committed)} {}
  MetadataTracker(const MetadataTracker&) = delete;
  MetadataTracker& operator=(const MetadataTracker&) = delete;

  [[nodiscard]] bool is_checked() const { return !has_lost_track_ && !scope.suspended(); }
  // The committed metadata is no longer known, so nothing is checked from now on.
  void lose_track() {
    has_lost_track_ = true;
    scope.lost_track();
  }

  CheckList& checks;
  const InvariantScope scope;
  UncleanElections unclean;
  ElectionMonitor elections{checks};
  CommittedMetadata metadata;
  std::function<void()> on_commit;
  std::map<NodeId, std::pair<sim::Node*, std::string>> metadata_logs;  // the machine and path of each copy

 private:
  bool has_lost_track_ = false;
};

}  // namespace squall::scenarios
