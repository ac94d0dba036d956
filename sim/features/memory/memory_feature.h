// Lets the load fill the servers' memory. Long collections and exits for lack of memory then count as faults of the run.
#pragma once

#include <memory>

namespace squall::scenarios {

class ClusterRun;
class ImpactMeter;

class MemoryFeature {
 public:
  MemoryFeature(ClusterRun& run, ImpactMeter& impact);
  ~MemoryFeature();
  MemoryFeature(const MemoryFeature&) = delete;
  MemoryFeature& operator=(const MemoryFeature&) = delete;

 private:
  class State;
  std::unique_ptr<State> state_;  // null unless the scenario limits memory
};

}  // namespace squall::scenarios
