// One replica of an application: it starts, stops and restarts its program as a process manager does, and judges nothing.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "sim/features/applications/programs/hosted_program.h"
#include "sim/features/applications/programs/liveness.h"
#include "sim/features/applications/programs/readiness.h"
#include "sim/features/applications/traffic/traffic_source.h"

namespace squall::scenarios {

class ApplicationReplica;

class ApplicationReplicaObserver {
 public:
  virtual ~ApplicationReplicaObserver() = default;
  // The replica's state is already updated.
  virtual void changed(const ApplicationReplica& replica, ProcessChange change) = 0;
  virtual void printed(const ApplicationReplica& replica, supervisor::OutputStream stream, std::string_view text) = 0;
  // Returns whether a fault fires at this instant.
  virtual bool acted(const ApplicationReplica& replica, TriggerSource source, std::string_view what) = 0;
  // Its liveness probe has a new result. If that stops the process, the stop follows.
  virtual void probed(const ApplicationReplica& replica) = 0;
};

// Invariant: the program runs if the replica is wanted, unless it has finished, is held or paused, or waits for its back-off.
class ApplicationReplica {
 public:
  enum class Holder : std::uint8_t { fault, step };

  ApplicationReplica(ProgramSite& site, ProgramSlot slot, ApplicationReplicaObserver& observer);
  ApplicationReplica(const ApplicationReplica&) = delete;
  ApplicationReplica& operator=(const ApplicationReplica&) = delete;

  // Starts the program, or stops it gracefully.
  void set_wanted(bool is_wanted);
  // While it is held, no process starts.
  void hold(Holder holder);
  void release(Holder holder);
  // Sends the stop signal, and kills the program after its `stop_timeout`.
  void stop();
  // Call it while the replica is held. Like `stop`, but it also replaces a pod whose process is down.
  void restart();
  void kill();
  // Records the stacks of a program that hangs, and stops it for good. Advances the run.
  void stop_with_stacks(RunDriver& driver);
  // See `HostedProgram` for these two.
  void read_stacks() { stacks_ = program_.take_stacks_in_private(); }
  void lend_to_debugger(const std::function<void(const std::vector<int>&)>& debug) { program_.lend_to_debugger(debug); }
  [[nodiscard]] supervisor::ThreadFaults& thread_faults() { return program_.thread_faults(); }
  void note_delay(const supervisor::DelayedThread& thread);
  [[nodiscard]] const supervisor::RecordedDelays& delays() const { return delays_; }
  // Call it after `kill`. The next process gets a new pod, with an empty scratch folder.
  void wipe();
  // Pauses can overlap.
  void pause();
  void resume();
  void jump_clock(Duration by);
  // Ends the holds of faults, all pauses and the clock skew.
  void heal();
  // The pod's next restart counts as its first.
  void forget_restarts() { pod_backoff_ = {}; }
  // For the following starts. An empty `command` keeps the present one.
  void reconfigure(const CommandWords& command, const Variables& env);

  [[nodiscard]] const ApplicationSpec& spec() const { return spec_; }
  [[nodiscard]] const ProgramSlot& slot() const { return slot_; }
  [[nodiscard]] const std::string& name() const { return program_.name(); }
  [[nodiscard]] const std::vector<ProgramRun>& runs() const { return runs_; }
  [[nodiscard]] const supervisor::Launch& last_launch() const { return launch_; }
  [[nodiscard]] std::uint64_t requests() const { return requests_; }
  [[nodiscard]] const LivenessProbe& liveness() const { return liveness_; }
  [[nodiscard]] const std::vector<supervisor::ThreadStack>& stacks() const { return stacks_; }
  [[nodiscard]] bool is_hung() const { return is_hung_; }
  [[nodiscard]] bool has_consumed() const { return has_consumed_; }
  [[nodiscard]] bool is_running() const { return program_.is_running(); }
  [[nodiscard]] bool is_ready() const { return is_running() && !is_stopping_ && runs_.back().ready.has_value(); }
  [[nodiscard]] bool is_stopping() const { return is_stopping_; }
  [[nodiscard]] bool is_wanted() const { return is_wanted_; }
  // It has ended, and its restart policy does not start it again.
  [[nodiscard]] bool is_finished() const { return is_finished_; }
  // It runs, or will run again.
  [[nodiscard]] bool is_active() const { return is_running() || (is_wanted_ && !is_finished_); }
  [[nodiscard]] bool awaits_port() const { return readiness_.awaits_port(); }
  [[nodiscard]] std::string unmet_condition() const { return readiness_.unmet_condition(); }
  [[nodiscard]] std::string evidence() const { return program_.evidence(); }
  // The signal that has ended its last process, unless Squall sent it; otherwise 0.
  [[nodiscard]] int crash_signal() const;
  // How its last process has ended, such as "exited with code 3".
  [[nodiscard]] std::string exit_text() const;

 private:
  [[nodiscard]] ProgramCallbacks callbacks();
  void start_if_due();
  void start_at(Instant time);
  void watch_memory();
  void probed(bool must_stop);
  void delay_restart();
  void replace_pod();
  void exited(supervisor::Exit exit);
  void end_run(ProgramRun::End end, ProcessChange change);
  bool reach_moment(const RequestMoment& moment);
  void note(std::string text) const;

  Cluster& cluster_;
  ProgramSlot slot_;
  const ApplicationSpec& spec_;
  ApplicationReplicaObserver& observer_;
  CommandWords command_ = spec_.command;
  Variables env_ = spec_.env;
  supervisor::RecordedDelays delays_;
  HostedProgram program_;
  ReadinessProbe readiness_;
  LivenessProbe liveness_;
  RestartBackoff pod_backoff_;
  supervisor::Launch launch_;
  std::vector<ProgramRun> runs_;
  std::uint64_t requests_ = 0;
  Instant next_start_{};
  Duration back_off_{};
  Duration clock_skew_{};
  int fault_holds_ = 0;
  int step_holds_ = 0;
  int pauses_ = 0;
  bool is_wanted_ = false;
  bool is_finished_ = false;
  bool is_stopping_ = false;
  bool has_consumed_ = false;
  bool is_hung_ = false;
  std::vector<supervisor::ThreadStack> stacks_;
};

}  // namespace squall::scenarios
