#include "harness/engine/run_driver.h"

#include <algorithm>
#include <memory>
#include <utility>

namespace squall::scenarios {

void RunDriver::stop() {
  stopped_ = true;
  run_.target.stop();
}

void RunDriver::interrupt() {
  stop();
  interrupted_ = true;
}

bool RunDriver::run_until(std::string_view phase, Instant limit, const std::function<bool()>& done) {
  while (!stopped_ && !(done && done()) && run_.now() < limit) {
    Instant step_end = std::min(limit, run_.now() + step);
    if (options_.until) step_end = std::min(step_end, Instant{*options_.until});
    if (run_.target.run_until(step_end, done) == RunOutcome::livelock) {
      run_.checks.report({"time_moves", "livelock: virtual time did not advance for millions of steps", run_.now()});
    }
    after_step_();
    if (options_.progress) options_.progress({phase, run_.now(), limit, run_.checks.tally()});
    if (options_.until && run_.now() >= Instant{*options_.until}) interrupt();
  }
  return done && done();
}

// The main fiber only keeps the process alive. Tasks run in fibers of their own.
void RunDriver::start_control_client() {
  const auto main = [this](runtime::World& world) {
    control_main_ = world.current_fiber();
    while (!control_stop_requested_) world.park();
  };
  run_.target.start_client(run_.control, "control", main, [this] {
    control_stop_requested_ = true;
    run_.control_world().unpark(control_main_);
  });
}

bool RunDriver::run_control_task(std::string_view phase, Duration limit, std::function<void(runtime::World&, Instant)> task) {
  const auto done = std::make_shared<bool>(false);  // not on the stack: the task may outlive this call
  const Instant deadline = run_.now() + limit;
  if (!run_.target.has_process(run_.control)) start_control_client();
  runtime::World& world = run_.control_world();
  world.spawn("control-task", [&world, done, limit, task = std::move(task)] {
    task(world, world.now() + limit);
    *done = true;
  });
  return run_until(phase, deadline + std::chrono::seconds{10}, [&] { return *done; });
}

}  // namespace squall::scenarios
