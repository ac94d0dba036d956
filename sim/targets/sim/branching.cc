#include "sim/targets/sim/branching.h"

#include <utility>

namespace squall::scenarios {

Branching::Branching(sim::Simulation& simulation, const RunOptions& options, std::function<void()> reseeded,
                     std::function<void(const ReachedPoint&)> first_hit)
    : simulation_{simulation}, options_{options}, reseeded_{std::move(reseeded)}, first_hit_{std::move(first_hit)} {
  forget_reached();
  observe_reached({&Branching::note, this});
  await_next();
}

Branching::~Branching() { observe_reached({}); }

void Branching::note(void* self, const ReachedPoint& point) {
  auto& branching = *static_cast<Branching*>(self);
  branching.first_hit_(point);
  if (!branching.options_.on_reached) return;
  branching.points_.push_back(&point);
  branching.simulation_.stop();
}

void Branching::await_next() {
  const std::size_t next = taken_.size();
  simulation_.stop_after(next < options_.branches.size() ? options_.branches[next].step : UINT64_MAX);
}

void Branching::take(Branch branch) {
  taken_.push_back(branch);
  simulation_.branch(branch.seed);
  reseeded_();
}

bool Branching::was_held_up() {
  const std::uint64_t step = simulation_.steps();
  if (taken_.size() < options_.branches.size() && step >= options_.branches[taken_.size()].step) {
    take(options_.branches[taken_.size()]);
    await_next();
    return true;
  }
  if (points_.empty()) return false;
  const std::vector<const ReachedPoint*> points = std::exchange(points_, {});
  if (const auto seed = options_.on_reached(step, points)) take({step, *seed});
  return true;
}

}  // namespace squall::scenarios
