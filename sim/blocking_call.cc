#include "sim/blocking_call.h"

#include "sim/node_world.h"
#include "sim/simulation.h"

namespace squall::sim {

void BlockingCall::start() {
  world_.settle();
  HelperThreads& helpers = world_.helpers;
  const std::uint32_t threads = world_.node().options().profile.helper_threads;
  if (threads == 0 || helpers.busy < threads) {
    ++helpers.busy;
  } else {
    helpers.queue.push_back(this);
    while (!has_thread_) {
      waiter_ = world_.scheduler().next_wait();
      world_.wait_uncancelled(end_of_time);
    }
  }
  effect_first_ = world_.io_random().chance(1, 2);
  if (!effect_first_) let_others_run();
}

void BlockingCall::finish() {
  if (effect_first_) let_others_run();
  HelperThreads& helpers = world_.helpers;
  if (helpers.queue.empty()) {
    --helpers.busy;
  } else {
    BlockingCall& next = *helpers.queue.front();
    helpers.queue.pop_front();
    next.has_thread_ = true;
    world_.scheduler().wake(next.waiter_);
  }
  world_.check_cancelled();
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
