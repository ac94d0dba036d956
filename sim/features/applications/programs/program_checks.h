// Judges the exits, the readiness and the commands of applications.
#pragma once

#include <string>
#include <string_view>

#include "sim/features/applications/programs/deployment.h"
#include "sim/verdict/check.h"

namespace squall::scenarios {

class ProgramChecks {
 public:
  ProgramChecks(Cluster& cluster, CheckList& checks);

  void healed() { healed_at_ = cluster_.now(); }
  // The program has exited without a stop signal.
  void exited(const ApplicationReplica& replica) const;
  // `how` says how its last process has ended.
  void check_crash_loop(const ApplicationReplica& replica, const std::string& how) const;
  void setup_finished(const ApplicationSpec& spec, const FinishedCommand& command) const;
  void check_finished(const ApplicationSpec& spec, const FinishedCommand& command);
  [[nodiscard]] int check_exit_code() const { return check_exit_code_; }
  // The replica is about to be stopped at the end of the run.
  void survived(const ApplicationReplica& replica) const;

  // Whether the start of the run no longer waits for the replica.
  [[nodiscard]] bool has_started(const ApplicationReplica& replica) const;
  void check_start_time(const ApplicationReplica& replica) const;
  // After the heal: whether the replica has finished, or is ready and has outlived its last failure.
  [[nodiscard]] bool has_recovered(const ApplicationReplica& replica) const;
  void check_recovery_time(ApplicationReplica& replica, RunDriver& driver) const;

 private:
  [[nodiscard]] bool had_fault() const { return cluster_.target.fault_statistics().injected() > 0; }
  [[nodiscard]] bool is_start_overdue(const ApplicationReplica& replica) const;
  void fail(const ApplicationReplica& replica, std::string_view code, const std::string& what) const;

  Cluster& cluster_;
  Check runs_;
  Instant healed_at_ = end_of_time;
  int check_exit_code_ = 0;
};

}  // namespace squall::scenarios
