// What a sweep says when it ends.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "reports/database/failure_groups.h"
#include "reports/database/reader.h"
#include "reports/run/needed_faults_report.h"
#include "sim/engine/faults/struck.h"

namespace squall::reports {

// Marked places of the code (core/base/reached.h).
struct Reached {
  std::uint64_t points = 0;
  std::vector<std::string> never;
  [[nodiscard]] std::int64_t share() const;  // of all, in millionths
};
// By all runs of this program that the database has.
[[nodiscard]] Reached reached_of(Database& results);

struct FaultLedger {
  std::vector<scenarios::StruckKind> struck;  // by all runs of this program that the database has
  std::size_t kinds = 0;                      // that the scenarios ask for
  std::vector<std::string> never;             // those of them that changed nothing in any run, or never struck
};

struct SweepOutcome {
  const std::vector<RunRow>& runs;  // by scenario and seed
  std::uint64_t scenarios = 0;
  std::uint64_t branches = 0;  // among the runs
  std::uint64_t known = 0;     // from an earlier sweep
  std::uint64_t verified = 0;  // made twice
  std::uint64_t left = 0;      // not run
  Reached reached;
  std::int64_t reach_wanted = 0;  // in millionths
  FaultLedger faults;
  std::chrono::duration<double> wall{};
  double runs_a_second = 0;
  bool interrupted = false;
  bool generated = false;                   // by `squall fuzz`
  std::uint64_t inconclusive = 0;           // generated runs that did too little; they are not among `runs`
  std::uint64_t inconclusive_clusters = 0;  // those of them that are not component runs
  std::uint64_t states = 0;                 // distinct abstract cluster states of the runs that were not known
  std::chrono::duration<double> cpu{};
  bool aborted = false;  // the generator failed

  [[nodiscard]] std::vector<const RunRow*> broken() const;
  [[nodiscard]] bool reached_enough() const { return reached.share() >= reach_wanted; }
  [[nodiscard]] std::string coverage_shortfall() const;
  [[nodiscard]] bool mostly_conclusive() const;
  // There were runs, all held, and they came about enough.
  [[nodiscard]] bool good() const {
    return !runs.empty() && broken().empty() && reached_enough() && mostly_conclusive() && !aborted;
  }
};

// How thoroughly the applications of one scenario were tested.
struct SweptApplications {
  std::string time{};  // "virtual" or "real"
  std::string time_name{};
  std::string mode{};
  bool checks_results = false;
  std::size_t faults = 0;
  std::set<std::string> faults_run{};  // with an effect in any run
};

// What the runs with applications or server programs reported, apart from what the database stores.
struct SweptPrograms {
  std::set<std::string> modes{};
  std::set<std::string> problems{};          // each with its remedy
  std::map<std::string, Json> failures{};    // by run id: `diagnosis` and `rerun`
  std::set<std::string> server_exits{};      // ids of runs in which a server program exited by itself
  std::set<std::string> ignored_settings{};  // by server programs
  std::map<std::pair<std::string, std::string>, std::uint64_t> unfired_faults{};  // runs, by scenario and fault
  std::map<std::string, SweptApplications> applications{};                        // by scenario
  std::map<std::string, std::string> known_bugs{};                                // that a failure resembles, by run id
  std::map<std::string, FailureNeeds> needs{};                                    // of the failures of a search, by run id
  std::int64_t faults_checked = 0;
  std::int64_t episodes_checked = 0;
};

// The impact, failure groups and replay commands of a finished sweep, shared by its text, JSON and JUnit output.
struct SweepFindings {
  Json total;        // an impact summary of all runs
  Json by_scenario;  // an array of impact summaries
  std::vector<FailureGroup> groups;
  std::string program;                                  // how `squall` was called
  std::map<std::string, std::string> bundle_files;      // by run id
  std::map<std::string, std::string> scenario_files{};  // of generated runs that failed, by run id
  std::string real_target{};                            // its label; empty: the simulator
  std::string target_option{};                          // the value of --target
  SweptPrograms programs{};
  Json differences{};                      // null without --against
  std::string server_programs{};           // their labels; empty if no scenario has any
  std::vector<std::string> without_run{};  // the scenarios of this shard that the sweep did not reach before it stopped

  // The values of --vary as an object; missing if the run is not of a variant.
  [[nodiscard]] JsonView variant_of(const RunRow& run) const;
  // The shell line for `replay` or `shrink`. A run on a real target can only be repeated with `run`.
  [[nodiscard]] std::string command(std::string_view subcommand, const RunRow& run) const;
};

struct SweepTextOptions {
  bool varied = false;  // the scenarios are variants
  bool fault_statistics = false;
  bool github_annotations = false;  // a workflow command for each run that did not pass
  bool explored = false;
};

// The explanation of the worst run in an impact summary. Empty if it has none.
[[nodiscard]] std::string worst_run_lines(JsonView impact);

[[nodiscard]] std::string sweep_text(const SweepOutcome& outcome, const SweepFindings& findings, Reader& reader,
                                     SweepTextOptions options);
[[nodiscard]] std::string sweep_json(const SweepOutcome& outcome, const SweepFindings& findings, Reader& reader);
// The run's bundle for the JUnit file. Empty if it has none, or if it is too large for that file.
[[nodiscard]] std::string junit_bundle(Reader& reader, const RunRow& run);
[[nodiscard]] std::string sweep_junit(const SweepOutcome& outcome, const SweepFindings& findings, Reader& reader);

}  // namespace squall::reports
