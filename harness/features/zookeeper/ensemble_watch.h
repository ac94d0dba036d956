// Looks at the servers of the ensemble while the run goes on, and tells the checks what they do.
#pragma once

#include "harness/engine/context.h"
#include "harness/features/zookeeper/history/znode_checks.h"

namespace squall::scenarios {

class EnsembleWatch {
 public:
  explicit EnsembleWatch(RunContext& run) : run_{run}, checks_{run.checks.znodes()} {}

  void event(const runtime::ProductEvent& event);
  // Whether every server serves, and all have come as far.
  [[nodiscard]] bool settled() const;
  // Compares them, once they have settled or should have.
  void compare();

 private:
  RunContext& run_;
  const ZnodeChecks& checks_;
};

}  // namespace squall::scenarios
