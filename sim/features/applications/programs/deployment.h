// All replicas of one application, and the commands that run beside them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>

#include "sim/engine/run_driver.h"
#include "sim/features/applications/programs/application_replica.h"

namespace squall::scenarios {

struct FinishedCommand {
  std::string output{};   // its standard output, if that was requested
  std::string failure{};  // such as "exited with code 1; it printed nothing"; empty if it succeeded
  bool timed_out = false;
  int exit_code = 0;  // 0 also if it did not exit by itself
};

class Deployment {
 public:
  // Adds a node for each replica that the application can have in this run. Starts no program.
  Deployment(ProgramSite& site, std::size_t application, ApplicationReplicaObserver& observer);
  Deployment(const Deployment&) = delete;
  Deployment& operator=(const Deployment&) = delete;

  // Starts the first `count` replicas, and stops the others.
  void scale_to(std::int64_t count);
  // Runs a command on the node of the first replica, and advances the run until it has ended. `key` names its purpose.
  [[nodiscard]] FinishedCommand run_command(RunDriver& driver, const std::string& key, const CommandWords& command,
                                            bool keeps_output = false);

  [[nodiscard]] const ApplicationSpec& spec() const { return spec_; }
  [[nodiscard]] std::deque<ApplicationReplica>& replicas() { return replicas_; }
  [[nodiscard]] const std::deque<ApplicationReplica>& replicas() const { return replicas_; }
  [[nodiscard]] std::int64_t wanted_replicas() const;
  [[nodiscard]] bool is_launched() const { return is_launched_; }
  [[nodiscard]] bool is_active() const;
  // These depend on its requests so far.
  [[nodiscard]] bool uses_kafka() const;
  [[nodiscard]] bool consumes() const;
  [[nodiscard]] bool is_service() const;
  // Whether faults and triggers that name no application apply to it.
  [[nodiscard]] bool is_default_target() const { return uses_kafka() || !is_service(); }

 private:
  ProgramSite& site_;
  const ApplicationSpec& spec_;
  std::deque<ApplicationReplica> replicas_;  // Invariant: not empty.
  std::map<std::string, HostedProgram> commands_;
  std::optional<supervisor::Exit> command_exit_;
  std::optional<std::string> command_output_;
  bool is_awaited_ = false;  // another application names it in `after`
  bool is_launched_ = false;
};

using Deployments = std::deque<Deployment>;  // as in the plan

}  // namespace squall::scenarios
