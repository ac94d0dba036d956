// Where a run branches off: where its id says so, or where it has reached a point (core/base/reached.h) and somebody wants it
// to.
#pragma once

#include <functional>
#include <vector>

#include "core/base/reached.h"
#include "sim/scenario/plan/run_id.h"
#include "sim/targets/sim/run_scenario.h"
#include "sim/world/simulation.h"

namespace squall::scenarios {

class Branching {
 public:
  // Points that were reached are forgotten. `reseeded` is called after the simulation draws from another seed.
  // `first_hit` is called for each probe when the run first hits it.
  Branching(sim::Simulation& simulation, const RunOptions& options, std::function<void()> reseeded,
            std::function<void(const ReachedPoint&)> first_hit);
  ~Branching();
  Branching(const Branching&) = delete;
  Branching& operator=(const Branching&) = delete;

  // After a run of the simulation: whether it has only stopped because the run branches off here, or might have. Then it goes
  // on.
  [[nodiscard]] bool was_held_up();
  [[nodiscard]] const std::vector<Branch>& taken() const { return taken_; }

 private:
  static void note(void* self, const ReachedPoint& point);
  void await_next();
  void take(Branch branch);

  sim::Simulation& simulation_;
  const RunOptions& options_;
  std::function<void()> reseeded_;
  std::function<void(const ReachedPoint&)> first_hit_;
  std::vector<Branch> taken_;
  std::vector<const ReachedPoint*> points_;  // reached for the first time, and not yet shown
};

}  // namespace squall::scenarios
