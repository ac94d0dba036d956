#include "sim/world/blocking_call.h"

#include <algorithm>

#include "sim/world/node_world.h"
#include "sim/world/simulation.h"

namespace squall::sim {

void BlockingCall::start() {
  world_.settle();
  runtime::DiskMetrics& disk = world_.metrics().disk_of(path_);
  DiskPools& pools = world_.pools.of(disk);
  const bool writes = pool_ == Pool::writes;
  helpers_ = writes ? &pools.writes : &pools.blocking;
  metrics_ = writes ? &disk.write_pool : &disk.disk_pool;
  const std::uint32_t threads = writes ? world_.pools.io_threads() : world_.node().options().profile.helper_threads;
  const Instant submitted = world_.scheduler().now();
  ++metrics_->pending;
  if (threads == 0 || helpers_->busy < threads) {
    metrics_->threads = std::max(metrics_->threads, ++helpers_->busy);
  } else {
    helpers_->queue.push_back(this);
    while (!has_thread_) {
      waiter_ = world_.scheduler().next_wait();
      world_.wait_uncancelled(end_of_time);
    }
  }
  started_ = world_.scheduler().now();
  metrics_->queued += started_ - submitted;
  effect_first_ = world_.io_random().chance(1, 2);
  if (!effect_first_) let_others_run();
}

void BlockingCall::finish() {
  if (effect_first_) let_others_run();
  --metrics_->pending;
  ++metrics_->tasks;
  metrics_->busy += world_.scheduler().now() - started_;
  if (helpers_->queue.empty()) {
    --helpers_->busy;
  } else {
    BlockingCall& next = *helpers_->queue.front();
    helpers_->queue.pop_front();
    next.has_thread_ = true;
    world_.scheduler().wake(next.waiter_);
  }
  if (pool_ == Pool::blocking) world_.check_cancelled();
}

void BlockingCall::let_others_run() {
  Node& node = world_.node();
  if (const auto until = node.sample_disk_delay(path_)) {
    node.fault_waiters().wait(world_, *until);
  } else if (world_.scheduler().has_other_work()) {
    world_.yield_uncancelled();
  }
}

}  // namespace squall::sim
