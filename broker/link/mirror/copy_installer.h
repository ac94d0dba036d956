// Fills the successors of stale mirrors from this broker's replicas of their staged copies (docs/internals/mirroring.md).
// It needs no source, so it also completes during a failover. It has a fiber only while there is work.
#pragma once

#include <deque>
#include <memory>
#include <utility>

#include "broker/link/mirror/mirror_replica.h"

namespace squall::broker {

// The interval at which others look whether an installation can continue, or has ended.
inline constexpr Duration installation_poll = std::chrono::milliseconds{20};

class CopyInstaller : public std::enable_shared_from_this<CopyInstaller> {
 public:
  explicit CopyInstaller(std::shared_ptr<MirrorContext> context) : context_{std::move(context)} {}

  // Works on the replica until it is retired, or has no `installation` any more. Never waits.
  void add(MirrorReplicaRef replica);

 private:
  void run();
  // Returns whether the log has grown. May wait.
  [[nodiscard]] bool advance(MirrorReplica& replica);

  std::shared_ptr<MirrorContext> context_;
  std::deque<MirrorReplicaRef> replicas_;  // the fiber runs while there is one
};

}  // namespace squall::broker
