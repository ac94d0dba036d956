// Restarts followers that got OFFSET_MOVED_TO_TIERED_STORAGE at the end of a remote segment, with the leader epochs and the
// producer state from there (KIP-405). They then fetch only the leader's local records.
//
// It has its own fibers and connections, so that a slow store delays no other partition. A partition is not fetched while it
// is here, and a failure makes it back off and fetch again.
#pragma once

#include <cstddef>
#include <deque>
#include <memory>
#include <utility>
#include <vector>

#include "broker/fetch/remote_tier.h"
#include "broker/partition/partition.h"
#include "core/runtime/world.h"

namespace squall::broker {

class ReplicaManager;

class ReplicaRestorer {
 public:
  explicit ReplicaRestorer(ReplicaManager& manager) : manager_{manager} {}

  // Does not wait.
  void add(PartitionRef partition, const FetchTag& tag);
  // Cancels the fibers that are not writing to a log. The others end after that.
  void stop();
  [[nodiscard]] bool is_busy() const { return fibers_ > 0; }

 private:
  struct Found {
    Offset log_start = no_offset;
    RestorePoint point;
  };

  void run();
  void restore(const PartitionRef& partition, const FetchTag& tag);
  [[nodiscard]] RemoteResult<Found> find(const PartitionRef& partition, const FetchTag& tag);

  ReplicaManager& manager_;
  std::deque<std::pair<PartitionRef, FetchTag>> queue_;
  std::size_t fibers_ = 0;
  std::vector<runtime::FiberId> searching_;
};

}  // namespace squall::broker
