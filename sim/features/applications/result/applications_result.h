// The part of a run's result that describes its applications. All text from a program is unchecked bytes.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/time.h"
#include "sim/programs/host.h"
#include "sim/programs/recorded_delays.h"
#include "sim/programs/stacks.h"

namespace squall::scenarios {

class ActivityLog;
struct ApplicationReport;

struct OutcomeReport;

struct OutputLine {
  Instant at;
  std::string node;  // "billing-1", or for a command "billing-1-ready", "billing-setup" or "billing-check"
  supervisor::OutputStream stream{};
  std::string text;  // without the line end
};

// One start of a replica's command.
struct ProgramRun {
  enum class End : std::uint8_t {
    running,       // the run ended first
    exited,        // by itself
    stopped,       // after the stop signal
    stop_timeout,  // killed, because it ignored the stop signal
    killed,        // by a fault
  };

  Instant started;
  std::optional<Instant> ready{};
  Instant ended{};
  End end = End::running;
  supervisor::Exit exit{};       // only for `exited` and `stopped`
  std::int64_t peak_memory = 0;  // measured only with a limit
  bool has_exceeded_memory = false;
  bool is_stopped_by_probe = false;
};

struct ReplicaResult {
  std::string application;
  std::string node;
  bool is_service = false;
  std::uint64_t requests = 0;  // to brokers
  std::vector<ProgramRun> runs{};
  std::uint64_t output_lines = 0;                 // including those that were not kept
  std::vector<supervisor::ThreadStack> stacks{};  // if it hung, or with --stacks
  bool awaits_port = false;                       // its last process was not ready, because it did not listen
  supervisor::RecordedDelays delays{};
};

struct ProgramProblem {
  Instant at;
  std::string node;
  supervisor::Problem problem;
};

// A file that an application wrote after all were ready. Known only in virtual time.
struct WrittenFile {
  std::string application;
  std::string path;
  std::uint64_t writes = 0;
};

struct RegistryUse {
  std::uint64_t requests = 0;
  std::vector<std::string> notes{};  // also in `ApplicationsResult::notes`
};

// A fault of the scenario that had no effect.
struct IdleFault {
  std::string name;
  std::string reason;  // such as "its trigger never fired"
};

// The requests of one `http` workload to an application, or of an application to a stub.
struct HttpCounts {
  std::string application{};  // empty for a stub that got no request
  std::string stub{};
  std::int64_t requests = 0;
  std::int64_t succeeded = 0;
  std::string last_failure{};  // such as "status 503"

  void count(bool is_success, const std::string& ending);
};
[[nodiscard]] std::string describe(const HttpCounts& counts);

struct ApplicationsResult {
  supervisor::TimeMode mode{};
  std::string fallback_reason;   // not empty if `run.time = "auto"` could not use virtual time; names the remedy
  Instant launched_at;           // the first program started
  Instant ready_at;              // all were ready: faults and workloads count from here
  Instant load_ended_at;         // before `run.duration` is over if all programs had completed
  std::optional<WallTime> date;  // at which virtual time started
  std::vector<ReplicaResult> replicas;
  std::vector<ProgramProblem> problems;
  std::vector<OutputLine> output;  // in time order; the first and the last lines of each node
  std::uint64_t output_lines_dropped = 0;
  std::uint64_t output_hash = 0;  // of all output bytes, by node and stream, without their times
  std::shared_ptr<const ApplicationReport> traffic;
  std::shared_ptr<const OutcomeReport> outcomes;  // null if the run ended before they were judged
  RegistryUse registry;
  std::shared_ptr<const ActivityLog> activities;
  std::vector<WrittenFile> written_files;
  std::vector<IdleFault> idle_faults;
  // By application and fault: the errors during the fault, or soon after it.
  std::map<std::string, std::map<std::string, std::set<std::string>>> errors_met;
  std::vector<std::string> faults_run;        // the names of the scenario's faults that had an effect
  std::vector<std::string> notes;             // sentences for the report
  std::map<std::string, std::string> inputs;  // `Host::inputs`, if a check failed or with `RunnerOptions::record_inputs`
  std::string preemptions;                    // `PreemptionPoints::text`, which a replay needs
  int check_exit_code = 0;                    // of the last `check` command; a failed one ends the run
  std::vector<HttpCounts> http;
  std::map<std::string, std::set<std::uint16_t>> listened_ports;  // by application
};

// The usual fix for a violation of `application_runs` or `application_check`. Empty for other checks.
[[nodiscard]] std::string_view application_remedy(std::string_view check, std::string_view code);

}  // namespace squall::scenarios
