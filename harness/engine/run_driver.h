// Advances a run in steps of 100 ms, and runs tasks on the run's control client.
#pragma once

#include <functional>
#include <string_view>

#include "harness/engine/context.h"
#include "harness/runner/runner.h"

namespace squall::scenarios {

class RunDriver {
 public:
  static constexpr Duration step = std::chrono::milliseconds{100};

  // `after_step` is called after each step.
  RunDriver(RunContext& run, const RunnerOptions& options, std::function<void()> after_step)
      : run_{run}, options_{options}, after_step_{std::move(after_step)} {}

  // Runs until `done` (may be empty) is true, the run is stopped, or `limit`. Returns whether `done` is true.
  // `phase` is shown as progress.
  bool run_until(std::string_view phase, Instant limit, const std::function<bool()>& done);
  // Runs `task` in a fiber of the control client and waits for it. The task gets a deadline `limit` from its start.
  // Returns false if the task is still running. Whatever it refers to must then live for as long as the run continues.
  bool run_control_task(std::string_view phase, Duration limit, std::function<void(runtime::World&, Instant)> task);

  // Ends the run because of a violation.
  void stop();
  // Ends the run because the options ask for it.
  void interrupt();
  [[nodiscard]] bool stopped() const { return stopped_; }
  [[nodiscard]] bool interrupted() const { return interrupted_; }

 private:
  void start_control_client();

  RunContext& run_;
  const RunnerOptions& options_;
  std::function<void()> after_step_;
  bool stopped_ = false;
  bool interrupted_ = false;
  bool control_stop_requested_ = false;
  runtime::FiberId control_main_;
};

}  // namespace squall::scenarios
