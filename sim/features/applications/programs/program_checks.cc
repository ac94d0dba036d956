#include "sim/features/applications/programs/program_checks.h"

#include <fmt/format.h>

#include <algorithm>

namespace squall::scenarios {
namespace {

const CheckInfo application_runs_check{
    "application_runs", CheckKind::liveness, Listed::if_used,
    "An application becomes ready, does not fail before the first fault, and keeps running or completes after the heal."};
const CheckInfo application_command_check{"application_check", CheckKind::safety, Listed::if_used,
                                          "The `check` command of an application exits with code 0."};

// A program may rely on restarts until a service that it needs is up.
constexpr std::int64_t failed_starts_max = 3;
constexpr std::int64_t crash_loop_exits = 5;
// Longer than the default group session (45 s) and transaction timeout (60 s), which a new process may have to outwait.
constexpr Duration crash_loop_time = std::chrono::seconds{75};
constexpr Duration stable_uptime_min = std::chrono::seconds{10};

bool is_failed_run(const ProgramRun& run) {
  return run.is_stopped_by_probe || (run.end == ProgramRun::End::exited && !is_clean_exit(run.exit));
}
bool is_completed_run(const ProgramRun& run) { return run.end == ProgramRun::End::exited && is_clean_exit(run.exit); }

bool has_been_ready(const ApplicationReplica& replica) {
  return std::ranges::any_of(replica.runs(), [&](const ProgramRun& run) {
    return run.ready || (is_completed_run(run) && !replica.spec().ready.has_condition());
  });
}

}  // namespace

ProgramChecks::ProgramChecks(Cluster& cluster, CheckList& checks) : cluster_{cluster}, runs_{checks, application_runs_check} {}

void ProgramChecks::fail(const ApplicationReplica& replica, std::string_view code, const std::string& what) const {
  const bool lacks_memory = !replica.runs().empty() && replica.runs().back().has_exceeded_memory;
  runs_.fail(lacks_memory ? "out_of_memory" : code, {.node = replica.name(), .item = replica.spec().name},
             fmt::format("{} {}; {}", replica.name(), what, replica.evidence()));
}

void ProgramChecks::exited(const ApplicationReplica& replica) const {
  const ApplicationSpec& spec = replica.spec();
  const std::string how = replica.exit_text();
  const bool has_failed = is_failed_run(replica.runs().back());
  if (!had_fault() && !has_been_ready(replica)) {
    const std::int64_t starts = std::ssize(replica.runs());
    const bool gets_another_start = spec.restart == "always" || (!replica.is_finished() && starts < failed_starts_max);
    if (gets_another_start) return;
    return fail(replica, "not_ready", how + " before it was ready" + (starts > 1 ? fmt::format(", {} times", starts) : ""));
  }
  if (has_failed && !had_fault() && spec.restart != "always") {
    return fail(replica, "exit_without_fault", how + ", although no fault had been injected");
  }
  if (replica.is_finished() && (has_failed || spec.runs_until_stopped())) {
    return fail(replica, "stays_down", fmt::format("{}, and restart = \"{}\" does not start it again", how, spec.restart));
  }
  check_crash_loop(replica, how);
}

void ProgramChecks::check_crash_loop(const ApplicationReplica& replica, const std::string& how) const {
  const std::int64_t failures = std::ranges::count_if(
      replica.runs(), [this](const ProgramRun& run) { return is_failed_run(run) && run.ended > healed_at_; });
  if (is_failed_run(replica.runs().back()) && failures >= crash_loop_exits && cluster_.now() - healed_at_ >= crash_loop_time) {
    return fail(replica, "crash_loop",
                fmt::format("is in a crash loop: it failed {} times in the {} after the heal, and last {}", failures,
                            show(cluster_.now() - healed_at_), how));
  }
  survived(replica);
}

void ProgramChecks::survived(const ApplicationReplica& replica) const { runs_.pass("", {.node = replica.name()}); }

void ProgramChecks::setup_finished(const ApplicationSpec& spec, const FinishedCommand& command) const {
  runs_.expect(command.failure.empty(), "setup_failed", {.item = spec.name}, "the setup of {} {}", spec.name, command.failure);
}

void ProgramChecks::check_finished(const ApplicationSpec& spec, const FinishedCommand& command) {
  check_exit_code_ = command.exit_code;
  Check{runs_.list(), application_command_check}.expect(command.failure.empty(), command.timed_out ? "timeout" : "failed",
                                                        {.item = spec.name}, "the check of {} {}", spec.name, command.failure);
}

bool ProgramChecks::is_start_overdue(const ApplicationReplica& replica) const {
  return !replica.runs().empty() && cluster_.now() - replica.runs().front().started >= replica.spec().ready.timeout;
}

// A fault at the launch may last until the heal. The replica must then become ready afterwards.
bool ProgramChecks::has_started(const ApplicationReplica& replica) const {
  return !replica.is_active() || has_been_ready(replica) || (had_fault() && is_start_overdue(replica));
}

void ProgramChecks::check_start_time(const ApplicationReplica& replica) const {
  if (has_started(replica) || !is_start_overdue(replica)) return;
  const auto failures = std::ranges::count_if(replica.runs(), is_failed_run);
  fail(replica, "not_ready",
       fmt::format("was not ready within {} (`ready.timeout`): {}{}", show(replica.spec().ready.timeout),
                   replica.unmet_condition(),
                   failures > 0 ? fmt::format("; {} of its starts ended with an error", failures) : ""));
}

bool ProgramChecks::has_recovered(const ApplicationReplica& replica) const {
  if (!replica.is_active()) return true;
  const std::vector<ProgramRun>& runs = replica.runs();
  if (runs.empty() || replica.spec().runs_to_completion()) return false;
  if (!replica.is_ready()) return is_completed_run(runs.back());  // restart = "always" repeats a job
  if (runs.size() == 1) return true;
  const ProgramRun& previous = runs[runs.size() - 2];
  if (is_completed_run(previous)) return true;
  // A new process may fail on the files of a killed one, or at the same point as a failed one.
  const bool may_repeat =
      is_failed_run(previous) && (previous.started > healed_at_ || (runs.size() > 2 && is_failed_run(runs[runs.size() - 3])));
  return cluster_.now() - runs.back().started >=
         stable_uptime_min + (may_repeat ? previous.ended - previous.started : Duration{});
}

void ProgramChecks::check_recovery_time(ApplicationReplica& replica, RunDriver& driver) const {
  const ApplicationSpec& spec = replica.spec();
  if (replica.is_active() && spec.runs_to_completion() && cluster_.now() - healed_at_ >= spec.completion_timeout) {
    replica.stop_with_stacks(driver);
    return fail(replica, "not_completed",
                fmt::format("did not complete within {} after the heal (`completion_timeout`)", show(spec.completion_timeout)));
  }
  if (!replica.is_running() || replica.is_ready() || replica.is_stopping()) return;
  if (cluster_.now() - std::max(healed_at_, replica.runs().back().started) < spec.ready.timeout) return;
  fail(replica, "not_ready",
       fmt::format("was not ready within {} after the heal (`ready.timeout`): {}", show(spec.ready.timeout),
                   replica.unmet_condition()));
}

}  // namespace squall::scenarios
