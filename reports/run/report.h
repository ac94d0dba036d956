// The result of a run as text for people, as one JSON object with stable keys, and as a trace for Perfetto.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "core/base/json.h"
#include "sim/engine/faults/struck.h"
#include "sim/runner/runner.h"

namespace squall::scenarios {

class RunRecorder;

// How a replay compares with its bundle.
struct ReplayComparison {
  std::string_view result;  // "matches", "differs" or "not-compared"
  std::string message;
  std::string bundle_trace;
  std::string bundle_commit;
  bool same_build = false;
  std::vector<std::string> changed{};  // files and variables of applications
};

struct ReportOptions {
  double wall_seconds = 0;
  bool verbose = false;            // everything of the timeline, every check
  std::string command = "squall";  // how this program was called, for the replay line
  bool brief = false;              // one screen: the answer, the main events and the impact
  std::string replay_target{};     // argument of the printed replay and shrink commands; empty: the run id
  // For the JSON only:
  std::optional<ReplayComparison> replay{};
  std::string bundle_file{};  // files that were written
  std::string page_file{};
  // For a run with outside clients:
  bool can_replay = true;
  bool can_shrink = true;
  std::string more_text{};  // before the verdict
  std::vector<std::pair<std::string, JsonView>> more_json{};
  // For a run with applications:
  JsonView rerun{};              // from rerun_json()
  bool with_logs = true;         // the JSON has their output and requests
  std::string set_options{};     // as on the command line; empty, or ends in a space
  std::string unchanged_name{};  // of the scenario, if it has --set
  std::string replay_options{};  // for the printed commands; empty, or ends in a space
  bool with_answer = true;       // in the JSON
  std::string not_on_kafka{};    // the key that kafka-sim rejects, if there is one
};

// The verdict and the answer (answer.h), then as much detail as the options ask for, then the id and the commands to go on
// with.
[[nodiscard]] std::string text_report(const Scenario& scenario, const RunResult& result, const ReportOptions& options);

// A line for each kind of fault and of what it struck. Empty if there are none.
[[nodiscard]] std::string struck_table(std::span<const StruckKind> kinds);

// One line. Keys: verdict, id, scenario, title, seed, trace, virtual_s, wall_s, events, crossings, findings, gates, checks,
// counts, faults, latency, groups, impact, explanations, product_events, reached, histograms, series, timeline; and, unless it
// held, messages and states.
[[nodiscard]] std::string json_report(const Scenario& scenario, const RunResult& result, const ReportOptions& options);

// Stands in for json_report() when the run's process died. One line, without a newline.
[[nodiscard]] std::string death_json(std::string_view verdict, std::string_view id, std::string_view what);

// Chrome's trace format, which Perfetto opens: a process per node, faults and requests as spans, server events as moments, and
// counters.
[[nodiscard]] std::string trace_report(const RunResult& result, const RunRecorder& recorder);

// For a verdict line: the permitted anomalies of safety checks, and those that were wholly waived. Empty, or starts with "; ".
[[nodiscard]] std::string waiver_clauses(std::span<const CheckResult> checks);

}  // namespace squall::scenarios
