// Runs the real recovery code on a copy of a running node's disk, and compares the result with the node's state and promises
// (docs/internals/invariants.md).
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "sim/verdict/check.h"
#include "sim/world/scratch_world.h"

namespace squall::log {
class Log;
class LogManager;
struct LogConfig;
}  // namespace squall::log

namespace squall::sim {
class Node;
}  // namespace squall::sim

namespace squall::scenarios {

inline const CheckInfo restart_matches_check{
    "restart_matches", CheckKind::safety, Listed::if_used,
    "Recovery from a copy of a running server's disk restores its state and promises. It runs if expect.enforced names it."};

// One recovery of the directory `path`. Its world is empty at first.
struct TrialRestart {
  sim::ScratchWorld& world;
  sim::Node& machine;
  const std::string& path;
  std::string_view trigger;
  Check check;
  Subject subject;

  // `message` completes "recovery would ...". Returns `holds`.
  template <class... Arguments>
  bool expect(bool holds, std::string_view code, fmt::format_string<const Arguments&...> message,
              const Arguments&... arguments) const {
    holds ? check.pass(code, subject) : fail(code, fmt::vformat(message, fmt::make_format_args(arguments...)));
    return holds;
  }
  void fail(std::string_view code, std::string_view outcome) const;
};

// Selects the moments of the trial restarts of one cluster. Its budget grows with the simulation's steps.
class RestartSampler {
 public:
  explicit RestartSampler(CheckList& checks) : check_{checks, restart_matches_check} {}

  // May call `compare`. Frequent triggers leave part of the budget to rare ones.
  void sample(sim::Node& machine, const std::string& path, const Subject& subject, std::string_view trigger,
              const std::function<void(const TrialRestart&)>& compare);

 private:
  struct Trigger {
    std::uint64_t weight = 4;  // of `spent`; it grows with each occurrence
    std::uint64_t spent = 0;
  };

  Check check_;
  std::uint64_t calls_ = 0;
  std::uint64_t spent_ = 0;
  std::map<std::string, Trigger, std::less<>> triggers_;
};

// The trigger for a rename of `from` to `to`, without the offsets in the name. An empty path means a creation or a removal.
[[nodiscard]] std::string entry_trigger(std::string_view from, std::string_view to);

// Counts the trial as one waived comparison, because of `cause`. It permits no violation in any other trial.
void waive_trial_restart(const TrialRestart& restart, std::string_view cause);
// Copies and recovers the log at `restart.path`. Null after a violation, or if the trial is waived.
[[nodiscard]] std::unique_ptr<log::LogManager> recover_log_copy(const TrialRestart& restart, const log::LogConfig& config);
// Whether no append, truncation, deletion or swap is in flight. Only then must the files equal the state in memory.
[[nodiscard]] bool is_log_idle(const log::Log& log);
// `live` is the log at `restart.path`. The trial is waived if it is damaged or offline.
void compare_restarted_log(const TrialRestart& restart, const log::Log& live, bool producers_may_expire);

}  // namespace squall::scenarios
