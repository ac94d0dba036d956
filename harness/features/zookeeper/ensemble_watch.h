// Passes the events and the live state of the ZooKeeper servers to the checks.
#pragma once

#include <map>
#include <set>

#include "harness/engine/run_driver.h"
#include "harness/features/zookeeper/history/znode_checks.h"

namespace squall::scenarios {

class EnsembleWatch {
 public:
  EnsembleWatch(Cluster& cluster, ZnodeChecks& checks) : cluster_{cluster}, checks_{checks} {}

  // A fault has wiped or corrupted the server's disk.
  void damaged(NodeIndex node, bool is_corrupt);
  // The others need an inspector.
  void event(const runtime::ProductEvent& event);
  // Waits until all servers serve and have applied the same zxid, then compares them.
  void compare(RunDriver& driver);

 private:
  [[nodiscard]] bool settled() const;

  Cluster& cluster_;
  ZnodeChecks& checks_;
  std::map<NodeIndex, Instant> leading_since_;
  std::set<NodeIndex> corrupt_;
};

}  // namespace squall::scenarios
