#include "tools/squall/sweep_report.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <cstdlib>

#include "reports/junit.h"
#include "scenarios/language/value.h"
#include "scenarios/report/json.h"
#include "scenarios/report/report.h"
#include "tools/squall/whole_file.h"

namespace squall::tools {
namespace {

using reports::RunRow;

std::string line_for(std::string_view command, const RunRow& run, const SweepArguments& arguments) {
  return fmt::format("{} {} '{}'", arguments.command, command, run.key.id);
}

std::string percent(std::int64_t millionths) { return fmt::format("{:.4g} %", static_cast<double>(millionths) / 1e4); }

std::string closed_gate(const SweepOutcome& outcome) {
  return fmt::format("{} of the marked places were reached, and --reach asks for {}", percent(outcome.reached.share()),
                     percent(outcome.reach_wanted));
}

void print_failure(const RunRow& run, const SweepArguments& arguments) {
  fmt::print("{} seed {}: {}: {}\n  replay: {}\n", run.key.scenario, run.key.seed, run.check, run.what,
             line_for("replay", run, arguments));
  if (run.verdict == "failed") fmt::print("  shrink: {}\n", line_for("shrink", run, arguments));
  if (std::getenv("GITHUB_ACTIONS") == nullptr) return;
  fmt::print("::error title={} seed {}::{}: {}\n", run.key.scenario, run.key.seed, run.check, run.what);
}

void print_text(const SweepOutcome& outcome, const SweepArguments& arguments) {
  const std::vector<const RunRow*> broken = outcome.broken();
  for (const RunRow* run : broken) print_failure(*run, arguments);
  const std::size_t runs = outcome.runs.size();
  const auto part = [](std::uint64_t count, std::string_view what) {
    return count == 0 ? std::string{} : fmt::format(", {} {}", count, what);
  };
  fmt::print("{}: {} of {} runs of {} scenarios{}{}{}{}{}\n", outcome.good() ? "held" : "FAILED",
             outcome.good() ? runs : broken.size(), runs, outcome.scenarios, part(outcome.branches, "branched off"),
             part(outcome.known, "known from before"), part(outcome.verified, "made twice"), part(outcome.left, "not run"),
             outcome.interrupted ? ", interrupted" : "");
  double virtual_s = 0;
  for (const RunRow& run : outcome.runs) virtual_s += run.virtual_s;
  fmt::print("{:.1f} s, {:.1f} runs/s, {:.1f} virtual hours; {} of {} marked places reached\n", outcome.wall.count(),
             outcome.runs_a_second, virtual_s / 3600, outcome.reached.points - outcome.reached.never.size(),
             outcome.reached.points);
  if (arguments.faults) fmt::print("{}", scenarios::struck_table(outcome.faults.struck));
  if (!outcome.faults.never.empty()) {
    fmt::print("{} of {} kinds of faults never changed anything: {}\n", outcome.faults.never.size(), outcome.faults.kinds,
               fmt::join(outcome.faults.never, ", "));
  }
  if (outcome.runs.empty()) fmt::print("closed gate: there was no run\n");
  if (outcome.reached_enough()) return;
  fmt::print("closed gate: {}; no run came to\n", closed_gate(outcome));
  for (const std::string& point : outcome.reached.never) fmt::print("  {}\n", point);
}

void write_faults(scenarios::JsonWriter& json, const FaultLedger& faults) {
  json.key("faults").begin_array();
  for (const scenarios::StruckKind& one : faults.struck) {
    json.begin_object().member("kind", one.fault).member("struck", one.what).member("injected", one.injected);
    json.member("changed_something", one.changed).member("effects", one.effects).end_object();
  }
  json.end_array().key("never_effective").begin_array();
  for (const std::string& kind : faults.never) json.value(kind);
  json.end_array();
}

void print_json(const SweepOutcome& outcome) {
  const std::vector<const RunRow*> broken = outcome.broken();
  scenarios::JsonWriter json;
  const std::string_view verdict = !outcome.good() ? "failed" : outcome.interrupted ? "interrupted" : "held";
  json.begin_object().member("verdict", verdict).member("scenarios", outcome.scenarios);
  json.member("runs", outcome.runs.size()).member("held", outcome.runs.size() - broken.size());
  json.member("branches", outcome.branches).member("known", outcome.known);
  json.member("verified", outcome.verified).member("not_run", outcome.left);
  json.key("wall_s").seconds(static_cast<std::int64_t>(outcome.wall.count() * 1e9));
  json.key("failures").begin_array();
  for (const RunRow* run : broken) {
    json.begin_object().member("id", run->key.id).member("check", run->check).member("what", run->what).end_object();
  }
  json.end_array().key("gates").begin_array();
  if (!outcome.reached_enough()) json.value(closed_gate(outcome));
  json.end_array().member("points", outcome.reached.points).key("never_reached").begin_array();
  for (const std::string& point : outcome.reached.never) json.value(point);
  json.end_array();
  write_faults(json, outcome.faults);
  json.end_object();
  fmt::print("{}\n", json.text());
}

}  // namespace

std::int64_t Reached::share() const {
  const auto count = static_cast<std::int64_t>(points);
  return count == 0 ? scenarios::probability_certain
                    : (count - static_cast<std::int64_t>(never.size())) * scenarios::probability_certain / count;
}

Reached reached_of(reports::Database& results) {
  Reached reached;
  for (const auto& [point, runs] : results.reached()) {
    ++reached.points;
    if (runs == 0) reached.never.push_back(point);
  }
  return reached;
}

std::vector<const RunRow*> SweepOutcome::broken() const {
  std::vector<const RunRow*> list;
  for (const RunRow& run : runs) {
    if (!run.held()) list.push_back(&run);
  }
  return list;
}

void print_summary(const SweepOutcome& outcome, const SweepArguments& arguments) {
  arguments.json ? print_json(outcome) : print_text(outcome, arguments);
}

bool write_junit(const SweepOutcome& outcome, const SweepArguments& arguments) {
  std::vector<RunRow> cases = outcome.runs;
  // No run stands behind these, and none can be replayed.
  if (outcome.runs.empty()) cases.push_back({{"", "runs", 0}, "failed", 0, 0, "gate", "there was no run"});
  if (!outcome.reached_enough()) cases.push_back({{"", "marked places", 0}, "failed", 0, 0, "gate", closed_gate(outcome)});
  return write_whole(arguments.junit, reports::junit_report(cases, [&](const RunRow& run) {
                       return run.key.id.empty() ? std::string{} : "replay: " + line_for("replay", run, arguments);
                     }));
}

}  // namespace squall::tools
