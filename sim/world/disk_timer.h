// Measures one disk call of a simulated process, for its DiskMetrics.
#pragma once

#include <string_view>

#include "core/runtime/metrics.h"
#include "sim/world/blocking_call.h"
#include "sim/world/node_world.h"

namespace squall::sim {

class DiskTimer {
 public:
  using Operation = runtime::Histogram runtime::DiskMetrics::*;

  DiskTimer(const NodeWorld& world, runtime::DiskMetrics& disk, Operation operation)
      : world_{world}, disk_{disk}, histogram_{disk.*operation}, began_{world.now()} {
    ++disk_.in_flight;
  }
  ~DiskTimer() {
    --disk_.in_flight;
    histogram_.observe(world_.now() - began_);
  }
  DiskTimer(const DiskTimer&) = delete;
  DiskTimer& operator=(const DiskTimer&) = delete;

 private:
  const NodeWorld& world_;
  runtime::DiskMetrics& disk_;
  runtime::Histogram& histogram_;
  Instant began_;
};

// Like BlockingCall::run. The CPU work that precedes the call is not part of its time.
template <class Work>
auto run_timed(NodeWorld& world, std::string_view path, DiskTimer::Operation operation, Work work,
               BlockingCall::Pool pool = BlockingCall::Pool::blocking) {
  world.settle();
  const DiskTimer timer{world, world.metrics().disk_of(path), operation};
  return BlockingCall::run(world, path, work, pool);
}

}  // namespace squall::sim
