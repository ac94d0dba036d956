#include "harness/sweep/sweep_report.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdlib>

#include "base/text.h"
#include "harness/language/value.h"
#include "reports/run/report.h"
#include "reports/sweep/impact_summary.h"
#include "reports/sweep/impact_text.h"

namespace squall::tools {
namespace {

using reports::RunRow;

std::string percent(std::int64_t millionths) { return fmt::format("{:.4g} %", static_cast<double>(millionths) / 1e4); }

// Escapes text for a GitHub Actions workflow command.
std::string annotation_text(std::string_view text, std::string_view reserved) {
  std::string out;
  for (const char c : printable(text))
    out += reserved.contains(c) ? fmt::format("%{:02X}", static_cast<int>(c)) : std::string{c};
  return out;
}

void print_failure_group(const reports::FailureGroup& group, SweepFindings& findings) {
  const RunRow& first = *group.front();
  fmt::print("{} {}: {} seed{} {}\n  {}: {}\n", reports::counted(std::ssize(group), "run"),
             first.inconclusive() ? "inconclusive" : "failed", printable(first.key.scenario), group.size() == 1 ? "" : "s",
             reports::seed_list(group), first.inconclusive() ? "reason" : printable(first.check), printable(first.what));
  if (first.inconclusive()) {
    for (const reports::Json& gate :
         findings.reader().rows("SELECT what FROM gate WHERE run = ?1 AND nth > 0", std::to_string(first.number))) {
      fmt::print("  reason: {}\n", printable(reports::text_of(gate, "what")));
    }
  }
  fmt::print("{}  replay: {}\n", reports::explanation_lines(reports::stored_explanations(findings.reader(), first.number)),
             findings.command("replay", first));
  if (first.verdict == "failed") fmt::print("  shrink: {}\n", findings.command("shrink", first));
  if (std::getenv("GITHUB_ACTIONS") == nullptr) return;
  for (const RunRow* run : group) {
    fmt::print("::error title={} seed {}::{}\n", annotation_text(run->key.scenario, "%:,"), run->key.seed,
               annotation_text(run->check + ": " + run->what, "%"));
  }
}

void print_sweep_verdict(const SweepOutcome& outcome, const reports::Json& impact, bool varied) {
  const std::size_t runs = outcome.runs.size();
  const auto part = [](auto count, std::string_view what) {
    return count == 0 ? std::string{} : fmt::format(", {} {}", count, what);
  };
  fmt::print("{}: {} of {} runs of {}{}{}{}{}{}{}{}\n", outcome.good() ? "passed" : "FAILED",
             outcome.good() ? runs : outcome.broken().size(), runs,
             reports::counted(static_cast<std::int64_t>(outcome.scenarios), varied ? "variant" : "scenario"),
             part(std::ranges::count_if(outcome.runs, &RunRow::inconclusive), "of them inconclusive"),
             part(outcome.branches, "branched off"), part(outcome.known, "known from before"),
             part(outcome.verified, "verified"), part(outcome.left, "not run"), outcome.interrupted ? ", interrupted" : "",
             reports::loss_clause(impact));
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

// This text is also a value in the JSON output, so it keeps its released wording.
std::string SweepOutcome::coverage_shortfall() const {
  return fmt::format("{} of the marked places were reached, and --reach asks for {}", percent(reached.share()),
                     percent(reach_wanted));
}

std::string worst_run_lines(const reports::Json& impact) {
  const reports::Json& worst = reports::member_of(impact, "worst_run");
  const std::string chain = reports::explanation_lines(reports::member_of(worst, "explanations"));
  return chain.empty() ? "" : fmt::format("worst run: {}\n{}", printable(reports::text_of(worst, "id")), chain);
}

void print_sweep_text(const SweepOutcome& outcome, SweepFindings& findings, const SweepArguments& arguments) {
  for (const reports::FailureGroup& group : findings.groups()) {
    print_failure_group(group, findings);
    fmt::print("\n");
  }
  const reports::Json& impact = findings.total();
  const std::int64_t worst = reports::integer_of(reports::member_of(impact, "worst_run"), "run");
  // A failed run was explained with its group.
  const bool worst_passed =
      std::ranges::any_of(outcome.runs, [&](const RunRow& run) { return run.number == worst && run.held(); });
  for (const std::string& part : {worst_passed ? worst_run_lines(impact) : "", reports::impact_lines(impact),
                                  reports::impact_table(findings.by_scenario())}) {
    if (!part.empty() && !outcome.runs.empty()) fmt::print("{}\n", part);
  }
  print_sweep_verdict(outcome, impact, !arguments.vary.empty());
  double virtual_s = 0;
  for (const RunRow& run : outcome.runs) virtual_s += run.virtual_s;
  fmt::print("{:.1f} s, {:.1f} runs/s, {:.1f} virtual hours; {} of {} coverage probes reached\n", outcome.wall.count(),
             outcome.runs_a_second, virtual_s / 3600, outcome.reached.points - outcome.reached.never.size(),
             outcome.reached.points);
  if (arguments.faults) fmt::print("{}", scenarios::struck_table(outcome.faults.struck));
  if (!outcome.faults.never.empty() && !outcome.runs.empty()) {
    fmt::print("{} of {} kinds of faults never had an effect: {}\n", outcome.faults.never.size(), outcome.faults.kinds,
               fmt::join(outcome.faults.never, ", "));
  }
  if (outcome.runs.empty()) {
    fmt::print("inconclusive: there was no run{}\n", outcome.left == 0 ? "; the sweep has more shards than runs" : "");
  }
  if (outcome.reached_enough()) return;
  fmt::print("coverage is {}, and --reach requires {}; no run reached these probes:\n", percent(outcome.reached.share()),
             percent(outcome.reach_wanted));
  for (const std::string& point : outcome.reached.never) fmt::print("  {}\n", printable(point));
}

}  // namespace squall::tools
