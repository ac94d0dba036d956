// The commands `run`, `replay`, `report`, `shrink` and `list`. Each returns an exit code (tools/squall/host/exit_codes.h).
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "sim/engine/faults/firing.h"
#include "sim/runner/reached_state.h"
#include "sim/scenario/language/scenario.h"
#include "sim/scenario/plan/run_id.h"
#include "tools/squall/host/exit_codes.h"

namespace squall::scenarios {
struct RunResult;
}

namespace squall::tools {

struct ReplaySource;

struct RunArguments {
  std::string scenario;
  std::optional<std::uint64_t> seed;
  std::string seeds;    // "A..B"
  std::string trace;    // a file for Perfetto
  std::string bundle;   // a file for the replay bundle
  std::string page;     // an HTML file
  std::string metrics;  // an OpenMetrics file
  std::string pcap;     // a pcapng file
  bool pcap_exact = false;
  bool stacks = false;
  std::optional<std::string> gdb;     // a replica; empty: the only one
  std::vector<std::string> settings;  // each --set
  scenarios::RunId unchanged;         // with `settings`: the name and the digest of the scenario without them
  std::string metrics_interval;
  std::string target;  // the value of --target
  std::string keep;    // a directory for the logs and data of server processes
  std::string time;    // of applications
  std::string date;
  std::string directory;  // replaces the programs' directory in a replay
  std::vector<std::string> server_log;
  std::string until;
  std::string break_on;
  std::string back;                             // stops so long before the run fails, or at the last such event before
  const scenarios::Scenario* loaded = nullptr;  // if set, used instead of `scenario`
  const ReplaySource* replayed = nullptr;       // set by `replay`
  std::vector<scenarios::Branch> branches;
  scenarios::OnReached on_reached;                               // may branch the run off; empty: it does not
  std::function<void(const scenarios::ReachedState&)> on_state;  // as in RunnerOptions
  std::function<void(const scenarios::Firing&)> on_fault;        // likewise, for a seed's first run
  std::function<void(scenarios::RunResult&)> on_end;             // may change the result before it is reported
  bool verify = false;
  bool json = false;
  bool verbose = false;
  bool details = false;
  bool estimate = false;
  std::string command = "squall";

  // False for a run of a sweep or a shrink.
  [[nodiscard]] bool is_top_level() const { return loaded == nullptr || replayed != nullptr; }
};

struct ShrinkArguments {
  std::string id;      // a run id or a bundle file
  std::string bundle;  // a file for the bundle of the shrunk run
  std::string out;     // a file; empty: standard output
  std::optional<double> seconds;
  bool json = false;
  std::string command = "squall";
  unsigned jobs = 0;  // 0: one per core
  std::string time;
  std::string date;
  std::string directory;
  std::string target;
  std::vector<std::string> settings;
};

[[nodiscard]] int run_command(RunArguments arguments);
[[nodiscard]] int replay_command(const std::string& id_or_file, RunArguments arguments);
// Merges databases of sweeps, and writes what they hold as one HTML page.
[[nodiscard]] int report_command(const std::vector<std::string>& databases, const std::string& page);
// Here 0 means that a smaller scenario fails the same check, 1 that none was found, 2 also that the run fails no check.
[[nodiscard]] int shrink_command(const ShrinkArguments& arguments);
[[nodiscard]] int list_command(const std::string& what, bool json);

}  // namespace squall::tools
